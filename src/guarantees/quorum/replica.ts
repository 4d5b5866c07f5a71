/**
 * The copies that a node keeps of quorum data: what others ask of them, and what is on disk.
 *
 * An answer leaves when what it tells of is on disk. Left out: operations (`coordinator.ts`).
 */

import { invariant } from '../../core/base/error'
import { heapSize } from '../../core/base/heap-size'
import { DecodeError } from '../../core/codec/decode-error'
import type { Limits } from '../../core/codec/format'
import { champGet, champSet } from '../../core/collections/champ'
import type { ChangeFilter } from '../../node/change-filter'
import { answerWhenSaved, note, persistVote, send } from '../../node/effects'
import { votersOf } from '../../node/members'
import type { NodeStart } from '../../node/node-event'
import { schemasOf } from '../../node/schema/state'
import { quorumReplica } from '../../quorum/quorum-replica'
import { ForkedReplicaError } from '../../replica/chain'
import { typeConflict } from '../membership/field-types'
import { abstains, isDeferred, isOfOtherEpoch } from '../membership/operations'
import type { QuorumMessage } from './codec'
import { type CopyAsk, decodeRecord, encodeRecord, recordPrefix } from './codec'
import type { Copy } from './copy'
import { hostedFor, loadUndeclared } from './hosted'
import { sizeAmong } from './level'
import type { QuorumContext, QuorumData } from './state'

/** What quorum data are made of. */
export interface QuorumSettings {
  readonly data: QuorumData
  readonly operationsMax: number
  readonly limits: Limits
  /** How much memory a copy may take. */
  readonly fieldBytesMax: number
  /** Decides about changes by peers that have no vote; undefined where everything is allowed. */
  readonly changeFilter: ChangeFilter | undefined
}

/** Another member, or this node itself, asks for a copy or brings one. */
export function askedForCopy(context: QuorumContext, settings: QuorumSettings, from: string, ask: CopyAsk): void {
  const { key, name, epoch } = ask
  if (isOfOtherEpoch(context, from, epoch) || isDeferred(context, from, ask)) return
  const datum = settings.data.get(key) ?? hostedFor(context, from, ask)
  const { members, quorum, voting, self } = context
  const isServed = !quorum.lost.includes(key) && votersOf(members).includes(self)
  // Not refused: who is refused takes it that no copy of the ask is ever taken. It asks again.
  if (voting.held.length >= settings.operationsMax) {
    note(context, 'ask dropped')
    return
  }
  // A member that lost data still stores writes: that is how it catches up.
  const isWithheld = datum && ask.kind === 'read' && abstains(context, sizeAmong(datum.declared.read, members.members))
  if (datum === undefined || !isServed || isWithheld) {
    send<QuorumMessage>(context, from, { to: 'quorum', kind: 'refusal', name })
    return
  }
  const { copies } = datum
  const answered = understood(context, from, () => {
    const { answer } = quorumReplica<Copy>({ id: self, epoch, join: copies.join })
    const about = { key, epoch, target: self }
    if (ask.kind === 'read') return answer(quorum.replica, { ...about, kind: 'read' })
    return answer(quorum.replica, {
      ...about,
      kind: 'write',
      versioned: copies.decode(ask.copy, settings.limits, schemasOf(context, from)),
    })
  })
  const copy = answered && champGet(answered.state.copies, key)
  const isLarger = answered !== undefined && exceeds(settings.fieldBytesMax, copy, champGet(quorum.replica.copies, key))
  if (isLarger) note(context, 'copy too large')
  if (answered === undefined || isLarger) {
    send<QuorumMessage>(context, from, { to: 'quorum', kind: 'refusal', name })
    return
  }
  if (answered.state !== quorum.replica) {
    persistVote(
      context,
      recordPrefix + key,
      encodeRecord(copies.encode(copy as Copy), settings.data.has(key) ? undefined : ask.terms),
    )
    context.quorum = { ...context.quorum, replica: answered.state }
  }
  if (ask.kind === 'write') answerWhenSaved<QuorumMessage>(context, from, { to: 'quorum', kind: 'stored', name })
  else if (copy === undefined) answerWhenSaved<QuorumMessage>(context, from, { to: 'quorum', kind: 'nothing', name })
  else answerWhenSaved<QuorumMessage>(context, from, { to: 'quorum', kind: 'found', name, copy: copies.encode(copy) })
}

/** Whether a copy takes more memory than it may, and more than the one before it. */
function exceeds(bytesMax: number, copy: Copy | undefined, before: Copy | undefined): boolean {
  if (copy === before) return false
  const bytes = heapSize(copy)
  return bytes > bytesMax && bytes > heapSize(before)
}

/**
 * What is made of a copy that came from a peer; undefined when it cannot be understood. A copy of another schema is no fault of the peer's; any
 * other that does not decode, or forks what is held, ends the connection.
 */
export function understood<Whole>(context: QuorumContext, from: string, make: () => Whole): Whole | undefined {
  try {
    return make()
  } catch (error) {
    if (!(error instanceof DecodeError || error instanceof ForkedReplicaError)) throw error
    note(context, 'copy refused')
    if (!isNewer(error) && !isOtherType(error))
      context.effects.push({ kind: 'disconnect', peer: from, reason: error.message })
    return undefined
  }
}

/** Returns true for the error that an intact copy of another type causes. */
export function isOtherType(error: unknown): boolean {
  return error instanceof DecodeError && error.code === 'type'
}

/** What exceeds a limit is whole, too. */
function isNewer(error: unknown): boolean {
  return error instanceof DecodeError && ['upgrade', 'version', 'limit'].includes(error.code)
}

/**
 * Reads the copies that are on disk. Who has lost one does not answer for it any more, since others may rest on it; one of a newer schema
 * stays as it is.
 *
 * @throws InvariantError `schema` when a record is of another type.
 */
export function loadCopies(context: QuorumContext, { data }: QuorumSettings, { records, damaged }: NodeStart): void {
  context.damaged = [...context.damaged, ...damaged.filter(record => record.startsWith(recordPrefix))]
  for (const [record, bytes] of records) {
    if (!record.startsWith(recordPrefix)) continue
    const key = record.slice(recordPrefix.length)
    const datum = data.get(key)
    if (datum === undefined) {
      loadUndeclared(context, key, bytes)
      continue
    }
    try {
      const copy = datum.copies.decode(decodeRecord(bytes).copy, {}, schemasOf(context))
      const { copies: before, hints } = context.quorum.replica
      context.quorum = { ...context.quorum, replica: { copies: champSet(before, key, copy), hints } }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      invariant(error.code !== 'type', 'schema', () => {
        return `${typeConflict({ name: key, type: datum.declared.type }, `the record ${record} on disk is of another type`)} ${error.message}`
      })
      lose(context, key, isNewer(error) ? 'kept' : 'damaged')
    }
  }
}

function lose(context: QuorumContext, key: string, as: 'damaged' | 'kept'): void {
  context.quorum = { ...context.quorum, lost: [...context.quorum.lost, key] }
  context[as] = [...context[as], recordPrefix + key]
  note(context, `quorum record ${as}`)
}
