/**
 * The types of an open store (a handle per field, and the methods for all fields), and compile-time checks of its
 * schema.
 */

import type { OperationId, Outcome } from '../core/base/outcome'
import type { BoundedHandle } from '../guarantees/bounded/handle'
import type { LocalHandle, LocalRows } from '../guarantees/eventual/handle'
import type { StoreMembers } from '../guarantees/membership/handle'
import type { QuorumHandle, QuorumRegisterHandle } from '../guarantees/quorum/handle'
import type { SessionHandle } from '../guarantees/session/handle'
import type { StrongHandle, StrongRegisterHandle } from '../guarantees/strong/handle'
import type { StrongRows } from '../guarantees/strong/handles/row-handles'
import type { Said, WeakHandle } from '../guarantees/weak/handle'
import type { Storage } from '../runtime/adapter'
import type { Permissions } from '../runtime/connections/handshake'
import type { AskOptions, ReachedOptions, Receipt } from '../runtime/receipt'
import type { StoreStatus } from '../runtime/status'
import type { Subscribe } from '../runtime/watchers'
import type { Guaranteed } from '../schema/catalog'
import type { Bounded } from '../schema/fields/bounded'
import type { Session } from '../schema/fields/session'
import type { Strong } from '../schema/fields/strong'
import type { Weak } from '../schema/fields/weak'
import type { FieldsOf, NamesOf, Schema } from '../schema/schema'
import type { AddWinsSet } from '../types/add-wins-set'
import type { AnyCrdt, Edit, Value } from '../types/contract'
import type { EnableWinsFlag } from '../types/enable-wins-flag'
import type { LwwMap } from '../types/lww-map'
import type { PnCounter } from '../types/pn-counter'
import type { Register } from '../types/register'
import type { List } from '../types/sequences/list/list-values'
import type { Text } from '../types/sequences/text/text'

/**
 * An open store. It has one handle per field, such as `store.cart`, and methods for all fields together.
 *
 * A field's guarantee decides its handle: {@link LocalHandle} for eventual and causal fields, {@link WeakHandle},
 * {@link SessionHandle}, {@link BoundedHandle}, {@link QuorumHandle} or {@link StrongHandle}. `open` rejects a field
 * that is named like one of the store's methods.
 *
 * @see docs/store.md
 * @interface
 */
export type Store<S> = Handles<S> & StoreVerbs<S>

/** The names of the fields in `store.value`, which can be read without a network. */
export type LocalNames<S> = NamesOf<S, 'eventual' | 'causal'>

/** The values of all eventual, causal, session and bounded fields, by name. */
export type StoreValue<S> = {
  readonly [Name in LocalNames<S>]: Value<FieldsOf<S, 'eventual' | 'causal'>[Name]>
}

/** The values that fields would have after an incoming change, by name. `canApply` receives them. */
export type ChangedValues<S> = {
  readonly [Name in keyof S]?: S[Name] extends Weak<infer T>
    ? Said<T>
    : S[Name] extends { readonly type: infer T extends AnyCrdt }
      ? Value<T>
      : never
}

/** The mutators of all eventual or all causal fields, by name. A transaction receives them. */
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

/**
 * The methods and properties that every store has in addition to its field handles.
 *
 * @see docs/store.md
 */
