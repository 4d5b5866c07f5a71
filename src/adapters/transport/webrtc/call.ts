/**
 * Connects stores over peer connections that the application owns.
 *
 * Each gets an ordered channel and one for datagrams. They stay open, and serve one store after another.
 */

import { invariant, show } from '../../../core/base/error'
import { memoByIdentity } from '../../../core/base/memo'
import { getOrAdd } from '../../../core/base/objects'
import type { Connection, ConnectionHandlers, Transport, TransportHost } from '../../../runtime/adapter'
import { soon } from '../../../runtime/platform'
import { type Backoff, later } from '../backoff'
import { type PortMessage, portLink } from '../port-connection'
import { createChannel, type DataChannelLike, type PeerConnectionLike, pathOver } from './channel'
import { chunkReader, chunksOf } from './chunks'
import type { DatagramPath } from './path'

/** Options of `webRtc`. */
export interface WebRtcOptions extends Backoff {
  /** The id of the first of two data channels. Both peers must use the same one. Default: 200. */
  readonly channelId?: number
}

/** The transport that `webRtc` returns. */
export interface WebRtcTransport extends Transport {
  /**
   * Syncs over one more connection, until it closes or you call the returned function. `authorize` receives `info`.
   *
   * @example
   * ```ts
   * import { webRtc } from 'meldkit/transport/webrtc'
   *
   * const call = webRtc()
   * const onJoin = (connection: RTCPeerConnection, user: string) => call.add(connection, { user })
   * ```
   */
  readonly add: (connection: PeerConnectionLike, info?: Readonly<Record<string, unknown>>) => () => void
}

interface Channels {
  ordered: DataChannelLike
  datagrams: DataChannelLike
  isUsed: boolean
}

interface Participant {
  readonly peer: PeerConnectionLike
  readonly channelId: number
  readonly channels: Channels
  readonly label: string
  readonly info: Connection['info']
  readonly remove: () => void
  /** Set while a store uses the transport. */
  stop?: (() => void) | undefined
}

/** The channels of a peer connection, by their first id. */
const channelsOf = /* @__PURE__ */ memoByIdentity((_: PeerConnectionLike) => new Map<number, Channels>())

/** The pause after the peer has closed a channel. */
const reopenMs = 500

/**
 * Creates a transport over an `RTCPeerConnection` of your own, such as that of a video call. Call it on both peers,
 * before the offer.
 *
 * @throws InvariantError `argument` if the connection is closed, or the ids of its channels are in use.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { webRtc } from 'meldkit/transport/webrtc'
 *
 * const openNotes = (call: RTCPeerConnection) => open({ notes: causal(text()) }, { peers: [webRtc(call)] })
 * ```
 *
 * @see docs/webrtc.md#sync-during-a-call
 */
export function webRtc(connection?: PeerConnectionLike, options: WebRtcOptions = {}): WebRtcTransport {
  const { channelId = 200 } = options
  invariant(Number.isInteger(channelId) && channelId >= 0 && channelId <= 1022, 'argument', () => {
    return `webRtc: channelId must be an integer from 0 to 1022, got ${show(channelId)}.`
  })
  const participants = new Map<PeerConnectionLike, Participant>()
  let running: TransportHost | undefined
  let count = 0

  function add(peer: PeerConnectionLike, info: Connection['info'] = {}): () => void {
    return getOrAdd(participants, peer, () => {
      const remove = (): void => {
        if (participants.get(peer) === added) participants.delete(peer)
        added.stop?.()
      }
      const channels = channelsFor(peer, channelId)
      const added: Participant = { peer, channelId, channels, info, remove, label: `webrtc ${++count}` }
      if (running) connect(added, running, options)
      return added
    }).remove
  }

  if (connection !== undefined) add(connection)
  return {
    label: 'webrtc',
    add,
    async start(host) {
      invariant(running === undefined, 'argument', () => inUse(channelId))
      for (const participant of participants.values()) checkFree(participant)
      running = host
      for (const participant of participants.values()) connect(participant, host, options)
      return async () => {
        running = undefined
        for (const { stop } of participants.values()) stop?.()
      }
    },
  }
}

