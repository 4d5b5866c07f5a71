/**
 * What each store has to do here: hold a counter and a map of numbers, alone, or with one other process over a
 * WebSocket.
 *
 * Left out: how bytes are counted and time is taken. All share one HTTP server and one clock (`wire.ts`, `side.ts`).
 */
import type { Server } from 'node:http'

/** The data of one process. */
export interface Replica {
  /** What another process needs to find the same data. */
  readonly key: string
  /** That many changes of the counter, one after the other, each a change of its own. */
  readonly increment: (times: number) => void
  /** As many, as one transaction: what an application does that gathers its changes itself. */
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
  /** A folder; without one, data are in memory. */
  readonly folder?: string
}

/** A store to measure. */
export interface StorePeer {
  readonly name: string
  readonly title: string
  /** What it is made of: packages in bench/package.json. */
  readonly packages: readonly string[]
  /** What a reader should know before comparing figures. */
  readonly about: string
  readonly load: () => Promise<StoreLibrary>
}

/** The adapter of a store. */
export interface StoreLibrary {
  /** In one process, with nobody to talk to. */
  readonly alone: () => Promise<Replica>
  /** At the server; `server` does not listen yet. */
  readonly serve: (server: Server, place: Place) => Promise<Replica>
  /** At the client: what is in the folder is there when this resolves, and what comes from the server comes. */
  readonly connect: (url: string, key: string, place: Place) => Promise<Replica>
}

export const keyOf = (i: number): string => `key${i}`
