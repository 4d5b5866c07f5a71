/**
 * One connection: a handshake, then messages and heartbeats, until it closes.
 *
 * A hello carries credentials, so a server sends its own only after it has accepted the client. Other peers send it at
 * once. A welcome follows when the peer is accepted, with its permissions. Messages follow both welcomes. An invalid
 * frame, silence or too much input closes this connection and no other. `links.ts` chooses between several connections
 * to one peer.
 */

import { DecodeError } from '../../codec/format'
import { encodeUtf8 } from '../../codec/utf8'
import { escapeControls } from '../../core/base/log-text'
import type { ConnectionCodec, Tables } from '../../protocol/wire/connection-codec'
import type { NodeMessage } from '../../protocol/wire/node-message'
import { decodeOwner, encodeOwner, type Owner, type OwnerGuard, otherUserReason, presumedOwner } from '../access/owner'
import type { CloseCode, Connection, ConnectionHandlers } from '../adapter'
import { Queue } from '../collections'
import { type OwnRoom, otherRoom } from '../persistence/identity'
import { afterTurn, soon } from '../platform'
import { type FrameKind, frameHeaderBytes, type Received } from './frame'
import type { FramingSetup, Stage } from './framed-link'
import { Framing } from './framing'
import {
  checkedRoom,
  checkGrantSize,
  decodeGrant,
  decodeHello,
  decodeWelcome,
  encodeHello,
  encodeWelcome,
  type Grant,
  type Hello,
  helloBytesMax,
  roomLengthMax,
} from './handshake'
import { Heartbeat } from './heartbeat'
import { internalError, type LinkEnd, type LinkEvents, type LinkedPeer } from './link-options'
import { OutboundQueue } from './outbound-queue'
import type { PendingPeer } from './pending-peers'

/** The settings that all links of a node share. */
export interface LinkSetup extends FramingSetup {
  readonly self: Omit<Hello, 'credentials'>
  /** Returns the credentials for a connection. If that fails, the connection ends. */
  readonly credentials: (connection: Connection) => string | Promise<string>
  readonly events: LinkEvents
  /** Creates the message codec of one connection. `level` is the handshake level of the peer. */
  readonly codec: (level: number, tables?: Tables) => ConnectionCodec
  /** Undefined without `authorize`. */
  readonly gate: Gate | undefined
  readonly own: OwnRoom | undefined
  readonly ownership?: OwnerGuard | undefined
}

/** Authorizes peers (`gate.ts`). */
export interface Gate {
  /** Calls `accept` or `stop` of the link, now or later. */
  readonly admit: (link: Link, hello: Hello) => void
  /** Sends the peer its permissions if they have changed, or closes the link if its release cannot handle them. */
  readonly sync: (link: Link) => void
}

/** The manager of all links of a node. */
export interface LinkOwner {
  /** `waiting` is called when frames are queued, and must lead to a call of `turn`. */
  readonly inputs: { readonly waiting: (link: Link) => void }
  /** Returns the active connection to a peer, or undefined if it is not connected. */
  readonly to: (peer: string) => Link | undefined
  /** Describes a connected peer. */
  readonly peerOf: (name: string) => LinkedPeer
  /** Returns a reason to refuse the link, such as the connection limit or a newer instance of the same peer. */
  readonly refusalOf: (link: Link) => string | undefined
  /** Returns this node's room, or undefined if it has none. It may first adopt the room of the link's peer. */
  readonly roomBeside: (link: Link, theirs?: string) => string | undefined
  readonly opened: (link: Link) => void
  /** Called once. */
  readonly closed: (link: Link, end: LinkEnd) => void
}

/** The maximum queued bytes before the peer is accepted: two hellos with their overhead. */
const handshakeBytesMax = 40_000
/** Counted for each queued frame, so that a flood of empty frames also reaches the limit. */
const frameOverheadBytes = 64

