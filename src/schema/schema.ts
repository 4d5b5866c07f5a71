/** Schemas, and the types that sort their fields into the two sync classes: eventual and causal data. */

import type { AnyCrdt } from '../types/contract'
import type { Guarantee, Guaranteed } from './catalog'

/**
 * The fields of a store by name, each with a guarantee and a data type.
 *
 * @remarks
 * A store keeps and forwards the fields of other schema versions, within these limits:
 *
 * - Only members that declare a field compact it.
 * - Unknown fields can nest 32 structs deep, with names of up to 1,024 characters. Beyond 1,024 distinct nested types
 *   per schema, they behave like missing custom types.
 * - A store keeps up to 2,000 unknown eventual fields outside containers, and 2,000 causal ones.
 * - A store forwards up to 64 unknown weak fields with 4,096 values in total, each for up to an hour.
 * - An old member serves an unknown quorum field only to other members, and only if `read` is at most a majority.
 * - Browsers load the code (docs/imports.md#code-that-loads-later) for unknown fields on demand. An `import` may then
 *   finish later and report errors to `onError`.
 */
export interface Schema {
  readonly [name: string]: Guaranteed
}

/** Describes how a migrated schema is stored. */
export interface Migration {
  /** All fields under their first names, including the removed ones. */
  readonly stored: Schema
  readonly names: ReadonlyMap<string, { readonly label: string; readonly isRemoved: boolean }>
  /** Converts the stored type of all eventual, or all causal, fields to the migrated type that the application sees. */
  readonly show: (of: 'eventual' | 'causal', record: AnyCrdt) => AnyCrdt
  /** The number of `evolve` calls that led to the schema. */
  readonly version: number
  /** The stored types of the fields of all earlier versions. */
  readonly earlier: readonly AnyCrdt[]
  /** True if a migration has made some eventual fields causal. They are still stored with the eventual data. */
  readonly isOrdered: boolean
}

/** `evolve` leaves its code in schemas and types, so that stores need not import it. */
export interface Migrating {
  readonly migrationOf?: (schema: Schema) => Migration
}

/**
 * The class in which a field syncs: `eventual` or `causal`.
 *
 * Session fields are causal, and bounded fields use their `over` option. Weak, quorum and strong fields have no class.
 * A migrated field keeps its first class.
 */
export type ClassOf<D> = D extends { readonly over: infer G extends 'eventual' | 'causal' }
  ? G
  : D extends { readonly guarantee: infer G extends 'eventual' | 'causal' }
    ? G
    : D extends { readonly guarantee: 'session' }
      ? 'causal'
      : never

/** The names of a schema's fields in one class. */
export type NamesOf<S, G extends 'eventual' | 'causal'> = {
  readonly [Name in keyof S]: ClassOf<S[Name]> extends G ? ([ClassOf<S[Name]>] extends [never] ? never : Name) : never
}[keyof S]

/** The data types of a schema's fields in one class, by name. */
export type FieldsOf<S, G extends 'eventual' | 'causal'> = {
  readonly [Name in NamesOf<S, G>]: S[Name] extends { readonly type: infer T extends AnyCrdt } ? T : never
}

/** The runtime form of `ClassOf`. Returns undefined for weak, quorum and strong fields. */
export function classOf(field: Guaranteed): 'eventual' | 'causal' | undefined {
  if ('over' in field) return field.over
  const { guarantee } = field
  if (guarantee === 'session') return 'causal'
  return guarantee === 'eventual' || guarantee === 'causal' ? guarantee : undefined
}

/** Computes one value for eventual data, and then one for causal data. */
export const byClass = <Value>(make: (of: 'eventual' | 'causal') => Value): Record<'eventual' | 'causal', Value> => ({
  eventual: make('eventual'),
  causal: make('causal'),
})

/** @deprecated Values have plain types. Remove this type. */
export type ReadUnder<_G extends Guarantee> = unknown

/** @deprecated Values have plain types: write `T`. */
export type Weaker<T, _G extends Guarantee = Guarantee> = T

/** @deprecated Strong data takes plain types: write `T`. */
export type Sure<T, _G extends Guarantee = never> = T

/** @deprecated Values have plain types: write `T`. */
export type Assumed<T> = T
