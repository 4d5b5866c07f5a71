/**
 * A schema: data by name, each with its guarantee; and which of them travel together.
 */

import type { AnyCrdt } from '../types/contract'
import type { Guarantee, Guaranteed } from './catalog'

/** What a store is opened with: data by name. */
export interface Schema {
  readonly [name: string]: Guaranteed
}

/**
 * The class of data in which a datum travels: `eventual` is joined as it arrives, `causal` in causal order. Sessions are over
 * causal data, bounded data are in the class that they name; the others are in none.
 */
export type ClassOf<D> = D extends { readonly guarantee: infer G extends 'eventual' | 'causal' }
  ? G
  : D extends { readonly guarantee: 'session' }
    ? 'causal'
    : D extends { readonly guarantee: 'bounded'; readonly over: infer G extends 'eventual' | 'causal' }
      ? G
      : never

/** The names of a schema's data that travel in a class. */
export type NamesOf<S, G extends 'eventual' | 'causal'> = {
  readonly [Name in keyof S]: ClassOf<S[Name]> extends G ? ([ClassOf<S[Name]>] extends [never] ? never : Name) : never
}[keyof S]

/** The types of a schema's data that travel in a class, by name: its fields. */
export type FieldsOf<S, G extends 'eventual' | 'causal'> = {
  readonly [Name in NamesOf<S, G>]: S[Name] extends { readonly type: infer T extends AnyCrdt } ? T : never
}

/** The class of a datum, as a value; undefined for data that are in none. */
export function classOf(datum: Guaranteed): 'eventual' | 'causal' | undefined {
  switch (datum.guarantee) {
    case 'eventual':
    case 'causal':
      return datum.guarantee
    case 'session':
      return 'causal'
    case 'bounded':
      return datum.over
    default:
      return undefined
  }
}

/** @deprecated Values have plain types. Leave it out. */
export type ReadUnder<_G extends Guarantee> = unknown

/** @deprecated Values have plain types: write `T`. */
export type Weaker<T, _G extends Guarantee = Guarantee> = T

/** @deprecated Strong data takes plain types: write `T`. */
export type Sure<T, _G extends Guarantee = never> = T

/** @deprecated Values have plain types: write `T`. */
export type Assumed<T> = T
