/**
 * What parts do in a step: send, persist, reply, set timers.
 */

import type { OperationId } from '../core/base/operation-id'
import type { Outcome } from '../core/base/outcome'
import type { Moment } from '../core/base/protocol'
import type { NodeReply } from './node-event'
import type { ClassMessage, MembersMessage, NodeMessage } from './node-message'
import type { Voting } from './node-state'
import type { Part, StepContext, Timer } from './part'

/**
 * The number of a life that begins now: 51 bits, so two with one number would need an equal draw in an equal
 * millisecond of a 9-minute cycle.
 */
export function lifeIn({ monotonicMs, random }: Moment): number {
  return (monotonicMs % 524_288) * 4_294_967_296 + random + 1
}

/** Sends a message; what a node says to itself it hears in the same step. */
export function send<Message extends NodeMessage = ClassMessage | MembersMessage>(
  context: StepContext,
  to: string,
  message: NoInfer<Message>,
): void {
  if (to === context.self) context.local.push(message)
  else context.effects.push({ kind: 'send', to, message })
}

/** Writes or deletes a record, and tells the token under which it is answered. */
export function persist(context: StepContext, key: string, value: Uint8Array | undefined): number {
  context.effects.push({ kind: 'persist', token: ++context.token, key, value })
  return context.token
}

/** Tells that something rare was reached. */
export function note(context: StepContext, text: string): void {
  context.effects.push({ kind: 'note', note: text })
}

/** Answers a client. */
export function reply(context: StepContext, operation: OperationId, outcome: Outcome<NodeReply>): void {
  context.effects.push({ kind: 'reply', operation, outcome })
}

/** Sets a timer, in place of an equal one. Its part gets it back when it runs out. */
export function setTimer(context: StepContext, timer: Timer, afterMs: number): void {
  context.effects.push({ kind: 'timer', timer: timer.join(' '), afterMs, detail: timer })
}

export function cancelTimer(context: StepContext, timer: Timer): void {
  context.effects.push({ kind: 'cancel', timer: timer.join(' ') })
}

/** Returns the part of a name or address, and adds it to the node if it is not there yet. */
export function partFor(context: StepContext, name: string): Part | undefined {
  for (const part of context.parts) if (part.name === name || part.addresses?.includes(name)) return part
  const part = context.findPart(name)
  if (part === undefined) return undefined
  Object.assign(context, part.initial)
  context.parts = [...context.parts, part]
  context.added = [...context.added, name]
  return part
}

/** Writes a record that answers rely on: `answerWhenSaved` waits for it. */
export function persistVote(context: StepContext, key: string, value: Uint8Array): void {
  context.voting = votingWith(context.voting, { token: persist(context, key, value) })
}

/**
 * Sends an answer once all votes are on disk. It may show what an earlier ask has stored, which a crash would take
 * back.
 */
export function answerWhenSaved<Message extends NodeMessage = never>(
  context: StepContext,
  to: string,
  message: NoInfer<Message>,
): void {
  const { token, held } = context.voting
  if (token <= context.saved) send<Message>(context, to, message)
  else context.voting = votingWith(context.voting, { held: [...held, { token, to, message }] })
}

/** Sends the answers whose writes are on disk. */
export function releaseAnswers(context: StepContext): void {
  const { voting, saved } = context
  if (voting.held.length === 0) return
  context.voting = votingWith(voting, { held: voting.held.filter(({ token }) => token > saved) })
  for (const { token, to, message } of voting.held) if (token <= saved) send<NodeMessage>(context, to, message)
}

export function votingWith(voting: Voting, changes: Partial<Voting>): Voting {
  return { ...voting, ...changes }
}
