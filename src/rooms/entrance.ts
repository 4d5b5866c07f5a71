/**
 * The WebSocket listener of a room server. It finds the room in each URL, and distinguishes clients from forwarded
 * connections.
 */

import type { IncomingHttpHeaders, IncomingMessage, Server } from 'node:http'
import { networkInterfaces } from 'node:os'
import { datagramProtocol } from '../adapters/transport/signals'
import { subprotocol } from '../adapters/transport/websocket'
import { type WebSocketServerTransport, webSocketListener } from '../adapters/transport/websocket-listener'
import type { Connection, ConnectionHandlers, TransportHost } from '../runtime/adapter'
import type { Plan } from '../runtime/plan'
import { systemRandom } from '../runtime/platform'
import { acceptTunnel } from './cluster/datagram-tunnel'
import { type Forwarded, forwardedIn, later } from './cluster/forward'
import { checkArgument } from './errors'
import { isRoomName, roomNameForm } from './names'
import type { RoomServerOptions } from './options'
import { forwardedTicket, type Lobby, visit } from './visit'

export interface Entrance extends Pick<WebSocketServerTransport, 'address'> {
  /** Returns the URL at which other processes reach the rooms of this one. */
  readonly url: () => string
  /** Listens on a port of its own for other processes, since workers share the first one. Resolves to its URL. */
  readonly listenApart: () => Promise<string>
  /** Ends all connections. */
  readonly stop: () => Promise<void>
}

/** @param screenForwarded returns the status that refuses a forwarded request. */
export async function openEntrance(
  { path: given = '', ...options }: RoomServerOptions,
  lobby: Lobby,
  plan: Plan,
  screenForwarded: (room: string, request: Forwarded) => number | undefined,
): Promise<Entrance> {
  const path = given.replace(/\/+$/, '')
  const roomIn = (url = ''): string => (url.split('?', 1)[0] as string).slice(path.length + 1)

  function screen({ url, headers }: IncomingMessage, takesClients: boolean): number | 'trusted' | undefined {
    const forwarded = forwardedIn(headers, roomIn(url))
    if (forwarded !== undefined) return screenForwarded(roomIn(url), forwarded) ?? 'trusted'
    // Release 0.1 forwards with this header, and takes the room over after any other answer.
    if (lobby.isClosing || 'meldkit-room-key' in headers) return later
    // A browser hides the status of an upgrade, so our clients get the reason over the connection.
    const isOurs = isRoomName(roomIn(url)) || headers['sec-websocket-protocol']?.includes(subprotocol)
    return isOurs && takesClients ? undefined : 404
  }

  function connected(connection: Connection): ConnectionHandlers {
    const { url, headers } = connection.info as { url: string; headers: IncomingHttpHeaders }
    const room = roomIn(url)
    const forwarded = forwardedIn(headers, room)
    const ticket = forwarded && forwardedTicket(forwarded.ticket(), plan, options.actions)
    const enter = (): ConnectionHandlers => visit(lobby, connection, room, ticket)
    if (ticket !== undefined) return ticket.hasDatagrams ? acceptTunnel(connection, enter) : enter()
    const datagrams = headers['sec-websocket-protocol']?.includes(datagramProtocol) ? options.datagrams : undefined
    if (isRoomName(room)) return datagrams?.accept(connection, { ...host, connected: enter }) ?? enter()
    lobby.refused(room.slice(0, 200), roomNameForm, 'invalid')
    connection.close(roomNameForm, 'final')
    return { frame() {}, closed() {} }
  }

  const { frameBytesMax, connectionsMax } = lobby.limits
  const common = { connectionsMax, ...(path && { path }) }
  const isGuarded = options.authorize !== undefined
  const host: TransportHost = { frameBytesMax, connected, isGuarded, onError: lobby.onError, random: systemRandom() }
  const listener = webSocketListener({ ...common, ...options }, { screen: request => screen(request, true) })
  const stops = [listener.start(host)]
  await stops[0]
  const bound = (): Bound => boundOf(listener, options.server as Server)
  let apart: Promise<string> | undefined

  async function listenApart(): Promise<string> {
    checkArgument(
      !options.address?.startsWith('wss:') && !lobby.isClosing,
      () => `several processes answer at ${options.address}. Give each its own address.`,
    )
    const where = { ...common, port: 0, host: bound().host }
    const own = webSocketListener(where, { screen: request => screen(request, false), isExclusive: true })
    stops.push(own.start({ ...host, isGuarded: true }))
    await stops.at(-1)
    return likelyUrl(own.address() as Bound) + path
  }

  return {
    address: listener.address,
    url: () => (options.address?.replace(/\/$/, '') ?? likelyUrl(bound())) + path,
    listenApart: () => (apart ??= listenApart()),
    async stop() {
      await Promise.allSettled(stops.map(async stop => (await stop)()))
    },
  }
}

type Bound = NonNullable<ReturnType<WebSocketServerTransport['address']>>

function boundOf(listener: WebSocketServerTransport, server: Server | undefined): Bound {
  const own = listener.address()
  const at = own ? { address: own.host, port: own.port } : server?.address?.()
  checkArgument(
    typeof at === 'object' && at !== null && !(server && 'setSecureContext' in server),
    () =>
      'other processes cannot find this server, since it uses TLS or listens on no port yet. ' +
      'Pass address, such as "ws://10.0.0.5:8080".',
  )
  return { host: at.address, port: at.port }
}

/** Returns the address at which other machines most likely reach a server. */
function likelyUrl({ host, port }: Bound): string {
  const isAnywhere = host === '::' || host === '0.0.0.0'
  const interfaces = isAnywhere ? Object.values(networkInterfaces()).flat() : []
  const outer = interfaces.find(each => each?.family === 'IPv4' && !each.internal)
  const ip = isAnywhere ? (outer?.address ?? '127.0.0.1') : host
  return `ws://${ip.includes(':') ? `[${ip}]` : ip}:${port}`
}