export interface StoreVerbs<S> {
  /**
   * The current values of all eventual, causal, session and bounded fields. It keeps its identity until one changes.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * store.value // => { likes: 0 }
   * ```
   */
  readonly value: StoreValue<S>
  /**
   * Listens for changes to any eventual, causal, session or bounded field. Returns an unsubscribe function.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * const unsubscribe = store.subscribe(({ likes }) => console.log(likes))
   * unsubscribe()
   * ```
   *
   * @see docs/store.md#listen-for-changes
   */
  readonly subscribe: Subscribe<StoreValue<S>>
  /**
   * Changes two or more fields atomically. If the recipe throws, nothing changes.
   *
   * The fields must all be eventual, or all be causal.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ todo: eventual(pnCounter()), done: eventual(pnCounter()) })
   * store.transaction('eventual', ({ todo, done }) => {
   *   todo.decrement()
   *   done.increment()
   * })
   * store.value // => { todo: -1, done: 1 }
   * ```
   *
   * @see docs/store.md#change-several-fields-atomically
   */
  readonly transaction: <G extends 'eventual' | 'causal'>(of: G, recipe: (edit: ClassEdit<S, G>) => unknown) => Receipt
  /**
   * Updates several strong registers atomically. They must share a `group`, unless their engine has transactions.
   *
   * `f` receives their values and returns those to change. It must be pure, because it may run several times.
   *
   * @example
   * ```ts
   * import { register, strong } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const shop = await open({
   *   stock: strong(register(10), { group: 'till' }),
   *   sold: strong(register(0), { group: 'till' }),
   * })
   * const sale = await shop.update(['stock', 'sold'], ({ stock, sold }) => ({ stock: stock - 1, sold: sold + 1 }))
   * sale.kind === 'ok' && sale.value // => { stock: 9, sold: 1 }
   * ```
   */
  readonly update: <N extends keyof RegisterValues<S>>(
    names: readonly N[],
    f: (values: Pick<RegisterValues<S>, N>) => { readonly [Name in NoInfer<N>]?: RegisterValues<S>[Name] },
    options?: AskOptions,
  ) => Promise<Outcome<Pick<RegisterValues<S>, N>>>
  /**
   * Returns the receipt of a local change by its operation id, even after a restart.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * const { operation } = store.likes.change(likes => likes.increment())
   * if (operation) await store.receipt(operation).reached('saved')
   * ```
   *
   * @see docs/store.md#wait-until-a-change-is-saved
   */
  readonly receipt: (operation: OperationId) => Receipt
  /**
   * Returns whether the store is online or offline, and the state of its storage, connections and sync.
   *
   * The result keeps its identity until something changes.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * store.status().storage.kind // => 'memory'
   * ```
   *
   * @see docs/store.md#show-the-connection-status
   */
  readonly status: () => StoreStatus
  /**
   * Calls `listener` when the result of `status()` changes. Returns an unsubscribe function.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * const unsubscribe = store.subscribeStatus(({ storage }) => console.log(storage.kind))
   * unsubscribe()
   * ```
   */
  readonly subscribeStatus: (listener: (status: StoreStatus) => void) => () => void
  /**
   * Waits for the first sync, until the store has loaded all data that its server had on connecting.
   *
   * It also waits until the server has decided about earlier local changes. A store without a server waits for its
   * first peer, which has 2 s to acknowledge those changes. To be sure that a change arrived, use its receipt.
   *
   * Resolves immediately without peers. Resolves to `failed` with the reason at the deadline. Without a deadline or
   * signal, it fails as soon as all connections are refused.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * const outcome = await store.synced({ deadline: '5s' })
   * outcome.kind // => 'ok'
   * ```
   *
   * @see docs/store.md#wait-for-the-first-sync
   */
  readonly synced: (options?: ReachedOptions) => Promise<Outcome<StoreStatus>>
  /**
   * Lists, adds and removes the members, which vote on strong and quorum data.
   *
   * @example
   * ```ts
   * import { register, strong } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ stock: strong(register(10)) }, { replica: 'till-1', members: ['till-1'] })
   * const outcome = await store.members.list()
   * outcome.kind === 'ok' && outcome.value.members // => ['till-1']
   * ```
   *
   * @see docs/store.md#members
   */
  readonly members: StoreMembers
  /**
   * Returns all eventual and causal data as canonical bytes, for `import`. Strong data is not included.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * store.export() instanceof Uint8Array // => true
   * ```
   *
   * @see docs/store.md#export-and-backup
   */
  readonly export: (() => Uint8Array) & ((options: ExportOptions) => Uint8Array)
  /**
   * Merges the result of `export` into this store. Importing twice is harmless. If it throws, nothing is merged.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const schema = { likes: eventual(pnCounter()) }
   * const [store, copy] = [await open(schema), await open(schema)]
   * store.likes.change(likes => likes.increment())
   * copy.import(store.export())
   * copy.likes.value // => 1
   * ```
   */
  readonly import: (bytes: Uint8Array) => void
  /**
   * Recovers the export of a removed member, by rewriting the data that only it had as new local changes.
   *
   * Use it instead of `import`, which could restore data that has since been compacted. Wait for `synced()` first.
   * In a browser, the first call loads code and finishes later. `synced()` and `close()` wait for it.
   *
   * @example
   * ```ts
   * import { addWinsSet, eventual } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const schema = { cart: eventual(addWinsSet<string>()) }
   * const [removed, store] = [await open(schema), await open(schema)]
   * removed.cart.change(cart => cart.add('milk'))
   * store.offer(removed.export())
   * store.cart.value // => ['milk']
   * ```
   */
  readonly offer: (bytes: Uint8Array) => void
  /**
   * Makes a backup of all eventual and causal data in an empty storage. To restore it, pass that storage to `open`.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { memoryStorage } from 'meldkit/storage/memory'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * await store.backup(memoryStorage())
   * ```
   *
   * @see docs/store.md#export-and-backup
   */
  readonly backup: (into: Storage) => Promise<void>
  /**
   * Changes the permissions of a connected peer immediately. `false` disconnects it. When it reconnects, `authorize`
   * runs again.
   *
   * A schema field named `permit` hides this method.
   *
   * @throws InvariantError `argument` if the peer is not connected, the permissions do not fit the schema, or the store
   * has no `authorize`.
   *
   * @example
   * ```ts
   * import type { Store } from 'meldkit/store'
   *
   * const makeEditor = (server: Store<unknown>, peer: string) => server.permit(peer, { write: ['notes'] })
   * ```
   *
   * @see docs/security.md#permissions
   */
  readonly permit: (peer: string, permissions: Permissions | boolean) => void
  /**
   * Closes the store: saves pending changes, disconnects, and releases the storage.
   *
   * It always resolves. If changes could not be saved, `onError` receives an error. A second call waits for the first.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ likes: eventual(pnCounter()) })
   * await store.close()
   * store.likes.change(likes => likes.increment()) // => throws closed
   * ```
   *
   * @see docs/store.md#close-a-store
   */
  readonly close: () => Promise<void>
}

