/** The adapter of a library, for transfers of rows. */
import type { Server } from 'node:http'

export type Rows = readonly (readonly [key: string, value: Uint8Array])[]

export interface Replica {
  /** Writes the rows as one change. */
  readonly write: (rows: Rows) => void
  readonly get: (key: string) => Uint8Array | undefined
  readonly size: () => number
  readonly close: () => unknown
}

export interface Client extends Replica {
  /** Returns true once it has synced, and has no change that waits for the server's answer. */
  readonly isSettled: () => boolean
  /** Resolves to true if the server has sold it an item. Undefined for a library without such operations. */
  readonly buy?: () => Promise<boolean>
}

export interface LineLibrary {
  readonly serve: (server: Server, room: string) => Promise<Replica>
  /** Resolves before it is connected. */
  readonly connect: (url: string, room: string) => Promise<Client>
}
