/** The types that `callsOf` shares with the code that it loads. */

import type { OperationId } from '../../core/base/operation-id'
import type { AskOptions } from '../../store/receipt'

/** Options of a call. */
export interface CallOptions extends AskOptions {
  /**
   * With `'queue'`, the call waits for a connection, also beyond its deadline and across reloads. Default: `'fail'`.
   */
  readonly otherwise?: 'fail' | 'queue'
  /** The `user` that the action receives. Only the server's own code can set it. */
  readonly user?: unknown
}

/** A call without a result. */
export interface PendingCall<Name extends string = string, Args = unknown> {
  /** The id of the call, for `calls.outcome(operation)`. */
  readonly operation: OperationId
  readonly action: Name
  readonly args: Args
  /** The time at which it was made, in milliseconds since 1970. */
  readonly timeMs: number
}
