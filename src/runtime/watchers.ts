/**
 * The subscriptions of a store. A listener is called once after each batch of events that changed its value. With
 * `flush: 'sync'`, it is also called during the first local change of the batch.
 */
import { FewSet } from './collections'

/** Options of `subscribe`. */
export interface SubscribeOptions {
  /**
   * With `'sync'`, the listener is also called before a local `change` returns, once per batch.
   *
   * Use it for text inputs: if a framework renders later, the caret jumps to the end. The React hooks set it.
   */
  readonly flush?: 'sync'
}

/** Calls `listener` with the new value after each batch that changes it. Returns an unsubscribe function. */
export type Subscribe<T> = (listener: (value: T) => void, options?: SubscribeOptions) => () => void

/** A value that can be read at any time and is `===` until it changes. */
export interface Watched<T> {
  readonly subscribe: Subscribe<T>
}

interface Listening {
  readonly listener: (value: unknown) => void
  /** The value at the listener's last call, or at the time of subscribing. */
  last: unknown
  isOn: boolean
  readonly isSync: boolean
}

interface Group {
  readonly read: () => unknown
  /** Copied on write, because a listener may subscribe or unsubscribe during the iteration. */
  listening: readonly Listening[]
  /**
   * True once the sync listeners were called in this batch, so a long batch does not rebuild the value for each change.
   */
  didSync: boolean
}

/** The listeners of a store. */
export class Watchers {
  readonly #groups = new FewSet<Group>()
  #hasHadSync = false
  readonly #onError: (error: unknown) => void

  /** @param onError receives what a listener or reading its value throws. The other listeners are still called. */
  constructor(onError: (error: unknown) => void) {
    this.#onError = onError
  }

  watch<T>(read: () => T): Watched<T> {
    // Created lazily, because most values never get a subscriber.
    let made: Group | undefined
    return {
      subscribe: (listener, options) => {
        made ??= { read, listening: [], didSync: false }
        const group = made
        const isSync = options?.flush === 'sync'
        const listening = { listener, last: read(), isOn: true, isSync } as Listening
        this.#hasHadSync ||= isSync
        group.listening = [...group.listening, listening]
        this.#groups.add(group)
        return () => {
          listening.isOn = false
          group.listening = group.listening.filter(other => other !== listening)
          if (group.listening.length === 0) this.#groups.delete(group)
        }
      },
    }
  }

  /** Calls each listener whose value has changed since its last call. */
  notify(): void {
    if (this.#groups.size > 0) this.#call(false)
  }

  /** Within a batch: calls those that subscribed with `flush: 'sync'`, once until `notify`. */
  notifySync(): void {
    if (this.#hasHadSync) this.#call(true)
  }

  #call(isSync: boolean): void {
    // All values are read before any listener runs. Changes that a listener makes are reported in the next batch.
    const due: { readonly value: unknown; readonly listening: readonly Listening[] }[] = []
    for (const group of this.#groups) {
      if (isSync && group.didSync) continue
      try {
        const listening = isSync ? group.listening.filter(each => each.isSync) : group.listening
        if (listening.length === 0) continue
        const value = group.read()
        const isNew = listening.some(({ last }) => !Object.is(last, value))
        group.didSync = isSync && isNew
        if (isNew) due.push({ value, listening })
      } catch (error) {
        // The change that led here has been made, so its caller must not get this error.
        this.#onError(error)
      }
    }
    for (const { value, listening } of due)
      for (const each of listening) {
        if (!each.isOn || Object.is(each.last, value)) continue
        each.last = value
        try {
          each.listener(value)
        } catch (error) {
          this.#onError(error)
        }
      }
  }
}
