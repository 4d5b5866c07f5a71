/**
 * Measures how long peers take to answer, and derives every timeout of strong and quorum operations from that.
 *
 * A sample runs from an ask to its first answer, so it includes the peer's disk. An answer counts even if its attempt is over. The
 * handshake of a connection is the first sample.
 */

import { champDelete, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { votingWith } from '../../node/effects'
import { votersOf } from '../../node/members'
import type { AskName } from '../../node/node-message'
import type { NodeState, PeerTiming } from '../../node/node-state'
import type { StepContext } from '../../node/part'
import type { Connected } from '../../node/peer-event'
import { majorityOf } from '../../quorum/counts'

/** A request or other work whose caller may have a deadline. `askMembers` sets it. */
export interface Timed {
  /** The monotonic time of the caller's deadline. Silence does not end the operation before it. */
  readonly deadlineAtMs?: number | undefined
}

type Node = Pick<NodeState, 'self' | 'members' | 'voting'>

/** An outlier, such as a paused process, is forgotten after this many answers. */
const samplesMax = 5
const sampleMsMax = 60_000
/** Asks that are never answered are forgotten after this many others. */
const asksMax = 16
/** The shortest wait for an answer. */
export const answerMsMin = 200
/** Retries slow down to this pause, unless the peers are slower. */
const retryMsMax = 2000
/** How long an operation without a deadline waits for an answer, at least: from connected peers, and from others. */
export const connectedSilenceMs = 10_000
export const absentSilenceMs = 2400

const unmeasured: PeerTiming = { samplesMs: [], asks: [], isConnected: false }

function timingOf({ voting: { timings } }: Node, peer: string): PeerTiming {
  return (timings && champGet(timings, peer)) ?? unmeasured
}

function setTiming(context: StepContext, peer: string, timing: PeerTiming): void {
  const { voting } = context
  context.voting = votingWith(voting, { timings: champSet(voting.timings ?? emptyChamp(), peer, timing) })
}

const withSample = (samplesMs: readonly number[], ms: number): readonly number[] => [
  ...samplesMs.slice(1 - samplesMax),
  Math.min(ms, sampleMsMax),
]

/** Starts to measure a new connection. Call it from the hook `connected`. */
export function recordConnected(context: StepContext, { peer, roundTripMs }: Connected): void {
  setTiming(context, peer, { samplesMs: roundTripMs === undefined ? [] : [roundTripMs], asks: [], isConnected: true })
}

/** Forgets a client, and keeps the samples of a member. Call it from the hook `disconnected`. */
export function recordDisconnected(context: StepContext, peer: string): void {
  const { voting, members } = context
  if (votersOf(members).includes(peer))
    setTiming(context, peer, { samplesMs: timingOf(context, peer).samplesMs, asks: [], isConnected: false })
  else if (voting.timings) context.voting = votingWith(voting, { timings: champDelete(voting.timings, peer) })
}

/** Records an answer time that the caller has measured itself. */
export function recordSample(context: StepContext, peer: string, ms: number): void {
  const { samplesMs, asks, isConnected } = timingOf(context, peer)
  setTiming(context, peer, { samplesMs: withSample(samplesMs, ms), asks, isConnected })
}

/** Records that an ask is sent now, perhaps again. */
export function recordAsk(context: StepContext, peer: string, { attempt, call }: AskName): void {
  const { samplesMs, asks, isConnected } = timingOf(context, peer)
  const others = asks.filter(ask => ask.attempt !== attempt || ask.call !== call)
  const isRepeated = others.length < asks.length
  // A connection loses nothing, so the answer belongs to the first copy. Elsewhere it may belong to either (Karn's rule).
  if (isRepeated && isReached(context, peer)) return
  const sentMs = isRepeated ? undefined : context.moment.monotonicMs
  setTiming(context, peer, { samplesMs, asks: [...others.slice(1 - asksMax), { attempt, call, sentMs }], isConnected })
}

/** Records any answer to an ask. Returns true if it was the first one. */
export function recordAnswer(context: StepContext, peer: string, { attempt, call }: AskName): boolean {
  const { samplesMs, asks, isConnected } = timingOf(context, peer)
  const asked = asks.find(ask => ask.attempt === attempt && ask.call === call)
  if (asked === undefined) return false
  setTiming(context, peer, {
    samplesMs:
      asked.sentMs === undefined ? samplesMs : withSample(samplesMs, context.moment.monotonicMs - asked.sentMs),
    asks: asks.filter(ask => ask !== asked),
    isConnected,
  })
  return true
}

/** Returns true for this node, and for a peer whose connection is open. */
export function isReached(node: Node, peer: string): boolean {
  return peer === node.self || timingOf(node, peer).isConnected
}

/** Returns the time that a peer usually takes to answer: the median of its samples, or 0 without any. */
export function roundTripMs(node: Node, peer: string): number {
  const { samplesMs } = timingOf(node, peer)
  return samplesMs.toSorted((a, b) => a - b)[(samplesMs.length - 1) >> 1] ?? 0
}

/** Returns the time that a majority of the members usually takes to answer. */
export function majorityTripMs(node: Node): number {
  const voters = votersOf(node.members)
  const reached = voters.filter(name => isReached(node, name))
  const needed = majorityOf(voters.length)
  const tripsMs = (reached.length >= needed ? reached : voters).map(name => roundTripMs(node, name))
  return tripsMs.sort((a, b) => a - b)[needed - 1] ?? 0
}

/**
 * Returns how long to wait for an answer from these peers before asking again: twice their slowest recent answer.
 *
 * @param misses how often in a row the wait was in vain. From the second time on, it doubles.
 */
export function answerWaitMs(node: Node, peers: readonly string[], misses = 0, leastMs = answerMsMin): number {
  let waitMs = leastMs
  for (const peer of peers) for (const ms of timingOf(node, peer).samplesMs) waitMs = Math.max(waitMs, 2 * ms)
  return Math.ceil(Math.min(waitMs * 2 ** Math.max(0, misses - 1), Math.max(retryMsMax, 2 * waitMs)))
}

/**
 * Returns the monotonic time at which an operation gives up on silent peers. It is never before the caller's deadline.
 *
 * @param heardMs the time of its start, or of its last answer.
 * @param needed how many of the peers must answer.
 */
export function giveUpAtMs(node: Node, peers: readonly string[], needed: number, heardMs: number, work: Timed): number {
  const areReached = peers.filter(peer => isReached(node, peer)).length >= needed
  const silenceMs = Math.max(areReached ? connectedSilenceMs : absentSilenceMs, 4 * answerWaitMs(node, peers))
  return Math.max(heardMs + silenceMs, work.deadlineAtMs ?? 0)
}
