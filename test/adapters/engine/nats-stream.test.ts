// Follows a mock NATS stream whose server loses data during a disconnection.

import { expect, onTestFinished, test } from 'vitest'
import type { NatsClient, NatsLink } from '../../../src/adapters/engine/nats-link'
import { followStream, streamAddress } from '../../../src/adapters/engine/nats-stream'

/** Follows a stream of one-byte messages. A test changes `server`, and then calls `server.notify`. */
function follow(messages: number[]) {
  const server = { messages, breaks: 0, infoRequests: 0, requestsWhileEmpty: 0, notify() {} }
  async function getMessage(_: string, { seq }: { readonly seq: number }) {
    if (server.messages.length === 0) server.requestsWhileEmpty++
    const byte = server.messages[seq - 1]
    return byte === undefined ? null : { data: Uint8Array.of(byte), time: new Date(byte * 1000), seq }
  }
  async function info() {
    server.infoRequests++
    return { created: '2026-01-01', state: { first_seq: 1, last_seq: server.messages.length } }
  }
  const client = { manager: { streams: { info, getMessage }, direct: { getMessage } } }
  const link = {
    ...{ name: 'x', replicas: 1, bytesMax: 1000 },
    read: async (request: (client: NatsClient, ms: number) => Promise<unknown>) => ({
      kind: 'ok',
      value: await request(client as unknown as NatsClient, 1000),
    }),
    listen(_: string, notify: () => void) {
      server.notify = notify
      return () => {}
    },
    isConnected: () => true,
    breaks: () => server.breaks,
    isClosed: () => false,
  } as unknown as NatsLink
  const events: string[] = []
  const address = streamAddress(link, 's')
  onTestFinished(
    followStream(link, address, undefined, {
      message: bytes => void events.push(`${bytes}`),
      gap: () => void events.push('gap'),
      connected: () => void events.push('connected'),
    }),
  )
  return { server, events, place: address }
}

test('a follower reports a gap before any message that replaced a lost one', async () => {
  const { server, events, place: address } = follow([1, 2, 3])
  await expect.poll(() => events).toEqual(['connected', '1', '2', '3'])
  // A reconnect without a loss is no gap.
  server.breaks++
  server.messages.push(4)
  server.notify()
  await expect.poll(() => events).toEqual(['connected', '1', '2', '3', '4'])
  server.messages = [1, 12, 13, 14, 15]
  server.breaks++
  await address.lazy.ensure({ deadlineMs: 1000 })
  server.notify()
  await expect.poll(() => events[5]).toBe('gap')
  // The whole stream may be lost, so the next follower looks it up again.
  server.infoRequests = 0
  await address.lazy.ensure({ deadlineMs: 1000 })
  expect(server.infoRequests).toBe(1)
})

// Such a stream may still be under construction, and the request then crashes NATS 2.9.10.
test('a follower requests no message from an empty stream, also after a reconnect', async () => {
  const { server, events } = follow([])
  await expect.poll(() => events).toEqual(['connected'])
  server.messages.push(1)
  server.notify()
  await expect.poll(() => events).toEqual(['connected', '1'])
  server.messages = []
  server.breaks++
  server.notify()
  await expect.poll(() => events).toEqual(['connected', '1', 'gap'])
  expect(server.requestsWhileEmpty).toBe(0)
})
