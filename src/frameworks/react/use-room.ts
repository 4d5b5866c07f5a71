/** A hook for the store of a room. */

import { useMemo } from 'react'
import type { RoomPath } from '../../rooms/client/types'
import type { Store } from '../../store/store'
import { roomOf } from '../follow'
import { useSyncExternalStore } from './external-store'

/**
 * Returns the store of a room. It suspends until the storage is open, and throws a failure to an error boundary.
 *
 * @example
 * ```ts
 * import type { RoomPath } from 'meldkit/rooms/client'
 * import { useRoom } from 'meldkit/react'
 *
 * function useEvent<S>(events: RoomPath<S>, id: string) {
 *   return useRoom(events, id)
 * }
 * ```
 *
 * @see docs/room-client.md#in-components
 */
export function useRoom<S>(path: RoomPath<S>, room: string): Store<S> {
  const watched = useMemo(() => roomOf('useRoom', path, room), [path, room])
  // Only a committed component subscribes. The room of any other render closes as an idle one.
  const read = () => watched.value
  const state = useSyncExternalStore(watched.subscribe, read, read)
  if (state.kind === 'open') return state.store
  // React 18 has no `use`.
  throw state.kind === 'opening' ? state.settled : state.error
}
