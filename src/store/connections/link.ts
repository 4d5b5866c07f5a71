/**
 * One connection as the shell sees it: a handshake, then messages, until something is wrong.
 *
 * A hello carries credentials, so a server sends its own only after it has let the client in; everybody else sends it at once. A welcome
 * follows when the other side was let in, with what it may do. Messages may follow when both welcomes have passed. A frame that is not
 * right, silence, or more input than is taken closes this connection and no other. Left out: which of several connections to one peer
 * is used, see `links.ts`.
 */
import { escapeControls } from '../../core/base/escape'
import { DecodeError } from '../../core/codec/decode-error'
import type { ConnectionCodec, Tables } from '../../node/wire/connection-codec'
import type { CloseCode, Connection, ConnectionHandlers } from '../adapter'
import {
  type FrameKind,
  type FrameReader,
  type FrameWriter,
  frameHeaderBytes,
  frameReader,
  frameWriter,
  type Received,
} from './frame'
import {
  checkedRoom,
  decodeGrant,
  encodeGrant,
  encodeWelcome,
  type Grant,
  isRefusal,
  type Refusal,
  roomLengthMax,
  senderOf,
} from './grant'
import { type Beating, type Heartbeat, type HeartbeatTimers, heartbeat } from './heartbeat'
import { decodeHello, encodeHello, type Hello, helloBytesMax } from './hello'
import { type Inbox, inbox, type Reader } from './inbox'
import type { LinkLimits } from './link-limits'
import { type BackPressure, backPressure, type OutboundQueue, outboundQueue, slowBytes } from './outbound-queue'
import type { Stranger } from './pending-peers'

/** The dependencies that all links of a node share. */
export interface LinkContext {
  readonly self: Hello
  readonly limits: LinkLimits
  /** Returns the hello for a connection. If that fails, the connection ends. */
  readonly helloFor: (connection: Connection) => Hello | Promise<Hello>
  /** Authorizes a peer after its hello. Returns its permissions or a refusal. */
  readonly admit: (connection: Connection, hello: Hello) => Admitted | Promise<Admitted>
  /** Returns this node's room, or undefined if it has none. It may first adopt the room of the link's peer. */
  readonly roomBeside: (link: Link, theirs?: string) => string | undefined
  readonly timers: LinkClock
  /** Called when frames are queued. The owner must then call `turn`. */
  readonly waiting: (link: Link) => void
  readonly opened: (link: Link) => void
  /** Called when backpressure starts or ends on a connection. */
  readonly pressed: (link: Link, isSlow: boolean) => void
  readonly message: (link: Link, message: Uint8Array) => void
  /** Creates the message codec of one connection. `isShort` is true if the peer supports the short message forms. */
  readonly codec: (isShort: boolean, tables?: Tables) => ConnectionCodec
  /** Called when the peer has changed this node's permissions. */
  readonly permitted: (link: Link) => void
  /** Called with local errors, which are not sent to the peer. */
  readonly failed: ((error: unknown) => void) | undefined
  /** Called once. */
  readonly closed: (link: Link, end: LinkEnd) => void
}

/** The timers of all links, and the monotonic clock. */
export interface LinkClock extends HeartbeatTimers {
  /** Returns monotonic time in whole milliseconds. */
  readonly nowMs: () => number
}

/** A peer's permissions, or a refusal. Undefined without `authorize`. */
export type Admitted = Grant | Refusal | undefined

/** The details of a closed connection. */
export interface LinkEnd {
  readonly reason: string
  /** Undefined if the transport does not know, as when the peer runs an earlier release. */
  readonly code?: CloseCode | undefined
  /** True if `opened` was called before. */
  readonly wasOpen: boolean
  /** True if the peer violated the protocol. */
  readonly isFault: boolean
  /** True if the peer or the network closed the connection, false if this node did. */
  readonly isTheirs: boolean
}