/** Memory: at most `inboundBytesMax` of queued frames, and twice `messageBytesMax` for an incomplete message. */
export class Link {
  readonly isIncoming: boolean
  readonly handlers: ConnectionHandlers
  readonly outbound: OutboundQueue
  readonly framing: Framing
  readonly heartbeat: Heartbeat
  stage: Stage = 'hello'
  /** The peer's name and instance, once its hello has arrived. */
  name!: string
  life!: number
  /** The peer's permissions at this node, and those that it was sent last. Undefined without `authorize`. */
  given: Grant | undefined
  sent: Grant | undefined
  /** This node's permissions at the peer, if it sent any. */
  received: Grant | undefined
  /** Undefined until the peer's welcome. Earlier releases end a connection at a `permissions` frame. */
  knowsPermissions: boolean | undefined
  /** The feature level of the peer's release, from its welcome (`earlier-releases.ts`). */
  level = 0
  /** True if the peer has announced that it checks the content of changes. */
  hasRules = false
  /** The user that the peer's pending work belongs to, if it has sent one. */
  theirOwner: Owner | undefined
  codec: ConnectionCodec
  /** The monotonic time of the peer's last frame, or of connecting. */
  heardMs: number
  /** The time from this node's hello to the peer's welcome, once the link is open. */
  roundTripMs!: number
  /** False while the inbox is full. The peer then does not count as silent. */
  isReading = true
  #helloMs!: number
  readonly #inbox = new Queue<Uint8Array>()
  #inboxBytes = 0
  #theirRoom: string | undefined
  #sentRoom: string | undefined
  #sentOwner: Owner | undefined
  /** True if this client welcomes its server only once it knows as which user it was admitted. */
  #isWary = false
  #cancelHandshake: (() => void) | undefined
  readonly #owner: LinkOwner
  #stranger: PendingPeer | undefined

  /** @param stranger limits the peer's input until it is accepted. Undefined for a server that this store dialed. */
  constructor(
    readonly connection: Connection,
    readonly setup: LinkSetup,
    owner: LinkOwner,
    stranger: PendingPeer | undefined,
  ) {
    this.#owner = owner
    this.#stranger = stranger
    const { limits, timers, events } = setup
    const { handshakeMs } = limits
    const isIncoming = connection.isIncoming === true
    this.isIncoming = isIncoming
    this.framing = new Framing(this)
    this.outbound = new OutboundQueue(connection, timers, isSlow => {
      if (owner.to(this.name) === this) events.pressed?.(this.name, isSlow)
    })
    this.codec = setup.codec(0)
    this.heardMs = timers.nowMs()
    this.heartbeat = new Heartbeat(this)
    this.#cancelHandshake = timers.after(handshakeMs, () => this.stop(`no handshake within ${handshakeMs} ms`))
    // A transport may call these handlers without `this`.
    this.handlers = {
      frame: frame => this.#arrived(frame),
      closed: (reason, code) => this.#end(reason, code, false, true),
      doubt: () => this.heartbeat.test(),
      isAccepted: () => this.isAccepted(),
    }
    if (isIncoming) return
    this.handlers = { ...this.handlers, hasAdvanced: () => this.framing.transfers?.hasAdvanced === true }
    this.#sendHello(() => this.#resume('hello'))
  }

  isAccepted(): boolean {
    return this.stage === 'welcome' || this.stage === 'open'
  }

  /** Sends a message, or returns false if the link is not open. Send every message that the codec encodes, in order. */
  send(bytes: Uint8Array, message: NodeMessage = { to: '' }): boolean {
    if (this.stage !== 'open') return false
    this.framing.send(bytes, message)
    return true
  }

  /** Only heartbeats pass the messages that wait. Those may depend on the permissions that a frame changes. */
  write(kind: FrameKind, body?: Uint8Array): void {
    if (kind !== 'ping' && kind !== 'pong') this.framing.flush()
    this.framing.write(kind, body)
  }

