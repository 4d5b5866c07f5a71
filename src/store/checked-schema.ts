/**
 * The schema parameter of `open`, typed so that a mistake produces a one-line compiler error.
 *
 * The expected type of a wrong field is a string literal that explains the fix. `make-plan.ts` has the same checks at
 * runtime.
 */

import type { Guaranteed } from '../schema/catalog'
import type { Schema } from '../schema/schema'
import type { AddWinsSet } from '../types/add-wins-set'
import type { AnyCrdt } from '../types/contract'
import type { EnableWinsFlag } from '../types/enable-wins-flag'
import type { LwwMap } from '../types/lww-map'
import type { PnCounter } from '../types/pn-counter'
import type { List } from '../types/sequences/list/list-values'
import type { Text } from '../types/sequences/text/text'
import type { StoreVerbs } from './store'

// `permit` stays allowed, because some programs had a field of this name before the method existed.
/**
 * The names that a field cannot have: the store's own properties, and `then`, which would make the store look like a
 * promise.
 */
type Verb = Exclude<keyof StoreVerbs<Schema>, 'permit'> | 'then'

/**
 * A valid schema, unchanged. For an invalid one, the compiler error explains the fix. Generic code is checked by its
 * constraint.
 */
export type CheckedSchema<S> = (S & Accepted[Verdict<S>]) | Corrections<S>[Verdict<S>]

type Verdict<S> = S extends Schema & { readonly [Name in Verb]?: never } ? 'right' : 'wrong'

interface Accepted {
  right: unknown
  wrong: never
}

interface Corrections<S> {
  right: never
  wrong: S extends AnyCrdt | Guaranteed
    ? 'name the field: { notes: eventual(text()) }'
    : { readonly [Name in keyof S]: Correction<S[Name], Name> }
}

type Correction<D, Name> = Name extends Verb
  ? `${Name} is reserved by the store: rename the field`
  : D extends Guaranteed
    ? D
    : D extends AnyCrdt
      ? `wrap it: eventual(${Call<D>})`
      : D extends (...args: never) => infer Made
        ? Made extends AnyCrdt
          ? `call it and wrap it: eventual(${Call<Made>})`
          : Made extends { readonly guarantee: infer G extends string }
            ? `give it a data type: ${G}(register(0))`
            : Unknown
        : D extends string | number | boolean
          ? 'make it a register: eventual(lwwRegister(…))'
          : Unknown

type Unknown = 'a field is a guarantee and a data type: eventual(text())'

/** The call that creates a data type, for compiler errors. `…` stands for rare types and for arguments. */
type Call<T> = T extends Text
  ? 'text()'
  : T extends PnCounter
    ? 'pnCounter()'
    : T extends EnableWinsFlag
      ? 'enableWinsFlag()'
      : T extends AddWinsSet<infer _>
        ? 'addWinsSet()'
        : T extends LwwMap<infer _>
          ? 'lwwMap()'
          : T extends List<infer _>
            ? 'list()'
            : '…'
