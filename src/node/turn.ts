/**
 * What parts do in a step: send, persist, reply, set timers.
 */

import type { OperationId } from '../base/operation-id'
import type { Outcome } from '../base/outcome'
import type { Moment } from '../base/protocol'
import type { NodeReply } from './node-event'
import type { MembersMessage, NodeMessage, ReplicatedMessage } from './node-message'
import type { Voting } from './node-state'
import type { Part, Timer, Turn } from './part'

/** The number of a life that begins now: 51 bits, so two with one number would need an equal draw in an equal millisecond of a 9-minute cycle. */
export function lifeIn({ monotonicMs, random }: Moment): number {
  return (monotonicMs % 524_288) * 4_294_967_296 + random + 1
}

/** Sends a message; what a node says to itself it hears in the same step. */
export function send<Message extends NodeMessage = ReplicatedMessage | MembersMessage>(
  turn: Turn,
  to: string,
  message: NoInfer<Message>,
): void {
  if (to === turn.self) turn.local.push(message)
  else turn.effects.push({ kind: 'send', to, message })
}

/** Writes or deletes a record, and tells the token under which it is answered. */
export function persist(turn: Turn, key: string, value: Uint8Array | undefined): number {
  turn.effects.push({ kind: 'persist', token: ++turn.token, key, value })
  return turn.token
}

/** Tells that something rare was reached. */
export function note(turn: Turn, text: string): void {
  turn.effects.push({ kind: 'note', note: text })
}

/** Answers a client. */
export function reply(turn: Turn, operation: OperationId, outcome: Outcome<NodeReply>): void {
  turn.effects.push({ kind: 'reply', operation, outcome })
}

/** Sets a timer, in place of an equal one. Its part gets it back when it runs out. */
export function setTimer(turn: Turn, timer: Timer, afterMs: number): void {
  turn.effects.push({ kind: 'timer', timer: timer.join(' '), afterMs, detail: timer })
}

export function cancelTimer(turn: Turn, timer: Timer): void {
  turn.effects.push({ kind: 'cancel', timer: timer.join(' ') })
}

/** Returns the part of a name or address, and adds it to the node if it is not there yet. */
export function partFor(turn: Turn, name: string): Part | undefined {
  for (const part of turn.parts) if (part.name === name || part.addresses?.includes(name)) return part
  const part = turn.findPart(name)
  if (part === undefined) return undefined
  Object.assign(turn, part.initial)
  turn.parts = [...turn.parts, part]
  turn.added = [...turn.added, name]
  return part
}

/** Writes a record that answers rely on: `answerWhenSaved` waits for it. */
export function persistVote(turn: Turn, key: string, value: Uint8Array): void {
  turn.voting = votingWith(turn.voting, { token: persist(turn, key, value) })
}

/** Sends an answer once all votes are on disk. It may show what an earlier ask has stored, which a crash would take back. */
export function answerWhenSaved<Message extends NodeMessage = never>(
  turn: Turn,
  to: string,
  message: NoInfer<Message>,
): void {
  const { token, held } = turn.voting
  if (token <= turn.saved) send<Message>(turn, to, message)
  else turn.voting = votingWith(turn.voting, { held: [...held, { token, to, message }] })
}

/** Sends the answers whose writes are on disk. */
export function releaseAnswers(turn: Turn): void {
  const { voting, saved } = turn
  if (voting.held.length === 0) return
  turn.voting = votingWith(voting, { held: voting.held.filter(({ token }) => token > saved) })
  for (const { token, to, message } of voting.held) if (token <= saved) send<NodeMessage>(turn, to, message)
}

export function votingWith({ token, held, runs, given, transferred }: Voting, changes: Partial<Voting>): Voting {
  return Object.assign({ token, held, runs, given, transferred }, changes)
}
