/**
 * The node part for weak data. Each writer has one slot per field, which is sent to all peers and expires unless
 * renewed.
 *
 * Delivery is best effort: nothing is stored or acknowledged.
 */

import { failed, type OperationId, ok } from '../../core/base/outcome'
import { champDelete, champEach, champGet } from '../../core/collections/champ'
import type { ChangeFilter } from '../../protocol/base/change-filter'
import { nowMs, reply, setTimer } from '../../protocol/kernel/effects'
import type { Part } from '../../protocol/kernel/part'
import type { NodeState } from '../../protocol/state/node-state'
import { peersOf, syncWith } from '../../protocol/state/partial-state'
import type { SyncSession } from '../../protocol/sync/core/sync-message'
import { connectionOf } from '../membership/operations'
import { type WeakMessage, type WeakRequest, weakCodec } from './codec'
import { isDownstream, resetReader } from './readers'
import { foundBy, loseWriter, missedBy, nobody, proveAlive, receiveNews, receiveWeak, removeLost } from './receive'
import { remind } from './reminders'
import {
  followRoom,
  liveNews,
  publish,
  repeat,
  sendBacklog,
  sendBacklogs,
  sendNews,
  sendRested,
  wake,
  write,
  writeNow,
} from './send'
import {
  ageField,
  dropEmptyFields,
  emptyWeak,
  expireSlots,
  hasLanes,
  indexOf,
  never,
  ownSlot,
  ownValue,
  peerOf,
  updatePeer,
  updateWeak,
  type WeakContext,
  type WeakPeer,
  type WeakTimes,
  type WithWeak,
} from './state'

/** If the wall clock gains this much on the monotonic clock between two steps, the machine has slept. */
const sleepMsMin = 1000
/** A timer that is this late is probably throttled, as in a hidden page. Any event then does its work. */
const lateMs = 250
/** A client waits this long for the sync handshake of its server, which may be behind a long transfer. */
const handshakeMs = 500
/** The share of weak values each time that backpressure ends. Without lanes, a transfer takes all other room. */
const turnBytes = 16 * 1024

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
    afterEvent(context, before) {
      followRoom(context, before)
      if (context.weak.wakeMs + lateMs < nowMs(context)) tickWeak(context)
    },
    request: (context, { operation, request }) => requestWeak(context, changeFilter, operation, request),
    message(context, from, message) {
      if (isIdle(context))
        for (const peer of new Set([from, ...peersOf(context, 'eventual').keys()])) meetSynced(context, peer)
      // A late datagram may be from an earlier session.
      if (!message.isDatagram && hasLanes(context, from)) meet(context, from, message.session)
      receiveWeak(context, changeFilter, from, message)
      // A message without values may be a reminder (`reminders.ts`).
      if (message.news.length === 0 && context.weak.wakeMs < nowMs(context)) tickWeak(context)
      else wake(context)
    },
    timer(context, [, name, peer]) {
      if (name === 'backlog') sendBacklogs(context)
      else if (name === 'meet') meetServer(context, peer as string)
      else tickWeak(context)
    },
    connected(context, { peer, role }) {
      if (role === 'server' && hasLanes(context, peer) && !isIdle(context))
        setTimer(context, ['weak', 'meet', peer], handshakeMs)
    },
    pressed(context, peer, isSlow) {
      if (!isSlow && !hasLanes(context, peer) && champGet(context.weak.backlogs, peer))
        sendBacklog(context, peer, turnBytes)
    },
    peerHeard(context, peer) {
      if (!isIdle(context)) meetSynced(context, peer)
    },
    disconnected: lose,
    handOver(state, now) {
      // Peers resend the fields that this schema does not declare.
      const news = liveNews(state, now, field => data.some(({ name }) => name === field))
      return news.length === 0 ? [] : [{ kind: 'hear', news }]
    },
    resume: state =>
      data.flatMap(({ name, isRepeated }, at) => {
        const content = isRepeated ? ownValue(state, at) : undefined
        return content === undefined ? [] : [{ kind: 'say', datum: name, content }]
      }),
  }
}

/** A node without weak fields tracks no peers until one of them sends weak data. */
function isIdle({ weak }: WeakContext): boolean {
  return weak.fields.length === 0 && weak.peers.size === 0
}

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
  if (request.kind === 'hear') receiveNews(context, { from: nobody, changeFilter }, request.news)
  else if (request.kind === 'say') {
    const at = indexOf(context, request.datum)
    if (request.content !== undefined || isShown(context, at)) publish(context, at, request.content)
  } else {
    fields.forEach(({ isRepeated }, at) => {
      if (isRepeated && isShown(context, at)) publish(context, at, undefined)
    })
    // The page may close before any timer fires.
    sendNews(context)
    sendRested(context, never)
    const news = liveNews(context, nowMs(context), (_, writer) => writer === context.self)
    champEach(context.weak.peers, (peer, name) => {
      if (champGet(context.weak.backlogs, name)) writeNow(context, name, peer, { news })
    })
  }
  wake(context)
  reply(context, operation, ok({ kind: 'said' }))
}

