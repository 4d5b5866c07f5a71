/**
 * The acceptors of a node: its votes on strong data, and answers that wait for the disk.
 *
 * An answer leaves when all that it tells of is on disk; an ask counts in its epoch alone. Left out: operations (`proposer.ts`), and peers
 * that have no vote where changes are filtered (`clients.ts`).
 */

import { isWellFormed } from '../../core/clock/replica-id'
import { answerWhenSaved, persistVote, send } from '../../node/effects'
import { membersKey, votersOf } from '../../node/members'
import type { NodeStart } from '../../node/node-event'
import { unlessDamaged } from '../../node/wire/members-codec'
import { acceptor } from '../../quorum/acceptor'
import type { CasState } from '../../quorum/cas-state'
import { majorityOf } from '../../quorum/counts'
import { abstains, isDeferred, isOfOtherEpoch } from '../membership/operations'
import { decodeAcceptor, encodeAcceptor } from './codec'
import { conflictIn, versionsKnownTo } from './field-data'
import type { StrongMessage } from './messages'
import type { RegisterValue } from './register-value'
import type { StrongAcceptor, StrongContext } from './state'
import { type StrongSettings, type StrongState, strongWith } from './state'

const { initial: emptyAcceptor, answer: answerOf } = /* @__PURE__ */ acceptor<CasState<RegisterValue>>()

/** Another proposer, or this node itself, asks for a vote. */
export function askedForVote(
  context: StrongContext,
  { keys, operationsMax }: StrongSettings,
  from: string,
  message: Extract<StrongMessage, { kind: 'ask' }>,
): void {
  const { members, strong } = context
  const { epoch, key, name, ask } = message
  if (isOfOtherEpoch(context, from, epoch) || isDeferred(context, from, message)) return
  if (
    !isKept(strong, keys, key) ||
    !votersOf(members).includes(context.self) ||
    abstains(context, majorityOf(members.members.length)) ||
    context.voting.held.length >= operationsMax
  ) {
    send<StrongMessage>(context, from, { to: 'strong', kind: 'refusal', name })
    return
  }
  const before = strong.acceptors.get(key) ?? emptyAcceptor
  const { state, answer } = answerOf(before, ask)
  if (state !== before) storeVote(context, key, state)
  answerWhenSaved<StrongMessage>(context, from, { to: 'strong', kind: 'answer', name, answer })
}

/** Replaces the acceptor of a register, and saves it. Its ballots must be larger than before. */
export function storeVote(context: StrongContext, key: string, state: StrongAcceptor): void {
  persistVote(context, `strong/${key}`, encodeAcceptor(state))
  context.strong = strongWith(context.strong, { acceptors: new Map(context.strong.acceptors).set(key, state) })
}

/** How many registers a node keeps for members with another schema. */
const strangersMax = 1024

/** Whether a node has a say on a register. What is in it are bytes, so its schema need not have it. */
function isKept({ acceptors, lost }: StrongState, keys: readonly string[], key: string): boolean {
  if (lost.includes(key)) return false
  if (key === membersKey || keys.includes(key) || acceptors.has(key)) return true
  return acceptors.size < keys.length + strangersMax && key.length <= 256 && isWellFormed(key)
}

/**
 * Reads the acceptors on disk. One whose record is damaged has no vote on its key.
 *
 * @throws InvariantError `schema` when a field is stored as another type.
 */
export function loadAcceptors(
  context: StrongContext,
  { fields }: StrongSettings,
  { records, damaged }: NodeStart,
): void {
  const acceptors = new Map<string, StrongAcceptor>()
  const lost: string[] = []
  context.damaged = [...context.damaged, ...damaged.filter(record => record.startsWith('strong/'))]
  for (const [record, bytes] of records) {
    if (!record.startsWith('strong/')) continue
    const key = record.slice('strong/'.length)
    const state = unlessDamaged(context, record, () => decodeAcceptor(bytes))
    if (state === undefined) lost.push(key)
    else acceptors.set(key, state)
  }
  for (const field of fields) {
    const conflict = conflictIn([field], acceptors.get(field.key)?.value?.value, versionsKnownTo(context))
    if (conflict !== undefined) throw conflict
  }
  if (acceptors.size + lost.length > 0) context.strong = strongWith(context.strong, { acceptors, lost })
}
