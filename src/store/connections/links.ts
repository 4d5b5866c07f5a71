/**
 * Manages all connections of a node: the connected peers, the active connection to each, and the order of their input.
 *
 * A node sends over the newest connection to a peer, and reads older ones until they close. When the active connection changes, the
 * peer is reported as disconnected and connected again, because messages in flight may be lost. Of two instances with one name, the
 * newer one stays connected. Messages are not interpreted here.
 */
import { type ConnectionCodec, connectionCodec, lastShort } from '../../node/wire/connection-codec'
import type { CloseCode, Connection, ConnectionHandlers } from '../adapter'
import { FewMap, FewSet } from '../few'
import type { OwnRoom } from '../own-room'
import { systemClock } from '../platform'
import { repeating } from '../timers'
import type { Permissions, Refusal } from './grant'
import { everything, type Grant, grantOf, isRefusal } from './grant'
import type { Hello } from './hello'
import { type Admitted, type Link, type LinkClock, type LinkContext, type LinkEnd, link } from './link'
import { type LinksLimits, linkLimits } from './link-limits'
import type { Later } from './outbound-queue'
import { type Strangers, strangers } from './pending-peers'

/** Callbacks for peer events. Peer names are the names that peers claimed and `authorize` accepted. */
export interface LinkEvents {
  readonly connected: (peer: LinkedPeer) => void
  /** Called for each message. If it throws a `DecodeError`, the connection is closed. */
  readonly message: (peer: string, message: Uint8Array, codec: ConnectionCodec) => void
  /** Called when a peer disconnects. `heardMs` is the monotonic time of its last frame. */
  readonly disconnected: (peer: string, reason: string, heardMs: number) => void
  /** Called when backpressure starts or ends for a peer. */
  readonly pressed?: (peer: string, isSlow: boolean) => void
  /** Called when a peer's permissions at this node change, or this node's permissions at the peer. */
  readonly permitted?: (peer: LinkedPeer) => void
  /** Called with local errors, such as those from `authorize`. Without it, errors from other sources are thrown. */
  readonly failed?: (error: unknown) => void
  /** Called when a connection ends during its handshake, or for a reason worth reporting. */
  readonly refused?: (label: string, reason: string) => void
  /** Called for each connection that opens. `ended` is called when it closes. */
  readonly opened?: (connection: Connection) => void
  readonly ended?: (connection: Connection, end: LinkEnd) => void
}

/** A peer and its active connection. */
export interface LinkedPeer {
  readonly name: string
  readonly life: number
  readonly label: string
  /** The peer's role towards this node. Undefined between equals, such as tabs. */
  readonly role?: 'server' | 'client' | undefined
  /** The peer's permissions at this node. Undefined without `authorize`. */
  readonly given?: Grant | undefined
  /** This node's permissions at the peer. Undefined if the peer sent none. */
  readonly received?: Grant | undefined
  /** True if this store has dialed it, on this connection or another one. */
  readonly isDialed?: boolean
  /** True if its release has the outbox protocol. */
  readonly hasOutbox?: boolean
}

/** Options of `links`. */
export interface LinksOptions {
  readonly self: Hello
  /**
   * Returns a peer's permissions, or false or a reason to refuse it. Default: accepts every peer that knows the store name.
   *
   * It runs before anything except the hello is read, and must finish within `handshakeMs`.
   */
  readonly authorize?: (connection: Connection, hello: Hello) => Admission | Promise<Admission>
  readonly events: LinkEvents
  /** Overrides the default limits and timeouts of connections. */
  readonly limits?: Partial<LinksLimits>
  readonly timers: LinkTimers
  /** Returns the credentials for a connection, in place of those of `self`. @internal */
  readonly credentials?: (connection: Connection) => string | Promise<string>
  /** @internal */
  readonly codec?: LinkContext['codec']
}

/** The result of `authorize`: `true` for full access, permissions, or `false`, a reason or a `Refusal` to refuse the peer. */
export type Admission = boolean | string | Permissions | Refusal

/** The timers and clock that `links` uses. */
export interface LinkTimers extends Later, Partial<Pick<LinkClock, 'every' | 'nowMs'>> {
  /** Calls `run` after yielding to the event loop. */
  readonly soon: (run: () => void) => void
}

