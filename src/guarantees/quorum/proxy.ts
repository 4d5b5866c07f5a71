/**
 * Checks the requests of clients for quorum fields, on a member with a change filter.
 *
 * A read-only client may still have to complete an awaited read repair, but members store nothing that it sends.
 * Instead, a member reads a quorum itself and confirms that the value is there. That succeeds, because it gave the
 * client only values that a quorum held.
 */

import { once } from '../../core/base/memo'
import { shownBy } from '../../protocol/base/change-filter'
import { send } from '../../protocol/kernel/effects'
import { changeBy, deny, hasVote, isVoter, rejectedBy } from '../membership/operations'
import type { CopyAsk, QuorumMessage } from './codec'
import type { Copies, Copy } from './copy'
import { type Held, heldBy, heldWith } from './records'
import { answerTo, hasBase, offeredIn, type QuorumSettings, reportRejectedCopy, tryPeerCopy } from './replica'
import type { QuorumContext, QuorumField, QuorumProxyWork } from './state'

type Verdict =
  /** The local replica answers. */
  | { readonly kind: 'answer' }
  /** A quorum read must precede the answer. */
  | { readonly kind: 'read first'; readonly work: QuorumProxyWork }
  /** A copy is forged. */
  | { readonly kind: 'refuse' }
  | { readonly kind: 'deny'; readonly reason: string }

const answer: Verdict = { kind: 'answer' }

/** Decides how a request is served. A peer whose copy does not decode is disconnected. */
export function checkRequest(
  context: QuorumContext,
  { data, changeFilter, limits }: QuorumSettings,
  from: string,
  ask: CopyAsk,
): Verdict {
  const { members, self, quorum } = context
  const { name, key, epoch } = ask
  const field = data.get(key)
  if (changeFilter === undefined || isVoter(context, from) || field === undefined) return answer
  // The replica refuses these requests, or makes the client retry.
  if (epoch !== members.epoch || !hasVote(context) || quorum.lost.includes(key)) return answer
  const { copies, declared } = field
  const isAwaited = declared.repair === 'awaited'
  const work = { kind: 'proxy', from, name, known: 'known' in ask ? ask.known : undefined, offered: undefined } as const
  if (ask.kind === 'read') return isAwaited ? { kind: 'read first', work } : answer
  const offered = tryPeerCopy(context, from, () => offeredIn(context, limits, from, copies, ask))
  if (offered === undefined) return answer
  const held = heldBy(context, key)
  const verify = (why: string): Verdict => ({
    kind: 'read first',
    work: { ...work, offered: { copies: offered, reason: rejectedBy(self, [key], why) } },
  })
  // The client's repair builds on the result of a quorum read. This member's own copy may never have had that version,
  // so it checks with a quorum.
  if (isAwaited && !hasBase(held, ask)) return verify('No quorum holds it.')
  if (holds(copies, held.copy, offered)) return answer
  if (offered.some(copy => copies.isForged(held.copy, copy))) return { kind: 'refuse' }
  const after = once(() => heldWith(field, held, offered))
  const value = shownBy([key], () => copies.shown(after().copy))
  const why = changeFilter({
    ...changeBy(from, 'quorum', [key], value),
    before: () => copies.shown(held.copy),
    stored: () => [copies.stored(held.copy, after().copy)],
  })
  if (why === undefined) return answer
  return isAwaited ? verify(why) : { kind: 'deny', reason: rejectedBy(self, [key], why) }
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
  else if (!holds(field.copies, found.copy, offered.copies)) {
    reportRejectedCopy(context, from, { key, name }, offered.reason)
    deny(context, from, 'quorum', name, offered.reason)
  } else send<QuorumMessage>(context, from, { to: 'quorum', kind: 'stored', name })
}

function holds({ join }: Copies, held: Copy | undefined, offered: readonly Copy[]): boolean {
  return held !== undefined && offered.every(copy => join(held, copy) === held)
}
