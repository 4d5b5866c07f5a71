/** The receipt of a change, and the options of operations that wait. */
import type { Duration } from '../core/base/duration'
import type { OperationId, Outcome } from '../core/base/outcome'
import type { ReceiptLevel, ReceiptState } from '../protocol/base/receipt-level'
import type { AbortSignalLike } from '../quorum/protocols/run-operation'

/** Options that limit the wait of `receipt.reached` and `store.synced`. */
export interface ReachedOptions {
  /** The timeout, in milliseconds or as a string such as `'5s'`. Default: until the store closes. */
  readonly deadline?: Duration
  /** An `AbortSignal` that ends the wait. */
  readonly signal?: AbortSignalLike
}

/**
 * Tracks where a local change has been saved. `change` and `transaction` return one.
 *
 * @see docs/store.md#wait-until-a-change-is-saved
 */
export interface Receipt {
  /** The id of the change, for `store.receipt(operation)`. Undefined if nothing changed. */
  readonly operation: OperationId | undefined
  /**
   * Returns where the change is known to be saved, without waiting.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * const receipt = store.likes.change(likes => likes.increment())
   * await receipt.reached('saved')
   * receipt.state().isSaved // => true
   * ```
   */
  readonly state: () => ReceiptState
  /**
   * Waits until the change is saved at a level such as `'majority'`, or `'accepted'` by the server.
   *
   * Resolves to `failed` if a server rejects the change. Resolves to `unknown` at the deadline, but the change stays
   * and may still reach the level.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * const receipt = store.likes.change(likes => likes.increment())
   * const outcome = await receipt.reached('saved', { deadline: '5s' })
   * outcome.kind // => 'ok'
   * ```
   */
  readonly reached: (level: ReceiptLevel | 'accepted', options?: ReachedOptions) => Promise<Outcome<ReceiptState>>
}

/** Options of an operation that needs other replicas, such as a strong read or update. */
export interface AskOptions {
  /** The timeout, in milliseconds or as a string such as `'5s'`. Default: until the operation stops retrying. */
  readonly deadline?: Duration
  /**
   * An `AbortSignal` that ends the wait. The outcome is then `unknown`, or `failed` if the operation cannot have had an
   * effect.
   */
  readonly signal?: AbortSignalLike
  /** The operation id from an `unknown` outcome. Pass it to retry that operation, which takes effect at most once. */
  readonly operation?: OperationId
}
