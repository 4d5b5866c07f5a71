/** `actionsOf` and `action`: they declare actions. A store that gets them loads `handle-host.ts`, which runs them. */

import { isPlainObject } from '../../codec/value'
import { invariant, show } from '../../core/base/error'
import { markedAsOurs } from '../../core/base/package-copy'
import type { Action, Actions } from '../../runtime/action-types'
import { lazy } from '../../runtime/lazy'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import type { StandardSchema } from '../../types/schema'
import { isActionName } from './handle'

type Usable<S> = {
  [Name in keyof S as S[Name] extends { readonly guarantee: 'weak' | 'quorum' } ? never : Name]: S[Name] extends {
    readonly type: infer T extends AnyCrdt
  }
    ? T
    : never
}

/** The mutators of all fields by name, except weak and quorum ones. */
export type ActionEdit<S> = {
  readonly [Name in keyof Usable<S>]: Usable<S>[Name] extends infer T extends AnyCrdt ? Edit<T> : never
}

/** The values of the same fields. */
export type ActionValue<S> = {
  readonly [Name in keyof Usable<S>]: Usable<S>[Name] extends infer T extends AnyCrdt ? Value<T> : never
}

/**
 * The argument of `later`: an action to run after this one is saved.
 *
 * @remarks
 * A restored or copied room has the follow-ups that were open then. Those for itself run again. One for another room
 * runs there only once, also at the end of a chain. Each copy gets the same result, so a failure runs its `orElse`.
 *
 * If the result cannot be known, neither the follow-up nor its `orElse` runs. `onError` reports an unknown outcome, so
 * that you can compare the rooms. This happens in three cases:
 *
 * - It was due more than 30 days ago, and the other room has forgotten it.
 * - A restored action schedules it again with other arguments, such as `now`, and it succeeded the first time.
 * - It may have run before an upgrade, without a kept result.
 *
 * After `copy`, an action that schedules other arguments in each room makes two follow-ups.
 *
 * A restored or deleted room also forgets the follow-ups that it has received since. Restore their source rooms after
 * it, and they send them again.
 *
 * @see docs/actions.md#schedule-an-action-for-later
 */
export interface FollowUp {
  readonly action: string
  readonly args?: unknown
  /** The earliest time to run it, in milliseconds since 1970. Default: now. */
  readonly at?: number
  /** The room to run it in. Default: this one. */
  readonly room?: string
  /** Runs in this room if the follow-up fails. */
  readonly orElse?: { readonly action: string; readonly args?: unknown }
}

/** The first argument of an action. */
export interface ActionContext<S, User = unknown> {
  /** The `user` that `authorize` returned for the caller. A follow-up has that of the call that scheduled it. */
  readonly user: User
  /** The server's time, in milliseconds since 1970. */
  readonly now: number
  /** The name of the room. Undefined outside `rooms`. */
  readonly room: string | undefined
  /** The mutators of the fields. Their reads, such as `has`, include this action's edits. */
  readonly edit: ActionEdit<S>
  /** The values of the fields before this action. */
  readonly value: ActionValue<S>
  /** Schedules a follow-up. It runs exactly once, also after a crash. */
  readonly later: (followUp: FollowUp) => void
}

type Types<Schema extends StandardSchema> = NonNullable<Schema['~standard']['types']>

/**
 * Declares an action: a synchronous function that runs on the server. `schema` validates its arguments, and `run` must
 * not have side effects.
 *
 * @throws InvariantError `argument` if `schema` is no Standard Schema, or `run` is no function.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { action, actionsOf } from 'meldkit/store'
 * import { z } from 'zod'
 *
 * const actions = actionsOf({ visits: eventual(pnCounter()) })({
 *   visit: action(z.undefined(), ({ edit }) => edit.visits.increment()),
 * })
 * ```
 *
 * @see docs/actions.md
 */
export function action<Context, Schema extends StandardSchema, Result>(
  schema: Schema,
  run: (context: Context, args: Types<Schema>['output']) => Result,
): Action<Context, Types<Schema>['input'], Result> {
  invariant(typeof schema?.['~standard']?.validate === 'function', 'argument', () => {
    return `action: expected a Standard Schema for the arguments, such as z.object({ … }), got ${show(schema)}.`
  })
  invariant(typeof run === 'function', 'argument', () => {
    return `action: expected a function such as ({ edit }, args) => …, got ${show(run)}.`
  })
  return Object.freeze({ schema, run })
}

const host = /* @__PURE__ */ lazy('actions', () => import('./handle-host').then(module => module.loaded()))

/**
 * Returns a function that declares the actions of a schema. Pass its result as `actions` to `rooms` or `open`.
 *
 * @throws InvariantError `argument` if a value does not come from `action`, or its name is invalid or reserved.
 *
 * @example
 * ```ts
 * import { lwwMap, strong } from 'meldkit'
 * import { action, actionsOf } from 'meldkit/store'
 * import { z } from 'zod'
 *
 * const schema = { seats: strong(lwwMap<string>()) }
 * const actions = actionsOf<typeof schema, { id: string }>(schema)({
 *   buy: action(z.string(), ({ user, edit }, seat) => {
 *     if (edit.seats.has(seat)) throw new Error('Taken')
 *     edit.seats.set(seat, user.id)
 *   }),
 * })
 * ```
 *
 * @see docs/actions.md
 */
export function actionsOf<S extends object, User = unknown>(
  schema: S,
): <ByName extends { readonly [name: string]: Action<ActionContext<S, User>> }>(byName: ByName) => Actions<ByName> {
  invariant(typeof schema === 'object' && schema !== null, 'argument', () => {
    return `actionsOf: expected a schema, as in actionsOf(schema)({ … }), got ${show(schema)}.`
  })
  return given => {
    invariant(isPlainObject(given), 'argument', () => {
      return `actionsOf: expected actions by name, such as { buy: action(…) }, got ${show(given)}.`
    })
    const byName = Object.freeze({ ...given })
    for (const [name, each] of Object.entries(byName)) {
      invariant(
        isActionName(name),
        'argument',
        () =>
          `actionsOf: ${show(name)} is reserved or invalid. ` +
          'A name starts with a letter, and has up to 100 letters, digits, "_" and "-".',
      )
      invariant(typeof each?.run === 'function' && each.schema?.['~standard'] !== undefined, 'argument', () => {
        return `actionsOf: ${name} must come from action(schema, run), got ${show(each)}.`
      })
    }
    const definitions = new Map(Object.entries(byName))
    const serve: Actions['serve'] = instance => host.get().serve(definitions, instance as never)
    return Object.freeze(markedAsOurs({ byName, code: host, serve }))
  }
}
