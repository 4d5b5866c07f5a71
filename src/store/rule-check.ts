/**
 * How a store calls the rules that it was given. Left out: declaring them (`content-rules.ts`), which only some applications ship.
 */

import type { DataClass } from '../node/node-message'
import type { Plan } from './plan'
import type { Rights } from './rights'

/** What a rule receives. For a weak field, the values are those of the writer, and `before` is undefined at first. */
export interface RuledChange<Value, User> {
  /** What `authorize` returned as `user` for the author. */
  readonly user: User
  readonly before: Value
  readonly after: Value
}

/** A change of this store that a server rejected. */
export interface Rejection {
  /** The name of the server, or of this store if an edit in an editor broke a rule. */
  readonly by: string
  /** The fields that the change was to change. */
  readonly data: readonly string[]
  readonly reason: string
}

/** The rules of a schema, for the option `rules` of servers and clients. */
export interface Rules<User = never> {
  /** Returns why a change of a field would be rejected; undefined if it is allowed. */
  readonly check: (field: string, change: RuledChange<unknown, User>) => string | undefined
  /** @internal */
  readonly preview: (context: PreviewHost, rejected: (rejection: Rejection) => void) => Preview
}

/** Applies rules to the changes that a client makes. */
export interface Preview {
  /** Throws `InvariantError` `rule` if the change of a field breaks its rule. */
  readonly check: (field: string, before: () => unknown, after: () => unknown) => void
  /** Returns a recipe that also checks each field that it changes. */
  readonly checked: (of: DataClass, recipe: (edit: never) => unknown) => (edit: never) => unknown
  /** Passes an error of `check` to `onRejected`, for editors, which have no caller. Returns false for other errors. */
  readonly report: (error: unknown) => boolean
}

/** What a preview needs of its store. */
export interface PreviewHost {
  readonly plan: Plan
  readonly rights: Rights
  readonly self: () => string
}

/** Values are made when a rule reads them: most rules do not need a long text. */
export function ruledChange(
  user: () => unknown,
  before: () => unknown,
  after: () => unknown,
): RuledChange<unknown, never> {
  return {
    get user() {
      return user() as never
    },
    get before() {
      return before()
    },
    get after() {
      return after()
    },
  }
}
