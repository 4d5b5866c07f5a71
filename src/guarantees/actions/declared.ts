/** The type of the option `actions`. `guarantees/actions/` implements it. */

import type { StandardSchema } from '../../types/schema'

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
  /** Returns the `OwnPart` of one node instance. Naming that type would publish the types of a node. @internal */
  readonly serve: (instance: object) => unknown
}
