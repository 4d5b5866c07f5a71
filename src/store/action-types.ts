/** The types of the option `actions` and of calls. `guarantees/actions/` implements them. */

import type { OperationId } from '../core/base/outcome'
import type { StandardSchema } from '../types/schema'
import type { AskOptions } from './receipt'

/** An action, as `action` returns it. */
export interface Action<Context = never, Args = unknown, Result = unknown> {
  readonly schema: StandardSchema & { readonly '~standard': { readonly types?: { readonly input: Args } | undefined } }
  readonly run: (context: Context, args: never) => Result
}

/** The actions of a schema, for the option `actions` of `rooms` and `open`. */
export interface Actions<ByName = { readonly [name: string]: Action }> {
  readonly byName: ByName
  /** @internal */
  readonly code: { readonly isLoaded: () => boolean; readonly load: () => Promise<void> }
  /**
   * Returns the module that runs the actions in a store. It is typed `unknown` to keep internal types out of the public
   * API. @internal
   */
  readonly serve: (instance: object) => unknown
}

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