/** One connection and the known state of its peer. */
export interface Link {
  readonly connection: Connection
  /** Returns the peer's hello, or undefined until it arrives. */
  readonly hello: () => Hello | undefined
  readonly isOpen: () => boolean
  /** Sends a message, or returns false if the link is not open. Send every message that the codec encodes, in order. */
  readonly send: (message: Uint8Array) => boolean
  readonly codec: () => ConnectionCodec
  /** Returns the number of bytes that wait to be sent. */
  readonly waitingBytes: () => number
  /** Returns true while the connection is under backpressure. */
  readonly isSlow: () => boolean
  /** Returns the monotonic time of the peer's last frame, or of connecting. */
  readonly heardMs: () => number
  /** Pings the peer. */
  readonly ask: () => void
  /** Processes queued frames up to `bytesMax`, but at least one. Returns the number of bytes processed. */
  readonly turn: (bytesMax: number) => number
  readonly isWaiting: () => boolean
  /** Returns the peer's permissions at this node, or undefined without `authorize`. */
  readonly given: () => Grant | undefined
  /** Returns this node's permissions at the peer, or undefined if the peer sent none. */
  readonly received: () => Grant | undefined
  /** The level of the peer's release, from its welcome (`grant.ts`). */
  readonly level: number
  /** Changes the peer's permissions and notifies it. */
  readonly permit: (given: Grant) => void
  /** Closes the link and returns false if the peer has another room. Otherwise ensures that the peer knows this node's. */
  readonly compareRooms: () => boolean
  readonly close: (reason: string, code?: CloseCode) => void
  readonly handlers: ConnectionHandlers
}

type Stage = 'hello' | 'admitting' | 'welcome' | 'open' | 'closed'

/** Bytes of a server that may wait before both sides have let each other in: two hellos and what belongs to them. */
const handshakeBytesMax = 40_000

/**
 * Begins the handshake. Memory: at most `inboundBytesMax` that wait, and twice `messageBytesMax` of a message under way.
 *
 * @param stranger counts what the peer sends before it is let in; undefined for a server, which this store has chosen.
 */
export function link(connection: Connection, context: LinkContext, stranger: Stranger | undefined): Link {
  const made = new PeerLink(connection, context, stranger)
  made.begin()
  return made
}

class PeerLink implements Link, Beating, Reader {
  readonly isAsked: boolean
  isReading = true
  readonly handlers: ConnectionHandlers
  private readonly writer: FrameWriter
  private readonly reader: FrameReader
  private readonly outbound: OutboundQueue
  private readonly frames: Inbox = inbox(this)
  private readonly alive: Heartbeat
  /** Most connections are never slow. */
  private pressure: BackPressure | undefined = undefined
  private stage: Stage = 'hello'
  private theirs: Hello | undefined = undefined
  private grant: Grant | undefined = undefined
  /** What the peer was told last. */
  private told: Grant | undefined = undefined
  private allowed: Grant | undefined = undefined
  private isWelcome = false
  /** Whether the peer knows permissions: earlier releases end a connection at an unknown frame. */
  private isTold = false
  level = 0
  private theirRoom: string | undefined = undefined
  private toldRoom: string | undefined = undefined
  private encoding: ConnectionCodec
  private lastHeardMs: number
  private cancelHandshake: (() => void) | undefined

  constructor(
    readonly connection: Connection,
    private readonly context: LinkContext,
    private stranger: Stranger | undefined,
  ) {
    const { limits, timers } = context
    this.isAsked = connection.isIncoming === true
    this.writer = frameWriter(limits.frameBytesMax)
    this.reader = frameReader(limits)
    this.outbound = outboundQueue(connection, timers)
    this.encoding = context.codec(false)
    this.lastHeardMs = timers.nowMs()
    this.alive = heartbeat(this, limits.keepAliveMs, timers)
    this.cancelHandshake = timers.after(limits.handshakeMs, () =>
      this.giveUp(`no handshake within ${limits.handshakeMs} ms`),
    )
    // A transport may call them without their object.
    this.handlers = {
      frame: frame => this.arrived(frame),
      closed: (reason, code) => this.end({ reason, code, isFault: false, isTheirs: true }),
      doubt: () => this.alive.doubt(),
      isAccepted: () => this.isAccepted(),
    }
  }

  /** A server speaks second. */
  begin(): void {
    if (!this.isAsked) this.sendHello(() => this.resume('hello'))
  }

  hello(): Hello | undefined {
    return this.theirs
  }

  isOpen(): boolean {
    return this.stage === 'open'
  }

  send(message: Uint8Array): boolean {
    if (this.stage !== 'open') return false
    this.write('message', message)
    return true
  }

  codec(): ConnectionCodec {
    return this.encoding
  }

  waitingBytes(): number {
    return this.outbound.waitingBytes()
  }

  isSlow(): boolean {
    return this.pressure?.isSlow() ?? false
  }

  heardMs(): number {
    return this.lastHeardMs
  }