/**
 * The handle type of a field, by its guarantee. A custom guarantee sets it with an optional `handle` property in its
 * declaration type.
 */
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
                : StrongHandle<T> & ([T] extends [MapLike] ? StrongRows<T> : unknown)
              : G extends 'eventual' | 'causal'
                ? LocalHandle<T, G> & ([T] extends [MapLike] ? LocalRows<T> : unknown)
                : D extends { readonly handle?: infer Handle }
                  ? Handle
                  : never
          : never

/** An `lwwMap`, `mvMap` or `orMap`. */
interface MapLike {
  readonly view: (state: never) => ReadonlyMap<string, unknown>
  readonly edit: (scope: never) => { readonly has: unknown }
}

/** The handles of a schema's fields, by name. */
export type Handles<S> = { readonly [Name in keyof S]: HandleOf<S[Name]> }

/** Options of `store.export`. */
export interface ExportOptions {
  /**
   * Includes field and type names where needed, so that any schema version can import the export.
   *
   * Default: true. With false, pending changes are merged into the data. Meldkit 0.1 may need false: see
   * docs/upgrading.md#other-differences.
   */
  readonly fieldNames?: boolean
  /**
   * False to omit deleted text and list items. Pending changes are then merged into the data. Default: true.
   *
   * @see docs/security.md#deleted-text
   */
  readonly history?: boolean
}

// The schema parameter of `open`, typed so that a mistake produces a one-line compiler error.
//
// The expected type of a wrong field is a string literal that explains the fix. `make-plan.ts` has the same checks at
// runtime.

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
