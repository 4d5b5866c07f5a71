/** The adapter interface for the mixed load: rooms with a text and a table, on a server that stores them. */
import type { Server } from 'node:http'

export const clientsPerRoom = 10
export const rowsPerRoom = 50

/** A LevelDB in a folder, or the URL of a PostgreSQL database. */
export type Database = { readonly folder: string } | { readonly postgres: string }

/** Waits until the server has saved a change. Undefined for a library without receipts. */
export type Confirm = (() => Promise<void>) | undefined

export interface MixedClient {
  readonly length: () => number
  readonly size: () => number
  readonly cents: (key: string) => number | undefined
  /** Types one character at the end of the text. */
  readonly type: () => Confirm
  readonly edit: (key: string, cents: number) => Confirm
  readonly onText: (listener: () => void) => void
  readonly onRows: (listener: () => void) => void
}

export interface Served {
  /** Returns the number of synced LevelDB batches so far, if the library makes any. */
  readonly batches?: () => number
}

export interface MixedLibrary {
  /** Serves rooms at the paths `/<name>`, each with `rowsPerRoom` rows. `server` already listens. */
  readonly serve: (server: Server, names: readonly string[], database: Database) => Promise<Served>
  /** Resolves when the client exists; it may still be connecting. */
  readonly connect: (url: string, name: string, user: string) => Promise<MixedClient>
}

export interface MixedPeer {
  readonly name: string
  readonly title: string
  /** Its packages in bench/package.json. */
  readonly packages: readonly string[]
  readonly about: string
  readonly database: 'leveldb' | 'postgres'
  readonly load: () => Promise<MixedLibrary>
}
