/**
 * A register that keeps every concurrent write, so that the application decides.
 */

import { frozenArray, type Json, type Storable } from '../codec/value'
import { memoByIdentity } from '../core/base/memo'
import type { Crdt } from './contract'
import { type DotFun, dotFunType, liveEntries, overwrite, plainValues } from './dot-fun'
import { type SchemaOptions, type StandardSchema, valueRule, withSchema } from './schema'

/** The state of an `mvRegister`: the writes that no later write has seen. */
export type MvRegisterState<T> = DotFun<T>

/** The edit methods of an `mvRegister`. */
export interface MvRegisterEdit<T> {
  /** Replaces all current values with one value. */
  set(value: T): void
}

/** The type that {@link mvRegister} returns. */
export interface MvRegister<T> extends Crdt<MvRegisterState<T>, readonly T[], MvRegisterEdit<T>, 'causal'> {
  readonly schema?: StandardSchema
}

/**
 * Creates a register that keeps all concurrent writes in an array, so that your application can resolve the conflict.
 *
 * @throws InvariantError `value` when a value is not JSON, bytes or a date, or `options.schema` rejects it.
 *
 * @example
 * ```ts
 * import { eventual, mvRegister } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ owner: eventual(mvRegister<string>()) })
 * store.owner.change(owner => owner.set('Ann'))
 * store.owner.value // => ['Ann']
 * ```
 *
 * @remarks
 * An edit costs O(c) for c concurrent writes.
 *
 * @see docs/types/registers.md#mvregister
 */
export function mvRegister<T extends Storable = Json>(): MvRegister<T>
export function mvRegister<T>(options: SchemaOptions<T>): MvRegister<T>
export function mvRegister<T>(options?: SchemaOptions<T>): MvRegister<T> {
  const rule = valueRule<T>(options?.schema)
  const type = dotFunType<T, readonly T[], MvRegisterEdit<T>>({
    tag: 'mvRegister',
    view: memoByIdentity((state: MvRegisterState<T>) =>
      frozenArray(liveEntries(state).filter(rule.shows).map(rule.read)),
    ),
    edit: scope => ({ set: value => overwrite(scope, rule.store(value), 0) }),
    stamped: false,
    ...plainValues,
  })
  return withSchema({ ...type, isRegister: true }, options || undefined)
}
