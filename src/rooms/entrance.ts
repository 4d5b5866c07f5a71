/**
 * The listener of a server of rooms: it finds the room in each URL, and tells clients from connections that another process forwards.
 */

import type { IncomingHttpHeaders, IncomingMessage, Server } from 'node:http'
import { networkInterfaces } from 'node:os'
import { subprotocol } from '../adapters/transport/websocket'
import { type WebSocketServerTransport, webSocketListener } from '../adapters/transport/websocket-listener'
import { invariant } from '../core/base/error'
import type { Connection, ConnectionHandlers } from '../store/adapter'
import { systemRandom } from '../store/platform'
import { keyIn, permissionsIn } from './forward'
import { isRoomName, type RoomsOptions, roomNameForm } from './options'
import { type Lobby, visit } from './visit'

export interface Entrance extends Pick<WebSocketServerTransport, 'address'> {
  /** The option `path`, without a slash at its end. */
  readonly path: string
  /** Returns where other processes reach this one. */
  readonly url: () => string
  /** Ends all connections. */
  readonly stop: () => Promise<void>
}

/** @param owns returns true if this process has claimed a room under a key. */
export async function openEntrance(
  { path: given = '', ...options }: RoomsOptions,
  lobby: Lobby,
  owns: (room: string, key: string) => boolean,
): Promise<Entrance> {
  const path = given.replace(/\/+$/, '')
  const roomIn = (url = ''): string => (url.split('?', 1)[0] as string).slice(path.length + 1)

  function screen({ url, headers }: IncomingMessage): number | 'trusted' | undefined {
    const key = keyIn(headers)
    if (key !== undefined) return owns(roomIn(url), key) ? 'trusted' : 410
    // A browser hides the status of an upgrade, so our clients get the reason over the connection.
    return isRoomName(roomIn(url)) || headers['sec-websocket-protocol']?.includes(subprotocol) ? undefined : 404
  }

  function connected(connection: Connection): ConnectionHandlers {
    const { url, headers } = connection.info as { url: string; headers: IncomingHttpHeaders }
    const room = roomIn(url)
    if (keyIn(headers) !== undefined) return visit(lobby, connection, room, { permissions: permissionsIn(headers) })
    if (isRoomName(room)) return visit(lobby, connection, room)
    lobby.refused(room.slice(0, 200), roomNameForm)
    connection.close(roomNameForm, 'final')
    return { frame() {}, closed() {} }
  }

  const { frameBytesMax, connectionsMax } = lobby.limits
  const listener = webSocketListener({ connectionsMax, ...options, ...(path && { path }) }, { screen })
  const isGuarded = options.authorize !== undefined
  const stop = await listener.start({
    frameBytesMax,
    connected,
    isGuarded,
    onError: lobby.onError,
    random: systemRandom(),
  })
  const url = (): string => options.address?.replace(/\/$/, '') ?? likelyUrl(listener, options.server as Server)
  return { path, url, stop, address: listener.address }
}

/** Returns the address at which other machines most likely reach a server. */
function likelyUrl(listener: WebSocketServerTransport, server: Server | undefined): string {
  const own = listener.address()
  const at = own ? { address: own.host, port: own.port } : server?.address?.()
  invariant(typeof at === 'object' && at !== null && !(server && 'setSecureContext' in server), 'argument', () => {
    return 'rooms: other processes cannot find this server, since it uses TLS or listens on no port yet. Pass address, such as "ws://10.0.0.5:8080".'
  })
  const isAnywhere = at.address === '::' || at.address === '0.0.0.0'
  const interfaces = isAnywhere ? Object.values(networkInterfaces()).flat() : []
  const outer = interfaces.find(each => each?.family === 'IPv4' && !each.internal)
  const ip = isAnywhere ? (outer?.address ?? '127.0.0.1') : at.address
  return `ws://${ip.includes(':') ? `[${ip}]` : ip}:${at.port}`
}
