/**
 * Wakes watchers on a NOTIFY, and also on a timer, since notifications are lost with their connection.
 *
 * Changes are always read from the tables, so only latency depends on notifications.
 */
import { getOrAdd } from '../../core/base/objects'
import { roleColumns } from '../postgres/driver'
import { channel } from './postgres-schema'
import type { Database, Session } from './postgres-session'
import { addTo, callAll, removeFrom } from './requests'

/** The subscriptions of one engine. */
export interface Wake {
  /** Calls the listener when a key or stream may have changed. Returns an unsubscribe function. */
  readonly on: (name: string, poll: () => void) => () => void
  /** Reports the engine's own write. Without a notification, its subscribers would wait for the next poll. */
  readonly wrote: (name: string, isQuiet?: boolean) => void
  readonly close: () => void
}

/** The first and the longest delay before a reconnect. */
const firstRetryMs = 50
const retryMsMax = 5_000

/** The least time between two heartbeats on the listening connection. */
const pingMs = 10_000

/** The listening connection of one pool. It is held only while there are subscribers. */
interface Notifications {
  readonly on: Wake['on']
  /** Sends a heartbeat if one is due. */
  readonly check: () => void
}

const shared = new WeakMap<object, Notifications>()

/** Returns the notifications that all engines on a pool share. */
export function notificationsOf(pool: object, database: Database): Notifications {
  return getOrAdd(shared, pool, () => notifications(database))
}

/** Wakes the subscribers of one engine: on a notification, and every `everyMs`. */
export function wake(source: Notifications | undefined, everyMs: number): Wake {
  /** Each subscription, by its unsubscribe function. */
  const subscriptions = new Map<() => void, () => void>()
  const byName = new Map<string, Set<() => void>>()
  let isClosed = false
  let every: ReturnType<typeof setTimeout> | undefined

  function tick(): void {
    every = setTimeout(tick, everyMs)
    for (const poll of [...subscriptions.values()]) poll()
    source?.check()
  }

  return {
    on(name, poll) {
      if (isClosed) return () => {}
      if (subscriptions.size === 0) every = setTimeout(tick, everyMs)
      const off = source?.on(name, poll)
      const end = () => {
        if (!subscriptions.delete(end)) return
        off?.()
        removeFrom(byName, name, poll)
        if (subscriptions.size === 0) clearTimeout(every)
      }
      subscriptions.set(end, poll)
      addTo(byName, name, poll)
      return end
    },
    wrote(name, isQuiet) {
      if (source === undefined || isQuiet) callAll(byName.get(name))
    },
    close() {
      isClosed = true
      callAll(subscriptions.keys())
    },
  }
}

function notifications(database: Database): Notifications {
  const subscribers = new Map<string, Set<() => void>>()
  let session: Session | undefined
  let isListening = false
  let failures = 0
  let retry: ReturnType<typeof setTimeout> | undefined
  /** The session that has not answered its heartbeat yet. */
  let pinged: Session | undefined
  let pingedMs = 0
  /** Numbers the attempts to connect. Only the latest is valid, and none after the last unsubscribe. */
  let attempts = 0
  /** Lets another caller take over the latest attempt, if that still waits for the pool. */
  let abandon = (): void => {}

  function disconnect(): void {
    const last = session
    session = undefined
    isListening = false
    clearTimeout(retry)
    abandon()
    last?.end(true)
  }

  function lost(): void {
    disconnect()
    if (subscribers.size > 0) retry = setTimeout(listen, Math.min(firstRetryMs << Math.min(failures++, 10), retryMsMax))
  }

  /** Subscribes before it wakes the watchers, so that no change is missed. */
  async function listen(): Promise<void> {
    if (isListening || subscribers.size === 0) return
    isListening = true
    const mine = ++attempts
    try {
      const abandoned = new Promise<void>(resolve => {
        abandon = resolve
      })
      const next = await database.connect({ abandoned })
      if (mine !== attempts) return next.end(false)
      session = next
      pingedMs = performance.now()
      await next.listen(
        channel,
        name => callAll(subscribers.get(name)),
        () => session === next && lost(),
      )
      if (mine !== attempts) return next.end(true)
      failures = 0
      for (const listeners of subscribers.values()) callAll(listeners)
    } catch {
      if (mine === attempts) lost()
    }
  }

  /** Detects a connection that died without an error, and a server that is no longer the primary. */
  async function ping(of: Session): Promise<void> {
    if (pinged === of) return lost()
    pinged = of
    pingedMs = performance.now()
    const rows = await of.query({ name: 'meldkit_ping_2', text: `SELECT ${roleColumns}` }, []).catch(() => undefined)
    if (session === of && (rows === undefined || rows[0]?.read_only === 'on')) lost()
    if (pinged === of) pinged = undefined
  }

  return {
    on(name, poll) {
      addTo(subscribers, name, poll)
      void listen()
      return () => {
        if (!removeFrom(subscribers, name, poll) || subscribers.size > 0) return
        // Release the connection, so that the process can exit.
        failures = 0
        attempts++
        disconnect()
      }
    },
    check() {
      if (session !== undefined && performance.now() - pingedMs >= pingMs) void ping(session)
    },
  }
}
