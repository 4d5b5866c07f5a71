/** The adapter interface: a counter of page views, a text and a map, on a server with a disk and on its clients. */
import type { Server } from 'node:http'
import type { Content, LoadClient } from '../load/peer'

/** The content that a copy must reach. */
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
  /** Resolves when the server has saved all local changes, if the library reports that. */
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
  /** Its packages in bench/package.json. */
  readonly packages: readonly string[]
  readonly about: string
  readonly load: () => Promise<GrowthLibrary>
}
