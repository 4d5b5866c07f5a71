/** The adapter interface for load tests: documents with one text and one map of numbers, over WebSockets. */
import type { Server } from 'node:http'
import { below, random } from '../shared/random'

/** The content of a document before clients connect. */
export interface Content {
  /** The length of the text. */
  readonly letters: number
  /** The number of entries in the map. */
  readonly rows: number
}

export interface LoadClient {
  readonly length: () => number
  readonly size: () => number
  readonly text: () => string
  /** Types at the end of the text. */
  readonly type: (letters: string) => void
  readonly onText: (listener: () => void) => void
}

/** The adapter of a server. */
export interface LoadLibrary {
  /** Serves documents at the paths `/<name>`; `server` does not listen yet. */
  readonly serve: (server: Server, names: readonly string[], content: Content) => Promise<void>
  /** Resolves when the client exists; it may still be connecting. */
  readonly connect: (url: string, name: string, id: number) => Promise<LoadClient>
}

export interface LoadPeer {
  readonly name: string
  readonly title: string
  /** Its packages in bench/package.json. */
  readonly packages: readonly string[]
  readonly about: string
  /** It only forwards what clients send: no document at the server, and no order that all agree on. */
  readonly isBare?: true
  readonly load: () => Promise<LoadLibrary>
}

/** Words of random letters, which hardly compress. */
export function letters(count: number): string {
  const next = random(1)
  const letter = (): string => (next() < 0.15 ? ' ' : String.fromCharCode(97 + below(next, 26)))
  return Array.from({ length: count }, letter).join('')
}
