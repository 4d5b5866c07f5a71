/** An in-memory engine for application tests. It behaves like etcd, Redis or PostgreSQL, and can simulate faults. */

import { getOrAdd } from '../../core/base/objects'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type {
  CacheEngine,
  EngineDeadline,
  EngineEntry,
  EngineOutcome,
  EngineSwap,
  EngineWrite,
  RelayEngine,
  RelaySnapshot,
  StrongEngine,
} from '../../runtime/engine-adapter'
import {
  absent,
  asRead,
  brokenReason,
  callAll,
  changeReporter,
  closedReason,
  conflict,
  connectionReporter,
  lateReason,
  oversizedMessage,
  oversizedValue,
  pendingRequests,
  sleep,
  swapped,
  uncertain,
  valueIfOk,
} from './requests'

// The simulated connection between a client and the in-memory server.
//
// It reproduces the faults of a real network: latency, an unreachable server, a break before or after the request
// arrives, and a lost response.

/** While the network is `stalled`, requests arrive but responses do not. */
type NetworkState = 'whole' | 'cut' | 'stalled'

/** The network that all clients share. */
interface Net {
  state: NetworkState
  delayMs: number
  /** Listeners for changes of `state`. */
  readonly changed: Set<() => void>
}

/** One client's connection to the server. */
interface Connection {
  /** Runs a request without side effects, so the outcome is never `unknown`. */
  readonly read: <T>(run: () => T, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /** Runs a request with side effects. */
  readonly write: <T>(run: () => T, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
  /** Calls `listener` half a round trip after each event of the sources, until it ends or the connection closes. */
  readonly subscribe: <Args extends unknown[]>(
    sources: readonly Set<(...args: Args) => void>[],
    listener: (...args: Args) => void,
    accepts?: (...args: Args) => boolean,
  ) => Subscription<Args>
  readonly close: () => Promise<void>
}

interface Subscription<Args extends unknown[]> {
  /** Schedules a call of the listener, as an event does. */
  readonly wake: (...args: Args) => void
  /** Returns true while the subscription lasts and the network is up. */
  readonly isUp: () => boolean
  readonly end: () => void
}

const unreachableReason = 'The engine cannot be reached.'

function connectionOver(net: Net): Connection {
  const ends = new Set<() => void>()
  const { within, interrupt, isClosed, close } = pendingRequests(
    () => callAll(ends),
    ms => `No answer within ${ms} ms.`,
  )

  /** Waits half a round trip. Resolves to false if the connection broke meanwhile. */
  async function travel(): Promise<boolean> {
    await (net.delayMs === 0 ? undefined : sleep(net.delayMs / 2))
    return net.state !== 'cut' && !isClosed()
  }

  async function roundTrip<T>(run: () => T): Promise<EngineOutcome<T>> {
    if (!(await travel())) return uncertain(brokenReason)
    const response = run()
    if (!(await travel())) return uncertain(brokenReason)
    return net.state === 'stalled' ? new Promise(() => {}) : ok(response)
  }

  async function write<T>(run: () => T, { deadlineMs }: EngineDeadline): Promise<EngineOutcome<T>> {
    if (isClosed()) return failed(closedReason)
    if (net.state === 'cut') return failed(unreachableReason)
    if (deadlineMs <= 0) return failed(lateReason)
    const onChange = () => net.state === 'cut' && interrupt(brokenReason)
    net.changed.add(onChange)
    return within(deadlineMs, () => roundTrip(run), uncertain).finally(() => net.changed.delete(onChange))
  }

  return {
    write,
    read: (run, deadline) => write(run, deadline).then(asRead),
    subscribe(sources, listener, accepts = () => true) {
      const wake: typeof listener = (...args) =>
        accepts(...args) && setTimeout(() => ends.has(end) && listener(...args), net.delayMs / 2)
      const end = () => {
        ends.delete(end)
        for (const source of sources) source.delete(wake)
      }
      ends.add(end)
      for (const source of sources) source.add(wake)
      if (isClosed()) end()
      return { wake, end, isUp: () => ends.has(end) && net.state === 'whole' }
    },
    close,
  }
}

type CacheListener = (key: string, value: Uint8Array) => void

interface Slot {
  readonly value: Uint8Array
  readonly untilMs: number
}

const cachedBytesMax = 1024 * 1024

/** `slots` and `listeners` belong to the server, so all clients share them. */
function cacheClient(slots: Map<string, Slot>, listeners: Set<CacheListener>, net: Net): CacheEngine {
  const { read, write, subscribe, close } = connectionOver(net)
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
        const value = new Uint8Array(change(copyAt(key)))
        if (value.length > cachedBytesMax) return
        slots.set(key, { value, untilMs: performance.now() + expireMs })
        callAll(listeners, key, value)
      }, deadline)
    },
    async listen(keys, changed) {
      const { isUp, end } = subscribe(
        [listeners],
        (key, value) => {
          if (isUp()) changed(key, new Uint8Array(value))
        },
        key => keys.includes(key),
      )
      return end
    },
    close,
  }
}

