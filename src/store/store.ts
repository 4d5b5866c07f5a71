/**
 * What `open` gives: the handles of a schema by name, and the verbs that concern all data.
 */

import type { OperationId } from '../core/base/operation-id'
import type { Outcome } from '../core/base/outcome'
import type { Bounded } from '../guarantees/bounded/declaration'
import type { BoundedHandle } from '../guarantees/bounded/handle'
import type { LocalHandle } from '../guarantees/eventual/handle'
import type { StoreMembers } from '../guarantees/membership/handle'
import type { QuorumHandle, QuorumRegisterHandle } from '../guarantees/quorum/handle'
import type { FieldsOf, NamesOf } from '../guarantees/schema'
import type { Session } from '../guarantees/session/declaration'
import type { SessionHandle } from '../guarantees/session/handle'
import type { Strong } from '../guarantees/strong/declaration'
import type { StrongHandle, StrongRegisterHandle } from '../guarantees/strong/handle'
import type { Weak } from '../guarantees/weak/declaration'
import type { Said, WeakHandle } from '../guarantees/weak/handle'
import type { AnyCrdt, Edit, Value } from '../types/contract'
import type { Register } from '../types/register'
import type { Storage } from './adapter'
import type { Permissions } from './connections/grant'
import type { ExportOptions } from './exported'
import type { AskOptions, ReachedOptions, Receipt } from './receipt'
import type { StoreStatus } from './status'
import type { Subscribe } from './watchers'

/** An open store. Names of data and of verbs do not overlap: `open` refuses a schema in which they do. */
export type Store<S> = Handles<S> & StoreVerbs<S>

/** The names of the data that are always here. */
export type LocalNames<S> = NamesOf<S, 'eventual' | 'causal'>

/** What all data that are always here show, by name. */
export type StoreValue<S> = {
  readonly [Name in LocalNames<S>]: Value<FieldsOf<S, 'eventual' | 'causal'>[Name]>
}

/** What the fields that a change is about show, by name: see `canApply`. */
export type ChangedValues<S> = {
  readonly [Name in keyof S]?: S[Name] extends Weak<infer T>
    ? Said<T>
    : S[Name] extends { readonly type: infer T extends AnyCrdt }
      ? Value<T>
      : never
}

/** The mutators of all data of a class, by name. */
export type ClassEdit<S, G extends 'eventual' | 'causal'> = {
  readonly [Name in keyof FieldsOf<S, G>]: Edit<FieldsOf<S, G>[Name]>
}

/** The plain values of strong registers, by name. */
export type RegisterValues<S> = {
  readonly [Name in keyof S as S[Name] extends Strong<infer T>
    ? T extends Register<unknown>
      ? Name
      : never
    : never]: S[Name] extends Strong<infer T> ? Value<T> : never
}

/** What a store can do besides what the handles of its data can. */
export interface StoreVerbs<S> {
  /** What all eventual and causal data show now; the same reference until one of them changes. */
  readonly value: StoreValue<S>
  /** Calls `listener` after each batch of changes to any eventual or causal datum. */
  readonly subscribe: Subscribe<StoreValue<S>>
  /**
   * Changes several data of one class at once: here and everywhere, all of it is seen or nothing. A recipe that throws changes
   * nothing.
   */
  readonly transaction: <G extends 'eventual' | 'causal'>(of: G, recipe: (edit: ClassEdit<S, G>) => unknown) => Receipt
  /**
   * Updates strong registers of one group at once, or of several in an engine with transactions: `f` gets the values of all of them and gives those that change. It must be
   * pure: it may run several times; one run counts.
   */
  readonly update: <N extends keyof RegisterValues<S>>(
    names: readonly N[],
    f: (values: Pick<RegisterValues<S>, N>) => { readonly [Name in NoInfer<N>]?: RegisterValues<S>[Name] },
    options?: AskOptions,
  ) => Promise<Outcome<Pick<RegisterValues<S>, N>>>
  /** The receipt of a change that was made here, in this life of the store or an earlier one. */
  readonly receipt: (operation: OperationId) => Receipt
  /** What is saved, synced, connected. The same reference until something of it changes. */
  readonly status: () => StoreStatus
  readonly subscribeStatus: (listener: (status: StoreStatus) => void) => () => void
  /**
   * Waits until everything is here that the first peer had when it connected. Resolves at once without peers, and to `failed` with the
   * reason while all connections are refused.
   */
  readonly synced: (options?: ReachedOptions) => Promise<Outcome<StoreStatus>>
  readonly members: StoreMembers
  /** The canonical bytes of all eventual and causal data. Strong data are not in them: only a majority can say what those are. */
  readonly export: (() => Uint8Array) & ((options: ExportOptions) => Uint8Array)
  /** Joins what another store, or an earlier life of this one, has exported. Nothing is joined if it throws. */
  readonly import: (bytes: Uint8Array) => void
  /**
   * Makes anew what only an export holds, as changes of this store: for what a store exported that was removed as a member, whose
   * changes must not be joined. First let this store take in what the others have.
   */
  readonly offer: (bytes: Uint8Array) => void
  /** Writes all eventual and causal data into an empty storage, from which a store can be opened. */
  readonly backup: (into: Storage) => Promise<void>
  /**
   * Changes at once what a connected peer may do, and tells it. `false` ends its connections. When it reconnects, `authorize` decides
   * again. A schema with a field of this name has no such verb.
   *
   * @throws InvariantError `argument` when no such peer is connected, the permissions do not fit the schema, or there is no `authorize`.
   */
  readonly permit: (peer: string, permissions: Permissions | boolean) => void
  /**
   * Saves what is not saved, closes all connections and releases the storage. A second call waits for the first. It always resolves;
   * `onError` receives what could not be saved.
   */
  readonly close: () => Promise<void>
}

/** The handle of a field. A further guarantee names its handle by an optional property `handle` in the type of its declaration. */
export type HandleOf<D> =
  D extends Weak<infer T>
    ? WeakHandle<T>
    : D extends Bounded<infer T, 'eventual' | 'causal', infer Otherwise>
      ? BoundedHandle<T, Otherwise>
      : D extends Session<infer T>
        ? SessionHandle<T>
        : D extends { readonly guarantee: infer G; readonly type: infer T extends AnyCrdt }
          ? G extends 'quorum'
            ? T extends Register<infer V>
              ? QuorumRegisterHandle<V>
              : QuorumHandle<T>
            : G extends 'strong'
              ? T extends Register<infer V>
                ? StrongRegisterHandle<V>
                : StrongHandle<T>
              : G extends 'eventual' | 'causal'
                ? LocalHandle<T, G>
                : D extends { readonly handle?: infer Handle }
                  ? Handle
                  : never
          : never

/** The handles of a schema's data, by name. */
export type Handles<S> = { readonly [Name in keyof S]: HandleOf<S[Name]> }
