/**
 * Bounds what all connections of a server hold together: unfinished messages, frames that wait, and output that is not
 * read.
 *
 * Above the budget it closes the connections that have held the most for the longest. Their clients retry, and lose
 * nothing.
 */

import type { Clock } from '../store/platform'
import type { Admitted, Holding } from './room'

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
    const [readers, writers]: [Holder[], Holder[]] = [[], []]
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
    // The last one stays, so that a message within its own limit gets through.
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
