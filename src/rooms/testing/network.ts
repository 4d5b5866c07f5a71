/** The network of a test: connections from clients to a room server, without sockets. */

import type { IncomingHttpHeaders } from 'node:http'
import { backoffMs } from '../../adapters/transport/backoff'
import { openPair, type Route } from '../../adapters/transport/in-process-pair'
import type { Connection, Transport, TransportHost } from '../../store/adapter'
import type { Entrance } from '../entrance'
import { checkRoomName } from '../names'
import { ignore } from '../scheduling'
import { type Lobby, type Visit, visit } from '../visit'
import type { Time } from './time'

/** The clients of one server, which may restart. */
export interface Network {
  /** Returns the listener of a server, which is reachable until it closes. */
  readonly listen: (lobby: Lobby) => Entrance
  /** Connects all clients that are online and have no connection. */
  readonly dialAll: () => void
  /** Returns a transport to a room. Several stores may use it. */
  readonly transport: (room: string, headers?: IncomingHttpHeaders) => Transport
  readonly has: (transport: unknown) => transport is Transport
  /** Cuts or restores the connections of a transport. Without one, it applies to all, and to later ones too. */
  readonly setOnline: (isOnline: boolean, transport?: Transport) => void
}

/** A store that has started a transport. */
interface Dialer {
  readonly transport: Transport
  /** Connects now, if that is possible and needed. */
  readonly dial: () => void
  readonly cut: () => void
}

/** The pause after a connection that ended without a refusal. It is short, so `settle` includes the reconnect. */
const reconnectMs = 10
/** After so many failures in a row, a client backs off. */
const briefMax = 2

export function testNetwork({ clock, touch }: Time): Network {
  const online = new Map<unknown, boolean>()
  const dialers = new Set<Dialer>()
  let lobby: Lobby | undefined
  let [isNewOnline, ports] = [true, 0]
  const reached = (transport: Transport) => (online.get(transport) && !lobby?.isClosing ? lobby : undefined)

  function watched(connection: Connection, info: Connection['info'], label: string): Connection {
    const send = (frame: Uint8Array): void => {
      touch()
      connection.send(frame)
    }
    return { ...connection, info, label, send }
  }

  function start(transport: Transport, host: TransportHost, room: string, headers: IncomingHttpHeaders) {
    let open: { readonly route: Route; readonly close: (reason: string) => void } | undefined
    let cancelRetry = ignore
    let [failures, isFinal] = [0, false]

    function retry(isEnded: boolean): void {
      const isBrief = ++failures <= briefMax && isEnded
      touch()
      cancelRetry = clock.after(isBrief ? reconnectMs : backoffMs(failures, host.random(), {}), dial, false)
    }

    function dial(): void {
      const server = reached(transport)
      cancelRetry()
      if (server === undefined || open !== undefined || isFinal || !dialers.has(dialer)) return
      if (server.visits.size >= server.limits.connectionsMax) {
        retry(false)
        return
      }
      const address = `127.0.0.1:${++ports}`
      let visitor: Visit | undefined
      const route: Route = { names: [room, address], hasServer: true, state: 'whole' }
      const ends = [
        {
          connected: (end: Connection) => (visitor = visit(server, watched(end, { headers, address }, address), room)),
        },
        { connected: (end: Connection) => host.connected(watched(end, {}, transport.label)) },
      ] as const
      const close = openPair(route, ends, { ms: 0 }, code => {
        open = undefined
        isFinal = code === 'final'
        if (code === 'ended' && visitor?.isAccepted?.()) failures = 0
        if (!isFinal && dialers.has(dialer)) retry(code === 'ended')
      })
      open = { route, close }
    }

    const dialer: Dialer = {
      transport,
      dial,
      cut() {
        isFinal = false
        // Frames in flight are lost.
        if (open) open.route.state = 'stalled'
        open?.close('the connection was lost')
      },
    }
    dialers.add(dialer)
    dial()
    return async (): Promise<void> => {
      dialers.delete(dialer)
      cancelRetry()
      open?.close('closed')
    }
  }

  return {
    has: (transport): transport is Transport => online.has(transport),
    dialAll() {
      for (const { dial } of dialers) dial()
    },
    listen(given) {
      lobby = given
      return {
        address: () => undefined,
        url: () => '',
        listenApart: async () => '',
        async stop() {
          // The rooms have closed their connections. This ends those that still wait for `authorize`.
          for (const each of [...given.visits]) each.reauthorize({})
        },
      }
    },
    transport(room, given = {}) {
      checkRoomName(room)
      // Node lowercases header names too.
      const headers = Object.fromEntries(Object.entries(given).map(([name, value]) => [name.toLowerCase(), value]))
      const transport: Transport = {
        label: `test room ${room}`,
        role: 'client',
        hasFailed: () => reached(transport) === undefined,
        start: async host => start(transport, host, room, headers),
      }
      online.set(transport, isNewOnline)
      return transport
    },
    setOnline(isOnline, only) {
      if (only === undefined) isNewOnline = isOnline
      for (const transport of only ? [only] : online.keys()) online.set(transport, isOnline)
      for (const { transport, dial, cut } of dialers) if (transport === (only ?? transport)) (isOnline ? dial : cut)()
    },
  }
}
