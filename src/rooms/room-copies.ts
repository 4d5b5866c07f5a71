/**
 * The copies through which the server's own code uses rooms in a cluster. A *copy* is a trusted client, which follows
 * its room between the processes. All users of a room in this process share one.
 *
 * An unused copy stays while its connection lasts, but does not keep the room open. It never reconnects, because it
 * would open the room again, and return its data to a room that was restored from a backup.
 */

import {
  type CausalContext,
  contextsDisjoint,
  emptyContext,
  highestOf,
  subtractContexts,
} from '../clocks/causal-context'
import { once } from '../core/base/memo'
import { failed, ok, operationId } from '../core/base/outcome'
import { callerFor } from '../guarantees/actions/handle-caller'
import { othersIn, type WithAges } from '../guarantees/bounded/age'
import { runtimes } from '../guarantees/runtimes'
import { classes, type DataClass } from '../protocol/base/data-class'
import type { NodeRequest } from '../protocol/kernel/node-event'
import { shownOf } from '../protocol/kernel/outbox-context'
import type { CloseCode, Connection, ConnectionHandlers, TransportHost } from '../runtime/adapter'
import type { StoreContext } from '../runtime/context'
import { afterTurn } from '../runtime/platform'
import { type Opened, openWithParts } from '../store/open'
import { storageFailure } from './errors'
import type { RoomKind } from './local-room'
import { type Held, keepingDeleted, type Opener } from './registry'
import type { Room } from './room'
import { DeletedRoom, type Lend, type Lent, saveMs } from './room-handle'
import { ignore, signal } from './scheduling'
import { type Lobby, roomDeleted, type Ticket, visit } from './visit'

export interface RoomCopies {
  /** Resolves to a copy with all changes that the room had at the time of the call. */
  readonly lend: Lend
  readonly closeUnused: () => Promise<unknown>
}

/** `forward` exempts its changes from the rules. */
const trusted: Ticket = { permissions: { write: true, strong: true, forward: true }, isServer: true }
const retryMs = 200
/** A poll can be lost while the copy reconnects. */
const repollMs = 1000
const openMs = 15_000
/** How long a user that leaves waits for the results of running calls. */
const callsMs = 3000

export function roomCopies(lobby: Lobby, kindOf: (room: string) => RoomKind): RoomCopies {
  const copies = new Map<string, RoomCopy>()
  return {
    async lend(room, keepsDeleted = false) {
      const endMs = lobby.clock.monotonicMs() + openMs
      do {
        // Errors of the engine are thrown here, not only reported.
        const held = await lobby.registry.hold(room, keepsDeleted ? keepingDeleted : {})
        const known = copies.get(room)
        if (known === undefined) return addCopy(lobby, room, copies, keepsDeleted).open(held, kindOf(room))
        const lent = await known.join(held, endMs)
        if (lent !== undefined) return lent
      } while (lobby.clock.monotonicMs() < endMs)
      throw storageFailure(`rooms: the room ${room} cannot be opened. Its owner has not answered within ${openMs} ms.`)
    },
    closeUnused: () => Promise.all(Array.from(copies.values(), copy => copy.closeIfUnused())),
  }
}

interface RoomCopy {
  readonly open: (held: Held<Room>, kind: RoomKind) => Promise<Lent>
  readonly join: (held: Held<Room>, endMs: number) => Promise<Lent | undefined>
  readonly closeIfUnused: () => Promise<void>
}

