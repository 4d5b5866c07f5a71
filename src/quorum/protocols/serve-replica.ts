/** The replica half of a node. It holds each answer back until the state behind it is on disk. */
import type { ServeMessage } from './serve-operations'

/** A replica's state, and the answers that wait for the disk. */
export interface ServedReplica<Stored, Ask, Answer> {
  readonly stored: Stored
  /** The token of the last write. */
  readonly token: number
  /** The waiting answers, ascending by token. */
  readonly answers: readonly HeldAnswer<Ask, Answer>[]
}

/** An answer that waits until all writes up to its token are on disk. */
export interface HeldAnswer<Ask, Answer> {
  readonly token: number
  readonly to: string
  readonly message: ServeMessage<Ask, Answer>
}
