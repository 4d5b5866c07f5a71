/** Watches registers on several Redis servers. */
import { type RedisAddress, redisLink } from './redis-link'
import { newsChannel } from './redis-member'
import type { RedisRegisters, Versioned } from './redis-register'

export interface WatchParts {
  readonly addresses: readonly RedisAddress[]
  readonly registers: RedisRegisters
  readonly isClosed: () => boolean
}

/** The polling interval without notifications, and the delay while no majority agrees. */
const [quietMs, soonMs] = [1000, 5]
const deadline = { deadlineMs: 3000 }

/**
 * Calls `changed` with each newer version that a majority has, in order. Resolves after the first read, even if that
 * failed.
 *
 * Members publish each key that they accept. Those messages are lost with a connection, so this also polls.
 */
export async function watchRegisters(
  { addresses, registers, isClosed }: WatchParts,
  keys: readonly string[],
  changed: (key: string, versioned: Versioned) => void,
): Promise<() => void> {
  const links = addresses.map(address => redisLink(address))
  const known = new Map<string, number>()
  const due = new Set<string>(keys)
  let isOver = false
  let wake = () => {}

  for (const link of links) {
    link.hear((_, message) => {
      const key = message.toString()
      if (!keys.includes(key)) return
      due.add(key)
      wake()
    })
    link.watch(isConnected => {
      if (isConnected) void link.read(['subscribe', newsChannel], deadline)
    })
  }

  /** Resolves to true if the newest version was read. */
  async function look(key: string, isFirst: boolean): Promise<boolean> {
    const seen = (await registers.look(key, deadline)) ?? (isFirst ? undefined : await settled(key))
    if (seen === undefined || isOver || isClosed()) return seen !== undefined
    const before = known.get(key)
    if (before !== undefined && seen.version <= before) return true
    known.set(key, seen.version)
    if (!isFirst) changed(key, seen)
    return true
  }

  /** Waits briefly for a write in progress, and then completes it with a Paxos round. */
  async function settled(key: string): Promise<Versioned | undefined> {
    for (let looks = 1; looks <= 4; looks++) {
      await links[0]?.pause(soonMs * looks)
      const seen = await registers.look(key, deadline)
      if (seen !== undefined || isOver || isClosed()) return seen
    }
    const outcome = await registers.read(key, deadline)
    return outcome.kind === 'ok' ? outcome.value : undefined
  }

  async function goOn(): Promise<void> {
    while (!isOver && !isClosed()) {
      const now = [...due]
      due.clear()
      const isKnown = await Promise.all(now.map(key => look(key, false)))
      for (const [at, key] of now.entries()) if (!isKnown[at]) due.add(key)
      if (due.size > 0 && isKnown.every(is => is)) continue
      await new Promise<void>(resolve => {
        wake = resolve
        void links[0]?.pause(quietMs).then(resolve)
      })
      // Without a notification, poll all keys.
      if (due.size === 0) for (const key of keys) due.add(key)
    }
  }

  await Promise.all(keys.map(key => look(key, true)))
  void goOn()
  return () => {
    isOver = true
    for (const link of links) link.close()
    wake()
  }
}
