/**
 * Passes over a suspended tab as the upstream.
 *
 * Such a tab stays connected for a while, and its last `hello` still names a server. A follower that waits for its
 * answer serves no neighbor. So without a network, the other tabs would get neither rows nor changes from each other.
 */

import { cancelTimer } from '../../kernel/effects'
import { contactOf, isServer, post, setContact, setOutbox, startTimer, upstreamOf } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Source } from '../../state/outbox-state'
import { awaitsTab } from '../client/queries'

/** The wait doubles with each miss, so that a tab which is merely slow gets through. */
const answerMs = 1000
const doublingsMax = 5

/** Call it after `follow` to the upstream. A first copy has its own limits. */
export function expectAnswer(context: StepContext, name: string): void {
  const contact = contactOf(context, name)
  if (!contact.event.isTab || isServer(context.outbox, contact) || awaitsTab(context)) return
  const misses = contact.wait?.misses ?? 0
  setContact(context, name, { wait: { round: (contact.source as Source).round, misses, isSilent: false } })
  cancelTimer(context, ['outbox', 'answer'])
  setOutbox(context, { timers: { ...context.outbox.timers, answer: false } })
  startTimer(context, 'answer', answerMs << Math.min(misses, doublingsMax))
}

/** Marks the upstream as silent if it has not answered. It gets no `unfollow` yet, so it can answer late. */
export function checkAnswer(context: StepContext): void {
  const { event, source, wait } = upstreamOf(context) ?? {}
  if (event === undefined || wait === undefined || source?.round !== wait.round || source.isOpen) return
  setContact(context, event.peer, { source: undefined, wait: { ...wait, misses: wait.misses + 1, isSilent: true } })
}

/** Call it for each message of a peer. Returns true if that was silent, so the sources must be chosen again. */
export function endSilence(context: StepContext, name: string): boolean {
  const { wait } = contactOf(context, name)
  if (!wait?.isSilent) return false
  setContact(context, name, { wait: { ...wait, isSilent: false } })
  post(context, name, { kind: 'unfollow' })
  return true
}
