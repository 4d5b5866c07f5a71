/**
 * One connection to a server of rooms, from its hello to its end.
 *
 * The hello is read here, so that only an authorized client opens a room. It is kept meanwhile, and then passed to the room's store,
 * which sees an ordinary connection. A client sends nothing else until it is answered.
 */

import type { IncomingHttpHeaders } from 'node:http'
import { DecodeError } from '../core/codec/decode-error'
import type { CloseCode, Connection, ConnectionHandlers } from '../store/adapter'
import { FrameReader } from '../store/connections/frame'
import { isRefusal, type Refusal } from '../store/connections/grant'
import { decodeHello, type Hello, protocol } from '../store/connections/hello'
import type { LinksLimits } from '../store/connections/link-limits'
import type { Stranger, Strangers } from '../store/connections/pending-peers'
import type { Clock } from '../store/platform'
import { matchesUser, type Ticket } from './admission'
import type { ClientFilter, RoomRequest } from './options'
import type { Held, Registry } from './registry'
import type { Admitted, Room } from './room'

/** What all visits of a server share. */
export interface Lobby {
  readonly clock: Clock
  readonly limits: LinksLimits
  readonly strangers: Strangers
  /** The visits that `authorize` decides about. */
  readonly visits: Set<Visit>
  readonly registry: Registry<Room>
  readonly exists: (room: string) => Promise<boolean>
  readonly admit: (request: RoomRequest) => Promise<Ticket | Refusal>
  readonly refused: (room: string, reason: string) => void
  readonly onError: (error: unknown, room?: string) => void
}

export interface Visit extends ConnectionHandlers {
  /** Ends the connection if the filter may select its client, which then reconnects. */
  readonly reauthorize: (filter: ClientFilter) => void
}

/** @param ticket is given for a connection that a server has authorized already. */
export function visit(lobby: Lobby, connection: Connection, room: string, ticket?: Ticket): Visit {
  const made = new RoomVisit(lobby, connection, room, ticket)
  made.begin()
  return made
}

/** How often a room is looked for when it has moved, or does not answer. */
const attemptsMax = 3
/** Timers take no longer times. */
const dayMs = 86_400_000

class RoomVisit implements Visit {
  private stranger: Stranger | undefined = undefined
  private held: Held<Room> | undefined = undefined
  private handlers: ConnectionHandlers | undefined = undefined
  /** Resolves to whether the room exists. Undefined once the hello has come. */
  private lookup: Promise<boolean> | undefined = undefined
  /** Ends the timer of the handshake, or later that of the expiry. */
  private cancelTimer: (() => void) | undefined = undefined
  private isOver = false

  constructor(
    private readonly lobby: Lobby,
    private readonly connection: Connection,
    private readonly room: string,
    private ticket: Ticket | undefined,
  ) {}

  begin(): void {
    const { clock, limits, strangers, visits } = this.lobby
    this.cancelTimer = clock.after(
      limits.handshakeMs,
      () => this.end(`no handshake within ${limits.handshakeMs} ms`),
      false,
    )
    if (this.ticket !== undefined) {
      this.lookup = Promise.resolve(true)
      return
    }
    visits.add(this)
    this.stranger = strangers.enter(reason => this.end(reason), true)
    if (this.stranger === undefined) this.end('too many connections are waiting for authorization')
    else this.lookup = this.findRoom()
  }

  frame(frame: Uint8Array): void {
    if (this.handlers !== undefined) this.handlers.frame(frame)
    else if (!this.isOver) this.first(frame)
  }

  closed(reason: string, code?: CloseCode): void {
    if (this.isOver) return
    this.isOver = true
    this.lobby.visits.delete(this)
    this.stranger?.gone()
    this.cancelTimer?.()
    this.handlers?.closed(reason, code)
    this.held?.release()
  }

  isAccepted(): boolean {
    return this.ticket !== undefined
  }

  reauthorize({ room = this.room, user }: ClientFilter): void {
    // An answer of `authorize` that is still to come may be older than this call.
    const isUser = user === undefined || this.ticket === undefined || matchesUser(this.ticket.permissions.user, user)
    if (room === this.room && isUser) this.end('permissions have changed')
  }