/** The keys that all strong clients share. */
interface StrongServer {
  readonly entries: Map<string, EngineEntry>
  revision: number
  /** Listeners for writes. */
  readonly watchers: Set<() => void>
}

const valueBytesMax = 16 * 1024 * 1024

function strongClient(server: StrongServer, net: Net): StrongEngine {
  const { read, write, subscribe, close } = connectionOver(net)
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
  return { key, value: value && new Uint8Array(value), revision }
}

/** One stream. Positions are numbers from 1. */
interface Stream {
  readonly messages: Uint8Array[]
  /** How many messages were dropped from the beginning. */
  dropped: number
  snapshot?: RelaySnapshot
  readonly followers: Set<() => void>
}

/** The streams that all relay clients share, by name. */
type RelayServer = Map<string, Stream>

const messageBytesMax = 1024 * 1024

function relayClient(server: RelayServer, net: Net): RelayEngine {
  const { read, write, subscribe, close } = connectionOver(net)
  const streamOf = (name: string): Stream =>
    getOrAdd(server, name, () => ({ messages: [], dropped: 0, followers: new Set() }))

  function endOf(name: string): string | undefined {
    const stream = server.get(name)
    return stream?.messages.length ? `${lengthOf(stream)}` : undefined
  }

  return {
    capability: 'relay',
    label: 'memory',
    messageBytesMax,
    async publish(name, message, deadline) {
      const sent = new Uint8Array(message)
      return oversizedMessage(sent, messageBytesMax) ?? write(() => append(streamOf(name), sent), deadline)
    },
    async follow(name, after, listener) {
      const stream = streamOf(name)
      const report = connectionReporter(listener)
      let last = Number(after ?? 0)
      let isDelivering = false
      const { wake, isUp, end } = subscribe([stream.followers, net.changed], async () => {
        report(isUp() ? ok(last) : failed(unreachableReason))
        if (isDelivering) return
        isDelivering = true
        while (isUp()) {
          const isLost = server.get(name) !== stream
          if (!isLost && last === lengthOf(stream)) break
          const message = stream.messages[last - stream.dropped]
          if (isLost || !message) {
            end()
            listener.gap()
          } else await listener.message(new Uint8Array(message), `${++last}`)
        }
        isDelivering = false
      })
      wake()
      return end
    },
    async saveSnapshot(name, snapshot, deadline) {
      const sent = copyOfSnapshot(snapshot)
      return write(() => save(streamOf(name), sent), deadline)
    },
    loadSnapshot: (name, deadline) =>
      read(() => {
        const { snapshot } = streamOf(name)
        return snapshot && copyOfSnapshot(snapshot)
      }, deadline),
    inspector: {
      async check(deadline) {
        const outcome = await read(() => [], deadline)
        return outcome.kind === 'ok' ? outcome : uncertain(outcome.reason)
      },
      streams: (prefix, deadline) =>
        read(() => [...server.keys()].filter(name => name.startsWith(prefix) && endOf(name)), deadline),
      end: (name, deadline) => read(() => endOf(name), deadline),
    },
    close,
  }
}

