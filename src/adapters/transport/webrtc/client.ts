/** A WebSocket client that also exchanges datagrams with its room server. */

import { decodeUtf8 } from '../../../codec/utf8'
import type { Connection, ConnectionHandlers, TransportHost } from '../../../runtime/adapter'
import { logWarning } from '../../../runtime/platform'
import { datagramProtocol, signal, signalBody, signalKind } from '../signals'
import { type WebSocketOptions, type WebSocketTransport, webSocket } from '../websocket'
import { createChannel, type PeerConnectionLike, pathOver } from './channel'
import { encodeOffer, serverChannelId } from './offer'
import type { DatagramPath } from './path'

/** Options of `webSocketWithDatagrams`. */
export interface DatagramClientOptions extends WebSocketOptions {
  /**
   * The `RTCPeerConnection` class. Default: the global one. On Node, pass the one from `node-datachannel/polyfill`.
   * Without any, as in a worker, everything uses the WebSocket.
   */
  readonly RTCPeerConnection?: new (configuration: {
    iceServers: []
  }) => PeerConnectionLike
}

type PeerClass = NonNullable<DatagramClientOptions['RTCPeerConnection']>

/**
 * Creates a WebSocket transport that sends weak values as datagrams, while the server and the network allow it.
 *
 * @example
 * ```ts
 * import { presence, weak } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { webSocketWithDatagrams } from 'meldkit/transport/webrtc'
 *
 * const schema = { players: weak(presence<{ x: number; y: number }>()) }
 * const join = () => open(schema, { peers: [webSocketWithDatagrams('wss://game.example/arena')] })
 * ```
 *
 * @see docs/webrtc.md#datagrams-to-a-server
 */
export function webSocketWithDatagrams(url: string, options: DatagramClientOptions = {}): WebSocketTransport {
  const platform = globalThis as DatagramClientOptions
  const Peer = options.RTCPeerConnection ?? platform.RTCPeerConnection
  const Socket = options.WebSocket ?? platform.WebSocket
  if (Peer === undefined || Socket === undefined) return webSocket(url, options)
  const WebSocket = class extends Socket {
    constructor(address: string, protocols: string[]) {
      super(address, [...protocols, datagramProtocol])
    }
  }
  const transport = webSocket(url, { ...options, WebSocket })
  return {
    ...transport,
    start: host => transport.start({ ...host, connected: connection => withDatagrams(connection, host, Peer) }),
  }
}

/** Makes an offer each time that the server is ready for one. */
function withDatagrams(connection: Connection, host: TransportHost, Peer: PeerClass): ConnectionHandlers {
  let peer: PeerConnectionLike | undefined
  let path: DatagramPath | undefined
  const handlers = host.connected({ ...connection, sendDatagram: datagram => path?.send(datagram) })

  function end(): void {
    path?.stop()
    peer?.close()
    path = undefined
    peer = undefined
  }

  async function offer(): Promise<void> {
    end()
    const made = new Peer({ iceServers: [] })
    peer = made
    const channel = createChannel(made, serverChannelId, 'datagrams')
    path = pathOver(channel, handlers)
    channel.onclose = () => peer === made && end()
    const { sdp = '' } = await made.createOffer()
    if (peer === made) await made.setLocalDescription({ type: 'offer', sdp })
    if (peer === made) connection.send(signal('offer', encodeOffer(sdp)))
  }

  async function accept(answer: Uint8Array): Promise<void> {
    await peer?.setRemoteDescription({ type: 'answer', sdp: decodeUtf8(answer) })
  }

  function attempt(step: Promise<void>): void {
    const tried = peer
    step.catch(error => {
      if (peer !== tried) return
      end()
      logWarning(`Meldkit: WebRTC has failed, so weak values use the WebSocket. ${error}`)
    })
  }

  return {
    ...handlers,
    frame(frame) {
      const kind = signalKind(frame)
      if (kind === 'ready') attempt(offer())
      else if (kind === 'answer') attempt(accept(signalBody(frame)))
      else handlers.frame(frame)
    },
    closed(reason, code) {
      handlers.closed(reason, code)
      end()
    },
  }
}
