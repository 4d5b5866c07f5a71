/** The network of a test: connections from clients to a room server, without sockets. */

import type { IncomingHttpHeaders } from 'node:http'
import { backoffMs } from '../../adapters/transport/backoff'
import { openPair, type Route } from '../../adapters/transport/in-process-pair'
import type { Connection, Transport, TransportHost } from '../../runtime/adapter'
import type { Entrance } from '../entrance'
import { checkRoomName } from '../names'
import { ignore } from '../scheduling'
import { type Lobby, type Visit, visit } from '../visit'
import { type Bandwidth, newThrottle, type Throttle } from './throttle'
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
  /** Sets the speed of the current and later connections of a transport. Without one, it applies to all. */
  readonly setBandwidth: (bandwidth: Bandwidth, transport?: Transport) => void
  /** Returns true while a throttled connection has bytes in flight. */
  readonly isBusy: () => boolean
}

/** A store that has started a transport. */
interface Dialer {
  readonly transport: Transport
  /** Connects now, if that is possible and needed. */
  readonly dial: () => void
  readonly cut: () => void
  /** The two directions of its latest connection. */
  readonly throttles: Map<keyof Bandwidth, Throttle>
}

/** The pause after a connection that ended without a refusal. It is short, so `settle` includes the reconnect. */
const reconnectMs = 10
/** After so many failures in a row, a client backs off. */
const briefMax = 2

export function testNetwork(time: Time): Network {
  const { clock, touch } = time
  const bandwidths = new Map<unknown, Bandwidth>()
  const online = new Map<unknown, boolean>()
  const dialers = new Set<Dialer>()
  let lobby: Lobby | undefined
  let isNewOnline = true
  let ports = 0
  const reached = (transport: Transport) => (online.get(transport) && !lobby?.isClosing ? lobby : undefined)

  function throttled(connection: Connection, { transport, throttles }: Dialer, direction: keyof Bandwidth): Connection {
    const throttle = newThrottle(time, connection.send)
    throttle.setSpeed(bandwidths.get(transport)?.[direction])
    throttles.set(direction, throttle)
    const send = (frame: Uint8Array): void => {
      touch()
      throttle.send(frame)
    }
    return { ...connection, send, bufferedBytes: () => throttle.waitingBytes() + connection.bufferedBytes() }
  }

  function start(transport: Transport, host: TransportHost, room: string, headers: IncomingHttpHeaders) {
    let open: { readonly route: Route; readonly close: (reason: string) => void } | undefined
    let cancelRetry = ignore
    let failures = 0
    let isFinal = false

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
          connected: (end: Connection) =>
            (visitor = visit(
              server,
              { ...throttled(end, dialer, 'down'), info: { headers, address }, label: address },
              room,
            )),
        },
        {
          connected: (end: Connection) =>
            host.connected({ ...throttled(end, dialer, 'up'), info: {}, label: transport.label }),
        },
      ] as const
      const close = openPair(route, ends, { ms: 0 }, code => {
        open = undefined
        for (const throttle of dialer.throttles.values()) throttle.clear()
        isFinal = code === 'final'
        if (code === 'ended' && visitor?.isAccepted?.()) failures = 0
        if (!isFinal && dialers.has(dialer)) retry(code === 'ended')
      })
      open = { route, close }
    }

    const dialer: Dialer = {
      transport,
      dial,
      throttles: new Map(),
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
    isBusy: () => [...dialers].some(({ throttles }) => [...throttles.values()].some(each => each.waitingBytes() > 0)),
    setBandwidth(bandwidth, only) {
      for (const transport of only ? [only] : online.keys()) bandwidths.set(transport, bandwidth)
      for (const { transport, throttles } of dialers)
        for (const [direction, throttle] of throttles) throttle.setSpeed(bandwidths.get(transport)?.[direction])
    },
    setOnline(isOnline, only) {
      if (only === undefined) isNewOnline = isOnline
      for (const transport of only ? [only] : online.keys()) online.set(transport, isOnline)
      for (const { transport, dial, cut } of dialers) if (transport === (only ?? transport)) (isOnline ? dial : cut)()
    },
  }
}
