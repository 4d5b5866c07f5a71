/** A map from strings to plain values that keeps all concurrent writes of a key. */

import { forWriter } from '../codec/read-only'
import type { Json, Storable } from '../codec/value'
import { mapView } from './champ-view'
import { type Crdt, emitClear, type Scope } from './contract'
import type { DotFun } from './dot-fun'
import { checkKey, type DotMap, keyedType, keyScope, textMapParts, withSize } from './dot-map'
import { mvRegister } from './mv-register'
import { type SchemaOptions, type StandardSchema, withSchema } from './schema'

/** The state of an `mvMap`: for each key, the writes that no later write or delete has seen. */
export type MvMapState<T> = DotMap<string, DotFun<T>>

/** The edit methods of an `mvMap`. */
export interface MvMapEdit<T> {
  /** Replaces all current values of a key with one value. */
  set(key: string, value: T): void
  /** Deletes all current values of a key. Does nothing if the key is absent. */
  delete(key: string): void
  /** Deletes all values that this replica has seen. */
  clear(): void
  /** Returns the values of a key or undefined, including edits made earlier in this change. */
  get(key: string): readonly T[] | undefined
  /** Returns true if the key exists, including edits made earlier in this change. */
  has(key: string): boolean
  /** The number of keys. The first read is O(n). */
  readonly size: number
}

/** The type that {@link mvMap} returns. */
export interface MvMap<T> extends Crdt<MvMapState<T>, ReadonlyMap<string, readonly T[]>, MvMapEdit<T>, 'causal'> {
  readonly schema?: StandardSchema
}

// Unlike Dynamo (DeCandia et al., SOSP 2007), this has one causal context for the whole map instead of one per key.
/**
 * Creates a map that keeps all concurrent writes of a key in an array, so that your application can resolve the
 * conflict.
 *
 * The arrays are frozen, and keep their identity until their key changes.
 *
 * @throws InvariantError `value` when a key is not a well-formed string, a value is not JSON, bytes or a date, or
 * `options.schema` rejects it.
 *
 * @example
 * ```ts
 * import { eventual, mvMap } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ seats: eventual(mvMap<string>()) })
 * store.seats.change(seats => seats.set('12A', 'Ann'))
 * store.seats.value.get('12A') // => ['Ann']
 * ```
 *
 * @see docs/types/maps.md#mvmap
 */
export function mvMap<T extends Storable = Json>(): MvMap<T>
export function mvMap<T>(options: SchemaOptions<T>): MvMap<T>
export function mvMap<T>(options?: SchemaOptions<T>): MvMap<T> {
  const cell = mvRegister(options as SchemaOptions<T>)
  const parts = textMapParts(cell)
  const type: MvMap<T> = {
    ...keyedType('mvMap', parts),
    view: mapView<string, DotFun<T>, readonly T[]>({
      shows: state => cell.view(state).length > 0,
      value: cell.view,
    }),
    edit(scope) {
      const at = (key: string): Scope<DotFun<T>> => keyScope(scope, cell, checkKey(key))
      return withSize(() => type.view(scope.read()).size, {
        set: (key, value) => cell.edit(at(key)).set(value),
        delete: key => emitClear(at(key), cell),
        clear: () => emitClear(scope, parts),
        get(key) {
          const values = cell.view(at(key).peek())
          return values.length > 0 ? forWriter(values) : undefined
        },
        has: key => cell.view(at(key).peek()).length > 0,
      })
    },
  }
  return withSchema(type, options)
}
