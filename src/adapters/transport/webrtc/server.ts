/** The datagrams of a room server, over the package node-datachannel. */

import { isBytes } from '../../../codec/byte-values'
import { encodeUtf8 } from '../../../codec/utf8'
import { invariant, show } from '../../../core/base/error'
import type { Connection, ConnectionHandlers } from '../../../runtime/adapter'
import { backoffMs, later } from '../backoff'
import { type DatagramServer, signal, signalBody, signalKind, whenAuthorized } from '../signals'
import { decodeOffer, serverChannelId } from './offer'
import { DatagramPath, packetBytesMax, tickMs } from './path'

/** Options of `datagramServer`. */
export interface DatagramServerOptions {
  /** The UDP port for all clients of this process. Default: a free port for each client. */
  readonly port?: number
  /** The IP address to listen on. Default: all addresses. */
  readonly host?: string
  /** The IP address that clients send to, if the server is behind NAT or in a container. Default: its own addresses. */
  readonly publicHost?: string
}

/** The parts of node-datachannel that the server uses. */
interface NativeChannel {
  sendMessageBinary(bytes: Uint8Array): unknown
  bufferedAmount(): number
  onMessage(listener: (message: unknown) => void): void
  onClosed(listener: () => void): void
  close(): void
}

interface NativePeer {
  createDataChannel(label: string, options: object): NativeChannel
  setRemoteDescription(sdp: string, type: 'offer'): void
  localDescription(): { readonly sdp: string } | null
  onStateChange(listener: (state: string) => void): void
  onGatheringStateChange(listener: (state: string) => void): void
  onDataChannel(listener: (channel: NativeChannel) => void): void
  close(): void
}

interface NodeDataChannel {
  readonly PeerConnection: new (name: string, configuration: { iceServers: [] }) => NativePeer
}

interface Settings {
  readonly newPeer: () => NativePeer
  readonly publicHost: string | undefined
  /** All clients usually fail for the same reason, so only the first failure in a row is reported. */
  isFailing: boolean
}

/** A session ends after this long without an answer, and the client may then try again. */
const silentMs = 10_000
const retries = { firstMs: 2000, mostMs: 300_000 }
/** Received packets wait in a queue that cannot be paused, so a flood ends the session. */
const packetsPerTickMax = 1000

/**
 * Creates the option `datagrams` of `rooms`. Pass the package `node-datachannel`, 0.33 or newer.
 *
 * @throws InvariantError `argument` if the package or an option is invalid.
 *
 * @example
 * ```ts
 * import { presence, weak } from 'meldkit'
 * import { rooms } from 'meldkit/rooms'
 * import { datagramServer } from 'meldkit/transport/webrtc'
 * import nodeDataChannel from 'node-datachannel'
 *
 * const schema = { players: weak(presence<{ x: number; y: number }>()) }
 * const serve = () => rooms(schema, { port: 8080, datagrams: datagramServer(nodeDataChannel, { port: 8080 }) })
 * ```
 *
 * @see docs/webrtc.md#datagrams-to-a-server
 */
export function datagramServer(library: NodeDataChannel, options: DatagramServerOptions = {}): DatagramServer {
  checkArguments(library, options)
  const { port, host, publicHost } = options
  const configuration = {
    maxMessageSize: packetBytesMax,
    ...(host && { bindAddress: host }),
    ...(port && { enableIceUdpMux: true, portRangeBegin: port, portRangeEnd: port }),
  }
  const newPeer = (): NativePeer => new library.PeerConnection('meldkit', { iceServers: [], ...configuration })
  const settings: Settings = { newPeer, publicHost, isFailing: false }
  return { accept: (connection, server) => new DatagramClient(connection, server, settings) }
}

function checkArguments(library: NodeDataChannel, options: DatagramServerOptions): void {
  const expect = (fact: boolean, problem: string): void =>
    invariant(fact, 'argument', () => `datagramServer: ${problem}`)
  const { port = 0, host, publicHost, ...rest } = options
  const [stray] = Object.keys(rest)
  expect(
    typeof library?.PeerConnection === 'function',
    'expected the package as the first argument. Use: import nodeDataChannel from "node-datachannel".',
  )
  expect(stray === undefined, `there is no option ${show(stray)}. The options are port, host and publicHost.`)
  expect(Number.isInteger(port) && port >= 0 && port < 65_536, `port must be from 0 to 65535, got ${show(port)}.`)
  for (const [name, address] of Object.entries({ host, publicHost }))
    expect(
      address === undefined || /^((\d{1,3}\.){3}\d{1,3}|[\da-f]*:[\da-f]*:[\da-f:.]*)$/i.test(address),
      `${name} must be an IP address such as "127.0.0.1", got ${show(address)}.`,
    )
}

/** A client may send one offer each time that the server has signalled `ready`. */
type Stage =
  | { readonly is: 'waiting'; readonly timer?: ReturnType<typeof setTimeout> }
  | { readonly is: 'ready' }
  | { readonly is: 'answered'; readonly peer: NativePeer; readonly channel: NativeChannel; readonly path: DatagramPath }