const lengthOf = (stream: Stream): number => stream.dropped + stream.messages.length

const copyOfSnapshot = ({ bytes, upTo }: RelaySnapshot): RelaySnapshot => ({ bytes: new Uint8Array(bytes), upTo })

function append(stream: Stream, message: Uint8Array): string {
  stream.messages.push(message)
  callAll(stream.followers)
  return `${lengthOf(stream)}`
}

/** Keeps the messages since the previous snapshot, because a follower may still be reading them. */
function save(stream: Stream, snapshot: RelaySnapshot): void {
  const before = Number(stream.snapshot?.upTo ?? 0)
  if (Number(snapshot.upTo) <= before) return
  stream.snapshot = snapshot
  stream.messages.splice(0, before - stream.dropped)
  stream.dropped = before
}

/** Options of `memoryEngine`. */
export interface MemoryEngineOptions {
  /** The round-trip time in milliseconds. Default: 0. */
  readonly delayMs?: number
}

/** A simulated server, with controls for its network. */
export interface MemoryEngine {
  /**
   * Creates a client for `strong` data. Each store needs its own.
   *
   * @example
   * ```ts
   * import { memoryEngine } from 'meldkit/engine/memory'
   *
   * const server = memoryEngine()
   * const options = { engine: { strong: server.strong(), relay: server.relay(), cache: server.cache() } }
   * ```
   */
  readonly strong: () => StrongEngine
  /** Creates a client for `eventual` and `causal` data. Each store needs its own. */
  readonly relay: () => RelayEngine
  /** Creates a client for `weak` data. Each store needs its own. */
  readonly cache: () => CacheEngine
  /** Sets the round-trip time of later requests, in milliseconds. */
  readonly setDelay: (delayMs: number) => void
  /**
   * Breaks all connections and blocks new ones until `heal` is called.
   *
   * @example
   * ```ts
   * import { memoryEngine } from 'meldkit/engine/memory'
   *
   * const server = memoryEngine()
   * server.cut()
   * const read = await server.strong().read(['stock'], { deadlineMs: 10 })
   * read.kind // => 'failed'
   * ```
   */
  readonly cut: () => void
  /** Applies requests but drops their responses until `heal` is called. Use it to test `unknown` outcomes. */
  readonly stall: () => void
  /** Ends `cut` and `stall`. */
  readonly heal: () => void
  /** Deletes all data, like the restart of a server without a disk. */
  readonly lose: () => void
}

// Values and messages are stored once, and copied on every read and write.
/**
 * Creates an in-memory engine for tests. Its data is lost when the process ends.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { memoryEngine } from 'meldkit/engine/memory'
 * import { open } from 'meldkit/store'
 *
 * const shop = await open({ stock: strong(register(10)) }, { engine: { strong: memoryEngine().strong() } })
 * const sold = await shop.stock.update(stock => stock - 1)
 * sold.kind === 'ok' && sold.value // => 9
 * await shop.close()
 * ```
 *
 * @see docs/engines.md
 */
export function memoryEngine({ delayMs = 0 }: MemoryEngineOptions = {}): MemoryEngine {
  const net: Net = { state: 'whole', delayMs, changed: new Set() }
  const strong: StrongServer = { entries: new Map(), revision: 0, watchers: new Set() }
  const relay: RelayServer = new Map()
  const cache = new Map<string, Slot>()
  const cacheListeners = new Set<CacheListener>()
  const switchTo = (state: NetworkState) => () => {
    net.state = state
    callAll(net.changed)
  }
  return {
    strong: () => strongClient(strong, net),
    relay: () => relayClient(relay, net),
    cache: () => cacheClient(cache, cacheListeners, net),
    setDelay(ms) {
      net.delayMs = ms
    },
    cut: switchTo('cut'),
    stall: switchTo('stalled'),
    heal: switchTo('whole'),
    lose() {
      for (const stream of relay.values()) callAll(stream.followers)
      for (const data of [strong.entries, relay, cache]) data.clear()
    },
  }
}
