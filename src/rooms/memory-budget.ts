/**
 * Bounds the memory of a server: that of all its rooms, and that of its connection buffers.
 *
 * Above the budget for rooms, no client opens another room, and large changes are rejected. Small changes may use a
 * reserve, so that one greedy writer does not make other users lose their typing. A room that grows beyond the reserve
 * disconnects its clients, whose changes stay pending.
 */

import { heapSize } from '../core/base/heap-size'
import type { WithWeak } from '../guarantees/weak/state'
import { classes } from '../protocol/base/data-class'
import { shownOf } from '../protocol/kernel/outbox-context'
import { sizeOfVersion } from '../protocol/replicated/memory-limits'
import { heldLimits } from '../protocol/state/node-state'
import type { SyncState } from '../protocol/sync/core/sync-state'
import type { StoreContext } from '../runtime/context'
import type { Clock } from '../runtime/platform'
import type { AnyCrdt } from '../types/contract'
import { heapUsage, oldSpaceBytes } from './heap'
import type { RoomServerOptions } from './options'
import type { Admitted, Holding } from './room'

// The buffer budget covers all connections together: unfinished messages, queued frames and unread output.
//
// Above it, the server closes the connections that have held the most for the longest. Their clients retry, and lose
// nothing.

export interface BufferHost {
  readonly bytesMax: number
  readonly clock: Clock
  /** Returns the buffer sizes of each room's connections. */
  readonly holdings: () => Iterable<readonly [room: string, holdings: readonly Holding[]]>
  readonly refuse: (room: string, connection: Admitted, outOfBuffers: string) => void
}

const outOfBuffers = 'the server is out of memory for messages'
/** A client that cannot write has nothing long to send. All such clients share this part of the budget. */
const readersShare = 0.25
const checkMs = 1000

interface Holder extends Holding {
  readonly room: string
  /** The number of checks in a row that found it holding something. */
  readonly age: number
}

/** Returns the function to call for each frame that arrives. Only input makes a server hold more. */
export function bufferBudget({ bytesMax, clock, holdings, refuse }: BufferHost): (bytes: number) => void {
  let ages = new WeakMap<Admitted, number>()
  let received = 0
  let isPlanned = false

  /** Disconnects holders until the total fits, and returns the remaining ones. */
  function shed(holders: readonly Holder[], sizeOf: (holder: Holder) => number, most: number, keeps: number): Holder[] {
    let bytes = holders.reduce((sum, holder) => sum + sizeOf(holder), 0)
    const left = [...holders]
    if (bytes > most) left.sort((a, b) => sizeOf(a) * a.age - sizeOf(b) * b.age)
    while (bytes > most && left.length > keeps) {
      const holder = left.pop() as Holder
      bytes -= sizeOf(holder)
      refuse(holder.room, holder.connection, outOfBuffers)
    }
    return left
  }

  function check(): void {
    const readers: Holder[] = []
    const writers: Holder[] = []
    const before = ages
    ages = new WeakMap()
    received = 0
    for (const [room, all] of holdings())
      for (const { connection, input, output } of all) {
        if (input + output === 0 || connection.isServer) continue
        const age = (before.get(connection) ?? 0) + 1
        ages.set(connection, age)
        ;(canWrite(connection) ? writers : readers).push({ room, connection, input, output, age })
      }
    const staying = shed(readers, ({ input }) => input, readersShare * bytesMax, 0)
    // One connection always stays open, so that a message within its own limit gets through.
    shed([...staying, ...writers], ({ input, output }) => input + output, bytesMax, 1)
  }

  return bytes => {
    received += bytes
    if (received > bytesMax / 64) check()
    if (isPlanned) return
    isPlanned = true
    clock.after(
      checkMs,
      () => {
        isPlanned = false
        check()
      },
      false,
    )
  }
}

const canWrite = ({ permissions: { write, strong } }: Admitted): boolean =>
  [write, strong].some(fields => fields === true || (Array.isArray(fields) && fields.length > 0))

export const outOfMemory = 'the server is out of memory for rooms'

export interface MemoryBudget {
  readonly bytesMax: number
  /** Returns the bytes in use. */
  readonly used: () => number
  /** Returns the bytes of one room, as `used` has counted them last. */
  readonly bytesOf: (context: StoreContext) => number
  /** Returns true if no client may open another room. */
  readonly isFull: () => boolean
  /** Returns true if the reserve is used up too. */
  readonly isExhausted: () => boolean
  /** Returns why a change that adds so many bytes is rejected. */
  readonly checkGrowth: (bytes: number) => string | undefined
  /** Counts a room until the returned function is called. `shed` disconnects its clients. */
  readonly follow: (context: StoreContext, shed: () => void) => () => void
}

