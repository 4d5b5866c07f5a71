/**
 * Weak data of a node: a slot for each writer's name and datum, told to whoever is there, forgotten when it is not heard again.
 *
 * Best effort: no dots, no disk, no acknowledgement. Left out: what is shown of the slots (`state.ts`).
 */

import type { OperationId } from '../../core/base/operation-id'
import { failed, ok } from '../../core/base/outcome'
import { champDelete, champEach, champGet } from '../../core/collections/champ'
import type { ChangeFilter } from '../../node/change-filter'
import { reply } from '../../node/effects'
import type { NodeState } from '../../node/node-state'
import type { Part } from '../../node/part'
import { syncWith } from '../../node/replicated/partial-state'
import type { WeakMessage, WeakRequest } from './codec'
import { weakCodec } from './codec'
import { foundBy, giveUpLost, loseWriter, missedBy, showItself } from './lost-writers'
import { repeat, say } from './publish'
import { nobody, receiveNews, receiveWeak, type WeakSettings } from './receive'
import { liveNews, sendNews, wake, write } from './send'
import type { WeakContext, WeakTimes, WithWeak } from './state'
import { emptyWeak, never, olderBy, peerWith, saidBy, type WeakDatum, weakWith, withoutOld } from './state'

/** By how much the wall clock must get ahead of the monotonic one, from one step to the next, to tell of sleep. */
const sleepMsMin = 1000

/** Makes the part for these fields. */
export function weakPart(
  data: readonly WeakTimes[],
  changeFilter: ChangeFilter = () => undefined,
): Part<WithWeak, WeakMessage, WeakRequest> {
  const settings: WeakSettings = { data, changeFilter }
  return {
    name: 'weak',
    requests: ['say', 'hear', 'quit'],
    initial: { weak: emptyWeak(data) },
    codec: weakCodec,
    beforeEvent: (context, before) => countSleep(context, settings, before),
    request: (context, { operation, request }) => requestWeak(context, settings, operation, request),
    message: (context, from, message) => receiveWeak(context, settings, from, message),
    timer: context => tickWeak(context, settings),
    peerHeard: (context, peer) => meet(context, settings, peer),
    disconnected: (context, peer) => lose(context, settings, peer),
    handOver: (state, nowMs) => [{ kind: 'hear', news: liveNews(state, data, nowMs) }],
    resume: state =>
      data.flatMap(({ name, isRepeated }, at) => {
        const content = isRepeated ? saidBy(state, at) : undefined
        return content === undefined ? [] : [{ kind: 'say', datum: name, content }]
      }),
  }
}

/** The application says something, takes it back, or brings what was kept elsewhere. */
function requestWeak(context: WeakContext, settings: WeakSettings, operation: OperationId, request: WeakRequest): void {
  const { data } = settings
  if (context.life === 0) {
    reply(context, operation, failed('The node has not started.'))
    return
  }
  if (request.kind === 'hear') receiveNews(context, settings, nobody, request.news)
  else if (request.kind === 'say') {
    const at = data.findIndex(({ name }) => name === request.datum)
    if (request.content !== undefined || isShown(context, at)) say(context, data, at, request.content)
  } else {
    data.forEach(({ isRepeated }, at) => {
      if (isRepeated && isShown(context, at)) say(context, data, at, undefined)
    })
    // There may be no later.
    sendNews(context, data)
  }
  wake(context)
  reply(context, operation, ok({ kind: 'said' }))
}

function isShown({ weak, self }: WeakContext, at: number): boolean {
  return champGet((weak.data[at] as WeakDatum).slots, self)?.content !== undefined
}

/** A peer was heard: one that is new, or has begun a new life, is told all that is live. */
function meet(context: WeakContext, { data }: WeakSettings, name: string): void {
  if (data.length === 0) return
  const life = syncWith(context, 'eventual', name).peers.get(name)?.out?.life
  if (life === undefined || champGet(context.weak.peers, name)?.life === life) return
  const peer = { life, heard: 0, spared: new Set<string>(), told: new Set<string>() }
  context.weak = peerWith(context.weak, name, peer)
  // A new life says nothing of what the one before has said.
  loseWriter(context, data, name)
  foundBy(context, name)
  const news = liveNews(context, data, context.moment.monotonicMs)
  if (news.length > 0) write(context, name, peer, { news })
  wake(context)
}

/** The connection to a peer has ended: others are to pass on what it says, if they still hear it. */
function lose(context: WeakContext, { data }: WeakSettings, name: string): void {
  loseWriter(context, data, name)
  missedBy(context, name)
  wake(context)
  if (champGet(context.weak.peers, name) === undefined) return
  context.weak = weakWith(context.weak, { peers: champDelete(context.weak.peers, name) })
  champEach(context.weak.peers, (peer, other) => {
    if (!peer.told.has(name)) return
    const told = new Set(peer.told)
    told.delete(name)
    context.weak = peerWith(context.weak, other, peer, { told })
    write(context, other, peer, { need: [name] })
  })
}

/** The monotonic clock of some machines stands still while they sleep: what was said before is older than it tells. */
function countSleep(context: WeakContext, { data }: WeakSettings, before: NodeState): void {
  const { wallMs, monotonicMs } = context.moment
  const sleptMs = wallMs - monotonicMs - before.aheadMs
  if (before.life === 0 || data.length === 0 || sleptMs < sleepMsMin) return
  context.weak = olderBy(context.weak, sleptMs)
  wake(context)
}

/** Time has passed: what is due is said again, what is old goes, what is new is told. */
function tickWeak(context: WeakContext, { data }: WeakSettings): void {
  const { monotonicMs: nowMs } = context.moment
  context.weak = weakWith(context.weak, { wakeMs: never })
  repeat(context, data)
  data.forEach(({ expireMs }, at) => {
    context.weak = withoutOld(context.weak, at, expireMs, nowMs)
  })
  giveUpLost(context, data)
  showItself(context, data)
  if (context.weak.sendMs <= nowMs) sendNews(context, data)
  wake(context)
}
