/**
 * What `open` takes as a schema, so that the compiler says in one line how to correct a mistake in it.
 *
 * A field that is wrong must have a text as its type, which is what the error names. Left out: programs without types, which `make-plan.ts` tells.
 */

import type { Guaranteed } from '../guarantees/catalog'
import type { Schema } from '../guarantees/schema'
import type { AddWinsSet } from '../types/add-wins-set'
import type { AnyCrdt } from '../types/contract'
import type { EnableWinsFlag } from '../types/enable-wins-flag'
import type { LwwMap } from '../types/lww-map'
import type { PnCounter } from '../types/pn-counter'
import type { List } from '../types/sequences/list/list-values'
import type { Text } from '../types/sequences/text/text'
import type { StoreVerbs } from './store'

/**
 * Names that no field can have: the verbs of a store, and the one that would make a promise of it. `permit` came later, and there are
 * programs with a field of this name.
 */
type Verb = Exclude<keyof StoreVerbs<Schema>, 'permit'> | 'then'

/** A schema without mistakes is taken as it is. Of generic code, which passes a schema on, the bound of its type counts. */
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
  ? `${Name} is a verb of the store: rename the field`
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

/** How a data type is made; `…` for those that are seldom used, and for arguments. */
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
