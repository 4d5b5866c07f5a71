/**
 * Computes the TypeScript type of an evolved schema or struct.
 */

import type { AnyCausalCrdt, AnyCrdt, Value } from '../../types/contract'
import type { LwwRegister } from '../../types/lww-register'
import type { OrMap } from '../../types/or-map'
import type { Presence } from '../../types/presence'
import type { Register } from '../../types/register'
import type { ListOf } from '../../types/sequences/list/list-of'
import type { MovableListOf } from '../../types/sequences/list/movable-list'
import type { Tree } from '../../types/sequences/tree/tree'
import type { Fields, OpenStruct, Struct } from '../../types/struct'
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

// `AnyCrdt` matches every container, so it ends the search.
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
