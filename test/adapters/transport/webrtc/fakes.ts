// Peer connections in memory. test/system/webrtc/ has the tests on real ones.

import { vi } from 'vitest'
import type { Connection } from '../../../../src/runtime/adapter'

/** The packets of a datagram path, with a number below 256. */
export const packet = {
  data: (number: number, ...body: number[]) => Uint8Array.of(0, 0, number, ...body),
  copy: (number: number, ...body: number[]) => Uint8Array.of(1, 0, number, ...body),
  ping: (number: number) => Uint8Array.of(2, 0, number),
  pong: (number: number, hasLost = false) => Uint8Array.of(3, 0, number, Number(hasLost)),
}

export const offerSdp = [
  'a=mid:0',
  'a=ice-ufrag:abcd',
  `a=ice-pwd:${'p'.repeat(22)}`,
  `a=fingerprint:sha-256 ${'AB:'.repeat(31)}CD`,
].join('\r\n')

/** Stands for a store, and records the events of all its connections. */
export function fakeHost() {
  const connections: Connection[] = []
  const handlers = { frame: vi.fn(), closed: vi.fn(), datagram: vi.fn(), setDatagrams: vi.fn(), isAccepted: vi.fn() }
  function connected(connection: Connection) {
    connections.push(connection)
    return handlers
  }
  return { connections, handlers, connected, frameBytesMax: 1000, random: () => 0xffffffff, onError: vi.fn() }
}

type Listener = ((event: never) => void) | null

export class FakeChannel {
  binaryType = 'blob'
  readyState = 'open'
  bufferedAmount = 0
  onopen: Listener = null
  onmessage: Listener = null
  onclose: Listener = null
  readonly sent: unknown[] = []

  constructor(readonly options: { readonly id: number }) {}

  send(data: unknown) {
    this.sent.push(data)
  }

  receive(data: Uint8Array | string) {
    this.onmessage?.({ data: typeof data === 'string' ? data : data.slice().buffer } as never)
  }

  become(state: 'open' | 'closed') {
    this.readyState = state
    this[state === 'open' ? 'onopen' : 'onclose']?.({} as never)
  }
}

export class FakePeer {
  connectionState = 'connected'
  readonly channels: FakeChannel[] = []
  readonly listeners = new Set<() => void>()
  readonly createOffer = async () => ({ sdp: offerSdp })
  readonly setLocalDescription = vi.fn(async (_: object) => {})
  readonly setRemoteDescription = vi.fn(async (_: object) => {})
  readonly addEventListener = (_: string, listener: () => void) => void this.listeners.add(listener)
  readonly removeEventListener = (_: string, listener: () => void) => void this.listeners.delete(listener)
  readonly close = () => this.become('closed')

  createDataChannel(_: string, options: { readonly id: number }) {
    if (this.connectionState === 'closed') throw new Error('The connection is closed.')
    this.channels.push(new FakeChannel(options))
    return this.channels.at(-1)!
  }

  become(state: string) {
    this.connectionState = state
    for (const listener of [...this.listeners]) listener()
  }
}
