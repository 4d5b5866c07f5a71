/**
 * A hub that connects the stores of one process, and can simulate a slow, cut or lossy network.
 *
 * It does not copy bytes, so a sender must not modify a frame afterwards.
 */
import type { Transport, TransportHost } from '../../runtime/adapter'
import { backoffMs, later } from './backoff'
import { openPair, type Route } from './in-process-pair'

/** Options of `inProcessHub`. */
export interface InProcessOptions {
  /** The delivery time of a frame, in milliseconds. Default: 0, which delivers it in a microtask. */
  readonly delayMs?: number
  /** The first delay before a reconnect, in milliseconds. It grows, up to 100 times this value. Default: 10. */
  readonly reconnectMs?: number
}

/** A simulated network within one process. */
export interface InProcessHub {
  /** Returns a transport that connects to every peer with such a transport. Each participant needs a unique name. */
  readonly transport: (name: string) => Transport
  /** Returns a transport that accepts the clients of `name`, like `webSocketServer`. */
  readonly server: (name: string) => Transport
  /**
   * Returns a transport that connects only to one server, like `webSocket`. It reconnects when the server restarts.
   *
   * After a refusal with `retry: false`, it stays disconnected until `heal` is called.
   *
   * @example
   * ```ts
   * import { eventual, text } from 'meldkit'
   * import { open } from 'meldkit/store'
   * import { inProcessHub } from 'meldkit/transport/in-process'
   *
   * const [schema, hub] = [{ body: eventual(text()) }, inProcessHub()]
   * const server = await open(schema, { peers: [hub.server('server')] })
   * const alice = await open(schema, { peers: [hub.client('alice', 'server')] })
   * hub.cut('alice', 'server')
   * await Promise.all([alice.close(), server.close()])
   * ```
   */
  readonly client: (name: string, server: string) => Transport
  /** Sets the delivery time of later frames, in milliseconds. */
  readonly setDelay: (delayMs: number) => void
  /**
   * Disconnects two participants until `heal` is called.
   *
   * @example
   * ```ts
   * import { inProcessHub } from 'meldkit/transport/in-process'
   *
   * const hub = inProcessHub()
   * hub.cut('alice', 'bob')
   * hub.heal('alice', 'bob')
   * ```
   */
  readonly cut: (a: string, b: string) => void
  /** Silently drops all frames between two participants until `heal` is called, like a dead router. */
  readonly stall: (a: string, b: string) => void
  /** Ends `cut` and `stall` for two participants. */
  readonly heal: (a: string, b: string) => void
}

/** A route with its connection and reconnect state. */
interface HubRoute extends Route {
  /** The client's running transport, if the route has a client. */
  client?: TransportHost | undefined
  /** True if the client was refused with `retry: false`. */
  isFinal?: boolean
  /** Undefined while there is no connection. */
  close?: ((reason: string) => void) | undefined
  failures: number
  timer?: ReturnType<typeof setTimeout>
}

/**
 * Creates a hub that connects stores in one process, for tests and examples.
 *
 * @example
 * ```ts
 * import { eventual, text } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { inProcessHub } from 'meldkit/transport/in-process'
 *
 * const [schema, hub] = [{ body: eventual(text()) }, inProcessHub()]
 * const alice = await open(schema, { peers: [hub.transport('alice')] })
 * const bob = await open(schema, { peers: [hub.transport('bob')] })
 * await Promise.all([alice.close(), bob.close()])
 * ```
 *
 * @see docs/transports.md#in-one-process
 */
export function inProcessHub({ delayMs = 0, reconnectMs = 10 }: InProcessOptions = {}): InProcessHub {
  const hosts = new Map<string, TransportHost>()
  const servers = new Map<string, TransportHost>()
  const routes = new Map<string, HubRoute>()
  const delay = { ms: delayMs }
  const backoff = { firstMs: reconnectMs, mostMs: 100 * reconnectMs }

  function routeOf(a: string, b: string, hasServer = false): HubRoute {
    const names = hasServer || a < b ? ([a, b] as const) : ([b, a] as const)
    const key = JSON.stringify([names, hasServer])
    const route = routes.get(key) ?? { names, hasServer, state: 'whole', failures: 0 }
    routes.set(key, route)
    return route
  }

  /** Two participants can be connected as peers, or with either one as the server. */
  const routesBetween = (a: string, b: string) => [routeOf(a, b), routeOf(a, b, true), routeOf(b, a, true)]
  const routesTo = (server: string) =>
    [...routes.values()].filter(route => route.hasServer && route.names[0] === server)

  function connect(route: HubRoute): void {
    const [a, b] = route.hasServer
      ? [servers.get(route.names[0]), route.client]
      : route.names.map(name => hosts.get(name))
    if (a === undefined || b === undefined || route.state === 'cut' || route.close !== undefined || route.isFinal)
      return
    route.close = openPair(route, [a, b], delay, code => {
      route.close = undefined
      route.isFinal = code === 'final' && route.client === b
      route.failures++
      route.timer = later(() => connect(route), backoffMs(route.failures, a.random(), backoff))
    })
  }

  /** Connects a transport that has just started. It replaces an earlier one of its name, which may have crashed. */
  function restart(route: HubRoute): void {
    route.failures = 0
    clearTimeout(route.timer)
    route.close?.('closed')
    connect(route)
  }

  return {
    server: name => ({
      label: `in-process ${name}`,
      role: 'server',
      async start(host) {
        servers.set(name, host)
        routesTo(name).forEach(restart)
        return async () => {
          if (servers.get(name) !== host) return
          servers.delete(name)
          for (const route of routesTo(name)) route.close?.('closed')
        }
      },
    }),
    client: (name, server) => ({
      label: `in-process ${name}`,
      role: 'client',
      hasFailed: () => !servers.has(server) || routeOf(server, name, true).state === 'cut',
      async start(host) {
        const route = routeOf(server, name, true)
        route.client = host
        route.isFinal = false
        restart(route)
        return async () => {
          if (route.client !== host) return
          route.client = undefined
          route.close?.('closed')
        }
      },
    }),
    transport: name => ({
      label: `in-process ${name}`,
      async start(host) {
        hosts.set(name, host)
        for (const other of hosts.keys()) if (other !== name) connect(routeOf(name, other))
        return async () => {
          hosts.delete(name)
          for (const route of routes.values()) {
            if (route.hasServer || !route.names.includes(name)) continue
            clearTimeout(route.timer)
            route.close?.('closed')
          }
        }
      },
    }),
    setDelay(ms) {
      delay.ms = ms
    },
    cut(a, b) {
      for (const route of routesBetween(a, b)) {
        route.state = 'cut'
        route.close?.('cut')
      }
    },
    stall(a, b) {
      for (const route of routesBetween(a, b)) route.state = 'stalled'
    },
    heal(a, b) {
      for (const route of routesBetween(a, b)) {
        route.state = 'whole'
        route.isFinal = false
        route.failures = 0
        clearTimeout(route.timer)
        connect(route)
      }
    },
  }
}
