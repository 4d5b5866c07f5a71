/**
 * An engine in memory, for tests of applications: it does what etcd, Redis or PostgreSQL do, and breaks when it is told to.
 *
 * Nothing outlives the process, and nothing leaves it. For data that matter, take a real one.
 */
import type { CacheEngine, RelayEngine, StrongEngine } from '../../store/engine-adapter'
import { type CacheServer, cacheClient } from './memory-cache'
import type { Net, WayState } from './memory-connection'
import { loseStream, type RelayServer, relayClient } from './memory-relay'
import { type StrongServer, strongClient } from './memory-strong'

/** How the network is at first. */
export interface MemoryEngineOptions {
  /** How long a request and its answer take together; 0 if left out. */
  readonly delayMs?: number
}

/** A server that is only played, and the network to it. */
export interface MemoryEngine {
  /** A new client for `strong` data; each store needs one of its own. */
  readonly strong: () => StrongEngine
  /** A new client for `eventual` and `causal` data. */
  readonly relay: () => RelayEngine
  /** A new client for `weak` data. */
  readonly cache: () => CacheEngine
  /** How long a request and its answer take together from now on. */
  readonly setDelay: (delayMs: number) => void
  /** Breaks all connections, and lets none come, until `heal`. */
  readonly cut: () => void
  /** Requests are carried out from now on, but their answers are lost, until `heal`. */
  readonly stall: () => void
  readonly heal: () => void
  /** Forgets everything, as a server without a disk does when it starts again. */
  readonly lose: () => void
}

/**
 * Makes an engine in memory.
 *
 * Cost: all values and messages are in memory once, and copied on the way in and out.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { memoryEngine } from 'meldkit/engine/memory'
 * import { open } from 'meldkit/store'
 *
 * const engine = memoryEngine()
 * const schema = { stock: strong(register(10)) }
 * const shop = await open(schema, { replica: 'till-1', engine: { strong: engine.strong() } })
 * const sellOne = (left: number) => {
 *   if (left === 0) throw new Error('sold out')
 *   return left - 1
 * }
 * const sold = await shop.stock.update(sellOne)
 * sold.kind === 'ok' && sold.value // => 9
 * await shop.close()
 * ```
 */
export function memoryEngine({ delayMs = 0 }: MemoryEngineOptions = {}): MemoryEngine {
  const net: Net = { state: 'whole', delayMs, changed: new Set() }
  const strong: StrongServer = { entries: new Map(), revision: 0, watchers: new Set() }
  const relay: RelayServer = new Map()
  const cache: CacheServer = { slots: new Map(), listeners: new Set() }
  const become = (state: WayState) => () => {
    net.state = state
    for (const told of [...net.changed]) told()
  }
  return {
    strong: () => strongClient(strong, net, 'memory'),
    relay: () => relayClient(relay, net, 'memory'),
    cache: () => cacheClient(cache, net, 'memory'),
    setDelay(ms) {
      net.delayMs = ms
    },
    cut: become('cut'),
    stall: become('stalled'),
    heal: become('whole'),
    lose() {
      strong.entries.clear()
      cache.slots.clear()
      for (const stream of relay.values()) loseStream(stream)
    },
  }
}
