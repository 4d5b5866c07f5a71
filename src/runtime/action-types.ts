/** The types of the option `actions` and of calls. `guarantees/actions/` implements them. */

import type { OperationId } from '../core/base/outcome'
import type { StandardSchema } from '../types/schema'
import type { AskOptions } from './receipt'

/** An action, as `action` returns it. */
export interface Action<Context = never, Args = unknown, Result = unknown> {
  readonly schema: StandardSchema & { readonly '~standard': { readonly types?: { readonly input: Args } | undefined } }
  readonly run: (context: Context, args: never) => Result
}

/**
 * The actions of a schema, for the option `actions` of `rooms` and `open`.
 *
 * @remarks
 * Calls have these limits:
 *
 * - The arguments of a call or follow-up, and a result, can have 256 KiB. Beyond that, the call throws or is `failed`.
 * - The reason of a failed call is cut after 1,000 characters.
 * - A store sends about 500 calls without a result, and fewer under overload. Later ones wait in the store.
 * - A store keeps the results of its last 1,000 calls for `calls.outcome`. Older ones are `unknown`.
 * - The results, callers and follow-ups of a room can take half of `storeBytesMax`. Beyond that, calls of clients are
 *   `failed`, while follow-ups still run.
 *
 * A server remembers each page load that calls actions, and each follow-up from another room, for 30 days. Each takes
 * about 300 bytes of memory, and so does each further hour of a page. Results of follow-ups stay longer while all
 * results of the room take less than 512 KiB, and less than a sixteenth of `storeBytesMax`.
 */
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

/**
 * Options of a call.
 *
 * Under overload, a call with a `deadline` is `failed` once too little time is left. It is `unknown` only if it is
 * still in transit or being saved at its deadline, as when the storage pauses.
 */
export interface CallOptions extends AskOptions {
  /**
   * With `'queue'`, the call waits for a connection, also beyond its deadline and across reloads. Default: `'fail'`.
   *
   * A queued call's `user` and `now` are those of its execution. Tabs on a `broadcastChannel` share their queued calls,
   * so any of them can save and send one.
   *
   * @remarks
   * Later changes wait for the result of a queued call, also across reloads and tabs. They wait for a call that is not
   * queued only if it was made offline, until it has a result or times out.
   *
   * A call does not wait for an earlier change that the server has refused, even if another tab or client delivers it
   * later.
   *
   * Each switch between changes and queued calls costs a round trip. A server whose storage is failing has no result,
   * so the changes wait for that too.
   *
   * While the server cannot run a queued call, later changes pass it, and `status().server.callsPaused` has the reason.
   * That happens before `acceptLoss`, through an edge server, and while a server runs without its actions. Peers other
   * than tabs forward changes without calls, and the server's own changes never wait.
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
