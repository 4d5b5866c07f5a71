/**
 * What a change gives back: its name, how safe it is by now, and a way to wait until it is safer.
 */
import type { Duration } from '../core/base/duration'
import type { OperationId } from '../core/base/operation-id'
import type { Outcome } from '../core/base/outcome'
import type { ReceiptLevel, ReceiptState } from '../guarantees/receipt-level'
import type { AbortSignalLike } from '../quorum/run-operation'

/** How long a level is awaited. */
export interface ReachedOptions {
  /** Milliseconds, or text such as `'5s'`; as long as the store is open if left out. */
  readonly deadline?: Duration
  /** Ends the wait. */
  readonly signal?: AbortSignalLike
}

/** A change that was made here, and who has it. */
export interface Receipt {
  /** The change's name, with which the receipt is found again: `store.receipt(operation)`. Undefined when nothing was changed. */
  readonly operation: OperationId | undefined
  /** Who is known to have it on disk now. */
  readonly state: () => ReceiptState
  /**
   * Waits until the change is as safe as a level says. `unknown` when that is not known by the deadline: the change stays, and
   * may get there later. `accepted` waits for the server's decision, and fails with the reason if the change is rejected.
   */
  readonly reached: (level: ReceiptLevel | 'accepted', options?: ReachedOptions) => Promise<Outcome<ReceiptState>>
}

/** How long an operation that needs others may take, and under which name it goes. */
export interface AskOptions {
  /** How long the outcome is awaited: milliseconds, or text such as `'5s'`. No longer than the operation tries if left out. */
  readonly deadline?: Duration
  /** Ends the wait: the outcome is `unknown`, or for a read `failed`. */
  readonly signal?: AbortSignalLike
  /** The operation of an `unknown` outcome, to go on with it instead of beginning another: it takes effect once at most. */
  readonly operation?: OperationId
}
