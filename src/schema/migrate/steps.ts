/** The steps of a migration as plain data, and the TypeScript types that they lead to. `evolve` applies them. */

import type { AnyCausalCrdt, AnyCrdt, Value } from '../../types/contract'
import type { LwwRegister } from '../../types/lww-register'
import type { OrMap } from '../../types/or-map'
import type { Presence } from '../../types/presence'
import type { Register } from '../../types/register'
import type { ListOf } from '../../types/sequences/list/list-of'
import type { MovableListOf } from '../../types/sequences/list/movable-list'
import type { Tree } from '../../types/sequences/tree/tree'
import type { Fields, OpenStruct, Struct } from '../../types/struct'
import type { Guaranteed } from '../catalog'
import type { ClassOf } from '../schema'

/** The migration steps of one version, keyed by the new name of each field. `F` holds the previous fields. */
export interface Steps<F> {
  readonly [name: string]: StepOn<F> & { readonly from?: keyof F }
}

/** The base type of migration steps. */
export interface StepOn<F> {
  readonly kind: 'added' | 'removed' | 'renamed' | 'mapped' | 'retyped' | 'withGuarantee' | 'inside'
  /** Never set. It passes the previous fields to the compiler, so that the functions of a step need no annotations. */
  readonly previous?: (fields: F) => void
}

/** The data type of a field, with or without a guarantee. */
export type TypeOfField<Field> = Field extends { readonly type: infer T extends AnyCrdt } ? T : Extract<Field, AnyCrdt>

/** The value that `mapped` converts: the value of a register, or of one writer in a presence. */
export type MappedValue<T extends AnyCrdt> = T extends Presence<infer V> ? V : Value<T>

// `AnyCrdt` matches every container, so the check of `bottom` ends the recursion.
/** The fields of a schema, or of the struct inside a type. */
export type FieldsIn<T> = T extends AnyCrdt
  ? unknown extends T['bottom']
    ? unknown
    : T extends OrMap<infer Child>
      ? FieldsIn<Child>
      : T extends MovableListOf<infer Child>
        ? FieldsIn<Child>
        : T extends ListOf<infer Child>
          ? FieldsIn<Child>
          : T extends Tree<infer Child>
            ? FieldsIn<Child>
            : T extends Struct<infer F> | OpenStruct<infer F>
              ? F
              : unknown
  : T

/** A schema or a type after the steps `S`. */
export type Evolved<T, S> = T extends AnyCrdt
  ? unknown extends T['bottom']
    ? T
    : T extends OrMap<infer Child>
      ? Evolved<Child, S> extends infer Next extends AnyCausalCrdt
        ? OrMap<Next>
        : never
      : T extends MovableListOf<infer Child>
        ? Evolved<Child, S> extends infer Next extends AnyCausalCrdt
          ? MovableListOf<Next>
          : never
        : T extends ListOf<infer Child>
          ? Evolved<Child, S> extends infer Next extends AnyCrdt
            ? ListOf<Next>
            : never
          : T extends Tree<infer Child>
            ? Evolved<Child, S> extends infer Next extends AnyCausalCrdt
              ? Tree<Next>
              : never
            : EvolvedFields<FieldsIn<T>, S> extends infer Next extends Fields
              ? Struct<Next>
              : never
  : EvolvedFields<T, S>

/** The fields `F` after the steps `S`. */
type EvolvedFields<F, S> = {
  readonly [Name in Exclude<keyof F, keyof S | SourceOf<S[keyof S]>> | ShownNames<S>]: Name extends keyof S
    ? FieldAfter<F[SourceOf<S[Name]> & keyof F], S[Name]>
    : F[Name & keyof F]
} & {}

type SourceOf<Step> = Step extends { readonly from: infer From } ? From : never

type ShownNames<S> = { [Name in keyof S]: S[Name] extends { readonly kind: 'removed' } ? never : Name }[keyof S]

type FieldAfter<Old, Step> = Step extends { readonly field: infer Field }
  ? Field
  : Step extends { readonly type: infer T }
    ? Replaced<Old, T>
    : Step extends { readonly conversion: { to(value: never): infer V } }
      ? Replaced<Old, Holding<TypeOfField<Old>, V>>
      : Step extends { readonly steps: infer S }
        ? Replaced<Old, Evolved<TypeOfField<Old>, S>>
        : Step extends { readonly declare: (type: never) => infer Next }
          ? InClass<Replaced<Next, TypeOfField<Old>>, ClassOf<Old>>
          : Old

