/**
 * A store in a page that is closed, left, and perhaps restored from the back/forward cache.
 *
 * When the page goes, the store says goodbye, sends and saves what is pending, and closes its connections and its
 * storage: browsers keep no page for its return that holds a WebSocket, a channel, a lock or a database, and another
 * tab can take the storage. When the page is restored, the store opens all that again. Left out: workers, which are not
 * told that their page goes.
 */

import type { NodeRequest } from '../../node/node-event'
import type { NodeInstance } from '../context'
import { saved } from '../node-instance'
import type { PageEvents } from './page-events'

/** What this needs of the supervisor. */
export interface PageHost {
  /** True while the page is hidden, perhaps for good. Nothing is opened then. */
  isAway: boolean
  /** Undefined before the first one has started. */
  readonly instance: NodeInstance | undefined
  /** Runs it once the change of instances is over that is under way. */
  readonly enqueue: (run: () => Promise<void>) => void
  /** Waits no longer for a storage that another tab holds. */
  readonly stopWaiting: () => void
  /** Takes the storage again, and connects. */
  readonly goOn: () => Promise<void>
}

/** Follows the page of a store. Returns an unsubscribe function. */
export function followPage(page: PageEvents, host: PageHost): () => void {
  let withdrawn: readonly NodeRequest[] = []

  async function letGo(): Promise<void> {
    const { instance } = host
    if (!host.isAway || instance === undefined) return
    host.stopWaiting()
    await instance.peers.pause()
    await saved(instance)
    if (host.isAway) await instance.disk.close()
  }

  return page.subscribe(event => {
    const { instance, isAway } = host
    const isLeaving = event === 'hide' && !isAway
    if (isLeaving) {
      host.isAway = true
      // At once: there may be no later.
      withdrawn = instance?.shell.resumeRequests() ?? []
      instance?.shell.quit()
      void instance?.peers.pause()
      // The last write counts as done when it is asked for, which others must not be told.
      instance?.peers.mute()
      host.enqueue(letGo)
    }
    if (isLeaving || (event === 'freeze' && isAway)) {
      // Perhaps nothing runs after this event: what is not written would be lost, and a lock would stay with a page
      // that may return.
      host.stopWaiting()
      instance?.disk.closeNow(() => instance.shell.write())
    } else if (event === 'show' && isAway) {
      host.isAway = false
      for (const request of withdrawn) instance?.shell.request(request)
      host.enqueue(() => host.goOn())
    }
  })
}
