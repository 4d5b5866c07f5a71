/**
 * A member's CASPaxos acceptors, one per strong register. An answer is sent only once the vote is on disk, and only for
 * a request of the current epoch.
 *
 * `proposer.ts` runs the operations, and `clients/clients.ts` serves clients.
 */

import { isWellFormed } from '../../../clocks/replica-id'
import type { Steps } from '../../../core/base/steps'
import { membersKey } from '../../../protocol/base/members'
import { answerWhenSaved, persist, persistVote } from '../../../protocol/kernel/effects'
import type { NodeStart } from '../../../protocol/kernel/node-event'
import type { Slicer } from '../../../protocol/kernel/slicer'
import { unlessDamaged } from '../../../protocol/storage/load-members'
import { tryDecode } from '../../../protocol/wire/blobs'
import { acceptor } from '../../../quorum/protocols/acceptor'
import type { CasState } from '../../../quorum/protocols/cas-state'
import { majorityOf } from '../../../quorum/systems/standard'
import { numberMark } from '../../membership/numbered-records'
import { abstains, canAnswerNow, dropDamaged, hasVote, noteDamaged, postponeRequest } from '../../membership/operations'
import { prepareRows } from '../../row-log/patch'
import { logOf } from '../../row-log/row-log'
import { hasRows } from '../../row-log/used-keys'
import { conflictIn, rowTypeOf, versionsKnownTo } from '../register/field-data'
import { entryIn, isBytesOrLog, type RegisterValue, type StrongAcceptor } from '../register/register-value'
import {
  acceptorOf,
  type StrongContext,
  type StrongSettings,
  type StrongState,
  setRows,
  setStrong,
} from '../state/strong-state'
import { answerMessage, type StrongMessage, signal } from '../wire/messages'
import { shortPromise } from './short-votes'
import {
  nothingSaved,
  readRegister,
  recordsByKey,
  type StoredRegister,
  topOf,
  votePrefix,
  withoutDiffs,
  writeRegister,
} from './vote-records'

const { initial: emptyAcceptor, answer: answerOf } = /* @__PURE__ */ acceptor<CasState<RegisterValue>>()

/** Answers a prepare or accept from another member, or from this node itself. */
export function answerVoteRequest(
  context: StrongContext,
  { keys, operationsMax }: StrongSettings,
  from: string,
  message: Extract<StrongMessage, { kind: 'ask' }>,
): void {
  const { members, strong } = context
  const { epoch, key, name, ask } = message
  if (!canAnswerNow(context, epoch)) {
    postponeRequest(context, from, epoch, message)
    return
  }
  const mayVote =
    isKept(strong, keys, key) && hasVote(context) && !abstains(context, majorityOf(members.members.length), key)
  if (!mayVote || context.voting.held.length >= operationsMax) {
    signal(context, from, 'refusal', name)
    return
  }
  const before = acceptorOf(context, key) ?? emptyAcceptor
  const { state, answer } = answerOf(before, ask)
  if (state !== before) storeVote(context, key, state)
  const short = answer.kind === 'promised' && message.holds ? shortPromise(message, answer, message.holds) : undefined
  answerWhenSaved<StrongMessage>(context, from, short ?? answerMessage(name, answer))
}

/** Replaces the acceptor of a register, and saves it. Its ballots must be larger than before. */
export function storeVote(context: StrongContext, key: string, state: StrongAcceptor): void {
  const { acceptors, rows } = context.strong
  const before = acceptors.get(key)?.value
  const { changes, saved } = writeRegister(votePrefix, key, rows.saved.get(key) ?? nothingSaved, before, state)
  for (const { key: record, value } of changes) {
    if (value === undefined) persist(context, record, undefined)
    else persistVote(context, record, value)
  }
  setStrong(context, { acceptors: acceptors.with(key, state) })
  setRows(context, { saved: rows.saved.with(key, saved) })
}

/**
 * Returns true for a key that can name a register. Names that start with U+0001 are reserved for stored diffs and type
 * descriptions.
 */
export const isValidKey = (key: string): boolean => key.length <= 256 && key[0] !== numberMark && isWellFormed(key)

/** How many registers a node keeps for members with another schema. */
const undeclaredMax = 1024

/** Returns true if this node votes on a register. The content is opaque, so its schema need not declare it. */
function isKept({ acceptors, lost }: StrongState, keys: readonly string[], key: string): boolean {
  if (lost.includes(key)) return false
  if (key === membersKey || keys.includes(key) || acceptors.has(key)) return true
  return acceptors.size < keys.length + undeclaredMax && isValidKey(key)
}

/**
 * Reads the acceptors on disk. One whose record is damaged has no vote on its key.
 *
 * @throws InvariantError `schema` when a field is stored as another type.
 */
export function loadAcceptors(
  context: StrongContext,
  { fields }: StrongSettings,
  { records, damaged, slicer }: NodeStart,
): void {
  let { acceptors } = context.strong
  let { saved } = context.strong.rows
  const lost: string[] = []
  const prepared = slicer?.prepare(votePrefix, records, prepareRegisters(context, fields, records, slicer))
  noteDamaged(context, votePrefix, damaged)
  for (const [key, found] of recordsByKey(votePrefix, records)) {
    const stored = prepared?.get(key) ?? unlessDamaged(context, votePrefix + key, () => readRegister(found))
    saved = saved.with(key, stored?.saved ?? { ...nothingSaved, top: topOf(found) })
    if (stored === undefined) lost.push(key)
    else acceptors = acceptors.with(key, stored.acceptor)
  }
  for (const field of fields) {
    const conflict = conflictIn([field], acceptors.get(field.key)?.value?.value, versionsKnownTo(context))
    if (conflict !== undefined) throw conflict
  }
  if (saved.size === 0) return
  setStrong(context, { acceptors, lost })
  setRows(context, { saved })
}

/** Reads the intact registers, and decodes their maps and sets. */
function* prepareRegisters(
  context: StrongContext,
  fields: StrongSettings['fields'],
  records: NodeStart['records'],
  slicer: Slicer,
): Steps<ReadonlyMap<string, StoredRegister>> {
  const registers = new Map<string, StoredRegister>()
  for (const [key, found] of recordsByKey(votePrefix, records)) {
    const register = tryDecode(() => readRegister(found))
    if (register !== undefined) registers.set(key, register)
    yield found.whole?.length ?? 0
  }
  for (const field of fields) {
    const data = registers.get(field.key)?.acceptor.value?.value ?? {}
    const content = entryIn(data, field.name)
    if (hasRows(field.type) && isBytesOrLog(content))
      yield* prepareRows(rowTypeOf(field, data, versionsKnownTo(context)), logOf(content), slicer)
  }
  return registers
}

/** Deletes the records of damaged registers, so that this member can vote on them again. */
export function dropLostVotes(context: StrongContext): void {
  // While the other keys are in use, a damaged one must not start again from nothing.
  if (context.voting.stopped !== undefined) return
  const lost = dropDamaged(context, votePrefix, context.strong.lost)
  for (const key of context.strong.lost.filter(each => !lost.includes(each))) {
    const { saved } = context.strong.rows
    for (const record of withoutDiffs(votePrefix, key, saved.get(key) ?? nothingSaved))
      persist(context, record.key, undefined)
    setRows(context, { saved: saved.without(key) })
  }
  setStrong(context, { lost })
}
