/** The part that all framework bindings share: the sources that a component can subscribe to, and how to subscribe. */

import { isPlainObject } from '../codec/value'
import { invariant, show } from '../core/base/error'
import type { RoomClientVerbs, RoomPath, WatchedRoom } from '../rooms/client/types'
import type { StoreStatus } from '../runtime/status'
import type { Subscribe } from '../runtime/watchers'

/**
 * A value that a component can subscribe to: a store, or any field except a session field, which is read with a token.
 */
export interface Live<V> {
  /** The current value. It keeps the same reference until it changes. */
  readonly value: V
  /** Calls a listener after each change. Returns an unsubscribe function. */
  readonly subscribe: Subscribe<V>
}

/** An object that reports a status, such as a store. */
export interface WithStatus {
  /** Returns the current status. */
  readonly status: () => StoreStatus
  /** Calls `listener` when the status changes. Returns an unsubscribe function. */
  readonly subscribeStatus: (listener: (status: StoreStatus) => void) => () => void
}

/** An object that reports the status of a room client. */
export type WithClientStatus = Pick<RoomClientVerbs, 'status' | 'subscribeStatus'>

/** A store or a room client. */
export interface AnyStatus<Status = unknown> {
  readonly status: () => Status
  readonly subscribeStatus: (listener: (status: Status) => void) => () => void
}

/** Returns the state of a room as a live value. `caller` names the function in the error. */
export function roomOf<S>(caller: string, path: RoomPath<S>, room: string): WatchedRoom<S> {
  invariant(typeof path?.watch === 'function', 'argument', () => {
    return `${caller}: expected a path of a room client, such as client.events, got ${show(path)}.`
  })
  return path.watch(room)
}

/**
 * Returns `source` after checking that it is a store or a field with a value. `caller` names the function in the error.
 */
export function checkedField<V>(caller: string, source: Live<V>): Live<V> {
  invariant(typeof source?.subscribe === 'function' && 'value' in source, 'argument', () => {
    return (
      `${caller}: expected a store or a field, got ${show(source)}. Await open() first. ` +
      'For a session field, call read() instead.'
    )
  })
  return source
}

/** Returns the status of a store as a live value. `caller` names the function in the error. */
export function statusOf<Status>(caller: string, store: AnyStatus<Status>): Live<Status> {
  invariant(typeof store?.subscribeStatus === 'function', 'argument', () => {
    return `${caller}: expected a store, got ${show(store)}. Await open() first.`
  })
  return {
    get value() {
      return store.status()
    },
    subscribe: listener => store.subscribeStatus(listener),
  }
}

/** Calls `listener` after each change, and returns an unsubscribe function. */
export function follow<V>(source: Pick<Live<V>, 'subscribe'>, listener: (value: V) => void): () => void {
  // Sync, so that a render during an input event cannot write the old text back and move the caret.
  return source.subscribe(listener, { flush: 'sync' })
}

/** Returns `before` if it is shallowly equal to `next`, and `next` otherwise. */
export function kept<R>(before: R, next: R): R {
  return Object.is(before, next) || hasSameParts(before, next) ? before : next
}

function hasSameParts(a: unknown, b: unknown): boolean {
  if (Array.isArray(a)) return Array.isArray(b) && a.length === b.length && a.every((part, i) => Object.is(part, b[i]))
  if (!isPlain(a) || !isPlain(b)) return false
  // The order matters too, because a component may render it.
  const names = Object.keys(a)
  const others = Object.keys(b)
  return names.length === others.length && names.every((name, i) => name === others[i] && Object.is(a[name], b[name]))
}

function isPlain(value: unknown): value is { readonly [name: string]: unknown } {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && isPlainObject(value)
}

/** A store, a field, or an array of them. */
export type Sources = Live<unknown> | readonly [] | readonly Live<unknown>[]

/** The arguments of a selector: the value of each source. */
export type ValuesOf<S extends Sources> = S extends readonly unknown[]
  ? { -readonly [I in keyof S]: S[I] extends Live<infer V> ? V : never }
  : [value: S extends Live<infer V> ? V : never]

/** Returns the sources as an array. */
export function listOf(sources: Sources): readonly Live<unknown>[] {
  return Array.isArray(sources) ? sources : [sources as Live<unknown>]
}

/** Combines fields into one live array of their values. `caller` names the function in errors. */
export function combined(caller: string, fields: readonly Live<unknown>[]): Live<unknown[]> {
  for (const field of fields) checkedField(caller, field)
  let values: unknown[] = []
  // All fields are read again, so that a listener never sees half of a transaction.
  const read = (): unknown[] => {
    const current = fields.map(field => field.value)
    values = kept(values, current)
    return values
  }
  return {
    get value() {
      return read()
    },
    subscribe(listener) {
      let delivered: unknown[] | undefined = read()
      const deliver = (): void => {
        if (delivered === undefined || delivered === read()) return
        delivered = values
        // A field reports no change that is reverted within its batch, but we may have read it. So check again.
        if (fields.length > 1) void Promise.resolve().then(deliver)
        listener(delivered)
      }
      const unsubscribes = fields.map(field => follow(field, deliver))
      return () => {
        delivered = undefined
        for (const unsubscribe of unsubscribes) unsubscribe()
      }
    },
  }
}
