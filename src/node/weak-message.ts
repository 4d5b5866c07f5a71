/**
 * What nodes say to each other about weak data.
 *
 * As in `sync/`, all that is said belongs to one life of the sender and one of the receiver; what was said to or by another life is
 * dropped. Of what comes out of order only the latest counts.
 */
import type { Json } from '../codec/value'
import type { SyncSession } from '../sync/sync-message'

/** What one writer said last under one datum. */
export interface SaidSlot {
  /** The name of a store. */
  readonly writer: string
  /** When it was said, by a hybrid clock: of one writer the latest counts, and in a register of all. */
  readonly stamp: number
  /** Begins anywhere, and is one larger each time the writer repeats it. */
  readonly beat: number
  /** How long ago the writer said or repeated it, time on the way not counted. */
  readonly ageMs: number
  /** Undefined when the writer has left, or when it has expired. */
  readonly content: Json | undefined
}

/** What is told of one datum. */
export interface WeakNews {
  readonly datum: string
  readonly slots: readonly SaidSlot[]
}

/** All that a node tells a peer of weak data at one time. */
export interface WeakMessage {
  readonly to: 'weak'
  /** The lives of the sender and of the receiver. */
  readonly session: SyncSession
  readonly by: SyncSession
  /** Larger than that of any message before in this life. */
  readonly number: number
  /** Writers that the sender hears itself: it need not be told what they say. */
  readonly spare: readonly string[]
  /** Writers that it hears itself no longer. */
  readonly need: readonly string[]
  readonly news: readonly WeakNews[]
}

/** What is asked for of weak data. Answered in the same step. */
export type WeakRequest =
  /** Says something in the node's name; undefined takes it back. */
  | { readonly kind: 'say'; readonly datum: string; readonly content: Json | undefined }
  /** Takes in what was kept elsewhere, as if a peer had told it. */
  | { readonly kind: 'hear'; readonly news: readonly WeakNews[] }
  /** Takes back all that lasts as long as the node, and says so at once. */
  | { readonly kind: 'quit' }
