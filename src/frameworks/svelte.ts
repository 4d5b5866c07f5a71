/**
 * Svelte stores for the fields and the status of a Meldkit store. This module does not import Svelte.
 *
 * @see docs/frameworks/svelte.md
 * @packageDocumentation
 */
import type { RoomPath, RoomState } from '../rooms/client/types'
import type { StoreStatus } from '../runtime/status'
import {
  type AnyStatus,
  checkedField,
  combined,
  follow,
  kept,
  type Live,
  listOf,
  roomOf,
  type Sources,
  statusOf,
  type ValuesOf,
  type WithClientStatus,
  type WithStatus,
} from './live'

export type { Live, Sources, ValuesOf, WithClientStatus, WithStatus } from './live'

/** A read-only Svelte store. Read it with the `$` prefix, or pass it to the functions of `svelte/store`. */
export interface SvelteReadable<V> {
  /** Calls `run` immediately and after each change. Returns an unsubscribe function. */
  readonly subscribe: (run: (value: V) => void) => () => void
}

/**
 * Returns a Svelte store with the current value of a field or a whole Meldkit store.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { readableField } from 'meldkit/svelte'
 * import { get } from 'svelte/store'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * const likes = readableField(page.likes) // in a component, read it as $likes
 * get(likes) // => 0
 * await page.close()
 * ```
 *
 * @remarks
 * A strong or quorum field holds a live value (docs/store.md#live-values). For session fields, call `read()`.
 *
 * On a server, components render the current values, and strong fields are `pending`.
 *
 * @see docs/frameworks/svelte.md
 */
export function readableField<V>(field: Live<V>): SvelteReadable<V> {
  return readable(checkedField('readableField', field))
}

/**
 * Returns a Svelte store with a value selected from a Meldkit store, a field or an array of fields.
 *
 * It notifies only when the result changes.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { readableView } from 'meldkit/svelte'
 * import { get } from 'svelte/store'
 *
 * const page = await open({ up: eventual(pnCounter()), down: eventual(pnCounter()) })
 * page.up.change(up => up.increment(3))
 * get(readableView([page.up, page.down], (up, down) => up - down)) // => 3
 * await page.close()
 * ```
 *
 * @see docs/views.md#in-components
 */
export function readableView<S extends Sources, R>(
  sources: S,
  selector: (...values: ValuesOf<S>) => R,
): SvelteReadable<R> {
  const { subscribe } = readable(combined('readableView', listOf(sources)))
  return {
    subscribe(run) {
      let last: { readonly result: R } | undefined
      return subscribe(values => {
        const result = kept(last?.result as R, selector(...(values as ValuesOf<S>)))
        if (last !== undefined && Object.is(last.result, result)) return
        last = { result }
        run(result)
      })
    },
  }
}

/**
 * Returns a Svelte store with the status of a room client: its unsent changes, and whether the user has signed out.
 *
 * @example
 * ```ts
 * import type { RoomClientVerbs } from 'meldkit/rooms/client'
 * import { readableStatus } from 'meldkit/svelte'
 *
 * const statusOf = (client: RoomClientVerbs) => readableStatus(client)
 * ```
 *
 * @see docs/room-client.md#unsent-changes
 */
export function readableStatus<Client extends WithClientStatus>(
  client: Client,
): SvelteReadable<ReturnType<Client['status']>>
/**
 * Returns a Svelte store with the status of a Meldkit store.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { readableStatus } from 'meldkit/svelte'
 * import { get } from 'svelte/store'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * get(readableStatus(page)).storage.kind // => 'memory'
 * await page.close()
 * ```
 *
 * @see docs/frameworks/svelte.md
 */
export function readableStatus(store: WithStatus): SvelteReadable<StoreStatus>
export function readableStatus(store: AnyStatus): SvelteReadable<unknown> {
  return readable(statusOf('readableStatus', store))
}

/**
 * Returns a Svelte store with the state of a room. The room stays open while that store has a subscriber.
 *
 * @example
 * ```ts
 * import type { RoomPath } from 'meldkit/rooms/client'
 * import { readableRoom } from 'meldkit/svelte'
 *
 * function jazzOf<S>(events: RoomPath<S>) {
 *   return readableRoom(events, 'jazz')
 * }
 * ```
 *
 * @see docs/room-client.md#in-components
 */
export function readableRoom<S>(path: RoomPath<S>, room: string): SvelteReadable<RoomState<S>> {
  return readable(roomOf('readableRoom', path, room))
}

function readable<V>(live: Live<V>): SvelteReadable<V> {
  return {
    subscribe(run) {
      // Subscribe first, because `run` may change the field.
      const unsubscribe = follow(live, run)
      run(live.value)
      return unsubscribe
    },
  }
}