export interface MemoryHost {
  readonly bytesMax: number
  readonly clock: Clock
  /** Returns the bytes of the rooms that only this process keeps, open or not. */
  readonly keptBytes: () => number
  readonly closeUnused: () => void
}

/** The shares of the budget at which unused rooms are closed, and at which the reserve ends. */
const tightShare = 0.8
const reserveShare = 1.25
const largeBytes = 64 * 1024
/** An empty room, with its store and its first connection. */
const roomBytes = 40 * 1024
/** Counting costs more than a keystroke, so it happens only this often, or after large changes. */
const countMs = 250

/**
 * Returns the memory budget. On a small heap, the limits of each room shrink with it, since they also bound what one
 * message decodes to.
 */
export function memoryOf({ budget, limits }: RoomServerOptions): {
  readonly bytesMax: number
  readonly options: Pick<RoomServerOptions, 'limits'>
} {
  const share = Math.floor((3 / 8) * oldSpaceBytes())
  const { fieldBytesMax, storeBytesMax } = heldLimits()
  const smaller = { fieldBytesMax: Math.min(fieldBytesMax, share), storeBytesMax: share }
  return {
    bytesMax: budget?.memoryBytesMax ?? Math.max(share, limits?.storeBytesMax ?? 0),
    options: share < storeBytesMax ? { limits: { ...smaller, ...limits } } : {},
  }
}

interface Counted {
  readonly context: StoreContext
  readonly shed: () => void
  bytes: number
}

export function memoryBudget({ bytesMax, clock, keptBytes, closeUnused }: MemoryHost): MemoryBudget {
  const counted = new WeakMap<StoreContext, Counted>()
  const changed = new Set<Counted>()
  let total = 0
  let added = 0
  let countedMs = -Infinity
  let closedMs = -Infinity

  function used(): number {
    const grown: Counted[] = []
    for (const room of changed) {
      const before = room.bytes
      room.bytes = sizeOf(room.context)
      total += room.bytes - before
      if (room.bytes > before && before > 0) grown.push(room)
    }
    changed.clear()
    added = 0
    countedMs = clock.monotonicMs()
    const kept = keptBytes()
    if (total + kept <= tightShare * bytesMax) return total + kept
    // Both are upper bounds: the estimate is mostly too high, and the heap includes garbage. Bytes are outside of it.
    const { inside, outside } = heapUsage()
    const bytes = Math.min(total + kept, inside + Math.max(outside, kept))
    if (bytes > reserveShare * bytesMax) for (const room of grown) room.shed()
    if (bytes > tightShare * bytesMax && countedMs - closedMs >= countMs) {
      closedMs = countedMs
      closeUnused()
    }
    return bytes
  }

  return {
    bytesMax,
    used,
    bytesOf: context => counted.get(context)?.bytes ?? 0,
    isFull: () => used() > bytesMax,
    isExhausted: () => used() > reserveShare * bytesMax,
    checkGrowth(bytes) {
      if (bytes >= largeBytes && used() + bytes > bytesMax)
        return (
          `The server has no memory for a change of ${bytes} bytes. ` +
          'Nothing was changed. Remove something first, or raise budget.memoryBytesMax on the server.'
        )
      added += Math.max(0, bytes)
      return undefined
    },
    follow(context, shed) {
      const room: Counted = { context, shed, bytes: 0 }
      counted.set(context, room)
      const count = (): void => {
        changed.add(room)
        if (added > bytesMax / 64 || clock.monotonicMs() - countedMs >= countMs) used()
      }
      const unsubscribe = context.watchers.watch(() => context.state()).subscribe(count)
      changed.add(room)
      used()
      return () => {
        unsubscribe()
        changed.delete(room)
        total -= room.bytes
        room.bytes = 0
      }
    },
  }
}

/** The data of a room as `limits.storeBytesMax` counts it, with its indexes, weak values and recent changes. */
function sizeOf(context: StoreContext): number {
  const state = context.state()
  const parts = context.currentNode().shell.parts()
  let bytes = roomBytes
  for (const part of parts) bytes += (part.bytes?.(state) ?? 0) + (part.cacheBytes?.(state) ?? 0)
  for (const { slots } of (state as Partial<WithWeak>).weak?.data ?? []) bytes += heapSize(slots)
  for (const of of classes) {
    bytes += sizeOfVersion(shownOf(state, of))
    const recent = (state[of].sync as unknown as SyncState<AnyCrdt>).buffer
    bytes += recent.bytes - (recent.milestones[0]?.bytes ?? 0)
  }
  return bytes
}
