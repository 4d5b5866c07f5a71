/** The in-memory cache engine. */
import type { CacheEngine } from '../../store/engine-adapter'
import { type Net, wayOver } from './memory-connection'
import { callAll, valueIfOk } from './requests'

export type CacheListener = (key: string, value: Uint8Array) => void

export interface Slot {
  readonly value: Uint8Array
  readonly untilMs: number
}

const cachedBytesMax = 1024 * 1024

/** `slots` and `listeners` belong to the server, so all clients share them. */
export function cacheClient(slots: Map<string, Slot>, listeners: Set<CacheListener>, net: Net): CacheEngine {
  const { read, write, subscribe, close } = wayOver(net)
  const copyAt = (key: string): Uint8Array | undefined => {
    const slot = slots.get(key)
    if (slot === undefined || slot.untilMs > performance.now()) return slot?.value.slice()
    slots.delete(key)
    return undefined
  }
  return {
    capability: 'cache',
    label: 'memory',
    valueBytesMax: cachedBytesMax,
    get: (key, deadline) => read(() => copyAt(key), deadline).then(valueIfOk),
    async update(key, change, expireMs, deadline) {
      await write(() => {
        const value = change(copyAt(key)).slice()
        if (value.length > cachedBytesMax) return
        slots.set(key, { value, untilMs: performance.now() + expireMs })
        callAll(listeners, key, value)
      }, deadline)
    },
    async listen(keys, changed) {
      const { isUp, end } = subscribe([listeners], (key, value) => {
        if (keys.includes(key) && isUp()) changed(key, value.slice())
      })
      return end
    },
    close,
  }
}
