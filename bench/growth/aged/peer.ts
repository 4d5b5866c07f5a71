/** The adapter interface and the data of an old room: 500 tasks, which many visits have edited. */
import type { Server } from 'node:http'

export const rowCount = 500
/** The rows that a client loads on demand. */
export const newestCount = 50
/** The visits of the room whose rows are all replaced each time. */
export const replacingVisits = 30

/** The stored records of a room, by key. */
export type Stored = ReadonlyMap<string, Uint8Array>

export interface Client {
  /** The number of rows that it shows. */
  readonly size: () => number
  /** Resolves once it is connected, and has all that it asked for. */
  readonly synced: () => Promise<unknown>
  /** Changes the title of one row. */
  readonly write: (title: string) => void
}

export interface Served {
  /** Loads a room, and keeps it open. */
  readonly open: (room: string, stored: Stored) => Promise<void>
  /** The title of the row that clients change. */
  readonly written: (room: string) => string
}

export interface AgedLibrary {
  /** Returns a room after `visitsOf(writers)`. */
  readonly edited: (writers: number, room: string) => Promise<Stored>
  /** Returns the room `team` after `replacingVisits` visits. */
  readonly replaced: () => Promise<Stored>
  /** With `hasName`, the document has one more field, which no client loads on demand. */
  readonly serve: (server: Server, hasName: boolean) => Promise<Served>
  readonly connect: (url: string, room: string, options: ClientOptions) => Promise<Client>
}

export interface ClientOptions {
  readonly hasName: boolean
  readonly isOnDemand: boolean
  readonly WebSocket: unknown
}

export interface Visit {
  readonly number: number
  /** The rows whose title and date it sets. */
  readonly rows: readonly number[]
}

/**
 * Returns the visits in groups that share no row. Each group can be generated alone, since the order of edits to
 * different rows does not matter. One long sequence would take quadratic time.
 */
export function visitsOf(writers: number): readonly (readonly Visit[])[] {
  const groups = Math.min(writers, rowCount)
  const share = (group: number, all: number): readonly number[] =>
    Array.from({ length: Math.ceil((all - group) / groups) }, (_, i) => group + i * groups)
  return Array.from({ length: groups }, (_, group) =>
    share(group, writers).map(number => ({ number, rows: share(group, rowCount) })),
  )
}

/** The key of a row. A visit that replaces all rows gives them its own `round`, which counts down to 0. */
export const keyOf = (row: number, round = 0): string => `task-${round * rowCount + row}`

export const titleOf = (row: number): string =>
  `Task ${(Math.imul(row + 1, 2654435761) >>> 0).toString(36)} of the team`