  turn(bytesMax: number): number {
    let bytes = 0
    while (this.isWaiting() && (bytes === 0 || bytes + this.frames.nextCost() <= bytesMax)) {
      bytes += this.frames.nextCost()
      try {
        this.takeNext(this.frames.shift() as Uint8Array)
      } catch (error) {
        if (error instanceof DecodeError) this.refuse(`input was refused: ${error.message}`)
        else {
          this.stop('an internal error', 'ended', true)
          if (this.context.failed === undefined) throw error
          this.context.failed(error)
        }
      }
    }
    return bytes
  }

  isWaiting(): boolean {
    return this.stage !== 'admitting' && this.stage !== 'closed' && this.frames.nextCost() > 0
  }

  given(): Grant | undefined {
    return this.grant
  }

  received(): Grant | undefined {
    return this.allowed
  }

  permit(given: Grant): void {
    this.grant = given
    this.tell()
  }

  compareRooms(): boolean {
    const { theirRoom: theirs, isAsked } = this
    const own = this.context.roomBeside(this, theirs)
    if (own === undefined || own === theirs) return true
    if (theirs !== undefined) {
      const [kept, other] = isAsked ? [theirs, own] : [own, theirs]
      const reason = `data of the room "${kept}" cannot sync with the room "${other}": use one storage and one channel per room`
      // An equal, such as a tab, may return with another room.
      this.stop(reason, this.connection.isIncoming === undefined ? 'refused' : 'final', true)
      return false
    }
    // Frames keep their order, so the peer learns the room before it receives any of its data.
    if (this.level >= 2 && own !== this.toldRoom) this.write('room', new TextEncoder().encode(own))
    this.toldRoom = own
    return true
  }

  close(reason: string, code?: CloseCode): void {
    if (this.stage !== 'closed') this.outbound.flush()
    this.stop(reason, code)
  }

  setReading(isReading: boolean): void {
    this.isReading = isReading
    this.connection.setReading?.(isReading)
  }

  ask(): void {
    this.write('ping')
  }

  giveUp(reason: string): void {
    this.stop(reason)
  }

  /** Credentials may take a while. Frames of the peer wait until they are sent. */
  private sendHello(next: () => void): void {
    this.stage = 'admitting'
    const send = (hello: Hello): void => {
      if (this.stage === 'closed') return
      this.write('hello', encodeHello(hello))
      next()
    }
    const hello = this.context.helloFor(this.connection)
    if (hello instanceof Promise) hello.then(send).catch(() => this.stop('the credentials function failed'))
    else send(hello)
  }

  private resume(stage: Stage): void {
    if (this.stage === 'closed') return
    this.stage = stage
    this.openIfReady()
    if (this.frames.nextCost() > 0) this.context.waiting(this)
  }

  private write(kind: FrameKind, body?: Uint8Array): void {
    const { outbound } = this
    outbound.push(this.writer.frames(kind, body))
    const { outboundBytesMax } = this.context.limits
    if (this.stage === 'closed' || outbound.waitingBytes() <= Math.min(slowBytes, outboundBytesMax)) return
    if (this.stage === 'open') this.slowed()
    if (outbound.isOver(outboundBytesMax))
      this.stop(`more than ${outboundBytesMax} bytes wait for a peer that does not read them`)
  }

  private slowed(): void {
    this.pressure ??= backPressure(this.outbound, this.context.timers, isSlow => this.context.pressed(this, isSlow))
    this.pressure.isFull()
  }

  /** The peer did what no right one does. */
  private refuse(reason: string): void {
    this.stop(reason, 'refused', true)
  }

  private stop(reason: string, code: CloseCode = 'ended', isFault = false): void {
    this.end({ reason, code, isFault, isTheirs: false })
  }

  private end({ reason: given, ...how }: Omit<LinkEnd, 'wasOpen'>): void {
    if (this.stage === 'closed') return
    const reason = escapeControls(given)
    const wasOpen = this.stage === 'open'
    this.stage = 'closed'
    this.forgetStranger()
    this.frames.clear()
    this.outbound.clear()
    this.alive.stop()
    this.pressure?.stop()
    this.cancelHandshake?.()
    if (!how.isTheirs) this.connection.close(reason, how.code)
    this.context.closed(this, { ...how, reason, wasOpen })
  }

  /** The peer was let in, or the connection has closed. */
  private forgetStranger(): void {
    this.stranger?.gone()
    this.stranger = undefined
  }

  private isAccepted(): boolean {
    return this.stage === 'welcome' || this.stage === 'open'
  }