const isShown = (context: WeakContext, at: number): boolean => ownSlot(context, at)?.content !== undefined

/** Meets a peer after a sync message. A session that is not new may be older than that of its weak messages. */
function meetSynced(context: WeakContext, name: string): void {
  const synced = syncWith(context, 'eventual', name).peers.get(name)?.out?.life
  if (synced === undefined) return
  const known = peerOf(context, name)
  meet(context, name, known?.synced === synced ? known.life : synced)
  if (known?.synced !== synced) updatePeer(context, name, peerOf(context, name) as WeakPeer, { synced })
  checkDownstream(context, name)
}

/** Sends the private slots to a peer that has started to sync through this node. */
function checkDownstream(context: WeakContext, name: string): void {
  const peer = peerOf(context, name) as WeakPeer
  if (peer.isDownstream === isDownstream(context, name)) return
  updatePeer(context, name, peer, { isDownstream: !peer.isDownstream })
  write(context, name, peer, { news: liveNews(context, nowMs(context), (_, __, slot) => slot.isPrivate === true) })
}

/** Starts to exchange values with a server whose sync handshake is late. Any message makes it send its own. */
function meetServer(context: WeakContext, name: string): void {
  if (peerOf(context, name) !== undefined || context.outbox.upstream !== name || !hasLanes(context, name)) return
  meet(context, name, 0)
}

/** Sends all live slots to a peer that is new or has restarted, or that takes this node for restarted. */
function meet(context: WeakContext, name: string, session: SyncSession): void {
  const known = peerOf(context, name)
  const { session: own } = syncWith(context, 'eventual', name)
  const isSame = known?.life === session
  if (isSame && (known.own === own || !hasLanes(context, name))) return
  const peer: WeakPeer = isSame
    ? { ...known, own }
    : { life: session, synced: known?.synced, own, heard: 0, spared: new Set(), muted: new Set() }
  updatePeer(context, name, peer, { isDownstream: isDownstream(context, name) })
  // A restarted peer does not renew or remove the values of its previous instance. With lanes, a restart also
  // reconnects. Another session then proves nothing, since a message of the previous connection may arrive late.
  if (known === undefined || (!isSame && !hasLanes(context, name))) loseWriter(context, name)
  foundBy(context, name)
  const { number } = context.weak
  write(context, name, peer, { resets: resetReader(context, name), news: liveNews(context, nowMs(context)) })
  // This node now takes the peer's values only from the peer, so that must know it even without a sync handshake.
  const mayNotKnow = hasLanes(context, name) && (session === 0 || connectionOf(context, name)?.role === undefined)
  if (mayNotKnow && context.weak.number === number) writeNow(context, name, peer, {})
  wake(context)
}

/** Handles a disconnected peer, and asks the remaining peers to forward its values again. */
function lose(context: WeakContext, name: string): void {
  loseWriter(context, name)
  missedBy(context, name)
  wake(context)
  if (peerOf(context, name) === undefined) return
  const { peers, backlogs, views } = context.weak
  updateWeak(context, {
    peers: champDelete(peers, name),
    backlogs: champDelete(backlogs, name),
    views: champDelete(views, name),
  })
  champEach(context.weak.peers, (peer, other) => {
    if (!peer.muted.has(name)) return
    const muted = new Set(peer.muted)
    muted.delete(name)
    updatePeer(context, other, peer, { muted })
    write(context, other, peer, { need: [name] })
  })
}

/** Ages all slots by the time that the machine slept, since some monotonic clocks stop during sleep. */
function countSleep(context: WeakContext, before: NodeState): void {
  const { wallMs, monotonicMs } = context.moment
  const sleptMs = wallMs - monotonicMs - before.aheadMs
  if (before.life === 0 || isIdle(context) || sleptMs < sleepMsMin) return
  for (const at of context.weak.fields.keys()) ageField(context, at, sleptMs)
  wake(context)
}

/** Sends heartbeats, expires old slots and flushes pending updates. */
function tickWeak(context: WeakContext): void {
  const now = nowMs(context)
  updateWeak(context, { wakeMs: never })
  repeat(context)
  // This precedes the expiry, so a page whose own timer was late still asks once.
  remind(context)
  for (const at of context.weak.fields.keys()) expireSlots(context, at)
  dropEmptyFields(context)
  removeLost(context)
  proveAlive(context)
  if (context.weak.sendMs <= now) sendNews(context)
  sendRested(context, now)
  wake(context)
}