/** Adds a new copy to `copies`. It removes itself when it ends. */
function addCopy(lobby: Lobby, room: string, copies: Map<string, RoomCopy>, keepsDeleted: boolean): RoomCopy {
  const label = `room ${room}`
  let opening: Promise<Opened>
  let loaded: Opened | undefined
  let users = 0
  /** Keeps the room open while there are users. */
  let kept: Held<Room> | undefined
  let isConnected = false
  /** False until this connection has carried a poll. Those of an earlier one get no answer. */
  let hasPolled = false
  /** Ends the first sync, which would wait for its deadline. */
  const refused = signal<'deleted'>()
  let uncount = ignore

  /** Loads the room for the first user. Takes over `held`. */
  async function open(held: Held<Room>, kind: RoomKind): Promise<Lent> {
    users++
    keep(held)
    opening = load(kind)
    try {
      return lend(await opening)
    } catch (error) {
      unlist()
      await leave()
      throw error
    }
  }

  /** Adds a user. Takes over `held`. Resolves to undefined if this copy has ended, or has not caught up in time. */
  async function join(held: Held<Room>, endMs: number): Promise<Lent | undefined> {
    let isTaken = false
    try {
      const opened = await opening
      const isCurrent = await catchUp(opened.context, endMs)
      if (!isCurrent || !isListed()) return undefined
      users++
      isTaken = kept === undefined
      kept ??= held
      return lend(opened)
    } catch (error) {
      // This user may create the room again.
      if (error instanceof DeletedRoom) return undefined
      throw error
    } finally {
      if (!isTaken) held.release()
    }
  }

  async function closeIfUnused(): Promise<void> {
    if (users > 0) return
    unlist()
    uncount()
    await loaded?.store.close()
  }

  /** Keeps one in-process connection to this server. */
  async function start(host: TransportHost): Promise<() => Promise<void>> {
    let cancelRetry = ignore
    const ended: Ended = (reason, code) => {
      if (keepsDeleted && reason === roomDeleted) refused.resolve('deleted')
      isConnected = false
      hasPolled = false
      keep(undefined)
      if (users === 0) void closeIfUnused()
      else if (code === 'final') unlist()
      else cancelRetry = lobby.clock.after(retryMs, connect, false)
    }
    const hold = async (room: string, opener?: Opener): Promise<Held<Room>> => {
      const held = await lobby.registry.hold(room, opener)
      keep(held)
      return { room: held.room, evict: () => held.evict(), release: ignore }
    }
    const connect = (): void => {
      isConnected = true
      connectionPair(
        label,
        connection => host.connected(connection),
        connection => visit(lobby, connection, room, { ...trusted, keepsDeleted }, hold),
        ended,
      )
    }
    connect()
    return async () => cancelRetry()
  }

  async function load(kind: RoomKind): Promise<Opened> {
    const { replica: _, members: __, rules: ___, actions: ____, ...options } = kind.options
    await runtimes.bounded.code.load()
    loaded = await openWithParts(kind.schema, {
      ...options,
      peers: [{ label, role: 'client', start }],
      onError: error => kind.onError(error, room),
      onRefused: ignore,
    })
    const synced = await Promise.race([loaded.store.synced({ deadline: openMs }), refused.promise])
    if (synced === 'deleted') throw new DeletedRoom()
    if (synced.kind !== 'ok') throw storageFailure(`rooms: the room ${room} cannot be opened. ${synced.reason}`)
    uncount = kind.budget.follow(loaded.context, ignore)
    return loaded
  }

  /**
   * Asks the owner which changes it has, and waits for them. It uses the poll of bounded fields, which every store
   * answers. Callers that come during a poll share the next one.
   */
  async function catchUp(context: StoreContext, endMs: number): Promise<boolean> {
    const earlier = classes.map(of => pollsSent(context, of))
    const isCurrent = (): boolean => classes.every((of, i) => pollsProven(context, of) > (earlier[i] as number))
    const canPoll = (): boolean =>
      isConnected &&
      othersIn(context.state()).some(name => name === context.state().outbox.upstream) &&
      (!hasPolled || classes.every(of => pollsProven(context, of) === pollsSent(context, of)))
    while (isListed() && !isCurrent() && context.clock.monotonicMs() < endMs) {
      if (canPoll()) {
        hasPolled = true
        context.take<NodeRequest>({ kind: 'poll', to: 'age' })
      }
      const isWoken = await until(context, repollMs, () => !isListed() || isCurrent() || canPoll())
      if (!isWoken) hasPolled = false
    }
    return isCurrent()
  }

  function lend(opened: Opened): Lent {
    return { opened, save: saverOf(opened), release: once(() => leave()) }
  }

  async function leave(): Promise<void> {
    if (--users > 0) return
    keep(undefined)
    if (!isConnected || !isListed() || lobby.isClosing) await closeIfUnused()
  }

  /** Replaces the hold on the room. Without users, it releases the new one too. */
  function keep(held: Held<Room> | undefined): void {
    kept?.release()
    kept = users > 0 ? held : undefined
    if (users === 0) held?.release()
  }

  /** Returns true if new users get this copy. */
  function isListed(): boolean {
    return copies.get(room) === copy
  }

  function unlist(): void {
    if (isListed()) copies.delete(room)
    loaded?.context.changed()
  }

  const copy: RoomCopy = { open, join, closeIfUnused }
  copies.set(room, copy)
  return copy
}

