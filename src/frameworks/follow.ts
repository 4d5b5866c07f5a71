/**
 * The part that all framework bindings share: the sources that a component can subscribe to, and how to subscribe.
 */
import { invariant, show } from '../core/base/error'
import type { RoomClientVerbs, RoomPath, WatchedRoom } from '../rooms/client/types'
import type { StoreStatus } from '../store/status/status'
import type { Subscribe } from '../store/watchers'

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
    return `${caller}: expected a store or a field, got ${show(source)}. Await open() first. For a session field, call read() instead.`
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