const inUse = (id: number): string =>
  `webRtc: the data channels ${id} and ${id + 1} are in use. Close the other store first, or pass another channelId.`

function checkFree({ channels, channelId }: Participant): void {
  invariant(!channels.isUsed, 'argument', () => inUse(channelId))
}

function channelsFor(peer: PeerConnectionLike, id: number): Channels {
  invariant(typeof peer?.createDataChannel === 'function', 'argument', () => {
    return `webRtc: expected an RTCPeerConnection, got ${show(peer)}.`
  })
  invariant(peer.connectionState !== 'closed', 'argument', () => 'webRtc: the RTCPeerConnection is closed.')
  const known = channelsOf(peer)
  invariant(!known.has(id - 1) && !known.has(id + 1), 'argument', () => inUse(id))
  return getOrAdd(known, id, () => ({
    ordered: createChannel(peer, id, 'ordered'),
    datagrams: createChannel(peer, id + 1, 'datagrams'),
    isUsed: false,
  }))
}

/** Keeps a store connected to a participant, and sets its `stop`. */
function connect(participant: Participant, host: TransportHost, backoff: Backoff): void {
  const { peer, channels, label, info } = participant
  checkFree(participant)
  const link = portLink(post, label, info, { ...host, connected: end => withDatagrams(end, host, channels) }, backoff)
  const read = chunkReader(host.frameBytesMax)
  let timer: ReturnType<typeof setTimeout> | undefined

  function post(message: PortMessage): void {
    if (channels.ordered.readyState !== 'open') return
    try {
      for (const chunk of chunksOf(message)) channels.ordered.send(chunk as never)
    } catch {
      soon(() => link.close('the connection was lost'))
    }
  }

  function listen(): void {
    renewChannels(participant)
    channels.ordered.onopen = () => timer === undefined && link.open()
    channels.ordered.onmessage = ({ data }: { readonly data: unknown }) => link.receive(read(data))
    channels.ordered.onclose = lost
  }

  function open(): void {
    timer = undefined
    listen()
    link.open()
  }

  /**
   * Some implementations close a channel if a message arrives before they have created it. So this end listens again at
   * once, but waits before it sends.
   */
  function lost(): void {
    link.close('the connection was lost')
    if (peer.connectionState === 'closed') participant.remove()
    else if (timer === undefined) {
      timer = later(open, reopenMs)
      listen()
    }
  }

  function stateChanged(): void {
    if (peer.connectionState === 'failed' || peer.connectionState === 'closed') lost()
  }

  channels.isUsed = true
  participant.stop = () => {
    participant.stop = undefined
    channels.isUsed = false
    link.stop('closed')
    clearTimeout(timer)
    peer.removeEventListener('connectionstatechange', stateChanged)
    for (const channel of [channels.ordered, channels.datagrams])
      Object.assign(channel, { onopen: null, onmessage: null, onclose: null })
  }
  peer.addEventListener('connectionstatechange', stateChanged)
  open()
}

function renewChannels({ peer, channelId, channels }: Participant): void {
  try {
    if (channels.ordered.readyState === 'closed') channels.ordered = createChannel(peer, channelId, 'ordered')
    if (channels.datagrams.readyState === 'closed') channels.datagrams = createChannel(peer, channelId + 1, 'datagrams')
  } catch {
    // The call has ended, so the channels stay closed.
  }
}

function withDatagrams(connection: Connection, host: TransportHost, { datagrams }: Channels): ConnectionHandlers {
  const handlers = host.connected({ ...connection, sendDatagram: datagram => path.send(datagram) })
  const path: DatagramPath = pathOver(datagrams, handlers)
  return {
    ...handlers,
    closed(reason, code) {
      handlers.closed(reason, code)
      path.stop()
    },
  }
}
