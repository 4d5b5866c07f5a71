/**
 * When the user leaves a page, its store removes its presence, sends and saves pending changes, and closes its
 * connections and storage. An open WebSocket, channel, lock or database would block the back/forward cache, and another
 * tab may need the storage. A restored page reopens them all. Workers receive no such events.
 */

import type { NodeRequest } from '../../node/node-event'
import type { NodeInstance } from '../context'
import { saved } from '../node-instance'
import type { PageEvents } from './page-events'

export interface PageHost {
  /** True while the page is hidden, perhaps for good. Nothing is opened then. */
  isAway: boolean
  /** Undefined before the first one has started. */
  readonly instance: NodeInstance | undefined
  /** Runs `run` after any restart of the node that is in progress. */
  readonly enqueue: (run: () => Promise<void>) => void
  /** Stops waiting for a storage that another tab holds. */
  readonly stopWaiting: () => void
  /** Reopens the storage, and reconnects. */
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
      // This is synchronous, because the page may never run again.
      withdrawn = instance?.shell.resumeRequests() ?? []
      instance?.shell.quit()
      void instance?.peers.pause()
      // The final write is only assumed to succeed, so it must not be acknowledged to peers.
      instance?.peers.mute()
      host.enqueue(letGo)
    }
    if (isLeaving || (event === 'freeze' && isAway)) {
      // This may be the last code to run. Unwritten data would be lost, and the frozen page would keep the lock.
      host.stopWaiting()
      instance?.disk.closeNow(() => instance.shell.write())
    } else if (event === 'show' && isAway) {
      host.isAway = false
      for (const request of withdrawn) instance?.shell.request(request)
      host.enqueue(() => host.goOn())
    }
  })
}