type Replaced<Field, T> = Field extends AnyCrdt
  ? T
  : { readonly [Key in keyof Field]: Key extends 'type' ? T : Field[Key] }

type Holding<T extends AnyCrdt, V> =
  T extends Presence<infer _> ? Presence<V> : T['kind'] extends 'lattice' ? Register<V> : LwwRegister<V>

type InClass<Field, Class> = [ClassOf<Field>] extends [Class] ? Field : Omit<Field, 'over'> & { readonly over: Class }

/**
 * A pair of pure functions that convert values in both directions.
 *
 * If `to` throws or returns an invalid value, the field reads as its initial value, and edits throw with the code
 * `value`. The stored value is kept. Weak fields omit such values.
 */
export interface Conversion<Old, New> {
  /** Converts a stored value to the new form. */
  readonly to: (value: Old) => New
  /** Converts a new value to the stored form. */
  readonly back: (value: New) => Old
}

/** A default that is computed from older fields. */
export interface DerivedDefault<From, Values, V> {
  /** The names of the source fields in the previous version. */
  readonly from: readonly From[]
  /** Returns the default. It must be pure. */
  readonly initial: (values: Values) => V
}

/** The migration step returned by {@link added}. */
export interface Added<Field = unknown, F = never> extends StepOn<F> {
  readonly kind: 'added'
  readonly field: Field
  readonly derived?: DerivedDefault<string, never, unknown> | undefined
}

/** The migration step returned by {@link removed}. */
export interface Removed {
  readonly kind: 'removed'
}

/** The migration step returned by {@link renamed}. */
export interface Renamed<From = string> {
  readonly kind: 'renamed'
  readonly from: From
}

/** The migration step returned by {@link mapped}. */
export interface Mapped<From = string, Old = unknown, New = unknown, F = never> extends StepOn<F> {
  readonly kind: 'mapped'
  readonly from: From
  readonly conversion: Conversion<Old, New>
}

/** The migration step returned by {@link retyped}. */
export interface Retyped<From = string, T = AnyCrdt, F = never> extends StepOn<F> {
  readonly kind: 'retyped'
  readonly from: From
  readonly type: T
  readonly conversion?: Conversion<unknown, unknown> | undefined
}

/** The migration step returned by {@link withGuarantee}. */
export interface WithGuarantee<From = string, Field = unknown, F = never> extends StepOn<F> {
  readonly kind: 'withGuarantee'
  readonly from: From
  readonly declare: (type: never) => Field
}

/** The migration step returned by {@link inside}. */
export interface Inside<From = string, S = unknown, F = never> extends StepOn<F> {
  readonly kind: 'inside'
  readonly from: From
  readonly steps: S
}

/** Any step. */
export type Step = Added | Removed | Renamed | Mapped | Retyped | WithGuarantee | Inside

/**
 * Adds a field, optionally with a default that is derived from older fields.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister } from 'meldkit'
 * import { added, evolve } from 'meldkit/schema'
 *
 * const first = { name: eventual(lwwRegister('')) }
 * const second = evolve(first, {
 *   nick: added(eventual(lwwRegister('')), { from: ['name'], initial: old => old.name }),
 * })
 * Object.keys(second) // => ['name', 'nick']
 * ```
 *
 * @remarks
 * The sources of a default must be in the same struct, and readable by the client. Top-level sources and the new field
 * must all be stored as eventual, or all as causal. If `initial` throws, the type's own initial value applies.
 */
export function added<F, Field extends { readonly type: AnyCrdt } | AnyCrdt, From extends keyof F & string = never>(
  field: Field,
  derived?: DerivedDefault<
    From,
    { readonly [Name in NoInfer<From>]: Value<TypeOfField<F[Name]>> },
    Value<TypeOfField<NoInfer<Field>>>
  >,
): Added<Field, F> {
  return { kind: 'added', field, derived }
}

/**
 * Hides a field. Its data is still stored and synced for old clients.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister } from 'meldkit'
 * import { evolve, removed } from 'meldkit/schema'
 *
 * const first = { name: eventual(lwwRegister('')) }
 * const second = evolve(first, { name: removed() })
 * Object.keys(second) // => []
 * ```
 *
 * @remarks
 * To let old clients use a removed field, list its last name in their permissions. If that name was reused, list its
 * original name with a suffix: `'likes (removed)'`.
 */
