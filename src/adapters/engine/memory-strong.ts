import type { EngineEntry, EngineSwap, EngineWrite, StrongEngine } from '../../store/engine-adapter'
import { type Net, wayOver } from './memory-connection'
import { absent, callAll, changeReporter, conflict, oversizedValue, swapped } from './requests'

/** The keys that all strong clients share. */
export interface StrongServer {
  readonly entries: Map<string, EngineEntry>
  revision: number
  /** Listeners for writes. */
  readonly watchers: Set<() => void>
}

const valueBytesMax = 16 * 1024 * 1024

export function strongClient(server: StrongServer, net: Net): StrongEngine {
  const { read, write, subscribe, close } = wayOver(net)
  const entryOf = (key: string): EngineEntry => server.entries.get(key) ?? { key, value: undefined, revision: absent }

  function swap(writes: readonly EngineWrite[]): EngineSwap {
    if (writes.some(({ key, revision }) => entryOf(key).revision !== revision)) return conflict()
    const entries = writes.map(write => ({ ...write, revision: `${++server.revision}` }))
    for (const entry of entries) server.entries.set(entry.key, entry)
    callAll(server.watchers)
    return swapped(entries.map(copyOf))
  }

  return {
    capability: 'strong',
    label: 'memory',
    isTransactional: true,
    valueBytesMax,
    read: (keys, deadline) => read(() => keys.map(entryOf).map(copyOf), deadline),
    async compareAndSet(writes, deadline) {
      const sent = writes.map(copyOf)
      return oversizedValue(sent, valueBytesMax) ?? write(() => swap(sent), deadline)
    },
    async watch(keys, changed) {
      const report = changeReporter(keys.map(entryOf), entry => changed(copyOf(entry)))
      // Changes during an outage are reported when it ends.
      const { isUp, end } = subscribe([server.watchers, net.changed], () => {
        for (const key of keys) if (isUp()) report(entryOf(key))
      })
      return end
    },
    close,
  }
}

/** Copies the value, so that callers cannot modify the server's bytes. */
function copyOf({ key, value, revision }: EngineEntry): EngineEntry {
  return { key, value: value?.slice(), revision }
}
