/**
 * Manages all connections of a node: the connected peers, the active connection to each, and the order of their input.
 *
 * A node sends over the newest connection to a peer, and reads older ones until they close. When the active connection
 * changes, the peer is reported as disconnected and connected again, because messages in flight may be lost. Of two
 * instances with one name, the newer one stays connected. Messages are not interpreted here.
 */

import type { CloseCode, Connection, ConnectionHandlers } from '../adapter'
import { FewMap, FewSet } from '../collections'
import { loadedTransfers } from './framing'
import { Link, type LinkOwner, type LinkSetup } from './link'
import { datagramHandlers } from './link-datagrams'
import { internalError, type LinkEnd, type LinkedPeer } from './link-options'
import { PendingPeers } from './pending-peers'

/** Processes the input of links round robin. Together they get `bytesMax` per turn of the event loop. */
class InputScheduler {
  /** In the order in which they get their turn. */
  readonly queue = new FewSet<Link>()
  #left: number
  #isPlanned = false
  #isRunning = false
  readonly #bytesMax: number
  readonly #soon: (run: () => void) => void

  constructor(bytesMax: number, soon: (run: () => void) => void) {
    this.#bytesMax = bytesMax
    this.#soon = soon
    this.#left = bytesMax
  }

  waiting(link: Link): void {
    if (!this.#isRunning && this.#left > 0 && this.queue.size === 0) this.#runAlone(link)
    else {
      this.queue.add(link)
      if (!this.#isRunning && this.#left > 0) this.#run()
    }
  }

  #run(): void {
    const { queue } = this
    this.#isRunning = true
    try {
      while (this.#left > 0 && queue.size > 0) {
        const share = Math.max(1, Math.floor(this.#left / queue.size))
        for (const each of [...queue]) {
          queue.delete(each)
          this.#left -= each.turn(share)
          if (each.isWaiting()) queue.add(each)
          if (this.#left <= 0) break
        }
      }
    } finally {
      this.#isRunning = false
      // Refills the budget even if nothing is queued, because later input draws on it. That can wait until half is
      // used.
      if (2 * this.#left < this.#bytesMax) this.#plan()
    }
  }

  /** A fast path without the queue, since usually only one link has input. */
  #runAlone(link: Link): void {
    this.#isRunning = true
    try {
      this.#left -= link.turn(this.#left)
      if (link.isWaiting()) this.queue.add(link)
    } finally {
      this.#isRunning = false
    }
    if (this.queue.size > 0 || 2 * this.#left < this.#bytesMax) this.#run()
  }

  #plan(): void {
    if (this.#isPlanned) return
    this.#isPlanned = true
    this.#soon(() => {
      this.#isPlanned = false
      this.#left = this.#bytesMax
      this.#run()
    })
  }
}

/** How many connections to one peer stay open; the oldest are closed. */
const connectionsPerPeerMax = 4

export class NodeLinks implements LinkOwner {
  readonly all: FewSet<Link> = new FewSet()
  /** Open links by the peer's name, the newest last. */
  readonly open: FewMap<string, readonly Link[]> = new FewMap()
  readonly inputs: InputScheduler
  readonly #strangers: PendingPeers
  #isClosed = false
  /** True while `disconnect` closes a peer's connections because of invalid input. */
  #isRefusing = false

  constructor(readonly setup: LinkSetup) {
    this.inputs = new InputScheduler(setup.limits.turnBytesMax, setup.timers.soon)
    this.#strangers = new PendingPeers(setup.limits.handshakesMax)
  }

  /** Registers a new connection. */
  connected(connection: Connection): ConnectionHandlers {
    if (this.#isClosed) return this.#refuse(connection, 'the node is closed', 'ended')
    const isDialed = connection.isIncoming === false
    const full = isDialed && this.#overLimit()
    if (full) return this.#refuse(connection, full, 'refused')
    const close = (reason: string): void => link.close(reason)
    const stranger = isDialed ? undefined : this.#strangers.enter(close, connection.isIncoming === true)
    if (!isDialed && stranger === undefined)
      return this.#refuse(connection, 'too many connections are waiting for authorization', 'ended')
    const link = new Link(connection, this.setup, this, stranger)
    this.all.add(link)
    return connection.sendDatagram ? { ...link.handlers, ...datagramHandlers(link) } : link.handlers
  }

  to(peer: string): Link | undefined {
    return this.open.get(peer)?.at(-1)
  }

  peerOf(name: string): LinkedPeer {
    const { life, connection, given, received, level } = this.to(name) as Link
    const { label, isIncoming } = connection
    const role = isIncoming === undefined ? undefined : isIncoming ? 'client' : 'server'
    const isDialed = (this.open.get(name) as Link[]).some(link => link.connection.isIncoming === false)
    return { name, life, label, role, isDialed, given, received, hasOutbox: level >= 3 }
  }

  /** Closes all connections to a peer after invalid input. */
  disconnect(peer: string, reason: string): void {
    this.#isRefusing = true
    // The oldest first: otherwise each would be the active one for a moment.
    for (const link of this.open.get(peer) ?? []) link.close(reason, 'refused')
    this.#isRefusing = false
  }

  /** Closes all connections and accepts no new ones. */
  close(reason: string): void {
    this.#isClosed = true
    for (const link of [...this.all]) link.close(reason)
    loadedTransfers()?.dropKept(this.setup)
  }

  refusalOf({ name, life, connection, stage }: Link): string | undefined {
    if (life < (this.to(name)?.life ?? life)) return hasLater(name)
    // A dialed connection was counted when it connected.
    return stage === 'admitting' && connection.isIncoming !== false ? this.#overLimit() : undefined
  }

  roomBeside(link: Link, theirs?: string): string | undefined {
    const { own } = this.setup
    if (own === undefined || own.room !== undefined || theirs === undefined) return own?.room
    own.adopt(theirs, link.isIncoming)
    if (own.room !== undefined) for (const each of [...this.all]) if (each.stage === 'open') each.compareRooms()
    return own.room
  }

  opened(link: Link): void {
    const { events, timers } = this.setup
    const { name, life } = link
    // A newer instance may have connected during this handshake.
    const refusal = this.refusalOf(link)
    if (refusal !== undefined) {
      link.close(refusal, 'refused')
      return
    }
    for (const older of this.open.get(name) ?? []) {
      if (older.life < life) older.close(hasLater(name), 'refused')
      // Permissions are checked by peer name, so all connections of a peer must have the same ones.
      else if (JSON.stringify(older.given) !== JSON.stringify(link.given))
        older.close('a newer connection has other permissions')
    }
    const same = this.open.get(name) ?? []
    if (same.length > 0) events.disconnected(name, 'a newer connection', timers.nowMs())
    // A spread would reserve room for 17 links.
    this.open.set(name, same.concat(link))
    const peer = this.peerOf(name)
    events.opened?.(link.connection)
    // The offer must precede the node's requests, and its long messages must wait for the peer's offer.
    if (loadedTransfers()?.isResumable(link)) link.framing.withTransfers(transfers => transfers?.resume())
    events.connected(peer)
    if (same.length >= connectionsPerPeerMax) same[0]?.close('too many connections to one peer')
  }

  closed(link: Link, end: LinkEnd): void {
    const { events } = this.setup
    const { name, connection } = link
    const { reason } = end
    this.all.delete(link)
    this.inputs.queue.delete(link)
    if (end.isTheirs && reason === internalError) events.broke?.(link)
    events.ended?.(connection, this.#isRefusing ? { ...end, isFault: true } : end)
    if (!end.wasOpen) {
      events.refused?.(connection.label, reason)
      return
    }
    if (end.isFault) events.refused?.(name, reason)
    // This also cleans up after an exception, so it relies on as little other code as it can.
    const left: Link[] = []
    let wasActive = false
    for (const other of this.open.get(name) ?? []) {
      wasActive = other === link
      if (!wasActive) left.push(other)
    }
    // The client may have used another connection all along. It would then never repeat its requests.
    const mustReconnect = wasActive && left.at(-1)?.connection.isIncoming === true
    if (left.length > 0 && !mustReconnect) this.open.set(name, left)
    else this.open.delete(name)
    if (!wasActive) return
    events.disconnected(name, reason, link.heardMs)
    if (mustReconnect) for (const other of left) other.close('restarting')
    else if (this.open.has(name)) events.connected(this.peerOf(name))
  }

  #refuse(connection: Connection, reason: string, code: CloseCode): ConnectionHandlers {
    const { events } = this.setup
    connection.close(reason, code)
    events.refused?.(connection.label, reason)
    events.ended?.(connection, { reason, code, wasOpen: false, isFault: false, isTheirs: false })
    return { frame() {}, closed() {} }
  }

  /** Returns a reason if there is no room for another authorized connection. */
  #overLimit(): string | undefined {
    const { connectionsMax } = this.setup.limits
    return this.all.size - this.#strangers.count < connectionsMax
      ? undefined
      : `more than ${connectionsMax} connections`
  }
}

/** The older instance gets the same text when it is closed and when it retries, because each reason is logged once. */
const hasLater = (name: string): string => `two stores must not have one name, and a later ${name} is connected`
