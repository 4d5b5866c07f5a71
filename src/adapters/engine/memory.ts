/** An in-memory engine for application tests. It behaves like etcd, Redis or PostgreSQL, and can simulate faults. */
import type { CacheEngine, RelayEngine, StrongEngine } from '../../store/engine-adapter'
import type { CacheListener, Slot } from './memory-cache'
import { cacheClient } from './memory-cache'
import type { Net, WayState } from './memory-connection'
import { type RelayServer, relayClient } from './memory-relay'
import { type StrongServer, strongClient } from './memory-strong'
import { callAll } from './requests'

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
  const become = (state: WayState) => () => {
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
    cut: become('cut'),
    stall: become('stalled'),
    heal: become('whole'),
    lose() {
      for (const stream of relay.values()) callAll(stream.followers)
      for (const data of [strong.entries, relay, cache]) data.clear()
    },
  }
}
