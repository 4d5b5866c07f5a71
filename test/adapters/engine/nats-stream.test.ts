// Follows a mock NATS stream whose server loses data during a disconnection.

import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { NatsClient, NatsLink } from '../../../src/adapters/engine/nats-link'
import { followStream, isAfter, streamAddress } from '../../../src/adapters/engine/nats-stream'
import { failed, ok } from '../../../src/core/base/outcome'
import { slow } from '../../support/depth'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { recorder } from './support'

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
test('a follower requests no message from an empty stream, also after a reconnect', slow, async () => {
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

test('positions are ordered by the age of their stream first', () => {
  const ordered = ['1-9', '2-1', '2-10']
  for (const [i, a] of ordered.entries()) expect(ordered.map(b => isAfter(a, b))).toEqual(ordered.map((_, j) => i > j))
})

describe('a follower in virtual time', () => {
  /** Message `n` starts with the byte `n`. `batches` has the number of messages that each fetch asks for. */
  async function following({ pass }: VirtualTime, last: number, after?: string, size = 1) {
    const server = {
      born: 1,
      first: 1,
      last,
      storedMs: 0,
      isDown: false,
      isClosed: false,
      isConnected: true,
      notify() {},
    }
    const batches: number[] = []
    const stored = (seq: number) =>
      seq < server.first || seq > server.last
        ? null
        : { seq, data: new Uint8Array(size).fill(seq, 0, 1), time: new Date(server.storedMs) }
    let direct = 0
    const manager = {
      streams: {
        info: async () =>
          server.born
            ? { created: new Date(server.born).toISOString(), state: { last_seq: server.last } }
            : Promise.reject({ status: 404 }),
        async getMessage(_: string, { seq, next_by_subj }: { seq: number; next_by_subj?: string }) {
          if (!next_by_subj) return stored(seq)
          batches.push(1 + direct)
          direct = 0
          return stored(Math.max(seq, server.first))
        },
      },
      direct: { getMessage: async (_: string, { seq }: { seq: number }) => ++direct && stored(seq) },
    }
    const unsubscribe = vi.fn()
    const link = {
      read: async (request: (client: unknown) => Promise<unknown>) =>
        server.isDown ? failed('down') : request({ manager }).then(ok, () => failed('missing')),
      listen: (_: string, notify: () => void) => Object.assign(server, { notify }) && unsubscribe,
      isConnected: () => server.isConnected,
      isClosed: () => server.isClosed,
      breaks: () => 0,
    } as unknown as NatsLink
    const follower = recorder()
    followStream(link, streamAddress(link, 's'), after, follower)
    await pass(0)
    return { server, batches, unsubscribe, events: follower.events }
  }

  test.each([
    [50, 1, [1, 2, 4, 8, 16, 16, 16, 1]],
    [9, 2 ** 19, [1, 2, 2, 2, 2, 2]],
  ])(
    'fetches %i messages of %i bytes in growing batches, within both limits',
    inVirtualTime(async (time, count: number, size: number, expected: number[]) => {
      const { batches, events } = await following(time, count, undefined, size)
      expect([batches, events.length, events.at(-1)]).toEqual([expected, 1 + count, count])
    }),
  )

  test.each([
    ['is unchanged', {}, []],
    ['has dropped what was read', { first: 3 }, []],
    ['was recreated', { born: 2 }, ['gap']],
    ['has lost its tail', { last: 1 }, ['gap']],
    ['has another message at its position', { storedMs: 1 }, ['gap']],
    ['was deleted', { born: 0 }, ['gap']],
  ])(
    'finds out at its tenth poll that its stream %s',
    inVirtualTime(async (time, _: string, change: object, expected: string[]) => {
      const { server, events, unsubscribe } = await following(time, 2)
      Object.assign(server, change)
      await time.pass(8000)
      expect(events.splice(0)).toEqual(['up', 1, 2])
      await time.pass(1000)
      expect([events, unsubscribe.mock.calls.length]).toEqual([expected, expected.length])
    }),
  )

  test(
    'resumes at the end of a shortened stream, and has no gap for a message that it has not read itself',
    inVirtualTime(async time => {
      const { server, events } = await following(time, 2, '1-5')
      await time.pass(10_000)
      server.last++
      await time.pass(1000)
      expect(events).toEqual(['up', 3])
    }),
  )

  test(
    'checks its stream at once after a failed poll',
    inVirtualTime(async time => {
      const { server, events } = await following(time, 0)
      server.born = 0
      await time.pass(1000)
      expect(events).toEqual(['up', 'down', 'gap'])
    }),
  )

  test(
    'reports a disconnect at once, has no gap meanwhile, and ends with its connection',
    inVirtualTime(async time => {
      const { server, events, unsubscribe } = await following(time, 1)
      Object.assign(server, { isDown: true, isConnected: false })
      server.notify()
      expect(events).toEqual(['up', 1, 'down'])
      server.isConnected = true
      await time.pass(1000)
      Object.assign(server, { isDown: false, isClosed: true, last: 2 })
      await time.pass(1000)
      expect([events, unsubscribe.mock.calls.length, time.pending()]).toEqual([['up', 1, 'down'], 1, []])
    }),
  )
})
