/**
 * When to look again: at once when PostgreSQL notifies, and now and then, since a notification may be lost with its connection.
 *
 * What has changed is always read from the tables, so nothing rests on notifications but speed.
 */
import { channel } from './postgres-schema'
import type { Database, Session } from './postgres-session'

/** Tells those who wait for something. */
export interface Wake {
  /** Calls `look` when something under this name may have changed. Gives back what ends that. */
  readonly on: (name: string, look: () => void) => () => void
  readonly close: () => void
}

/** How long after a loss it is listened again, at first and at most. */
const againMs = { least: 50, most: 5_000 }

/** After how many looks it is asked whether the connection lives. */
const pingTicks = 10

/** @param everyMs how often it is looked without a notification. */
export function wake(database: Database, everyMs: number): Wake {
  const looking = new Map<string, Set<() => void>>()
  let session: Session | undefined
  let isListening = false
  let isClosed = false
  let failures = 0
  let every: ReturnType<typeof setTimeout> | undefined
  let retry: ReturnType<typeof setTimeout> | undefined
  let isAsked = false
  let ticks = 0
  /** Of several that were begun the last one counts, and none after a rest. */
  let attempts = 0

  const lookAll = () => {
    for (const all of looking.values()) for (const look of [...all]) look()
  }

  function heard(name: string): void {
    for (const look of [...(looking.get(name) ?? [])]) look()
  }

  function lost(): void {
    session?.end(true)
    session = undefined
    isListening = false
    if (isClosed || looking.size === 0) return
    const waitMs = Math.min(againMs.least * (1 << Math.min(failures++, 10)), againMs.most)
    clearTimeout(retry)
    retry = setTimeout(() => void listen(), waitMs)
  }

  /** Listens before it looks, so that nothing falls between. */
  async function listen(): Promise<void> {
    if (isListening || isClosed || looking.size === 0) return
    isListening = true
    const mine = ++attempts
    try {
      const next = await database.connect()
      if (mine !== attempts) return next.end(false)
      session = next
      await next.listen(channel, heard, () => session === next && lost())
      if (mine !== attempts) return next.end(true)
      failures = 0
      lookAll()
    } catch {
      if (mine === attempts) lost()
    }
  }

  /** A connection that died in silence would never say so. */
  async function ping(of: Session): Promise<void> {
    if (isAsked) return of === session ? lost() : undefined
    isAsked = true
    try {
      await of.ask({ name: 'meldkit_ping', text: 'SELECT 1' }, [])
    } catch {
      // Its end is told, too.
    }
    isAsked = false
  }

  function tick(): void {
    lookAll()
    if (session !== undefined && ++ticks % pingTicks === 0) void ping(session)
    every = setTimeout(tick, everyMs)
  }

  return {
    on(name, look) {
      if (isClosed) return () => {}
      const all = looking.get(name) ?? new Set()
      looking.set(name, all.add(look))
      every ??= setTimeout(tick, everyMs)
      void listen()
      return () => {
        if (!all.delete(look)) return
        if (all.size === 0) looking.delete(name)
        if (looking.size === 0) rest()
      }
    },
    close() {
      isClosed = true
      looking.clear()
      rest()
    },
  }

  /** Nobody waits for anything: the connection is given back, and the process may end. */
  function rest(): void {
    clearTimeout(retry)
    clearTimeout(every)
    every = undefined
    attempts++
    const last = session
    session = undefined
    isListening = false
    last?.end(true)
  }
}

/** Runs work one at a time, and once more when it was asked for meanwhile. */
export function again(work: () => Promise<void>): () => void {
  let isRunning = false
  let isAsked = false
  return function run(): void {
    isAsked = true
    if (isRunning) return
    isRunning = true
    void (async () => {
      while (isAsked) {
        isAsked = false
        await work()
      }
      isRunning = false
    })()
  }
}
