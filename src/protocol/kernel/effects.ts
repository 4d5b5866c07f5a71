/** The helpers with which parts add effects to a step: messages, writes, replies and timers. */

import type { OperationId, Outcome } from '../../core/base/outcome'
import type { Moment } from '../../core/base/protocol'
import type { Voting } from '../state/node-state'
import type { ClassMessage, MembersMessage, NodeMessage } from '../wire/node-message'
import type { NodeReply, RejectedWrite } from './node-event'
import type { Part, StepContext, Timer } from './part'

/**
 * Returns a 51-bit id for a new instance of the node. Two ids collide only if they have the same random number and the
 * same millisecond of a 9-minute cycle.
 */
export function newInstanceId({ monotonicMs, random }: Moment): number {
  return (monotonicMs % 524_288) * 4_294_967_296 + random + 1
}

/** Sends a message. A message to the node itself is delivered in the same step. */
export function send<Message extends NodeMessage = ClassMessage | MembersMessage>(
  context: StepContext,
  to: string,
  message: NoInfer<Message>,
): void {
  if (to === context.self) context.local.push(message)
  else context.effects.push({ kind: 'send', to, message })
}

/**
 * Writes or deletes a record. Returns the sequence number of the write (`token`), which the `persisted` event will
 * carry.
 */
export function persist(context: StepContext, key: string, value: Uint8Array | undefined): number {
  context.effects.push({ kind: 'persist', token: ++context.token, key, value })
  return context.token
}

/** Records that a rare branch ran, for tests and the simulator. */
export function note(context: StepContext, text: string): void {
  context.effects.push({ kind: 'note', note: text })
}

/** Reports that this node has rejected a write of a peer. */
export function reportRejected(context: StepContext, write: RejectedWrite): void {
  context.effects.push({ kind: 'rejectedWrite', ...write })
}

export function reply(context: StepContext, operation: OperationId, outcome: Outcome<NodeReply>): void {
  context.effects.push({ kind: 'reply', operation, outcome })
}

/** Sets a timer, replacing an equal one. The part that it names receives it when it fires. */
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

/** Sends an answer once all votes are on disk. Otherwise it could reveal an earlier vote that a crash then loses. */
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

export const nowMs = ({ moment }: StepContext): number => moment.monotonicMs