const pollsSent = (context: StoreContext, of: DataClass): number =>
  context.state<Partial<WithAges>>().ages?.[of].count ?? 0

/** Returns the number of the last poll whose changes have all arrived. A room has one member. */
function pollsProven(context: StoreContext, of: DataClass): number {
  const [owner] = context.state<Partial<WithAges>>().ages?.[of].members.values() ?? []
  return owner?.proven?.number ?? 0
}

/** Resolves to true once a condition on a store holds, and to false at the deadline or when the store closes. */
async function until({ waiters }: StoreContext, deadline: number, holds: () => boolean): Promise<boolean> {
  const outcome = await waiters.wait({ check: () => (holds() ? ok(true) : undefined), over: failed, deadline })
  return outcome.kind === 'ok'
}

/** Returns the `save` of a new user. It waits for the changes from now on, and for the calls that are running. */
function saverOf({ store, context }: Opened): Lent['save'] {
  const caller = callerFor(context)
  const savers = classes.map(of => {
    const earlier = shownOf(context.state(), of).seen
    const unsaved = (): CausalContext => {
      const { follower } = context.state().outbox[of]
      return follower ? subtractContexts(follower.outbox.dots, follower.durable) : emptyContext()
    }
    return async (): Promise<boolean> => {
      const { id, seen } = shownOf(context.state(), of)
      const last = highestOf(seen, id)
      // The last receipt is not enough: another user's change may be rejected before this one's is saved.
      const dots = subtractContexts(unsaved(), earlier)
      const [isSettled, outcome] = await Promise.all([
        until(context, saveMs, () => contextsDisjoint(dots, unsaved())),
        last > highestOf(earlier, id)
          ? store.receipt(operationId(id, last)).reached('majority', { deadline: saveMs })
          : ok(undefined),
      ])
      return isSettled && outcome.kind === 'ok'
    }
  })
  return async () => {
    const calls = new Set(caller.pending())
    const [saved] = await Promise.all([
      Promise.all(savers.map(save => save())),
      until(context, callsMs, () => !caller.pending().some(call => calls.has(call))),
    ])
    return !saved.includes(false)
  }
}

type Accept = (connection: Connection) => ConnectionHandlers
type Ended = (reason: string, code: CloseCode) => void

/** Connects a client and a server in this process. */
function connectionPair(label: string, client: Accept, server: Accept, ended: Ended): void {
  const handlers: ConnectionHandlers[] = []
  let isOver = false
  const close = (reason: string, code: CloseCode = 'ended'): void =>
    afterTurn(() => {
      if (isOver) return
      isOver = true
      for (const each of handlers) each.closed(reason, code)
      ended(reason, code)
    })
  for (const [side, accept] of [server, client].entries()) {
    const send = (frame: Uint8Array): void => afterTurn(() => void (isOver || handlers[1 - side]?.frame(frame)))
    handlers.push(accept({ label, info: {}, isIncoming: side === 0, send, bufferedBytes: () => 0, close }))
  }
}
