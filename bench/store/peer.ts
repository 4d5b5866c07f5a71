/**
 * The adapter interface for stores: a counter and a map of numbers, alone or synced with one process over a WebSocket.
 *
 * All stores share the HTTP server that counts bytes, and the clock (`bench/shared/wire.ts`, `side.ts`).
 */
import type { Server } from 'node:http'

/** The data of one process. */
export interface Replica {
  /** The id with which another process opens the same data. */
  readonly key: string
  /** Makes separate increments. */
  readonly increment: (times: number) => void
  /** Makes the increments in one transaction, like an application that batches them itself. */
  readonly incrementAtOnce: (times: number) => void
  readonly count: () => number
  readonly onCount: (listener: () => void) => void
  /** Writes `key0` to `key<n - 1>` in one transaction. */
  readonly fill: (n: number) => void
  readonly put: (key: string, value: number) => void
  readonly size: () => number
  readonly get: (key: string) => number | undefined
  readonly entries: () => Iterable<readonly [string, number]>
  readonly onMap: (listener: () => void) => void
  /** The bytes that all data take when they are saved or exported. */
  readonly snapshotBytes: () => number
  /** Ends, with everything saved. */
  readonly close: () => Promise<void>
}

/** How a process is reached, and where it keeps its data. */
export interface Place {
  /** Without a folder, the data is in memory. */
  readonly folder?: string
}

/** A store to measure. */
export interface StorePeer {
  readonly name: string
  readonly title: string
  /** Its packages in bench/package.json. */
  readonly packages: readonly string[]
  /** A note for readers who compare the figures. */
  readonly about: string
  readonly load: () => Promise<StoreLibrary>
}

/** The adapter of a store. */
export interface StoreLibrary {
  /** Opens a store without peers. */
  readonly alone: () => Promise<Replica>
  /** Opens the server's store. `server` does not listen yet. */
  readonly serve: (server: Server, place: Place) => Promise<Replica>
  /** Opens a client. Resolves once the folder's data is loaded; the server's data may arrive later. */
  readonly connect: (url: string, key: string, place: Place) => Promise<Replica>
}

export const keyOf = (i: number): string => `key${i}`
