/**
 * Authorizes clients and connects them to their rooms. A *visit* is one connection, from its handshake until it closes.
 *
 * The `hello` frame is decoded here, so that only an authorized client opens a room. It is then replayed to the room's
 * store, which sees an ordinary connection. A client sends nothing else until it is answered.
 */

import type { IncomingHttpHeaders } from 'node:http'
import { DecodeError } from '../codec/format'
import { isDate, isPlainObject, valuesEqual } from '../codec/value'
import { invariant, show } from '../core/base/error'
import type { Actions } from '../runtime/action-types'
import type { CloseCode, Connection, ConnectionHandlers } from '../runtime/adapter'
import { FrameReader } from '../runtime/connections/frame'
import {
  decodeHello,
  type Hello,
  isRefusal,
  type Permissions,
  protocol,
  type Refusal,
  type RoomHello,
} from '../runtime/connections/handshake'
import type { LinksLimits } from '../runtime/connections/link-options'
import type { PendingPeer, PendingPeers } from '../runtime/connections/pending-peers'
import type { DetailedRoomsStatus, RefusalCause } from '../runtime/observer'
import { otherRoom, roomNameIn } from '../runtime/persistence/identity'
import type { Plan } from '../runtime/plan'
import type { Clock } from '../runtime/platform'
import { checkedGrant, checkedRefusal } from '../store/guards/permissions'
import { type MemoryBudget, outOfMemory } from './memory-budget'
import type { ClientFilter, RoomPermissions, RoomRequest, RoomServerOptions } from './options'
import { type Limiter, Throttle } from './rate-limits'
import { type Held, keepingDeleted, type Registry } from './registry'
import type { Admitted, Room } from './room'
import { tooManyConnections, type UserConnections } from './user-connections'

/** A client's permissions and their expiry. */
export interface Ticket {
  readonly permissions: Permissions
  /** Milliseconds since 1970; undefined if it does not expire. */
  readonly untilMs?: number | undefined
  /** True for a store of `server.open`. */
  readonly isServer?: boolean
  /** True if the client must not create a deleted room again, although it has no data yet. */
  readonly keepsDeleted?: boolean
  /** True if the process that forwards the client also forwards datagrams. */
  readonly hasDatagrams?: boolean
}

/** The members of a room never change, so no client has that permission. */
const fullAccess: Ticket = { permissions: { write: true, strong: true } }

/** An earlier time was probably given in seconds, like the `exp` of a token. */
const year2001 = 1e12

/** Rejects with what `authorize` throws, and with an `InvariantError` for an answer that makes no sense. */
export async function admit(
  { authorize, actions }: Pick<RoomServerOptions, 'authorize' | 'actions'>,
  request: RoomRequest,
  plan: Plan,
): Promise<Ticket | Refusal> {
  const answer = authorize === undefined || (await authorize(request))
  if (answer === true) return actions ? { permissions: { ...fullAccess.permissions, actions: true } } : fullAccess
  if (answer === false || typeof answer === 'string') return { refuse: answer || 'not authorized' }
  if (isRefusal(answer)) return checkedRefusal(answer)
  // Throws for everything but a plain object.
  if (!isPlainObject(answer)) checkedGrant(answer, 'authorize returned', plan)
  const { until, ...permissions }: RoomPermissions = answer
  const { user, members } = checkedGrant(permissions, 'authorize returned', plan, actions)
  invariant(!members, 'argument', () => 'Permissions: the server is the only member of a room. Omit members.')
  const untilMs = isDate(until) ? until.getTime() : until
  invariant(untilMs === undefined || (typeof untilMs === 'number' && untilMs >= year2001), 'argument', () => {
    return `Permissions: until must be a date or milliseconds since 1970, got ${show(until)}. Multiply seconds by 1000.`
  })
  return { permissions: user === undefined ? permissions : { ...permissions, user }, untilMs }
}