/** The connections of one node. */
export interface Links {
  readonly frameBytesMax: number
  /** Registers a new connection. Use it as `connected` of a `TransportHost`. */
  readonly connected: (connection: Connection) => ConnectionHandlers
  /** Sends a message. Returns false if the peer is not connected. */
  readonly send: (peer: string, message: Uint8Array) => boolean
  /** Returns how many bytes wait to be sent to the peer; 0 when it is not connected. */
  readonly bufferedBytes: (peer: string) => number
  /** Returns the active connection to a peer, or undefined if it is not connected. @internal */
  readonly to: (
    peer: string,
  ) => Pick<Link, 'codec' | 'send' | 'waitingBytes' | 'isSlow' | 'heardMs' | 'ask'> | undefined
  readonly peers: () => readonly LinkedPeer[]
  /** Closes all connections to a peer, for example after invalid input. */
  readonly disconnect: (peer: string, reason: string) => void
  /** Changes a peer's permissions; undefined disconnects it. Returns false if the peer is not connected. */
  readonly permit: (peer: string, given: Grant | undefined) => boolean
  /** Closes all connections and accepts no new ones. */
  readonly close: (reason: string) => void
}

/** How many connections to one peer stay open; the oldest are closed. */
const connectionsPerPeerMax = 4

/**
 * Creates the connection layer of a store on its own: handshakes, framing and heartbeats. Use it to test a transport.
 *
 * The methods of the result can be destructured.
 *
 * @example
 * ```ts
 * import { links } from 'meldkit/store'
 *
 * const after = (ms: number, run: () => void) => {
 *   const timer = setTimeout(run, ms)
 *   return () => clearTimeout(timer)
 * }
 * const node = links({
 *   self: { protocol: 1, store: 'shop', name: 'till-1', life: 1, credentials: '' },
 *   events: { connected() {}, message() {}, disconnected() {} },
 *   timers: { after, soon: run => void after(0, run) },
 * })
 * node.peers() // => []
 * ```
 */
export function links(options: LinksOptions): Links {
  const made = nodeLinks(options)
  return {
    frameBytesMax: made.frameBytesMax,
    connected: connection => made.connected(connection),
    send: (peer, message) => made.send(peer, message),
    bufferedBytes: peer => made.bufferedBytes(peer),
    to: peer => made.to(peer),
    peers: () => made.peers(),
    disconnect: (peer, reason) => made.disconnect(peer, reason),
    permit: (peer, given) => made.permit(peer, given),
    close: reason => made.close(reason),
  }
}

/** The same for a store, of which a server may have thousands. */
export const nodeLinks = (options: LinksOptions, own?: OwnRoom): Links => new NodeLinks(options, own)

class NodeLinks implements Links, LinkContext {
  readonly self: Hello
  readonly limits: LinksLimits
  readonly timers: LinkClock
  readonly codec: LinkContext['codec']
  private readonly authorize: LinksOptions['authorize']
  private readonly credentials: LinksOptions['credentials']
  private readonly events: LinkEvents
  private readonly inputs: InputScheduler
  private readonly all = new FewSet<Link>()
  private readonly strangers: Strangers
  /** Open links by the peer's name, the newest last. */
  private readonly open = new FewMap<string, readonly Link[]>()
  private isClosed = false
  /** Whether what is being closed was refused after it had opened. */
  private isRefusing = false

  constructor(
    { self, authorize, credentials, events, limits, timers, codec }: LinksOptions,
    private readonly own: OwnRoom | undefined,
  ) {
    const { after, nowMs = systemClock.monotonicMs, every = (ms, run) => repeating(timers, ms, run) } = timers
    this.self = self
    this.limits = limits === undefined ? linkLimits : { ...linkLimits, ...limits }
    this.timers = { after, nowMs, every }
    this.codec = codec ?? (isShort => connectionCodec(isShort, lastShort(), () => undefined))
    this.authorize = authorize
    this.credentials = credentials
    this.events = events
    this.inputs = inputScheduler(this.limits.turnBytesMax, timers.soon)
    this.strangers = strangers(this.limits.handshakesMax)
  }

  get frameBytesMax(): number {
    return this.limits.frameBytesMax
  }

  connected(connection: Connection): ConnectionHandlers {
    if (this.isClosed) return this.refuse(connection, 'the node is closed', 'ended')
    const isChosen = connection.isIncoming === false
    if (isChosen && this.isFull()) return this.refuse(connection, this.full(), 'refused')
    const close = (reason: string): void => made.close(reason)
    const stranger = isChosen ? undefined : this.strangers.enter(close, connection.isIncoming === true)
    if (!isChosen && stranger === undefined)
      return this.refuse(connection, 'too many connections are waiting for authorization', 'ended')
    const made = link(connection, this, stranger)
    this.all.add(made)
    return made.handlers
  }

  send(peer: string, message: Uint8Array): boolean {
    return this.to(peer)?.send(message) ?? false
  }

  bufferedBytes(peer: string): number {
    return this.to(peer)?.waitingBytes() ?? 0
  }

  to(peer: string): Link | undefined {
    return this.open.get(peer)?.at(-1)
  }

