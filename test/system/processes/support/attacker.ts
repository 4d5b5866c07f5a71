// A raw WebSocket client that builds its own frames, valid or not, and records the responses.

import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'
import { FrameReader, FrameWriter } from '../../../../src/runtime/connections/frame'
import { encodeHello, type Hello } from '../../../../src/runtime/connections/handshake'
import type { NodeMessage } from '../../../protocol/support/full-node'
import { decodeMessage, encodeMessage } from '../../../protocol/support/full-node'

const limits = { frameBytesMax: 256 * 1024, messageBytesMax: 16 * 1024 * 1024 }

export interface Attacker {
  readonly socket: WebSocket
  /** Resolves when the other side has closed, with its reason. */
  readonly closed: Promise<string>
  readonly isClosed: () => boolean
  /** Sends bytes as they are. */
  readonly raw: (bytes: Uint8Array) => void
  /** Returns the frames of the next message without sending them. */
  readonly frames: FrameWriter['frames']
  /** Sends a message in valid frames. */
  readonly send: (message: NodeMessage | Uint8Array) => void
  /** Completes the handshake. */
  readonly enter: (hello?: Partial<Hello>) => Promise<void>
  /** Resolves when the server has processed everything sent so far. */
  readonly taken: () => Promise<void>
  /** The received messages, without handshake and pings. */
  readonly received: readonly NodeMessage[]
}

export const nameOfAttacker = 'mallory'

export const hello = (changes: Partial<Hello> = {}): Hello => ({
  ...{ protocol: 1, store: 'meldkit', name: nameOfAttacker, life: 1, credentials: '' },
  ...changes,
})

/** Connects, and records messages until `socket.pause()`. */
export async function attack(port: number, subprotocol = 'meldkit.1'): Promise<Attacker> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}`, [subprotocol])
  const writer = new FrameWriter(limits.frameBytesMax)
  const reader = new FrameReader(limits)
  const inbox: NodeMessage[] = []
  let isClosed = false
  let isWelcome = false
  const pongs: (() => void)[] = []
  const closed = new Promise<string>(resolve => {
    socket.on('close', (_, reason) => {
      isClosed = true
      resolve(reason.toString())
    })
  })
  socket.on('error', () => {})
  socket.on('message', data => {
    const received = reader.take(new Uint8Array(data as Buffer))
    if (received?.kind === 'welcome') isWelcome = true
    if (received?.kind === 'pong') pongs.shift()?.()
    if (received?.kind === 'message') inbox.push(decodeMessage(received.body.slice()))
  })
  await new Promise(resolve => {
    socket.once('open', resolve)
    socket.once('close', resolve)
  })
  const raw = (bytes: Uint8Array): void => socket.send(bytes)
  return {
    ...{ socket, closed, raw, received: inbox },
    isClosed: () => isClosed,
    frames: writer.frames.bind(writer),
    send(message) {
      const bytes = message instanceof Uint8Array ? message : encodeMessage(message)
      for (const frame of writer.frames('message', bytes)) raw(frame)
    },
    taken() {
      for (const frame of writer.frames('ping')) raw(frame)
      return new Promise(resolve => pongs.push(resolve))
    },
    async enter(changes) {
      for (const frame of writer.frames('hello', encodeHello(hello(changes)))) raw(frame)
      for (const frame of writer.frames('welcome')) raw(frame)
      while (!isWelcome && !isClosed) await sleep(2)
    },
  }
}
