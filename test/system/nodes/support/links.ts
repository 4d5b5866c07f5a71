// Ordered, lossless connections over the simulator's network, which loses, repeats and reorders frames.
// Each end of a connection has a number that only grows. A larger number from either end starts a new connection.

import type { ProtocolEffect } from 'meldkit'
import { encodeMessage, type NodeMessage } from '../../../protocol/support/full-node'
import { withChecksum } from './checked-wire'

export interface Frame {
  /** The numbers of the sender's end and of the receiver's end. The second is 0 until the sender knows it. */
  readonly own: number
  readonly other: number
  /** The number of messages that the sender has received in order. */
  readonly received: number
  /** The index of the first message. */
  readonly first: number
  readonly messages: readonly NodeMessage[]
  readonly needsAnswer: boolean
}

interface Link {
  readonly own: number
  readonly other: number
  /** True once the peer has used both numbers. */
  isKnown: boolean
  /** The messages that the peer has not acknowledged, from index `first`. */
  readonly unacknowledged: NodeMessage[]
  first: number
  sent: number
  received: number
  /** Frames that arrived out of order. */
  early: readonly Frame[]
  owesAnswer: boolean
  /** The ticks for which the peer has acknowledged nothing. */
  silentTicks: number
}

interface Listener {
  readonly connected: (peer: string) => void
  readonly disconnected: (peer: string) => void
  readonly message: (from: string, message: NodeMessage) => void
}

export const linkTimer = 'links'
const tickMs = 40
const resendTicks = 2
/** A connection ends after this many ticks without an acknowledgement. Later attempts are as far apart. */
const timeoutTicks = 12

/** Frames travel as objects, so only a damaged one is ever decoded. The run fails if its checksum fits. */
export const frameWire = withChecksum<Frame>(
  ({ messages, ...head }) => Buffer.concat([Buffer.from(JSON.stringify(head)), ...messages.map(encodeMessage)]),
  () => undefined as never,
)

/** Returns the connections of one node. They are mutable, and only the last number survives a restart. */
export function links(listener: Listener) {
  const all = new Map<string, Link>()
  let [lastNumber, isTicking] = [0, false]

  function begin(peer: string, own: number, other: number): Link {
    const wasOpen = all.get(peer)?.other
    const link: Link = {
      own,
      other,
      isKnown: false,
      unacknowledged: [],
      first: 0,
      sent: 0,
      received: 0,
      early: [],
      owesAnswer: false,
      silentTicks: 0,
    }
    // Messages that the node sends while it closes the old connection are lost.
    all.delete(peer)
    if (wasOpen) listener.disconnected(peer)
    all.set(peer, link)
    link.owesAnswer = true
    urgent.add(peer)
    if (other > 0) listener.connected(peer)
    return link
  }

  /** The peers that get a frame at the end of this step. */
  const urgent = new Set<string>()
  const isWaiting = ({ isKnown, unacknowledged }: Link) => !isKnown || unacknowledged.length > 0
  /** The largest number of each peer, so that a late frame opens no earlier connection. */
  const latest = new Map<string, number>()
  const reconnect = (peer: string): void => void (all.has(peer) && begin(peer, ++lastNumber, 0))

  function deliver(from: string, link: Link, frame: Frame): void {
    link.early = [...link.early, frame].sort((a, b) => a.first - b.first)
    while (link.early.length > 0 && link.early[0]!.first <= link.received) {
      const { first, messages } = link.early[0]!
      link.early = link.early.slice(1)
      for (const message of messages.slice(link.received - first)) {
        // The node may have ended the connection.
        if (all.get(from) !== link) return
        link.received++
        listener.message(from, message)
      }
    }
  }

  return {
    /** Forgets all connections, as a restart does. */
    restart(): void {
      for (const each of [all, latest, urgent]) each.clear()
      isTicking = false
    },
    /** Keeps connections to exactly these peers. */
    keep(peers: readonly string[]): void {
      for (const [peer, { other }] of all) {
        if (peers.includes(peer)) continue
        all.delete(peer)
        if (other > 0) listener.disconnected(peer)
      }
      for (const peer of peers) if (!all.has(peer)) begin(peer, ++lastNumber, 0)
    },
    reconnect,
    send(to: string, message: NodeMessage): void {
      const link = all.get(to)
      if (!link?.other) return
      link.unacknowledged.push(message)
      urgent.add(to)
    },
    receive(from: string, frame: Frame): void {
      let link = all.get(from)
      if (link === undefined || frame.own < (latest.get(from) ?? 0)) return
      latest.set(from, frame.own)
      if (frame.own > link.other) link = begin(from, link.own, frame.own)
      link.owesAnswer ||= frame.needsAnswer
      if (frame.other !== link.own) return
      if (!link.isKnown || frame.received > link.first) link.silentTicks = 0
      link.isKnown = true
      link.first += link.unacknowledged.splice(0, Math.max(0, frame.received - link.first)).length
      if (frame.messages.length > 0) deliver(from, link, frame)
    },
    tick(): void {
      isTicking = false
      for (const [peer, link] of [...all]) {
        if (link.owesAnswer) urgent.add(peer)
        if (!isWaiting(link)) continue
        const ticks = ++link.silentTicks
        if (ticks === timeoutTicks && link.other > 0) reconnect(peer)
        else if (ticks % (ticks > timeoutTicks ? timeoutTicks : resendTicks) === 0) {
          link.sent = link.first
          urgent.add(peer)
        }
      }
    },
    /** Returns the effects that end a step: at most one frame for each peer, and the timer. */
    flush(): ProtocolEffect<Frame, never, never>[] {
      const effects: ProtocolEffect<Frame, never, never>[] = []
      for (const to of urgent) {
        const link = all.get(to)
        if (link === undefined) continue
        const { own, other, received, unacknowledged } = link
        const first = Math.max(link.sent, link.first)
        const messages = unacknowledged.slice(first - link.first)
        effects.push({
          kind: 'send',
          to,
          message: { own, other, received, first, messages, needsAnswer: isWaiting(link) },
        })
        link.sent = first + messages.length
        link.owesAnswer = false
      }
      urgent.clear()
      if (!isTicking && [...all.values()].some(link => link.owesAnswer || isWaiting(link))) {
        isTicking = true
        effects.push({ kind: 'timer', timer: linkTimer, afterMs: tickMs })
      }
      return effects
    },
  }
}
