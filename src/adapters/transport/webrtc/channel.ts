/** The standard WebRTC interfaces, as far as the transports use them. */

import { isArrayBuffer } from '../../../core/base/realms'
import type { ConnectionHandlers } from '../../../runtime/adapter'
import { DatagramPath } from './path'

/** The part of `RTCDataChannel` that the transports use. */
export interface DataChannelLike {
  binaryType: string
  readonly readyState: string
  readonly bufferedAmount: number
  onopen: ((event: never) => void) | null
  onmessage: ((event: never) => void) | null
  onclose: ((event: never) => void) | null
  send(data: never): void
}

/** The part of `RTCPeerConnection` that the transports use. Browsers and `node-datachannel/polyfill` provide it. */
export interface PeerConnectionLike {
  readonly connectionState: string
  createDataChannel(
    label: string,
    options: { negotiated: boolean; id: number; ordered?: boolean; maxRetransmits?: number },
  ): DataChannelLike
  createOffer(): Promise<{ readonly sdp?: string | undefined }>
  setLocalDescription(description: { type: 'offer'; sdp: string }): Promise<void>
  setRemoteDescription(description: { type: 'answer'; sdp: string }): Promise<void>
  addEventListener(type: 'connectionstatechange', listener: () => void): void
  removeEventListener(type: 'connectionstatechange', listener: () => void): void
  close(): void
}

/** Both peers create the channel with the same id. So the application gets no `datachannel` event for it. */
export function createChannel(peer: PeerConnectionLike, id: number, kind: 'ordered' | 'datagrams'): DataChannelLike {
  const delivery = kind === 'datagrams' && { ordered: false, maxRetransmits: 0 }
  const channel = peer.createDataChannel(`meldkit ${kind}`, { negotiated: true, id, ...delivery })
  channel.binaryType = 'arraybuffer'
  return channel
}

/** Starts to exchange the datagrams of one connection over a channel, which need not be open yet. */
export function pathOver(channel: DataChannelLike, handlers: ConnectionHandlers): DatagramPath {
  const path = new DatagramPath({
    send: packet => channel.send(packet as never),
    bufferedBytes: () => channel.bufferedAmount,
    datagram: datagram => handlers.datagram?.(datagram),
    setDatagrams: areWorking => handlers.setDatagrams?.(areWorking),
  })
  channel.onmessage = ({ data }: { readonly data: unknown }) => {
    if (isArrayBuffer(data)) path.receive(new Uint8Array(data))
  }
  return path
}
