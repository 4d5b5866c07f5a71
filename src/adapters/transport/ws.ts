/**
 * The package ws. It is imported as a whole, so that an old version gets an explanation instead of a missing export.
 */
import * as ws from 'ws'
import { checkPeer } from '../../core/base/peer-version'

export type WebSocket = ws.WebSocket
export type WebSocketServer = ws.WebSocketServer
export type RawData = ws.RawData

/** @throws InvariantError `argument` if ws lacks `pause`, which backpressure needs. */
export const checkWs = (): void => checkPeer('ws', '8.3', typeof ws.WebSocket?.prototype.pause === 'function')

export const newWebSocketServer = (options: ws.ServerOptions): WebSocketServer => new ws.WebSocketServer(options)

export const webSocketTo = (url: string, protocol: string, headers: Record<string, string>): WebSocket =>
  new ws.WebSocket(url, [protocol], { headers, perMessageDeflate: false })
