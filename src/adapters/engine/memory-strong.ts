/** The in-memory strong engine. */
import { failed } from '../../core/base/outcome'
import type { EngineEntry, EngineSwap, EngineWrite, StrongEngine } from '../../store/engine-adapter'
import { type Net, wayOver } from './memory-connection'

/** The keys that all strong clients share. */
export interface StrongServer {
  readonly entries: Map<string, EngineEntry>
  revision: number
  /** Listeners for writes. */
  readonly watchers: Set<() => void>
}

const valueBytesMax = 16 * 1024 * 1024

export function strongClient(server: StrongServer, net: Net, label: string): StrongEngine {
  const way = wayOver(net)
  const ends = new Set<() => void>()
  return {
    capability: 'strong',
    label,
    isTransactional: true,
    valueBytesMax,
    read: (keys, deadline) => way.read(() => keys.map(key => copyOf(entryOf(server, key))), deadline),
    async compareAndSet(writes, deadline) {
      const large = writes.find(({ value }) => value !== undefined && value.length > valueBytesMax)
      if (large !== undefined)
        return failed(`A value has at most ${valueBytesMax} bytes, got ${large.value?.length} for ${large.key}.`)
      const sent = writes.map(write => ({ ...write, value: write.value?.slice() }))
      return way.write(() => swap(server, sent), deadline)
    },
    async watch(keys, changed) {
      const end = watch(server, net, keys, entry => way.isOpen() && changed(entry))
      ends.add(end)
      return end
    },
    async close() {
      way.close()
      for (const end of ends) end()
    },
  }
}

function entryOf({ entries }: StrongServer, key: string): EngineEntry {
  return entries.get(key) ?? { key, value: undefined, revision: '0' }
}

/** Copies the value, so that callers cannot modify the server's bytes. */
function copyOf({ key, value, revision }: EngineEntry): EngineEntry {
  return { key, value: value?.slice(), revision }
}

function swap(server: StrongServer, writes: readonly EngineWrite[]): EngineSwap {
  if (writes.some(({ key, revision }) => entryOf(server, key).revision !== revision)) return { kind: 'changed' }
  const entries = writes.map(({ key, value }): EngineEntry => ({ key, value, revision: `${++server.revision}` }))
  for (const entry of entries) server.entries.set(entry.key, entry)
  for (const told of [...server.watchers]) told()
  return { kind: 'swapped', entries: entries.map(copyOf) }
}

/** Reports each key whose revision changed. Changes during an outage are reported when it ends. */
function watch(server: StrongServer, net: Net, keys: readonly string[], changed: (entry: EngineEntry) => void) {
  const told = new Map(keys.map(key => [key, entryOf(server, key).revision]))
  let isOver = false
  const tell = () => {
    for (const key of keys) {
      const entry = entryOf(server, key)
      if (isOver || net.state !== 'whole' || told.get(key) === entry.revision) continue
      told.set(key, entry.revision)
      changed(copyOf(entry))
    }
  }
  const later = () => void setTimeout(tell, net.delayMs / 2)
  server.watchers.add(later)
  net.changed.add(later)
  return () => {
    isOver = true
    server.watchers.delete(later)
    net.changed.delete(later)
  }
}
