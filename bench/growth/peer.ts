/**
 * What each library does here: a counter of page views, a text and a map, at a server with a disk and at its clients.
 */
import type { Server } from 'node:http'
import type { Content, LoadClient } from '../load/peer'

/** How much a copy has. */
export interface Goal extends Content {
  /** The value of the counter. */
  readonly views: number
}

/** The data in one process. */
export interface Copy extends LoadClient {
  readonly count: () => number
  readonly increment: () => void
  readonly onCount: (listener: () => void) => void
  readonly onRows: (listener: () => void) => void
  /** Resolves when the server has saved everything that was changed here, where a library says so. */
  readonly saved: () => Promise<void>
  readonly close: () => Promise<void>
}

export interface Served extends Copy {
  readonly fill: (content: Content) => void
  /**
   * Adds the data of so many page views at once; with `isTyping` each visitor also types a letter at the end of the
   * text.
   */
  readonly visit: (times: number, isTyping: boolean) => void
}

/** The adapter of a library. */
export interface GrowthLibrary {
  /** `server` does not listen yet. Without a folder, the data is in memory. */
  readonly serve: (server: Server, folder: string | undefined) => Promise<Served>
  /** A client without data, under a name that was never used. */
  readonly connect: (url: string) => Promise<Copy>
}

export interface GrowthPeer {
  readonly name: string
  readonly title: string
  /** What it is made of: packages in bench/package.json. */
  readonly packages: readonly string[]
  readonly about: string
  readonly load: () => Promise<GrowthLibrary>
}