  private arrived(frame: Uint8Array): void {
    if (this.stage === 'closed') return
    this.alive.heard()
    this.lastHeardMs = this.context.timers.nowMs()
    const { inboundBytesMax, messageBytesMax } = this.context.limits
    const isLetIn = this.isAccepted()
    const most = !isLetIn ? handshakeBytesMax : inboundBytesMax + (this.connection.setReading ? 0 : messageBytesMax)
    const problem = isLetIn ? undefined : this.stranger?.sent(frame.length)
    if (this.stage === 'hello' && frame.length > frameHeaderBytes + helloBytesMax)
      this.refuse(`input was refused: expected a hello of at most ${helloBytesMax} bytes`)
    else if (problem !== undefined) this.stop(problem)
    else if (this.frames.push(frame, most)) this.context.waiting(this)
    else this.stop(`more than ${most} bytes wait to be processed`, 'ended', true)
  }

  private takeNext(frame: Uint8Array): void {
    const received = this.reader.take(frame)
    if (received !== undefined) this.take(received)
    else if (this.stage === 'hello') throw new DecodeError('malformed', 1, 'hello as the first frame', 'part')
  }

  private take({ kind, body }: Received): void {
    if (this.stage === 'hello') {
      if (kind !== 'hello') throw new DecodeError('malformed', 1, 'hello as the first frame', kind)
      this.admit(decodeHello(body, this.context.self.protocol))
    } else if (kind === 'ping') this.write('pong')
    else if (kind === 'welcome' && !this.isWelcome) {
      this.isWelcome = true
      this.isTold = body.length > 0
      if (this.isTold) {
        this.allowed = decodeGrant(body)
        ;[this.level, this.theirRoom] = senderOf(body)
        const tables = this.connection.isIncoming === false ? 'once' : 'kept'
        this.encoding = this.context.codec(this.level >= 1, this.level >= 2 ? tables : undefined)
      }
      this.openIfReady()
    } else if (kind === 'message' && this.stage === 'open') this.context.message(this, body)
    else if (kind === 'permissions' && this.stage === 'open') {
      this.allowed = decodeGrant(body)
      this.context.permitted(this)
    } else if (kind === 'room' && this.stage === 'open' && this.theirRoom === undefined) {
      this.theirRoom = checkedRoom(String.fromCharCode(...body.subarray(0, roomLengthMax + 1)))
      this.compareRooms()
    } else if (kind !== 'pong') throw new DecodeError('malformed', 1, 'a frame that is valid at this stage', kind)
  }

  private admit(hello: Hello): void {
    // Credentials are for `authorize`, and not kept.
    this.theirs = { ...hello, credentials: '' }
    this.stage = 'admitting'
    const decided = (answer: Admitted): void => this.decided(answer)
    const failed = (error: unknown): void => {
      this.stop('not authorized', 'refused')
      this.context.failed?.(error)
    }
    let decision: ReturnType<LinkContext['admit']>
    try {
      decision = this.context.admit(this.connection, hello)
    } catch (error) {
      failed(error)
      return
    }
    if (decision instanceof Promise) decision.then(decided, failed).catch(failed)
    else decided(decision)
  }

  private decided(answer: Admitted): void {
    if (this.stage !== 'admitting') return
    if (isRefusal(answer)) {
      this.stop(answer.refuse, answer.retry === false ? 'final' : 'refused')
      return
    }
    this.grant = answer
    this.told = answer
    const welcome = (): void => {
      this.forgetStranger()
      this.toldRoom = this.context.roomBeside(this)
      this.write('welcome', encodeWelcome(answer, this.toldRoom))
      this.resume('welcome')
    }
    if (this.isAsked) this.sendHello(welcome)
    else welcome()
  }

  private openIfReady(): void {
    if (this.stage !== 'welcome' || !this.isWelcome || this.isTooOld() || !this.compareRooms()) return
    this.stage = 'open'
    this.cancelHandshake?.()
    this.cancelHandshake = undefined
    this.tell()
    this.context.opened(this)
  }

  /** Refuses a peer of an earlier release that may not read everything: it would take what is hidden for missing. */
  private isTooOld(): boolean {
    if (this.isTold || this.grant === undefined || this.grant.read === true) return false
    this.stop(
      'this client can read only some fields, which its release of Meldkit does not support: update it',
      'refused',
    )
    return true
  }

  /** Tells the peer what it may do, if that has changed. */
  private tell(): void {
    if (this.stage !== 'open' || this.told === this.grant || this.isTooOld() || !this.isTold) return
    this.told = this.grant
    this.write('permissions', encodeGrant(this.grant))
  }
}