/** A process with an earlier schema may list fields or actions that this one has renamed or lacks. */
export function forwardedTicket(ticket: Ticket, { fields, written, agreed }: Plan, declared?: Actions): Ticket {
  const own = (listed: Permissions['write'], among: Plan['fields']): Permissions['write'] =>
    typeof listed !== 'object'
      ? listed
      : listed.flatMap(
          name => (among.find(({ label }) => label === name) ?? among.find(field => field.name === name))?.label ?? [],
        )
  const { read, write, strong, actions } = ticket.permissions
  const isDeclared = (name: string): boolean => declared === undefined || Object.hasOwn(declared.byName, name)
  const lists = { read: own(read, fields), write: own(write, written), strong: own(strong, agreed) }
  return {
    ...ticket,
    permissions: {
      ...ticket.permissions,
      ...lists,
      ...(typeof actions === 'object' && { actions: actions.filter(isDeclared) }),
    } as Permissions,
  }
}

/** Returns true if a user equals a pattern, or has all its properties. */
function matchesUser(user: unknown, pattern: unknown): boolean {
  if (!isRecord(pattern) || !isRecord(user)) return valuesEqual(user, pattern)
  return Object.keys(pattern).every(key => matchesUser(user[key], pattern[key]))
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> => isPlainObject(value)

/** The server state that all connections share. */
export interface Lobby {
  readonly clock: Clock
  readonly limits: LinksLimits
  readonly strangers: PendingPeers
  /** The connections that this process authorizes, as opposed to forwarded and internal ones. */
  readonly visits: Set<Visit>
  readonly registry: Registry<Room>
  readonly exists: (room: string) => Promise<boolean>
  readonly admit: (request: RoomRequest) => Promise<Ticket | Refusal>
  readonly refused: (room: string, reason: string, cause: Cause) => void
  readonly budget: MemoryBudget
  /** Called with the size of each frame of an authorized client. */
  readonly received: (bytes: number) => void
  readonly limiter: Limiter
  /** Undefined without `userConnectionsMax`. */
  readonly userConnections?: UserConnections | undefined
  readonly counts: Counts
  isClosing: boolean
  readonly onError: (error: unknown, room?: string) => void
}

/** The cause of a refusal. `connections` stands for `userConnectionsMax`. */
export type Cause = keyof DetailedRoomsStatus['refusals']

/** The counters of a server since its start. */
export interface Counts {
  readonly refusals: Record<RefusalCause, number> & { connections?: number }
  takeovers: number
  throttled: number
}

export interface Visit extends ConnectionHandlers {
  /** Ends the connection if the filter may select its client, which then reconnects. */
  readonly reauthorize: (filter: ClientFilter) => void
}

/**
 * @param ticket is given for a connection that a server has authorized already.
 * @param hold opens the room, and keeps it open for the connection.
 */
export const visit = (
  lobby: Lobby,
  connection: Connection,
  room: string,
  ticket?: Ticket,
  hold: Registry<Room>['hold'] = lobby.registry.hold,
): Visit => new RoomVisit(lobby, connection, room, ticket, hold)

/** The attempts to connect to a room that has moved or does not answer. */
const attemptsMax = 3
/** `setTimeout` overflows after about 25 days, so a long wait is split into days. */
const dayMs = 86_400_000

class RoomVisit implements Visit {
  #stranger: PendingPeer | undefined
  #held: Held<Room> | undefined
  #handlers: ConnectionHandlers | undefined
  /** Resolves to whether the room exists. Undefined once the hello has come. */
  #lookup: Promise<boolean> | undefined
  /** Ends the timer of the handshake, or later that of the expiry. */
  #cancelTimer: (() => void) | undefined
  #throttle: Throttle | undefined
  /** Ends its count towards `userConnectionsMax`. */
  #uncount: (() => void) | undefined
  #isOver = false
  readonly #lobby: Lobby
  readonly #connection: Connection
  readonly #room: string
  readonly #hold: Registry<Room>['hold']
  #ticket: Ticket | undefined

  constructor(
    lobby: Lobby,
    connection: Connection,
    room: string,
    ticket: Ticket | undefined,
    hold: Registry<Room>['hold'],
  ) {
    this.#lobby = lobby
    this.#connection = connection
    this.#room = room
    this.#hold = hold
    this.#ticket = ticket
    const { clock, limits, strangers, visits } = lobby
    this.#cancelTimer = clock.after(
      limits.handshakeMs,
      () => this.#end(`no handshake within ${limits.handshakeMs} ms`),
      false,
    )
    if (ticket !== undefined) {
      this.#lookup = Promise.resolve(true)
      return
    }
    visits.add(this)
    this.#stranger = strangers.enter(reason => this.#end(reason), true)
    if (this.#stranger === undefined) this.#end('too many connections are waiting for authorization')
    else this.#lookup = this.#findRoom()
  }

  frame(frame: Uint8Array): void {
    if (this.#isOver) return
    if (this.#handlers === undefined) this.#first(frame)
    else if (this.#throttle === undefined) this.#deliver(frame)
    else this.#throttle.push(frame)
  }

  datagram(datagram: Uint8Array): void {
    if (this.#isOver || this.#held?.room.draining !== undefined) return
    if (this.#throttle?.chargeIfFree(datagram.length) !== false) this.#handlers?.datagram?.(datagram)
  }

  setDatagrams(areWorking: boolean): void {
    if (!this.#isOver) this.#handlers?.setDatagrams?.(areWorking)
  }

  closed(reason: string, code?: CloseCode): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#lobby.visits.delete(this)
    this.#uncount?.()
    this.#stranger?.gone()
    this.#cancelTimer?.()
    this.#throttle?.stop()
    this.#handlers?.closed(reason, code)
    this.#held?.release()
  }

  isAccepted(): boolean {
    return this.#ticket !== undefined
  }

  reauthorize({ room = this.#room, user }: ClientFilter): void {
    // A running `authorize` may have read the old permissions, so its connection ends too.
    const isUser = user === undefined || this.#ticket === undefined || matchesUser(this.#ticket.permissions.user, user)
    if (room === this.#room && isUser) this.#end('permissions have changed')
  }

  /**
   * A room that drains accepts nothing more, so that its last save has everything. The client sends the rest to the
   * next owner.
   */
  #deliver(frame: Uint8Array): void {
    if (this.#held?.room.draining !== undefined && !this.#ticket?.isServer) return
    this.#handlers?.frame(frame)
    this.#lobby.received(frame.length)
  }

  #first(frame: Uint8Array): void {
    const lookup = this.#lookup
    const problem =
      lookup === undefined ? 'data was sent before the handshake finished' : this.#stranger?.sent(frame.length)
    this.#lookup = undefined
    if (problem !== undefined) this.#end(problem)
    else this.#enter(frame, lookup as Promise<boolean>).catch(error => this.#fail(error, 'the room cannot be opened'))
  }

  async #findRoom(): Promise<boolean> {
    try {
      if (await this.#lobby.exists(this.#room)) return true
      this.#refuse('there is no such room', 'unknown', 'final')
    } catch (error) {
      this.#fail(error, 'the room cannot be looked up')
    }
    return false
  }

  async #enter(frame: Uint8Array, lookup: Promise<boolean>): Promise<void> {
    const hello = this.#helloIn(frame)
    if (hello === undefined || !(await lookup)) return
    this.#ticket ??= await this.#authorize(hello)
    if (this.#ticket === undefined || this.#isOver) return
    if (hello.room !== undefined && roomNameIn(hello.room) !== this.#room)
      return this.#refuse(otherRoom(hello.room, this.#room), 'invalid', 'final')
    const { permissions, untilMs, isServer = false, keepsDeleted } = this.#ticket
    if (!isServer && this.#lobby.budget.isExhausted()) return this.#refuse(outOfMemory, 'memory')
    if (!this.#tryCount(permissions.user, hello)) return this.#refuse(tooManyConnections, 'connections')
    this.#stranger?.gone()
    this.#stranger = undefined
    this.#cancelTimer?.()
    this.#expireAt(untilMs)
    const admitted = Object.assign(this.#connection, { storeName: hello.store, permissions, isServer, info: noInfo })
    if (keepsDeleted) Object.assign(admitted, { keepsDeleted })
    for (let attempt = 0; attempt < attemptsMax && !this.#isOver; attempt++) {
      if (this.#lobby.isClosing && !isServer) return this.#end(closing)
      await this.#connect(admitted, hello.room)
      if (this.#handlers === undefined) continue
      if (!isServer) this.#limit(permissions.user)
      return this.frame(frame)
    }
    this.#end('the process that owns the room does not respond')
  }

  /** Counts the connection in the process that has authorized it. Returns false if its user has too many. */
  #tryCount(user: unknown, { name, life }: Hello): boolean {
    const { userConnections, visits } = this.#lobby
    if (userConnections === undefined || !visits.has(this)) return true
    this.#uncount = userConnections.add(user, { room: this.#room, name, life, end: reason => this.#end(reason) })
    return this.#uncount !== undefined
  }

  /** Keeps the room only if it takes the connection. @param identity the room and generation of the client's data. */
  async #connect(connection: Admitted, identity: string | undefined): Promise<void> {
    const { isServer } = connection
    const keepsDeleted = connection.keepsDeleted && identity === undefined
    const held = await this.#hold(this.#room, { isClient: !isServer, identity, ...(keepsDeleted && keepingDeleted) })
    const { room } = held
    try {
      const isOther = identity !== undefined && identity !== (room.identity ?? identity)
      if (isOther || (keepsDeleted && room.isDeleted)) this.#refuse(roomDeleted, 'deleted', 'final')
      else if (room.lacksMemory && !isServer) this.#refuse(outOfMemory, 'memory')
      const handlers = this.#isOver ? undefined : await room.connect(connection)
      if (this.#isOver) handlers?.closed('the connection was lost', 'ended')
      else this.#handlers = handlers
    } finally {
      if (this.#handlers !== undefined) this.#held = held
      else if (room.isGone()) void held.evict()
      else held.release()
    }
  }

  /** The process that has authorized a client limits its user, and the owner limits the room. */
  #limit(user: unknown): void {
    const lobby = this.#lobby
    const ofUser = lobby.visits.has(this) ? lobby.limiter.user(user) : undefined
    const buckets = [ofUser, this.#held?.room.opened && lobby.limiter.room(this.#room)].filter(
      each => each !== undefined,
    )
    if (buckets.length > 0)
      this.#throttle = new Throttle(this.#connection, buckets, lobby, frame => this.#deliver(frame))
  }

  #helloIn(frame: Uint8Array): RoomHello | undefined {
    try {
      const received = new FrameReader(this.#lobby.limits).take(frame)
      if (received?.kind !== 'hello') throw new DecodeError('malformed', 1, 'hello as the first frame', received?.kind)
      const hello = decodeHello(received.body, protocol)
      // A client that names its document must not be merged into another.
      if (hello.store === 'meldkit' || hello.store === this.#room) return hello
      this.#refuse('the store option must be the room name, or omitted', 'invalid', 'final')
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#refuse(`input was refused: ${error.message}`, 'invalid')
    }
    return undefined
  }

  async #authorize({ name, credentials }: Hello): Promise<Ticket | undefined> {
    const { headers, address } = this.#connection.info as { headers: IncomingHttpHeaders; address: string }
    const answer = await this.#lobby
      .admit({ room: this.#room, name, credentials, headers, address })
      .catch((error): Refusal => {
        this.#lobby.onError(error, this.#room)
        return { refuse: 'not authorized' }
      })
    if (isRefusal(answer)) this.#refuse(answer.refuse, 'unauthorized', answer.retry === false ? 'final' : 'refused')
    else if ((answer.untilMs ?? Infinity) <= this.#lobby.clock.wallMs()) this.#refuse(expired, 'unauthorized')
    else return answer
    return undefined
  }

  #expireAt(untilMs: number | undefined): void {
    const { clock } = this.#lobby
    this.#cancelTimer = undefined
    if (untilMs === undefined) return
    const leftMs = untilMs - clock.wallMs()
    if (leftMs <= 0) this.#end(expired)
    else this.#cancelTimer = clock.after(Math.min(leftMs, dayMs), () => this.#expireAt(untilMs), false)
  }

  #refuse(reason: string, cause: Cause, code: CloseCode = 'refused'): void {
    if (!this.#isOver) this.#lobby.refused(this.#room, reason, cause)
    this.#end(reason, code)
  }

  /** The client learns nothing about the error, and tries again. */
  #fail(error: unknown, reason: string): void {
    if (this.#lobby.isClosing) this.#end(closing)
    else {
      this.#lobby.onError(error, this.#room)
      this.#lobby.counts.refusals.failed++
    }
    this.#end(reason, 'refused')
  }

  #end(reason: string, code: CloseCode = 'ended'): void {
    if (this.#isOver) return
    this.#connection.close(reason, code)
    this.closed(reason, code)
  }
}

/** Frees the headers, which only `authorize` needs. */
const noInfo = {}
export const roomDeleted = 'the room was deleted'
const closing = 'the server closes'
const expired = 'the credentials have expired'