export function removed(): Removed {
  return { kind: 'removed' }
}

/**
 * Renames the field `from` to the key of this step.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister } from 'meldkit'
 * import { evolve, renamed } from 'meldkit/schema'
 *
 * const first = { name: eventual(lwwRegister('')) }
 * const second = evolve(first, { title: renamed('name') })
 * Object.keys(second) // => ['title']
 * ```
 */
export function renamed<const From extends string>(from: From): Renamed<From> {
  return { kind: 'renamed', from }
}

/**
 * Converts the values of a register or a presence in both directions.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister } from 'meldkit'
 * import { evolve, mapped } from 'meldkit/schema'
 *
 * const first = { hours: eventual(lwwRegister(0)) }
 * const second = evolve(first, { minutes: mapped('hours', { to: h => h * 60, back: m => m / 60 }) })
 * Object.keys(second) // => ['minutes']
 * ```
 */
export function mapped<F, From extends keyof F & string, New>(
  from: From,
  conversion: Conversion<NoInfer<MappedValue<TypeOfField<F[From]>>>, New>,
): Mapped<From, MappedValue<TypeOfField<F[From]>>, New, F> {
  return { kind: 'mapped', from, conversion }
}

/**
 * Changes a field to the value and mutators of another type. The original type still resolves conflicts.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister, text } from 'meldkit'
 * import { evolve, retyped } from 'meldkit/schema'
 *
 * const first = { name: eventual(lwwRegister('')) }
 * const second = evolve(first, { name: retyped('name', text()) })
 * Object.keys(second) // => ['name']
 * ```
 *
 * @remarks
 * By default, arrays become sets and objects become maps as needed. Trees, presence, bounded counters, grow-only types
 * and weak fields cannot be retyped.
 *
 * @see docs/migrations.md#changing-a-type
 */
export function retyped<F, From extends keyof F & string, T extends AnyCrdt>(
  from: From,
  type: T,
  conversion?: NoInfer<Conversion<Value<TypeOfField<F[From]>>, Value<T>>>,
): Retyped<From, T, F> {
  return { kind: 'retyped', from, type, conversion: conversion as Retyped['conversion'] }
}

/**
 * Changes the guarantee of a field, or the options of its guarantee.
 *
 * @example
 * ```ts
 * import { causal, eventual, lwwRegister } from 'meldkit'
 * import { evolve, withGuarantee } from 'meldkit/schema'
 *
 * const first = { name: eventual(lwwRegister('')) }
 * const second = evolve(first, { name: withGuarantee('name', type => causal(type)) })
 * second.name.guarantee // => 'causal'
 * ```
 *
 * @remarks
 * - `causal` and `session` can become `eventual`, `causal`, `session`, `bounded`.
 * - `eventual` can become `bounded`; also `causal`, if all causal fields began as eventual.
 * - `quorum` can get other options, and sizes at which each version's reads overlap the other's writes; larger sizes
 *   always work.
 * - `strong` can get another `otherwise`, in the same group.
 * - `weak` can get other options.
 *
 * A `bounded` field counts as the guarantee in its `over` option. For any other change, add a field and copy the value.
 * A field that became causal still belongs to `transaction('eventual', …)`.
 *
 * @see docs/migrations.md#changing-a-guarantee
 */
export function withGuarantee<F, From extends keyof F & string, Field extends Pick<Guaranteed, 'guarantee'>>(
  from: From,
  declare: (type: TypeOfField<F[From]>) => Field,
): WithGuarantee<From, Field, F> {
  return { kind: 'withGuarantee', from, declare }
}

/**
 * Applies steps to the structs in a field, including structs inside maps, lists and trees.
 *
 * @example
 * ```ts
 * import { eventual, orMap, struct, text } from 'meldkit'
 * import { evolve, inside, renamed } from 'meldkit/schema'
 *
 * const first = { items: eventual(orMap(struct({ name: text() }))) }
 * const second = evolve(first, { items: inside('items', { title: renamed('name') }) })
 * Object.keys(second) // => ['items']
 * ```
 */
export function inside<F, From extends keyof F & string, const S extends Steps<FieldsIn<TypeOfField<F[From]>>>>(
  from: From,
  steps: S,
): Inside<From, S, F> {
  return { kind: 'inside', from, steps }
}