  /** Processes queued frames up to `bytesMax`, but at least one. Returns the number of bytes processed. */
  turn(bytesMax: number): number {
    let bytes = 0
    while (this.isWaiting()) {
      const frame = this.#inbox.first() as Uint8Array
      const cost = frame.length + frameOverheadBytes
      if (bytes > 0 && bytes + cost > bytesMax) break
      bytes += cost
      this.#inbox.shift()
      this.#inboxBytes -= cost
      try {
        if (!this.isReading && this.#inboxBytes <= this.#inboxBytesMax() / 8) this.#setReading(true)
        this.#take(this.framing.read(frame))
      } catch (error) {
        this.fail(error)
      }
    }
    return bytes
  }

  /** Closes the link after invalid input or an exception. */
  fail(error: unknown): void {
    if (error instanceof DecodeError) this.#refuse(error.message)
    else {
      const { events } = this.setup
      this.#end(internalError, 'ended', true)
      if (events.failed === undefined) throw error
      events.failed(error)
      events.broke?.(this, error)
    }
  }

  /** Returns the memory of the frames that wait, and of unfinished messages. */
  inputBytes(): number {
    return this.framing.reader.unfinishedBytes + this.#inboxBytes
  }

  isWaiting(): boolean {
    return this.stage !== 'admitting' && this.stage !== 'closed' && this.#inboxBytes > 0
  }

  /**
   * Sends the welcome with the peer's permissions. Refusals that reveal other connected peers are checked only here,
   * after authorization.
   */
  accept(given?: Grant): void {
    if (this.stage !== 'admitting') return
    const refusal = this.#owner.refusalOf(this)
    if (refusal !== undefined) {
      this.stop(refusal, 'refused')
      return
    }
    this.given = this.sent = given
    const welcome = (): void => {
      this.#forgetStranger()
      this.#isWary = this.connection.isIncoming === false && this.setup.ownership?.owner.id !== undefined
      if (!this.#isWary) this.#sendWelcome()
      this.#resume('welcome')
    }
    this.#cork()
    if (this.isIncoming) this.#sendHello(welcome)
    else welcome()
  }

  /** Closes the link if the peer has another room. Otherwise ensures that the peer knows this node's. */
  compareRooms(): void {
    const theirs = this.#theirRoom
    const own = this.#owner.roomBeside(this, theirs)
    if (own === undefined || own === theirs) return
    if (theirs !== undefined) {
      const [kept, other] = this.isIncoming ? [theirs, own] : [own, theirs]
      // The refusal is not final for a peer such as a tab, which may reconnect with another room.
      this.#end(otherRoom(kept, other), this.connection.isIncoming === undefined ? 'refused' : 'final', true)
      return
    }
    // Frames keep their order, so the peer learns the room before it receives any of its data.
    if (this.level >= 2 && own !== this.#sentRoom) this.write('room', encodeUtf8(own))
    this.#sentRoom = own
  }

  /** Closes the link if it leads to another user's tab. Otherwise sends this store's owner, before any of its work. */
  compareOwners(): void {
    const { ownership } = this.setup
    if (ownership === undefined) return
    const { isIncoming, label } = this.connection
    const isNeighbor = isIncoming === undefined && this.received === undefined
    // A tab of an earlier release sends only its name.
    const theirs = this.level < 4 ? presumedOwner(this.name.split('~')[0]) : this.theirOwner
    if (isNeighbor && theirs && !ownership.meetNeighbor(theirs, label)) this.refuseUser()
    const { owner } = ownership
    const isNeeded = isNeighbor ? owner.source !== 'guest' || this.#sentOwner : owner.source === 'option'
    if (!isNeeded || this.level < 4 || owner === this.#sentOwner || !this.isAccepted()) return
    this.#sentOwner = owner
    this.write('owner', encodeOwner(owner))
  }

  refuseUser(): void {
    this.#end(otherUserReason, 'refused', true)
  }

  /** Flushes the send queue, and closes. */
  close(reason: string, code?: CloseCode): void {
    try {
      this.flush()
    } finally {
      this.stop(reason, code)
    }
  }

  /** Hands everything that waits to the transport. */
  flush(): void {
    this.framing.flush()
    if (this.stage !== 'closed') this.outbound.hand(true)
  }

  /** Discards the send queue, and closes. */
  stop(reason: string, code: CloseCode = 'ended'): void {
    this.#end(reason, code)
  }

  /** The peer has violated the protocol. */
  #refuse(problem: string): void {
    this.#end(`input was refused: ${problem}`, 'refused', true)
  }

  #end(given: string, code: CloseCode | undefined, isFault = false, isTheirs = false): void {
    if (this.stage === 'closed') return
    const reason = escapeControls(given)
    const wasOpen = this.stage === 'open'
    this.stage = 'closed'
    this.#forgetStranger()
    this.#inbox.clear()
    this.outbound.clear()
    this.heartbeat.stop()
    this.#cancelHandshake?.()
    if (!isTheirs) this.connection.close(reason, code)
    this.#owner.closed(this, { reason, code, wasOpen, isFault, isTheirs })
    this.framing.transfers?.end()
  }

  /**
   * Each side of a handshake sends several frames in a row. They leave together, once the node has handled what arrived
   * with this frame.
   */
  #cork(): void {
    const uncork = this.connection.cork?.()
    if (uncork) soon(() => afterTurn(uncork))
  }

  #sendWelcome(): void {
    this.#sentRoom = this.#owner.roomBeside(this)
    this.write('welcome', encodeWelcome(this.sent, this.#sentRoom))
  }

  /** Closes the link if the permissions are another user's. A server without `authorize` sends none. */
  #takeGrant(grant: Grant | undefined): void {
    this.received = grant
    if (grant === undefined || this.isIncoming) return
    if (this.setup.ownership?.meetServer(grant, this.stage === 'open') === false) this.refuseUser()
  }

  #forgetStranger(): void {
    this.#stranger?.gone()
    this.#stranger = undefined
  }

