/**
 * A room that can sleep: it releases its connections, its presence and its storage, but its store stays usable.
 *
 * A store does exactly that when the user leaves its page. So a room has page events of its own.
 */

import { contextBehind, type StoreContext } from '../../runtime/context'
import type { PageEvent, PageEvents } from '../../runtime/platform'
import type { Schema } from '../../schema/schema'
import { type Host, nothing } from './host'
import { type OpenRoom, openRoom, type Purpose } from './open-room'
import type { PathOptions } from './options'
import type { Tab } from './tab'
import type { RoomAddress } from './types'

export interface SleepingRoom extends OpenRoom {
  /** `onUse` is called before the application changes the store or sends a request through it. It must call `wake`. */
  readonly sleep: (onUse: () => void) => void
  readonly wake: () => void
}

/** Opens a room like `openRoom`. It starts awake. */
export async function openSleepingRoom(
  host: Host,
  tab: Tab,
  address: RoomAddress,
  purpose: Purpose,
): Promise<SleepingRoom> {
  const path = host.options.paths[address.path] as PathOptions<Schema>
  /** `isAway` is true while the user has left the real page. */
  const subscribers = new Set<{ readonly listener: (event: PageEvent) => void; isAway: boolean }>()
  let isAsleep = false
  let stopWatching = nothing

  const page: PageEvents = {
    subscribe(listener) {
      const own = { listener, isAway: false }
      subscribers.add(own)
      const unsubscribe = (path.page ?? host.page).subscribe(event => {
        if (event === 'hide' || event === 'show') own.isAway = event === 'hide'
        if (!isAsleep) listener(event)
      })
      return () => {
        subscribers.delete(own)
        unsubscribe()
      }
    },
  }

  function setAsleep(next: boolean): void {
    isAsleep = next
    for (const { listener, isAway } of [...subscribers]) if (!isAway) listener(next ? 'hide' : 'show')
  }

  const options = { ...host.options, paths: { [address.path]: { ...path, page } } }
  // A sleeping room has an outdated count of unsent changes, as in a tab that is away.
  const ownTab: Tab = Object.create(tab, { isAway: { get: () => isAsleep || tab.isAway } })
  const room = await openRoom({ ...host, options }, ownTab, address, purpose)
  return {
    ...room,
    sleep(onUse) {
      setAsleep(true)
      stopWatching = beforeUse(contextBehind(room.store) as StoreContext, onUse)
    },
    wake() {
      stopWatching()
      setAsleep(false)
    },
  }
}

/** Every change and every request starts with `assertOpen`. Returns a function that removes the listener. */
function beforeUse(context: StoreContext, listener: () => void): () => void {
  const { assertOpen } = context
  Object.assign(context, {
    assertOpen() {
      assertOpen.call(context)
      listener()
    },
  })
  return () => void Object.assign(context, { assertOpen })
}
