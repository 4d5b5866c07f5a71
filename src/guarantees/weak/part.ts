/**
 * Weak data of a node: a slot for each writer's name and datum, told to whoever is there, forgotten when it is not
 * heard again.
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
import { peersOf, syncWith } from '../../node/replicated/partial-state'
import { withoutEmpty } from './carried'
import type { WeakMessage, WeakRequest } from './codec'
import { weakCodec } from './codec'
import { foundBy, giveUpLost, loseWriter, missedBy, showItself } from './lost-writers'
import { repeat, say } from './publish'
import { nobody, receiveNews, receiveWeak } from './receive'
import { liveNews, sendNews, wake, write } from './send'
import type { WeakContext, WeakTimes, WithWeak } from './state'
import { datumOlderBy, emptyWeak, never, peerWith, saidBy, type WeakDatum, weakWith, withoutOld } from './state'

/** By how much the wall clock must get ahead of the monotonic one, from one step to the next, to tell of sleep. */
const sleepMsMin = 1000

/** Makes the part for these fields. */
export function weakPart(
  data: readonly WeakTimes[],
  changeFilter: ChangeFilter = () => undefined,
): Part<WithWeak, WeakMessage, WeakRequest> {
  return {
    name: 'weak',
    requests: ['say', 'hear', 'quit'],
    initial: { weak: emptyWeak(data) },
    codec: weakCodec,
    beforeEvent: countSleep,
    request: (context, { operation, request }) => requestWeak(context, changeFilter, operation, request),
    message(context, from, message) {
      if (isIdle(context))
        for (const peer of new Set([from, ...peersOf(context, 'eventual').keys()])) meet(context, peer)
      receiveWeak(context, changeFilter, from, message)
    },
    timer: tickWeak,
    peerHeard(context, peer) {
      if (!isIdle(context)) meet(context, peer)
    },
    disconnected: lose,
    handOver(state, nowMs) {
      // Peers send the carried fields again.
      const news = liveNews(state, nowMs, datum => data.some(({ name }) => name === datum))
      return news.length === 0 ? [] : [{ kind: 'hear', news }]
    },
    resume: state =>
      data.flatMap(({ name, isRepeated }, at) => {
        const content = isRepeated ? saidBy(state, at) : undefined
        return content === undefined ? [] : [{ kind: 'say', datum: name, content }]
      }),
  }
}

/** A node without weak fields tracks no peers until one of them sends weak data. */
function isIdle({ weak }: WeakContext): boolean {
  return weak.fields.length === 0 && weak.peers.size === 0
}

/** The application says something, takes it back, or brings what was kept elsewhere. */
function requestWeak(
  context: WeakContext,
  changeFilter: ChangeFilter,
  operation: OperationId,
  request: WeakRequest,
): void {
  const { fields } = context.weak
  if (context.life === 0) {
    reply(context, operation, failed('The node has not started.'))
    return
  }
  if (request.kind === 'hear') receiveNews(context, changeFilter, nobody, request.news)
  else if (request.kind === 'say') {
    const at = fields.findIndex(({ name }) => name === request.datum)
    if (request.content !== undefined || isShown(context, at)) say(context, at, request.content)
  } else {
    fields.forEach(({ isRepeated }, at) => {
      if (isRepeated && isShown(context, at)) say(context, at, undefined)
    })
    // There may be no later.
    sendNews(context)
  }
  wake(context)
  reply(context, operation, ok({ kind: 'said' }))
}

function isShown({ weak, self }: WeakContext, at: number): boolean {
  return champGet((weak.data[at] as WeakDatum).slots, self)?.content !== undefined
}

/** A peer was heard: one that is new, or has begun a new life, is told all that is live. */
function meet(context: WeakContext, name: string): void {
  const life = syncWith(context, 'eventual', name).peers.get(name)?.out?.life
  if (life === undefined || champGet(context.weak.peers, name)?.life === life) return
  const peer = { life, heard: 0, spared: new Set<string>(), told: new Set<string>() }
  context.weak = peerWith(context.weak, name, peer)
  // A new life says nothing of what the one before has said.
  loseWriter(context, name)
  foundBy(context, name)
  const news = liveNews(context, context.moment.monotonicMs)
  if (news.length > 0) write(context, name, peer, { news })
  wake(context)
}

/** The connection to a peer has ended: others are to pass on what it says, if they still hear it. */
function lose(context: WeakContext, name: string): void {
  loseWriter(context, name)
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
function countSleep(context: WeakContext, before: NodeState): void {
  const { wallMs, monotonicMs } = context.moment
  const sleptMs = wallMs - monotonicMs - before.aheadMs
  if (before.life === 0 || isIdle(context) || sleptMs < sleepMsMin) return
  context.weak = weakWith(context.weak, { data: context.weak.data.map(datum => datumOlderBy(datum, sleptMs)) })
  wake(context)
}

/** Time has passed: what is due is said again, what is old goes, what is new is told. */
function tickWeak(context: WeakContext): void {
  const { monotonicMs: nowMs } = context.moment
  context.weak = weakWith(context.weak, { wakeMs: never })
  repeat(context)
  context.weak.fields.forEach(({ expireMs }, at) => {
    context.weak = withoutOld(context.weak, at, expireMs, nowMs)
  })
  context.weak = withoutEmpty(context.weak)
  giveUpLost(context)
  showItself(context)
  if (context.weak.sendMs <= nowMs) sendNews(context)
  wake(context)
}
