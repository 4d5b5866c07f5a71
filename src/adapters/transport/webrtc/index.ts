/**
 * WebRTC: sync over the connections of a call, and send weak values to a room server as datagrams.
 *
 * @packageDocumentation
 */

export type { DatagramServer } from '../signals'
export { type WebRtcOptions, type WebRtcTransport, webRtc } from './call'
export type { DataChannelLike, PeerConnectionLike } from './channel'
export { type DatagramClientOptions, webSocketWithDatagrams } from './client'
export { type DatagramServerOptions, datagramServer } from './server'