type Server = Parameters<DatagramServer['accept']>[1]

/** One WebSocket client, and its current WebRTC session. */
class DatagramClient implements ConnectionHandlers {
  #stage: Stage = { is: 'waiting' }
  #failures = 0
  #packets = 0
  readonly #connection: Connection
  readonly #handlers: ConnectionHandlers
  readonly #server: Server
  readonly #settings: Settings

  constructor(connection: Connection, server: Server, settings: Settings) {
    this.#connection = connection
    this.#server = server
    this.#settings = settings
    whenAuthorized(connection, () => this.#invite())
    const sendDatagram = (datagram: Uint8Array): void => {
      if (this.#stage.is === 'answered') this.#stage.path.send(datagram)
    }
    this.#handlers = server.connected(Object.assign(connection, { sendDatagram }))
  }

  /** Any other signal is an invalid frame, which ends the connection. */
  frame(frame: Uint8Array): void {
    if (this.#stage.is === 'ready' && signalKind(frame) === 'offer') this.#answer(decodeOffer(signalBody(frame)))
    else this.#handlers.frame(frame)
  }

  closed(...end: Parameters<ConnectionHandlers['closed']>): void {
    this.#handlers.closed(...end)
    this.#enter({ is: 'waiting' })
  }

  isAccepted(): boolean {
    return this.#handlers.isAccepted?.() === true
  }

  #invite(): void {
    this.#enter({ is: 'ready' })
    this.#connection.send(signal('ready'))
  }

  #answer(offer: string | undefined): void {
    if (offer === undefined) {
      this.#retry()
      return
    }
    let peer: NativePeer | undefined
    try {
      peer = this.#settings.newPeer()
      this.#open(peer, offer)
      this.#settings.isFailing = false
    } catch (cause) {
      peer?.close()
      this.#retry()
      if (!this.#settings.isFailing) this.#server.onError?.(new Error(cannotListen, { cause }))
      this.#settings.isFailing = true
    }
  }

  #open(peer: NativePeer, offer: string): void {
    const isCurrent = (): boolean => this.#stage.is === 'answered' && this.#stage.peer === peer
    const end = (): void => {
      if (isCurrent()) this.#retry()
    }
    // Without this listener, a closed peer would keep the process alive. So would a channel without `onClosed`.
    peer.onStateChange(state => state === 'failed' && end())
    // Nothing would read another channel, so it would only collect memory.
    peer.onDataChannel(other => {
      other.onClosed(end)
      other.close()
      end()
    })
    peer.onGatheringStateChange(state => {
      const sdp = state === 'complete' && isCurrent() && peer.localDescription()?.sdp
      if (sdp) this.#connection.send(signal('answer', encodeUtf8(published(sdp, this.#settings.publicHost))))
    })
    // This also makes the answer. In `setLocalDescription`, a port in use would abort the process instead of throwing.
    peer.setRemoteDescription(offer, 'offer')
    const delivery = { negotiated: true, id: serverChannelId, unordered: true, maxRetransmits: 0 }
    const channel = peer.createDataChannel('meldkit datagrams', delivery)
    const path = this.#pathOver(channel)
    this.#enter({ is: 'answered', peer, channel, path })
    channel.onClosed(end)
    channel.onMessage(message => {
      if (isBytes(message) && ++this.#packets <= packetsPerTickMax) path.receive(new Uint8Array(message))
      else end()
    })
  }

  #pathOver(channel: NativeChannel): DatagramPath {
    return new DatagramPath({
      send: packet => channel.sendMessageBinary(packet),
      bufferedBytes: () => channel.bufferedAmount(),
      datagram: datagram => this.#handlers.datagram?.(datagram),
      setDatagrams: areWorking => {
        if (areWorking) this.#failures = 0
        this.#handlers.setDatagrams?.(areWorking)
      },
      ticked: unanswered => {
        this.#packets = 0
        if (unanswered * tickMs >= silentMs) this.#retry()
      },
    })
  }

  #retry(): void {
    const waitMs = backoffMs(++this.#failures, this.#server.random(), retries)
    this.#enter({ is: 'waiting', timer: later(() => this.#invite(), waitMs) })
  }

  #enter(next: Stage): void {
    const last = this.#stage
    this.#stage = next
    if (last.is === 'waiting') clearTimeout(last.timer)
    if (last.is !== 'answered') return
    last.path.stop()
    last.channel.close()
    last.peer.close()
  }
}

const cannotListen =
  'datagramServer: WebRTC cannot start, so weak values use the WebSocket. ' +
  'Check that host is an address of this machine, and that no other process has the UDP port.'

/** Replaces the server's own addresses in an answer. */
function published(sdp: string, host: string | undefined): string {
  if (host === undefined) return sdp
  return sdp
    .replace(/^(a=candidate:(?:\S+ ){4})\S+/gm, (_, start) => start + host)
    .replace(/^c=.*$/gm, 'c=IN IP4 0.0.0.0')
}
