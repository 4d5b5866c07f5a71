// A stream of NATS that has lost its end while its servers were away, in which others have written as much again: one that is only played.

import { expect, test } from 'vitest'
import { followStream } from '../../src/adapters/engine/nats-follow'
import type { NatsClient, NatsLink } from '../../src/adapters/engine/nats-link'
import { streamPlace } from '../../src/adapters/engine/nats-stream'

interface Stored {
  readonly data: Uint8Array
  readonly time: Date
}

test('who follows is told of a gap before anything that has taken the place of a lost message', async () => {
  const stored = (byte: number): Stored => ({ data: Uint8Array.of(byte), time: new Date(byte * 1000) })
  let messages = [1, 2, 3].map(stored)
  const found = async (_: string, { seq }: { readonly seq: number }) => {
    const message = messages[seq - 1]
    return message === undefined ? null : { ...message, seq }
  }
  let looks = 0
  const info = async () => {
    looks++
    return { created: '2026-01-01', state: { first_seq: 1, last_seq: messages.length } }
  }
  const client = { manager: { streams: { info, getMessage: found }, direct: { getMessage: found } } }
  let breaks = 0
  let wake = () => {}
  const link = {
    ...{ name: 'x', replicas: 1, bytesMax: 1000 },
    read: async (ask: (client: NatsClient, ms: number) => Promise<unknown>) => ({
      kind: 'ok',
      value: await ask(client as unknown as NatsClient, 1000),
    }),
    listen(_: string, heard: () => void) {
      wake = heard
      return () => {}
    },
    isConnected: () => true,
    breaks: () => breaks,
    isClosed: () => false,
  } as unknown as NatsLink
  const told: string[] = []
  const listener = { message: (bytes: Uint8Array) => void told.push(`${bytes}`), gap: () => void told.push('gap'), connected() {} } // biome-ignore format: one line
  const place = streamPlace(link, 's')
  const end = followStream(link, place, undefined, listener)
  await expect.poll(() => told).toEqual(['1', '2', '3'])
  // A break without a loss is none.
  breaks++
  messages = [...messages, stored(4)]
  wake()
  await expect.poll(() => told).toEqual(['1', '2', '3', '4'])
  messages = [1, 12, 13, 14, 15].map(stored)
  breaks++
  await place.made.ensure({ deadlineMs: 1000 })
  wake()
  await expect.poll(() => told[4]).toBe('gap')
  // The stream may be gone as a whole, so the next one who follows makes sure that it is there.
  looks = 0
  await place.made.ensure({ deadlineMs: 1000 })
  expect(looks).toBe(1)
  end()
})
