/**
 * Composables for Vue 3.5 and later.
 *
 * @see docs/frameworks/vue.md
 * @packageDocumentation
 */
import type { ComputedRef, MaybeRefOrGetter } from 'vue'
import * as vue from 'vue'
import { checkPeerVersion } from '../core/base/peer-version'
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
 * Returns a read-only ref with the current value of a field or a whole store. It unsubscribes when the component or
 * effect scope ends.
 *
 * Pass a getter or a ref if the field can be replaced, as with a prop: `useField(() => props.shop.cart)`.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { useField } from 'meldkit/vue'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * const likes = useField(page.likes)
 * page.likes.change(edit => edit.increment())
 * likes.value // => 1
 * await page.close()
 * ```
 *
 * @remarks
 * A strong or quorum field holds a live value (docs/store.md#live-values). For session fields, call `read()`.
 *
 * On a server, the refs hold the values at the time of the call, and strong fields are `pending`.
 *
 * @see docs/frameworks/vue.md
 */
export function useField<V>(field: MaybeRefOrGetter<Live<V>>): ComputedRef<V> {
  return useLive(field, raw => checkedField('useField', raw))
}

/**
 * Returns a read-only ref with a value selected from a store, a field or an array of fields.
 *
 * It triggers only when the result changes.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { useView } from 'meldkit/vue'
 *
 * const page = await open({ up: eventual(pnCounter()), down: eventual(pnCounter()) })
 * page.up.change(up => up.increment(3))
 * useView([page.up, page.down], (up, down) => up - down).value // => 3
 * await page.close()
 * ```
 *
 * @see docs/views.md#in-components
 */
export function useView<S extends Sources, R>(
  sources: MaybeRefOrGetter<S>,
  selector: (...values: ValuesOf<S>) => R,
): ComputedRef<R> {
  const values = useLive(sources, raw => combined('useView', listOf(raw).map(vue.toRaw)))
  return vue.computed(before => kept(before as R, selector(...(values.value as ValuesOf<S>))))
}

/**
 * Returns a read-only ref with the status of a room client: its unsent changes, and whether the user has signed out.
 *
 * @example
 * ```ts
 * import type { RoomClientVerbs } from 'meldkit/rooms/client'
 * import { useStatus } from 'meldkit/vue'
 *
 * const statusOf = (client: RoomClientVerbs) => useStatus(client)
 * ```
 *
 * @see docs/room-client.md#unsent-changes
 */
export function useStatus<Client extends WithClientStatus>(
  client: MaybeRefOrGetter<Client>,
): ComputedRef<ReturnType<Client['status']>>
/**
 * Returns a read-only ref with the status of a store. It unsubscribes when the component or effect scope ends.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { useStatus } from 'meldkit/vue'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * useStatus(page).value.storage.kind // => 'memory'
 * await page.close()
 * ```
 *
 * @see docs/frameworks/vue.md
 */
export function useStatus(store: MaybeRefOrGetter<WithStatus>): ComputedRef<StoreStatus>
export function useStatus(store: MaybeRefOrGetter<AnyStatus>): ComputedRef<unknown> {
  return useLive(store, raw => statusOf('useStatus', raw))
}

/**
 * Returns a read-only ref with the state of a room, and keeps the room open until the component or effect scope ends.
 *
 * @example
 * ```ts
 * import type { RoomPath } from 'meldkit/rooms/client'
 * import { useRoom } from 'meldkit/vue'
 *
 * function useEvent<S>(events: RoomPath<S>, props: { id: string }) {
 *   return useRoom(events, () => props.id)
 * }
 * ```
 *
 * @see docs/room-client.md#in-components
 */
export function useRoom<S>(
  path: MaybeRefOrGetter<RoomPath<S>>,
  room: MaybeRefOrGetter<string>,
): ComputedRef<RoomState<S>> {
  const watched = vue.computed(() => roomOf('useRoom', vue.toValue(path), vue.toValue(room)))
  return useLive(watched, live => live)
}

function useLive<Source, V>(source: MaybeRefOrGetter<Source>, liveOf: (source: Source) => Live<V>): ComputedRef<V> {
  // On a server, older versions never clean up the watcher below.
  checkPeerVersion('vue', '3.5', vue.version)
  // Without `toRaw`, a store inside `ref()` or `reactive()` would return its values as deep proxies.
  const raw = (): Source => vue.toRaw(vue.toValue(source))
  // Read outside the watcher, where Vue would only log a wrong argument.
  const value = vue.shallowRef(liveOf(raw()).value)
  // On a server, Vue runs an immediate watcher once and cleans it up right away.
  vue.watch(
    raw,
    (next, _, onCleanup) => {
      const live = liveOf(next)
      onCleanup(follow(live, changed => (value.value = changed)))
      value.value = live.value
    },
    { immediate: true },
  )
  return vue.computed(() => value.value)
}
