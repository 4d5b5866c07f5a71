/**
 * A store in a page that is closed, left, and perhaps restored from the back/forward cache.
 *
 * When the page goes, the store says goodbye, sends and saves what is pending, and closes its connections and its storage: browsers
 * keep no page for its return that holds a WebSocket, a channel, a lock or a database, and another tab can take the storage. When the
 * page is restored, the store opens all that again. Left out: workers, which are not told that their page goes.
 */

import type { NodeRequest } from '../node/node-event'
import { type NodeInstance, resumeRequests, saved } from './node-instance'
import { noPage, type PageEvents } from './page-events'

/** What this needs of the store's instances. */
export interface PageLifecycleHost {
  readonly page: PageEvents
  /** The instance that goes on; undefined before the first. */
  readonly instance: () => NodeInstance | undefined
  /** Runs it once the change of instances is over that is under way. */
  readonly enqueue: (run: () => Promise<void>) => void
  /** Waits no longer for a storage that another tab holds. */
  readonly stopWaiting: () => void
  /** Takes the storage again, and connects. */
  readonly goOn: () => Promise<void>
}

/** Follows the page of a store. */
export interface PageLifecycle {
  /** Whether the page is hidden, perhaps for good: nothing is opened then. */
  readonly isAway: () => boolean
  readonly stop: () => void
}

/** Nothing happens to a store without a page. */
const staying: PageLifecycle = { isAway: () => false, stop() {} }

export function pageLifecycle({ page, instance, enqueue, stopWaiting, goOn }: PageLifecycleHost): PageLifecycle {
  if (page === noPage) return staying
  let isAway = false
  let said: readonly NodeRequest[] = []

  function leave(): void {
    if (isAway) return
    isAway = true
    const leaving = instance()
    // At once: there may be no later.
    said = leaving === undefined ? [] : resumeRequests(leaving)
    leaving?.shell.quit()
    void leaving?.network.pause()
    // The last write counts as done when it is asked for, which others must not be told.
    leaving?.mute()
    closeNow()
    enqueue(letGo)
  }

  async function letGo(): Promise<void> {
    const leaving = instance()
    if (!isAway || leaving === undefined) return
    stopWaiting()
    await leaving.network.pause()
    await saved(leaving)
    if (isAway) await leaving.disk.close()
  }

  /** Perhaps nothing runs after this event: what is not written would be lost, and a lock would stay with a page that may return. */
  function closeNow(): void {
    if (!isAway) return
    stopWaiting()
    const last = instance()
    last?.disk.closeNow(() => last.shell.write())
  }

  function comeBack(): void {
    if (!isAway) return
    isAway = false
    for (const request of said) instance()?.shell.request(request)
    enqueue(goOn)
  }

  const unsubscribe = page.subscribe(event => {
    if (event === 'hide') leave()
    else if (event === 'freeze') closeNow()
    else if (event === 'show') comeBack()
  })
  return { isAway: () => isAway, stop: unsubscribe }
}
