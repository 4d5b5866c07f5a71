/**
 * Limits the size of the results that a register stores with each writer's last operation (its row).
 *
 * A result that does not fit is replaced by its digest. The row stays, so the operation is still applied only once. The
 * caller remembers its own results, and finds the right one by the digest. A digest is plain data, so release 4cafbd4
 * reads and keeps it.
 */

import { checkValue } from '../../../codec/check-value'
import { checksum, uint32At } from '../../../codec/checksum'
import { sizeOfValue } from '../../../codec/size-writer'
import { valuesEqual } from '../../../codec/value'
import { memoByIdentity } from '../../../core/base/memo'
import type { OperationId } from '../../../core/base/outcome'
import { messageBytesDefault } from '../../../protocol/sync/core/item-size'
import { checked } from '../../../protocol/wire/blobs'
import type { CasRow } from '../../../quorum/protocols/cas-state'
import { capSize } from '../../membership/operations'
import { bytesOfAll, type RegisterValue } from './register-value'

/** Stands for a result that is no longer stored. The results of handles are arrays or null, so none looks like it. */
interface Digest {
  readonly digest: readonly [number, number]
}

/**
 * How many writers a register with maps or sets remembers. Its clients do not wait for each other, so thousands can
 * write between a client's first attempt and its retry.
 */
export const writersMax = 4096
/** How many writers any other register remembers. */
const recentMax = 128

/** The bytes for the results of the recent writers. */
const resultBytesMax = 16 * 1024
/** A result up to this size always stays: a digest would save nothing. */
const smallBytes = 16

export const resultDropped =
  'The operation was applied, but its result is no longer stored. ' +
  'Do not repeat it. Read the field for its current value.'

const bytesOf = (result: unknown): Uint8Array => checked(0, to => to.head.value(result))

/** Returns true if a stored result is a digest. */
export const isDigest = (result: unknown): result is Digest => Array.isArray((result as Digest | null)?.digest)

/** Returns a 64-bit digest of a canonical result. */
export function digestOf(result: unknown, bytes = bytesOf(result)): Digest {
  return { digest: [uint32At(bytes, 0), checksum(bytes, 0, bytes.length, 1)] }
}

/** Keeps the newest results that fit into `bytesMax`, and those that `mustKeep` names. */
export function withinBytes(
  rows: readonly CasRow[],
  bytesMax: number,
  mustKeep?: (row: CasRow) => boolean,
): readonly CasRow[] {
  let left = bytesMax
  const kept = [...rows].reverse().map(row => {
    if (isDigest(row.result) || sizeOfValue(row.result) <= smallBytes) return row
    const bytes = bytesOf(row.result)
    if (bytes.length > left) return mustKeep?.(row) ? row : { ...row, result: digestOf(row.result, bytes) }
    left -= bytes.length
    return row
  })
  return kept.reverse()
}

/**
 * Returns the rows to store beside a value.
 *
 * Release 4cafbd4 stores large results and cannot recover one from a digest. Such a result outlasts one more write, in
 * case its writer is still retrying, unless it is much larger than the value.
 */
export function trimRows(rows: readonly CasRow[], value: unknown): readonly CasRow[] {
  // Older rows have been trimmed before, and are too many to look at again.
  if (rows.length > 2 * recentMax)
    return rows.slice(0, -2 * recentMax).concat(trimRows(rows.slice(-2 * recentMax), value))
  return withinBytes(rows, resultBytesMax, ({ place, result }) => {
    if (place + 1 !== rows.at(-1)?.place) return false
    const valueBytes = bytesOfAll(value as RegisterValue | undefined)
    return sizeOfValue(result) <= Math.min(2 * valueBytes, messageBytesDefault - valueBytes)
  })
}

/** The result of each run of an operation's function, in the form that a register stores. */
export type Runs = (readonly unknown[])[]

/** A store remembers the runs of this many operations with an unknown outcome. */
const operationsMax = 32
const unresolvedIn = /* @__PURE__ */ memoByIdentity((_store: object) => new Map<OperationId, Runs>())

/** Returns the earlier runs of a resumed operation, and forgets them. */
export function takeRuns(store: object, operation: OperationId | undefined): Runs {
  if (!operation) return []
  const runs = unresolvedIn(store).get(operation)
  unresolvedIn(store).delete(operation)
  return runs ?? []
}

/** Remembers the last runs of an operation until it is resumed. */
export function keepRuns(store: object, operation: OperationId, runs: Runs): void {
  capSize(unresolvedIn(store).set(operation, runs.slice(-4)), operationsMax)
}

/** Returns the candidate that has this digest. */
export function withDigest(digest: Digest, candidates: Runs): readonly unknown[] | undefined {
  try {
    return candidates.map(each => checkValue(each)).find(each => valuesEqual(digestOf(each), digest))
  } catch (cause) {
    // Any other rejection means that the operation had no effect.
    throw new Error('The operation was applied, but reading its result threw. Do not repeat it.', { cause })
  }
}
