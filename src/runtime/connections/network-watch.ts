/**
 * Reports network events to a store's transports, and tests its connections when the device may have slept.
 *
 * A router forgets the connections of a sleeping device, whose sockets still look open. No event reports a sleep. The
 * signs are a page that becomes visible or gets the focus, a wall clock that gains on the monotonic one, and a timer
 * that is far too late.
 */

import type { NetworkEvent, Transport } from '../adapter'
import type { StoreHost } from '../host'
import { momentOf, noPage, type PageEvents, quietly } from '../platform'
import { repeating } from '../timers'
import { retestMs } from './heartbeat'
import { isTabLabel } from './link-options'
import type { NodeLinks } from './links'

/** The clocks are compared this often per `keepAliveMs`. */
const checksPerKeepAlive = 5
/** A smaller jump or delay is no sign of a sleep. */
const sleepMsMin = 5000

export interface NetworkWatch {
  /** Returns an unsubscribe function. Each sign of a sleep arrives as `visible`. */
  readonly subscribe: (listener: (event: NetworkEvent) => void) => () => void
  readonly stop: () => void
}

/**
 * Returns true if a sleep may break a transport's connections. A server leaves the tests to its clients, and equal
 * peers outside a page are servers.
 */
export const mayBeLost = ({ role, label }: Transport, page: PageEvents): boolean =>
  role === 'client' || (role === undefined && page !== noPage && !isTabLabel(`${label}`))

export function watchNetwork({ clock, page, onError }: StoreHost, links: NodeLinks): NetworkWatch {
  const listeners = new Set<(event: NetworkEvent) => void>()
  const checkMs = Math.ceil(links.setup.limits.keepAliveMs / checksPerKeepAlive)
  let last = momentOf(clock)
  let wokeMs = -Infinity

  function emit(event: NetworkEvent): void {
    for (const listener of [...listeners]) quietly(listener, onError)(event)
  }

  function check(event?: 'visible' | 'focus'): void {
    const now = momentOf(clock)
    const passedMs = now.monotonicMs - last.monotonicMs
    const sleptMs = Math.max(0, now.wallMs - last.wallMs - passedMs)
    const hasSlept = sleptMs >= sleepMsMin || passedMs >= checkMs + sleepMsMin
    last = now
    if (!hasSlept && event === undefined) return
    // A tab or worker that does not answer is only suspended, and its channel cannot break.
    for (const { isIncoming, connection, heartbeat } of [...links.all])
      if (!isIncoming && !connection.isPort && !isTabLabel(connection.label)) heartbeat.testAfterSleep(sleptMs)
    if (!hasSlept && event === 'focus' && now.monotonicMs - wokeMs < retestMs) return
    wokeMs = now.monotonicMs
    emit('visible')
  }

  const stopChecks = repeating(clock, checkMs, check)
  const unsubscribe = page.subscribe(event => {
    if (event === 'online' || event === 'offline') emit(event)
    else if (event === 'visible' || event === 'focus') check(event)
  })
  return {
    subscribe(listener) {
      // The same function may subscribe twice.
      const own = (event: NetworkEvent): void => listener(event)
      listeners.add(own)
      return () => void listeners.delete(own)
    },
    stop() {
      stopChecks()
      unsubscribe()
    },
  }
}
