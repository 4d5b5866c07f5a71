/**
 * The adapter interface: a server loads a document for its first client, and saves and unloads it after the last one
 * leaves.
 */
import type { Server } from 'node:http'

export interface RoomClient {
  /** The number of entries in its map. */
  readonly size: () => number
  readonly close: () => unknown
}

export interface RoomLibrary {
  /**
   * Serves documents at `/<name>`. A new one gets one entry in its map. `saved` stands for a database.
   * Resolves to a function that counts the documents in memory.
   */
  readonly serve: (server: Server, saved: Map<string, Uint8Array>) => Promise<() => number>
  /** Resolves when the client exists; it may still be connecting. */
  readonly connect: (url: string, name: string) => Promise<RoomClient>
}
