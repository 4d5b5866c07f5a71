/**
 * Measures how long peers take to answer, and derives every timeout of strong and quorum operations from that.
 *
 * A sample runs from a request to its first answer, so it includes the peer's disk. Late answers count too. The
 * handshake of a connection is the first sample.
 */

import { champDelete, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { votersOf } from '../../protocol/base/members'
import { nowMs } from '../../protocol/kernel/effects'
import type { StepContext } from '../../protocol/kernel/part'
import type { NodeState, PeerTiming, TimedAsk } from '../../protocol/state/node-state'
import type { AskName } from '../../protocol/wire/node-message'
import { majorityOf } from '../../quorum/systems/standard'
import { closeRequest, isLineBusy } from './in-transit'
import { connectionOf, isVoter, setVoting } from './operations'

/** A request or other work whose caller may have a deadline. `askMembers` sets it. */
export interface Timed {
  /** The monotonic time of the caller's deadline. Silence does not end the operation before it. */
  readonly deadlineAtMs?: number | undefined
  /** A member refuses it as overloaded unless it can answer by then. */
  readonly answerByMs?: number | undefined
}

type Node = Pick<NodeState, 'self' | 'members' | 'voting' | 'outbox'>

/** The usual time is the median of this many answers. */
const samplesMax = 5
const sampleMsMax = 60_000
/** A transfer raises the round trip at most to this. Its length shows nothing about the next short answer. */
const busySampleMsMax = 1000
/** The number of outstanding requests that are timed, per peer. */
const asksMax = 16
/** The shortest wait for an answer. */
const answerMsMin = 200
/** Retries slow down to this pause, unless the peers are slower. */
const retryMsMax = 2000
/** The minimum time that an operation without a deadline waits for connected peers, and for disconnected ones. */
const connectedSilenceMs = 10_000
const absentSilenceMs = 2400

export function timingOf(node: Node, peer: string): PeerTiming {
  const { timings } = node.voting
  const known = timings && champGet(timings, peer)
  if (known !== undefined) return known
  const handshakeMs = connectionOf(node, peer)?.roundTripMs
  return {
    samplesMs: handshakeMs === undefined ? [] : [handshakeMs],
    asks: [],
    sent: 0,
    answered: 0,
    sentMs: 0,
    window: undefined,
  }
}

export function setTiming(context: StepContext, peer: string, timing: PeerTiming): void {
  setVoting(context, { timings: champSet(context.voting.timings ?? emptyChamp(), peer, timing) })
}

/** Forgets what was measured on an earlier connection. Call it from the hook `connected`. */
export function forgetTiming(context: StepContext, peer: string): void {
  closeRequest(context, peer)
  const { timings } = context.voting
  if (timings && champGet(timings, peer)) setVoting(context, { timings: champDelete(timings, peer) })
}

/** Forgets a client, and keeps the samples of a member. Call it from the hook `disconnected`. */
export function recordDisconnected(context: StepContext, peer: string): void {
  if (isVoter(context, peer)) closeRequest(context, peer)
  else forgetTiming(context, peer)
}

/** Records that a request is sent or resent now. */
export function recordRequest(context: StepContext, peer: string, { attempt, call }: AskName): void {
  const now = nowMs(context)
  const { samplesMs, asks: before, sent, answered, window } = timingOf(context, peer)
  const asks = before.map(ask => ({ ...ask, mostMs: 2 * ask.mostMs }))
  const at = asks.findIndex(ask => ask.attempt === attempt && ask.call === call)
  const number = at < 0 ? sent + 1 : sent
  if (at < 0) {
    // The oldest requests stay in the list. Otherwise those to a busy peer would all be evicted before it answers.
    if (asks.length >= asksMax) asks.splice(now - (asks[0]?.sentMs ?? 0) > sampleMsMax ? 0 : asksMax / 2, 1)
    asks.push({
      number,
      load: number - answered,
      attempt,
      call,
      sentMs: now,
      mostMs: 2 * answerWaitMs(context, [peer]),
    })
  }
  // On a reliable connection the answer belongs to the first copy. Otherwise it is ambiguous (Karn's rule).
  else if (!isReached(context, peer)) asks[at] = { ...(asks[at] as TimedAsk), sentMs: undefined, mostMs: 0 }
  setTiming(context, peer, { samplesMs, asks, sent: number, answered, sentMs: now, window })
}

/** Records an answer, and returns its request if that was timed. Earlier unanswered requests are no longer timed. */
export function recordAnswer(context: StepContext, peer: string, { attempt, call }: AskName): TimedAsk | undefined {
  const timing = timingOf(context, peer)
  const { samplesMs, asks } = timing
  const asked = asks.find(ask => ask.attempt === attempt && ask.call === call)
  if (asked === undefined) return undefined
  const { sentMs, mostMs } = asked
  const limitMs = isLineBusy(context, peer) ? Math.max(busySampleMsMax, roundTripMs(context, peer)) : sampleMsMax
  const withSample = (ms: number) => [...samplesMs.slice(1 - samplesMax), Math.min(ms, mostMs, limitMs)]
  setTiming(context, peer, {
    samplesMs: sentMs === undefined ? samplesMs : withSample(nowMs(context) - sentMs),
    asks: asks.slice(asks.indexOf(asked) + 1),
    sent: timing.sent,
    answered: asked.number,
    sentMs: timing.sentMs,
    window: timing.window,
  })
  return asked
}

/** Returns true for this node, and for a peer whose connection is open. */
export function isReached(node: Node, peer: string): boolean {
  return peer === node.self || connectionOf(node, peer) !== undefined
}

/** Returns the time that a peer usually takes to answer: the median of its samples, or 0 without any. */
export function roundTripMs(node: Node, peer: string): number {
  const { samplesMs } = timingOf(node, peer)
  return [...samplesMs].sort((a, b) => a - b)[(samplesMs.length - 1) >> 1] ?? 0
}

/** Returns the time that a majority of the members usually takes to answer. */
export function majorityTripMs(node: Node): number {
  const voters = votersOf(node.members)
  const reached = reachedAmong(node, voters)
  const needed = majorityOf(voters.length)
  const tripsMs = (reached.length >= needed ? reached : voters).map(name => roundTripMs(node, name))
  return tripsMs.sort((a, b) => a - b)[needed - 1] ?? 0
}

/**
 * Returns the retry timeout for these peers: twice the median or latest round trip of the slowest.
 *
 * @param misses the number of consecutive timeouts. The wait doubles from the second on, since connections are
 * reliable. Without a connection, requests may well be lost, so it doubles only every twelfth time.
 */
export function answerWaitMs(node: Node, peers: readonly string[], misses = 0, leastMs = answerMsMin): number {
  let waitMs = leastMs
  for (const peer of peers)
    waitMs = Math.max(waitMs, 2 * roundTripMs(node, peer), 2 * (timingOf(node, peer).samplesMs.at(-1) ?? 0))
  if (misses < 2) return Math.ceil(waitMs)
  const others = peers.filter(peer => peer !== node.self)
  const isConnected = others.length === 0 || others.some(peer => isReached(node, peer))
  const doublings = Math.min(8, isConnected ? misses - 1 : Math.floor(misses / 12))
  return Math.ceil(Math.min(waitMs * (1 << doublings), Math.max(retryMsMax, 2 * waitMs)))
}

/**
 * Returns the monotonic time at which an operation gives up on silent peers. It is never before the caller's deadline.
 *
 * @param answeredMs the time of its start, or of its last answer.
 * @param needed how many of the peers must answer.
 */
export function giveUpAtMs(
  node: Node,
  peers: readonly string[],
  needed: number,
  answeredMs: number,
  work: Timed,
): number {
  const areReached = reachedAmong(node, peers).length >= needed
  const silenceMs = Math.max(areReached ? connectedSilenceMs : absentSilenceMs, 4 * answerWaitMs(node, peers))
  return Math.max(answeredMs + silenceMs, work.deadlineAtMs ?? 0)
}

export function reachedAmong(node: Node, peers: readonly string[]): readonly string[] {
  return peers.filter(peer => isReached(node, peer))
}
