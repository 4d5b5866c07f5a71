/**
 * Checks the requests of clients for quorum fields, on a member with a change filter.
 *
 * A read-only client may still have to complete an awaited read repair, but members store nothing that it sends.
 * Instead, a member reads a quorum itself and confirms that the value is there. That succeeds, because it gave the
 * client only values that a quorum held.
 */

import { once } from '../../core/base/memo'
import { shownBy } from '../../protocol/base/change-filter'
import { note, send } from '../../protocol/kernel/effects'
import { changeBy, deny, hasVote, isVoter, rejectedBy, sendRefusal } from '../membership/operations'
import type { CopyAsk, QuorumMessage } from './codec'
import type { Copies, Copy } from './copy'
import { type Held, heldBy, heldWith } from './records'
import { answerTo, hasBase, offeredIn, type QuorumSettings, tryPeerCopy } from './replica'
import type { QuorumContext, QuorumField, QuorumProxyWork } from './state'

/**
 * Returns the quorum read that must precede the answer. Returns undefined if the local replica should answer, and
 * `answered` if the request was rejected here.
 */
export function proxyWorkFor(
  context: QuorumContext,
  { data, changeFilter, limits }: QuorumSettings,
  from: string,
  ask: CopyAsk,
): QuorumProxyWork | 'answered' | undefined {
  const { members, self, quorum } = context
  const { name, key, epoch } = ask
  const field = data.get(key)
  if (changeFilter === undefined || isVoter(context, from) || field === undefined) return undefined
  // The replica refuses these requests, or makes the client retry.
  if (epoch !== members.epoch || !hasVote(context) || quorum.lost.includes(key)) return undefined
  const { copies, declared } = field
  const isAwaited = declared.repair === 'awaited'
  const work = { kind: 'proxy', from, name, known: 'known' in ask ? ask.known : undefined, offered: undefined } as const
  if (ask.kind === 'read') return isAwaited ? work : undefined
  const offered = tryPeerCopy(context, from, () => offeredIn(context, limits, from, copies, ask))
  if (offered === undefined) return undefined
  const held = heldBy(context, key)
  const verify = (why: string) => ({ ...work, offered: { copies: offered, reason: rejectedBy(self, [key], why) } })
  // The client's repair builds on the result of a quorum read. This member's own copy may never have had that version,
  // so it checks with a quorum.
  if (isAwaited && !hasBase(held, ask)) return verify('No quorum holds it.')
  if (holds(copies, held.copy, offered)) return undefined
  if (offered.some(copy => copies.isForged(held.copy, copy))) {
    sendRefusal(context, from, 'quorum', name)
    return 'answered'
  }
  const after = once(() => heldWith(field, held, offered))
  const value = shownBy([key], () => copies.shown(after().copy))
  const why = changeFilter({
    ...changeBy(from, 'quorum', [key], value),
    before: () => copies.shown(held.copy),
    stored: () => [copies.stored(held.copy, after().copy)],
  })
  if (why === undefined) return undefined
  if (isAwaited) return verify(why)
  note(context, 'quorum change rejected')
  deny(context, from, 'quorum', name, rejectedBy(self, [key], why))
  return 'answered'
}

/** Answers a client after the quorum read: with its result, or with whether it contains what the client offered. */
export function answerFound(
  context: QuorumContext,
  key: string,
  field: QuorumField,
  { from, name, known, offered }: QuorumProxyWork,
  found: Held,
): void {
  if (offered === undefined)
    send<QuorumMessage>(context, from, answerTo(context, from, { key, name, known }, field, found))
  else if (!holds(field.copies, found.copy, offered.copies)) deny(context, from, 'quorum', name, offered.reason)
  else send<QuorumMessage>(context, from, { to: 'quorum', kind: 'stored', name })
}

function holds({ join }: Copies, held: Copy | undefined, offered: readonly Copy[]): boolean {
  return held !== undefined && offered.every(copy => join(held, copy) === held)
}