  private first(frame: Uint8Array): void {
    const { lookup } = this
    const problem =
      lookup === undefined ? 'data was sent before the handshake finished' : this.stranger?.sent(frame.length)
    this.lookup = undefined
    if (problem !== undefined) this.end(problem)
    else this.enter(frame, lookup as Promise<boolean>).catch(error => this.fail(error, 'the room cannot be opened'))
  }

  private async findRoom(): Promise<boolean> {
    try {
      if (await this.lobby.exists(this.room)) return true
      this.refuse({ refuse: 'there is no such room', retry: false })
    } catch (error) {
      this.fail(error, 'the room cannot be looked up')
    }
    return false
  }

  private async enter(frame: Uint8Array, lookup: Promise<boolean>): Promise<void> {
    const hello = this.helloIn(frame)
    if (hello === undefined || !(await lookup)) return
    this.ticket ??= await this.authorize(hello)
    if (this.ticket === undefined || this.isOver) return
    this.stranger?.gone()
    this.stranger = undefined
    this.cancelTimer?.()
    this.expireAt(this.ticket.untilMs)
    const admitted = Object.assign(this.connection, {
      storeName: hello.store,
      permissions: this.ticket.permissions,
      info: noInfo,
    })
    for (let attempt = 0; attempt < attemptsMax && !this.isOver; attempt++) {
      await this.connect(admitted)
      this.handlers?.frame(frame)
      if (this.handlers !== undefined) return
    }
    this.end('the process that owns the room does not respond')
  }

  /** Keeps the room only if it takes the connection. */
  private async connect(connection: Admitted): Promise<void> {
    const held = await this.lobby.registry.hold(this.room)
    try {
      const handlers = this.isOver ? undefined : await held.room.connect(connection)
      if (this.isOver) handlers?.closed('the connection was lost', 'ended')
      else this.handlers = handlers
    } finally {
      if (this.handlers !== undefined) this.held = held
      else if (held.room.isGone()) void held.evict()
      else held.release()
    }
  }

  private helloIn(frame: Uint8Array): Hello | undefined {
    try {
      const received = new FrameReader(this.lobby.limits).take(frame)
      if (received?.kind !== 'hello') throw new DecodeError('malformed', 1, 'hello as the first frame', received?.kind)
      const hello = decodeHello(received.body, protocol)
      // A client that names its document must not be merged into another.
      if (hello.store === 'meldkit' || hello.store === this.room) return hello
      this.refuse({ refuse: 'the store option must be the room name, or omitted', retry: false })
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.refuse({ refuse: `input was refused: ${error.message}` })
    }
    return undefined
  }

  private async authorize({ name, credentials }: Hello): Promise<Ticket | undefined> {
    const { headers, address } = this.connection.info as { headers: IncomingHttpHeaders; address: string }
    const answer = await this.lobby
      .admit({ room: this.room, name, credentials, headers, address })
      .catch((error): Refusal => {
        this.lobby.onError(error, this.room)
        return { refuse: 'not authorized' }
      })
    if (isRefusal(answer)) this.refuse(answer)
    else if ((answer.untilMs ?? Number.POSITIVE_INFINITY) <= this.lobby.clock.wallMs()) this.refuse({ refuse: expired })
    else return answer
    return undefined
  }

  private expireAt(untilMs: number | undefined): void {
    const { clock } = this.lobby
    this.cancelTimer = undefined
    if (untilMs === undefined) return
    const leftMs = untilMs - clock.wallMs()
    if (leftMs <= 0) this.end(expired)
    else this.cancelTimer = clock.after(Math.min(leftMs, dayMs), () => this.expireAt(untilMs), false)
  }

  private refuse({ refuse, retry }: Refusal): void {
    if (!this.isOver) this.lobby.refused(this.room, refuse)
    this.end(refuse, retry === false ? 'final' : 'refused')
  }

  /** The client learns nothing about the error, and tries again. */
  private fail(error: unknown, reason: string): void {
    if (this.lobby.registry.isClosed()) this.end('the server closes')
    else this.lobby.onError(error, this.room)
    this.end(reason, 'refused')
  }

  private end(reason: string, code: CloseCode = 'ended'): void {
    if (this.isOver) return
    this.connection.close(reason, code)
    this.closed(reason, code)
  }
}

/** Frees the headers, which only `authorize` needs. */
const noInfo = {}
const expired = 'the credentials have expired'
