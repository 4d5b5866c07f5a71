/** The in-memory cache engine. */
import type { CacheEngine } from '../../store/engine-adapter'
import { type Net, wayOver } from './memory-connection'

interface Slot {
  readonly value: Uint8Array
  readonly untilMs: number
}

/** The expiring values that all cache clients share. */
export interface CacheServer {
  readonly slots: Map<string, Slot>
  readonly listeners: Set<(key: string, value: Uint8Array) => void>
}

const valueBytesMax = 1024 * 1024

export function cacheClient({ slots, listeners }: CacheServer, net: Net, label: string): CacheEngine {
  const way = wayOver(net)
  const ends = new Set<() => void>()
  const now = (key: string): Uint8Array | undefined => {
    const slot = slots.get(key)
    if (slot === undefined || slot.untilMs > performance.now()) return slot?.value
    slots.delete(key)
    return undefined
  }
  return {
    capability: 'cache',
    label,
    valueBytesMax,
    async get(key, deadline) {
      const outcome = await way.read(() => now(key)?.slice(), deadline)
      return outcome.kind === 'ok' ? outcome.value : undefined
    },
    async update(key, change, expireMs, deadline) {
      await way.write(() => {
        const value = change(now(key)?.slice()).slice()
        if (value.length > valueBytesMax) return
        slots.set(key, { value, untilMs: performance.now() + expireMs })
        for (const told of [...listeners]) told(key, value)
      }, deadline)
    },
    async listen(keys, changed) {
      const told = (key: string, value: Uint8Array) => {
        if (!keys.includes(key)) return
        setTimeout(() => {
          if (way.isOpen() && listeners.has(told) && net.state === 'whole') changed(key, value.slice())
        }, net.delayMs / 2)
      }
      const end = () => void listeners.delete(told)
      listeners.add(told)
      ends.add(end)
      return end
    },
    async close() {
      way.close()
      for (const end of ends) end()
    },
  }
}