  peers(): readonly LinkedPeer[] {
    return [...this.open.keys()].sort().map(name => this.peerOf(this.to(name) as Link))
  }

  disconnect(peer: string, reason: string): void {
    this.isRefusing = true
    // The oldest first: otherwise each would be spoken over for a moment.
    for (const each of this.open.get(peer) ?? []) each.close(reason, 'refused')
    this.isRefusing = false
  }

  permit(peer: string, given: Grant | undefined): boolean {
    // Also those that are still in their handshake, which would otherwise open with the old permissions.
    const links = [...this.all].filter(each => each.hello()?.name === peer)
    for (const each of links) {
      if (given === undefined) each.close('no longer authorized', 'refused')
      else if (each.handlers.isAccepted?.() === true) each.permit(given)
      // What `authorize` answers now may be older than this.
      else each.close('permissions have changed')
    }
    if (given !== undefined && this.open.has(peer)) this.events.permitted?.(this.peerOf(this.to(peer) as Link))
    return links.length > 0
  }

  close(reason: string): void {
    this.isClosed = true
    for (const each of [...this.all]) each.close(reason)
  }

  waiting(link: Link): void {
    this.inputs.waiting(link)
  }

  helloFor(connection: Connection): Hello | Promise<Hello> {
    const { self } = this
    const hello = (credentials: string): Hello => ({ ...self, store: connection.storeName ?? self.store, credentials })
    const credentials = this.credentials?.(connection) ?? self.credentials
    return typeof credentials === 'string' ? hello(credentials) : credentials.then(hello)
  }

  admit(connection: Connection, hello: Hello): Admitted | Promise<Admitted> {
    const { self, authorize } = this
    const { storeName = self.store } = connection
    if (hello.store !== storeName) return { refuse: `this is the store ${storeName}, not ${hello.store}` }
    if (hello.name === self.name)
      return {
        refuse: hello.life === self.life ? 'this is the node itself' : `another node is called ${self.name}, too`,
      }
    // Of the hello only this: its credentials must not stay in memory until there is an answer.
    const { name, life } = hello
    // Only who is let in learns who is connected.
    const judged = (answer: Admission | undefined): Admitted => {
      const admitted = authorize && admittedOf(answer)
      if (isRefusal(admitted)) return admitted
      const isFull = connection.isIncoming !== false && this.isFull()
      const refuse = this.laterLife({ name, life }) ?? (isFull ? this.full() : undefined)
      return refuse === undefined ? admitted : { refuse }
    }
    const answer = authorize?.(connection, hello)
    return isPromise(answer) ? Promise.resolve(answer).then(judged) : judged(answer)
  }

  roomBeside(link: Link, theirs?: string): string | undefined {
    const { own } = this
    if (own === undefined || own.room !== undefined || theirs === undefined) return own?.room
    own.adopt(theirs, link.connection.isIncoming === true)
    if (own.room !== undefined) for (const each of [...this.all]) if (each.isOpen()) each.compareRooms()
    return own.room
  }

  opened(link: Link): void {
    const { name, life } = helloOf(link)
    // Another life may have come while this one waited to be let in.
    const refusal = this.laterLife(helloOf(link))
    if (refusal !== undefined) {
      link.close(refusal, 'refused')
      return
    }
    const permissions = JSON.stringify(link.given())
    for (const older of this.open.get(name) ?? []) {
      if (helloOf(older).life < life) older.close(hasLater(name), 'refused')
      // What came over either could not be told apart.
      else if (JSON.stringify(older.given()) !== permissions) older.close('a newer connection has other permissions')
    }
    const same = this.open.get(name) ?? []
    if (same.length > 0) this.events.disconnected(name, 'a newer connection', this.timers.nowMs())
    // A spread would reserve room for 17 links.
    this.open.set(name, same.concat(link))
    this.events.opened?.(link.connection)
    this.events.connected(this.peerOf(link))
    if (same.length >= connectionsPerPeerMax) same[0]?.close('too many connections to one peer')
  }

  message(link: Link, message: Uint8Array): void {
    this.events.message(helloOf(link).name, message, link.codec())
  }

  pressed(link: Link, isSlow: boolean): void {
    const { name } = helloOf(link)
    if (this.to(name) === link) this.events.pressed?.(name, isSlow)
  }

  permitted(link: Link): void {
    if (this.to(helloOf(link).name) === link) this.events.permitted?.(this.peerOf(link))
  }

  get failed(): LinkEvents['failed'] {
    return this.events.failed
  }

