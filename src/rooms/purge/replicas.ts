/** The work of a purge on one replica, in steps. A room has one member, so all its changes are stable. */

import { contextOf, emptyContext, versionOf } from '../../clocks/causal-context'
import { copyReplicaMap } from '../../clocks/replica-map'
import { hashWriter } from '../../codec/hash-writer'
import { measureInSteps } from '../../core/base/heap-size'
import type { Steps } from '../../core/base/steps'
import { encodeInSteps } from '../../protocol/storage/stepwise/encode'
import { entryCost } from '../../protocol/storage/stepwise/steps'
import { isLong } from '../../protocol/sync/core/item-size'
import { changeInScope } from '../../replica/change'
import { encode } from '../../replica/encode'
import { type Delta, deltaOf, type Replica } from '../../replica/replica'
import { carriedIn, mayCarry, withCarried } from '../../types/carried'
import type { AnyCrdt, Horizon } from '../../types/contract'
import { namedRecords } from '../../types/named-fields'
import { pieceEntries, piecesOf } from './pieces'

const pieceCost = pieceEntries * entryCost

/**
 * Compacts without waiting for offline clients, in ordinary changes that they merge like any other. Sequences keep
 * their tombstones, for text that is typed offline.
 */
export function* withoutDeleted(type: AnyCrdt, before: Replica<AnyCrdt>): Steps<Replica<AnyCrdt>> {
  const { seen } = before
  const horizon: Horizon = Object.assign(copyReplicaMap(contextOf(versionOf(seen))), { isOpen: true, isPurge: true })
  const gap = { claimed: emptyContext(), resend: false, seenByNewer: seen, seenByOlder: seen }
  let after = before
  for (const piece of piecesOf(type, before.state)) {
    const kept: unknown = piece.type.compact(piece.state, horizon)
    const removals: unknown = kept === piece.state ? piece.type.bottom : piece.type.since(kept, piece.state, gap)
    if (removals !== piece.type.bottom) [after] = changeInScope(type, after, scope => scope.emit(piece.lift(removals)))
    yield pieceCost
  }
  return after
}

export function* encoded(type: AnyCrdt, version: Delta<AnyCrdt>): Steps<Uint8Array> {
  yield* measureInSteps(version.state)
  return isLong(type, version.state) ? yield* encodeInSteps(type, deltaOf(version)) : encode(type, deltaOf(version))
}

/** Returns the names of the struct fields that only another schema version declares. Compaction skips them. */
export function* undeclaredIn(type: AnyCrdt, state: unknown): Steps<readonly string[]> {
  if (!mayCarry(type)) return []
  const names = new Set<string>()
  // A writer visits every struct, in any container.
  const writer = hashWriter(0)
  const writeDeclared = namedRecords()
  writer.writeRecord = (record, to, fields) => {
    for (const { name } of carriedIn(record, fields)) names.add(name)
    writeDeclared(record, to, withCarried(record, fields, []))
  }
  for (const piece of piecesOf(type, state)) {
    piece.type.write(writer, piece.state)
    yield pieceCost
  }
  return [...names]
}
