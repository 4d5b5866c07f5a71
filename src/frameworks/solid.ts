/**
 * Primitives for Solid 1.9 and 2.
 *
 * @see docs/frameworks/solid.md
 * @packageDocumentation
 */
import { createMemo, createSignal, onCleanup } from 'solid-js'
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

/**
 * Returns an accessor for the current value of a field or a whole store. It unsubscribes when its owner is disposed.
 *
 * Pass an accessor if the field can be replaced, as with a prop: `createField(() => props.shop.cart)`.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { createField } from 'meldkit/solid'
 * import { open } from 'meldkit/store'
 * import { createRoot } from 'solid-js'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * const likes = createRoot(() => createField(page.likes))
 * likes() // => 0
 * await page.close()
 * ```
 *
 * @remarks
 * A strong or quorum field holds a live value (docs/store.md#live-values). For session fields, call `read()`.
 *
 * On a server, `renderToString` renders the current values, and strong fields are `pending`. Streaming is untested.
 *
 * @see docs/frameworks/solid.md
 */
export function createField<V>(field: Live<V> | (() => Live<V>)): () => V {
  return createLive(field, current => checkedField('createField', current))
}

/**
 * Returns an accessor for a value selected from a store, a field or an array of fields.
 *
 * It triggers only when the result changes.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { createView } from 'meldkit/solid'
 * import { open } from 'meldkit/store'
 * import { createRoot } from 'solid-js'
 *
 * const page = await open({ up: eventual(pnCounter()), down: eventual(pnCounter()) })
 * page.up.change(up => up.increment(3))
 * const score = createRoot(() => createView([page.up, page.down], (up, down) => up - down))
 * score() // => 3
 * await page.close()
 * ```
 *
 * @see docs/views.md#in-components
 */
export function createView<S extends Sources, R>(
  sources: S | (() => S),
  selector: (...values: ValuesOf<S>) => R,
): () => R {
  const values = createLive(sources, (current: S) => combined('createView', listOf(current)))
  return createMemo((before: R | undefined) => kept(before as R, selector(...(values() as ValuesOf<S>))))
}

/**
 * Returns an accessor for the status of a room client: its unsent changes, and whether the user has signed out.
 *
 * @example
 * ```ts
 * import type { RoomClientVerbs } from 'meldkit/rooms/client'
 * import { createStatus } from 'meldkit/solid'
 *
 * const statusOf = (client: RoomClientVerbs) => createStatus(client)
 * ```
 *
 * @see docs/room-client.md#unsent-changes
 */
export function createStatus<Client extends WithClientStatus>(
  client: Client | (() => Client),
): () => ReturnType<Client['status']>
/**
 * Returns an accessor for the status of a store. It unsubscribes when its owner is disposed.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { createStatus } from 'meldkit/solid'
 * import { open } from 'meldkit/store'
 * import { createRoot } from 'solid-js'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * const status = createRoot(() => createStatus(page))
 * status().storage.kind // => 'memory'
 * await page.close()
 * ```
 *
 * @see docs/frameworks/solid.md
 */
export function createStatus(store: WithStatus | (() => WithStatus)): () => StoreStatus
export function createStatus(store: AnyStatus | (() => AnyStatus)): () => unknown {
  return createLive(store, current => statusOf('createStatus', current))
}

/**
 * Returns an accessor for the state of a room, and keeps the room open until its owner is disposed.
 *
 * @example
 * ```ts
 * import type { RoomPath } from 'meldkit/rooms/client'
 * import { createRoom } from 'meldkit/solid'
 *
 * function createEvent<S>(events: RoomPath<S>, props: { id: string }) {
 *   return createRoom(events, () => props.id)
 * }
 * ```
 *
 * @see docs/room-client.md#in-components
 */
export function createRoom<S>(
  path: RoomPath<S> | (() => RoomPath<S>),
  room: string | (() => string),
): () => RoomState<S> {
  const watch = () =>
    roomOf('createRoom', typeof path === 'function' ? path() : path, typeof room === 'function' ? room() : room)
  return createLive(watch, live => live)
}

// Uses only functions that Solid 1 and 2 have in common. Their effects differ.
function createLive<Source extends object, V>(
  source: Source | (() => Source),
  liveOf: (source: Source) => Live<V>,
): () => V {
  // Its own memo, so that an accessor that returns the same source again keeps the subscription.
  const current = createMemo(() => (typeof source === 'function' ? source() : source))
  const signal = createMemo(() => {
    const live = liveOf(current())
    // `ownedWrite` lets Solid 2 accept a change that is made while a component is being created.
    const [value, setValue] = createSignal(live.value as Exclude<V, CallableFunction>, { ownedWrite: true })
    onCleanup(follow(live, changed => setValue(() => changed as Exclude<V, CallableFunction>)))
    return value
  })
  return () => signal()()
}