  /** Credentials may take a while. Frames of the peer wait until they are sent. */
  #sendHello(next: () => void): void {
    const { connection, setup } = this
    this.stage = 'admitting'
    const send = (credentials: string): void => {
      if (this.stage === 'closed') return
      const { protocol, name, life } = setup.self
      const store = connection.storeName ?? setup.self.store
      // Only a server is sent the room, because tabs of earlier releases would refuse such a hello. A server that has
      // announced a room can read it.
      const room = connection.isIncoming === false ? setup.own?.room : undefined
      this.#helloMs = setup.timers.nowMs()
      this.write('hello', encodeHello({ protocol, store, name, life, credentials, room }))
      next()
    }
    const credentials = setup.credentials(connection)
    if (typeof credentials === 'string') send(credentials)
    else credentials.then(send).catch(() => this.stop('the credentials function failed'))
  }

  #resume(stage: Stage): void {
    if (this.stage === 'closed') return
    this.stage = stage
    if (this.isWaiting()) this.#owner.inputs.waiting(this)
  }

  #inboxBytesMax(): number {
    const { inboundBytesMax, messageBytesMax } = this.setup.limits
    return this.isAccepted() ? inboundBytesMax + (this.connection.setReading ? 0 : messageBytesMax) : handshakeBytesMax
  }

  /** Reading pauses above half of the inbox's limit, until it is down to an eighth. */
  #setReading(isReading: boolean): void {
    this.isReading = isReading
    this.connection.setReading?.(isReading)
  }

  #arrived(frame: Uint8Array): void {
    if (this.stage === 'closed') return
    this.heartbeat.quietTicks = 0
    this.heardMs = this.setup.timers.nowMs()
    if (this.stage === 'hello' && frame.length > frameHeaderBytes + helloBytesMax) {
      this.#refuse(`expected a hello of at most ${helloBytesMax} bytes`)
      return
    }
    const problem = this.#stranger?.sent(frame.length)
    if (problem !== undefined) {
      this.stop(problem)
      return
    }
    const most = this.#inboxBytesMax()
    this.#inboxBytes += frame.length + frameOverheadBytes
    if (this.#inboxBytes > most) {
      this.#end(`more than ${most} bytes wait to be processed`, 'ended', true)
      return
    }
    this.#inbox.push(frame)
    if (this.isReading && this.#inboxBytes > most / 2) this.#setReading(false)
    this.#owner.inputs.waiting(this)
  }

  /** `received` is undefined after a part of a message. */
  #take(received: Received | undefined): void {
    if (this.stage === 'hello') {
      if (received?.kind !== 'hello')
        throw new DecodeError('malformed', 1, 'hello as the first frame', received?.kind ?? 'part')
      this.#admit(decodeHello(received.body, this.setup.self.protocol))
      return
    }
    if (received === undefined) return
    const { kind, body } = received
    if (kind === 'welcome' || kind === 'permissions') checkGrantSize(body, this.isIncoming ? this.given : undefined)
    const { setup, name } = this
    const isOpen = this.stage === 'open'
    if (kind === 'message' && isOpen) setup.events.message(name, body, this.codec)
    else if (kind === 'ping') this.write('pong')
    else if (kind === 'rules' && isOpen) this.hasRules = true
    else if (kind === 'welcome' && this.knowsPermissions === undefined) this.#welcomed(body)
    else if (kind === 'permissions' && isOpen) {
      this.#takeGrant(decodeGrant(body))
      if (this.#owner.to(name) === this) setup.events.permitted?.(this.#owner.peerOf(name))
    } else if (kind === 'owner' && isOpen) {
      this.theirOwner = decodeOwner(body)
      setup.gate?.sync(this)
      this.compareOwners()
    } else if (kind === 'room' && isOpen && this.#theirRoom === undefined) {
      this.#theirRoom = checkedRoom(String.fromCharCode(...body.subarray(0, roomLengthMax + 1)))
      this.compareRooms()
    } else if (kind !== 'pong') throw new DecodeError('malformed', 1, 'a frame that is valid at this stage', kind)
  }

  #admit(hello: Hello): void {
    const { self, gate } = this.setup
    const { storeName = self.store } = this.connection
    const { name, life, store } = hello
    this.name = name
    this.life = life
    this.stage = 'admitting'
    if (store !== storeName) this.stop(`this is the store ${storeName}, not ${store}`, 'refused')
    else if (name === self.name)
      this.stop(life === self.life ? 'this is the node itself' : `another node is called ${name}, too`, 'refused')
    else if (gate === undefined) this.accept()
    else gate.admit(this, hello)
  }

  /** Opens the link, now that both ends have sent their welcome. That of an earlier release has no body. */
  #welcomed(body: Uint8Array): void {
    const { setup } = this
    this.knowsPermissions = body.length > 0
    if (body.length > 0) {
      const { grant, level, room } = decodeWelcome(body)
      this.#takeGrant(grant)
      this.level = level
      this.#theirRoom = room
      const tables = this.connection.isIncoming === false ? 'once' : 'kept'
      this.codec = setup.codec(level, level >= 2 ? tables : undefined)
    }
    if (this.#isWary && this.isAccepted()) this.#sendWelcome()
    // Sending the permissions and each comparison may close the link.
    setup.gate?.sync(this)
    if (this.isAccepted()) this.compareRooms()
    if (this.isAccepted()) this.compareOwners()
    if (!this.isAccepted()) return
    this.stage = 'open'
    this.roundTripMs = setup.timers.nowMs() - this.#helloMs
    this.#cancelHandshake?.()
    this.#cancelHandshake = undefined
    this.#cork()
    this.#owner.opened(this)
  }
}