  closed(link: Link, end: LinkEnd): void {
    const { events, open } = this
    const { reason, wasOpen, isFault } = end
    this.all.delete(link)
    this.inputs.forget(link)
    events.ended?.(link.connection, this.isRefusing ? { ...end, isFault: true } : end)
    if (!wasOpen) {
      events.refused?.(link.connection.label, reason)
      return
    }
    const { name } = helloOf(link)
    if (isFault) events.refused?.(name, reason)
    const before = open.get(name) ?? []
    const left = before.filter(other => other !== link)
    if (left.length > 0) open.set(name, left)
    else open.delete(name)
    if (before.at(-1) !== link) return
    events.disconnected(name, reason, link.heardMs())
    const next = left.at(-1)
    if (next !== undefined) events.connected(this.peerOf(next))
  }

  private refuse(connection: Connection, reason: string, code: CloseCode): ConnectionHandlers {
    connection.close(reason, code)
    this.events.refused?.(connection.label, reason)
    this.events.ended?.(connection, { reason, code, wasOpen: false, isFault: false, isTheirs: false })
    return { frame: () => {}, closed: () => {} }
  }

  private peerOf(link: Link): LinkedPeer {
    const { name, life } = helloOf(link)
    const { label, isIncoming } = link.connection
    const role = isIncoming === undefined ? undefined : isIncoming ? 'client' : 'server'
    const isDialed = this.open.get(name)?.some(({ connection }) => connection.isIncoming === false) === true
    return {
      name,
      life,
      label,
      role,
      isDialed,
      given: link.given(),
      received: link.received(),
      hasOutbox: link.level >= 3,
    }
  }

  private isFull(): boolean {
    return this.all.size - this.strangers.count() >= this.limits.connectionsMax
  }

  private full(): string {
    return `more than ${this.limits.connectionsMax} connections`
  }

  private laterLife({ name, life }: Pick<Hello, 'name' | 'life'>): string | undefined {
    const newest = this.to(name)
    return newest !== undefined && helloOf(newest).life > life ? hasLater(name) : undefined
  }
}

/** One text for who is put out and for who is not let in again: each reason is logged once. */
const hasLater = (name: string): string => `two stores must not have one name, and a later ${name} is connected`

const helloOf = (link: Link): Hello => link.hello() as Hello

const isPromise = (answer: Admission | Promise<Admission> | undefined): answer is Promise<Admission> =>
  typeof (answer as { readonly then?: unknown } | undefined)?.then === 'function'

function admittedOf(answer: Admission | undefined): Admitted {
  if (answer === true) return everything
  if (typeof answer === 'object' && answer !== null) return isRefusal(answer) ? answer : grantOf(answer)
  return { refuse: typeof answer === 'string' && answer !== '' ? answer : 'not authorized' }
}

/** The connections that have something to take in. */
interface InputScheduler {
  readonly waiting: (link: Link) => void
  readonly forget: (link: Link) => void
}

/** Lets links take their input in, in turns: so much between two turns of the event loop, shared by all that have some. */
const inputScheduler = (bytesMax: number, soon: (run: () => void) => void): InputScheduler =>
  new FairScheduler(bytesMax, soon)

class FairScheduler implements InputScheduler {
  /** In the order in which they get their turn. */
  private readonly queue = new FewSet<Link>()
  private left: number
  private isPlanned = false
  private isRunning = false

  constructor(
    private readonly bytesMax: number,
    private readonly soon: (run: () => void) => void,
  ) {
    this.left = bytesMax
  }

  waiting(link: Link): void {
    if (!this.isRunning && this.left > 0 && this.queue.size === 0) this.runAlone(link)
    else {
      this.queue.add(link)
      if (!this.isRunning && this.left > 0) this.run()
    }
  }

  forget(link: Link): void {
    this.queue.delete(link)
  }

  private run(): void {
    const { queue } = this
    this.isRunning = true
    try {
      while (this.left > 0 && queue.size > 0) {
        const share = Math.max(1, Math.floor(this.left / queue.size))
        for (const each of [...queue]) {
          queue.delete(each)
          this.left -= each.turn(share)
          if (each.isWaiting()) queue.add(each)
          if (this.left <= 0) break
        }
      }
    } finally {
      this.isRunning = false
      // Also when nothing waits: the next bytes count against the same turn. Until half is used up it can wait.
      if (2 * this.left < this.bytesMax) this.plan()
    }
  }

  /** Mostly one link has something, and needs no queue. */
  private runAlone(link: Link): void {
    this.isRunning = true
    try {
      this.left -= link.turn(this.left)
      if (link.isWaiting()) this.queue.add(link)
    } finally {
      this.isRunning = false
    }
    if (this.queue.size > 0 || 2 * this.left < this.bytesMax) this.run()
  }

  private plan(): void {
    if (this.isPlanned) return
    this.isPlanned = true
    this.soon(() => {
      this.isPlanned = false
      this.left = this.bytesMax
      this.run()
    })
  }
}
