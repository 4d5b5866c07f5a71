/**
 * The requests and answers of plain quorum operations.
 *
 * Each request names its epoch (the version of the member list) and its target member. So a stand-in, a replica of
 * another epoch or a successor at the same address is never mistaken for that member. A stand-in keeps writes, called
 * hints, for an unreachable member (hinted handoff).
 */

/** A request of `quorumRead` or `quorumWrite`. It is safe to send twice. */
export type QuorumAsk<V> =
  | {
      readonly kind: 'read'
      readonly key: string
      readonly epoch: number
      /** The member whose copy is requested. Any other replica answers from its hints for that member. */
      readonly target: string
    }
  | {
      readonly kind: 'write'
      readonly key: string
      readonly epoch: number
      readonly target: string
      /** The value to join with the stored one. Never overwrite the stored value with it. */
      readonly versioned: V
      /**
       * For a stand-in, the wall-clock time at which the hint expires. Without it, only the target may accept the
       * write.
       */
      readonly expiresMs?: number
    }

/** The safety of a write at a replica: `applied` in memory, or `durable` on disk. */
export type Durability = 'applied' | 'durable'

/** A replica's response to a `QuorumAsk`, with the replica's own epoch. */
export type QuorumAnswer<V> =
  /** The stored value, or `undefined` if the replica has never held this key. */
  | { readonly kind: 'found'; readonly epoch: number; readonly found: V | undefined }
  /** The replica holds the written value or a newer one. It may answer twice, first with `applied`. */
  | { readonly kind: 'stored'; readonly epoch: number; readonly durability: Durability }
  /** The request and its duplicates have no effect, unless the replica is in an earlier epoch and catches up. */
  | { readonly kind: 'refused'; readonly epoch: number; readonly reason: string }
