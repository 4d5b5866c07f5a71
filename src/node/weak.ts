/**
 * Weak data of a node: a slot for each writer's name and datum, told to whoever is there, forgotten when it is not heard again.
 *
 * Best effort: no dots, no disk, no acknowledgement. Left out: what is shown of the slots (`weak-view.ts`).
 */

import type { OperationId } from '../base/operation-id'
import { failed, ok } from '../base/outcome'
import { champDelete, champEach, champGet } from '../collections/champ'
import type { Judge } from './incoming'
import type { NodeState } from './node-state'
import type { Part } from './part'
import { syncWith } from './partial-state'
import { reply } from './turn'
import type { WeakMessage, WeakRequest } from './weak-codec'
import { weakCodec } from './weak-codec'
import { hearNews, hearWeak, nobody, type WeakParts } from './weak-hear'
import { foundBy, giveUpLost, loseWriter, missedBy, showItself } from './weak-lost'
import { repeat, say } from './weak-say'
import { liveNews, sendNews, wake, write } from './weak-send'
import type { WeakContext, WeakTimes, WithWeak } from './weak-state'
import { emptyWeak, never, olderBy, peerWith, saidBy, type WeakDatum, weakWith, withoutOld } from './weak-state'

/** By how much the wall clock must get ahead of the monotonic one, from one step to the next, to tell of sleep. */
const sleepMsMin = 1000

/** Makes the part for these fields. */
export function weakPart(
  data: readonly WeakTimes[],
  judge: Judge = () => undefined,
): Part<WithWeak, WeakMessage, WeakRequest> {
  const parts: WeakParts = { data, judge }
  return {
    name: 'weak',
    requests: ['say', 'hear', 'quit'],
    initial: { weak: emptyWeak(data) },
    codec: weakCodec,
    beforeEvent: (turn, before) => countSleep(turn, parts, before),
    request: (turn, { operation, request }) => requestWeak(turn, parts, operation, request),
    message: (turn, from, message) => hearWeak(turn, parts, from, message),
    timer: turn => tickWeak(turn, parts),
    peerHeard: (turn, peer) => meet(turn, parts, peer),
    disconnected: (turn, peer) => lose(turn, parts, peer),
    handOver: (state, nowMs) => [{ kind: 'hear', news: liveNews(state, data, nowMs) }],
    resume: state =>
      data.flatMap(({ name, isRepeated }, at) => {
        const content = isRepeated ? saidBy(state, at) : undefined
        return content === undefined ? [] : [{ kind: 'say', datum: name, content }]
      }),
  }
}

/** The application says something, takes it back, or brings what was kept elsewhere. */
function requestWeak(turn: WeakContext, parts: WeakParts, operation: OperationId, request: WeakRequest): void {
  const { data } = parts
  if (turn.life === 0) {
    reply(turn, operation, failed('The node has not started.'))
    return
  }
  if (request.kind === 'hear') hearNews(turn, parts, nobody, request.news)
  else if (request.kind === 'say') {
    const at = data.findIndex(({ name }) => name === request.datum)
    if (request.content !== undefined || isShown(turn, at)) say(turn, data, at, request.content)
  } else {
    data.forEach(({ isRepeated }, at) => {
      if (isRepeated && isShown(turn, at)) say(turn, data, at, undefined)
    })
    // There may be no later.
    sendNews(turn, data)
  }
  wake(turn)
  reply(turn, operation, ok({ kind: 'said' }))
}

function isShown({ weak, self }: WeakContext, at: number): boolean {
  return champGet((weak.data[at] as WeakDatum).slots, self)?.content !== undefined
}

/** A peer was heard: one that is new, or has begun a new life, is told all that is live. */
function meet(turn: WeakContext, { data }: WeakParts, name: string): void {
  if (data.length === 0) return
  const life = syncWith(turn, 'eventual', name).peers.get(name)?.out?.life
  if (life === undefined || champGet(turn.weak.peers, name)?.life === life) return
  const peer = { life, heard: 0, spared: new Set<string>(), told: new Set<string>() }
  turn.weak = peerWith(turn.weak, name, peer)
  // A new life says nothing of what the one before has said.
  loseWriter(turn, data, name)
  foundBy(turn, name)
  const news = liveNews(turn, data, turn.moment.monotonicMs)
  if (news.length > 0) write(turn, name, peer, { news })
  wake(turn)
}

/** The connection to a peer has ended: others are to pass on what it says, if they still hear it. */
function lose(turn: WeakContext, { data }: WeakParts, name: string): void {
  loseWriter(turn, data, name)
  missedBy(turn, name)
  wake(turn)
  if (champGet(turn.weak.peers, name) === undefined) return
  turn.weak = weakWith(turn.weak, { peers: champDelete(turn.weak.peers, name) })
  champEach(turn.weak.peers, (peer, other) => {
    if (!peer.told.has(name)) return
    const told = new Set(peer.told)
    told.delete(name)
    turn.weak = peerWith(turn.weak, other, peer, { told })
    write(turn, other, peer, { need: [name] })
  })
}

/** The monotonic clock of some machines stands still while they sleep: what was said before is older than it tells. */
function countSleep(turn: WeakContext, { data }: WeakParts, before: NodeState): void {
  const { wallMs, monotonicMs } = turn.moment
  const sleptMs = wallMs - monotonicMs - before.aheadMs
  if (before.life === 0 || data.length === 0 || sleptMs < sleepMsMin) return
  turn.weak = olderBy(turn.weak, sleptMs)
  wake(turn)
}

/** Time has passed: what is due is said again, what is old goes, what is new is told. */
function tickWeak(turn: WeakContext, { data }: WeakParts): void {
  const { monotonicMs: nowMs } = turn.moment
  turn.weak = weakWith(turn.weak, { wakeMs: never })
  repeat(turn, data)
  data.forEach(({ expireMs }, at) => {
    turn.weak = withoutOld(turn.weak, at, expireMs, nowMs)
  })
  giveUpLost(turn, data)
  showItself(turn, data)
  if (turn.weak.sendMs <= nowMs) sendNews(turn, data)
  wake(turn)
}
