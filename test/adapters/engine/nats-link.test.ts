// Retries and errors of the NATS connection, and streams that are created on demand.

import { JetStreamApiError } from '@nats-io/jetstream'
import { ok } from 'meldkit'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type NatsLink, natsLink, streamOf } from '../../../src/adapters/engine/nats-link'
import { inVirtualTime } from '../../support/virtual-time'
import { fakeServer, silentNats } from './fake-server'
import { deadline, outcome } from './support'

test('a stream that another client has just created is found', async () => {
  const info = vi.fn().mockResolvedValueOnce(undefined).mockResolvedValue({ created: 'now' })
  const manager = {
    streams: { info, add: () => Promise.reject(new Error('subjects overlap with an existing stream')) },
  }
  const link = { breaks: () => 0, read: async (work: (client: unknown) => unknown) => ok(await work({ manager })) }
  expect(await streamOf(link as unknown as NatsLink, { name: 's' }).ensure({ deadlineMs: 1 })).toEqual(
    ok({ created: 'now' }),
  )
})

test('a stream is looked up again only after a disconnect or a message that was too large', async () => {
  const config = { max_msg_size: -1, num_replicas: 1 }
  const read = vi.fn(async () => ok({ config }))
  const write = vi.fn(async () => ({ kind: 'failed', reason: 'message too large' }))
  let breaks = 0
  const stream = streamOf({ read, write, breaks: () => breaks, bytesMax: () => 9000 } as unknown as NatsLink, {
    name: 's',
  })
  const lookups = () => stream.ensure(deadline).then(() => read.mock.calls.length)
  expect([stream.bytesMax(), await lookups(), await lookups(), stream.bytesMax()]).toEqual([9000, 1, 1, 9000])
  breaks++
  expect(await lookups()).toBe(2)
  config.max_msg_size = 4096
  await stream.write(read, deadline)
  expect([await lookups(), stream.bytesMax(), write.mock.lastCall]).toEqual([3, 3072, [read, deadline, true]])
})

async function connected() {
  const server = await silentNats()
  const link = natsLink({ servers: [server.address] })
  onTestFinished(link.close)
  await link.read(async () => {}, deadline)
  return { server, link }
}

const apiError = (code: number, description: string, err_code = 0) =>
  new JetStreamApiError({ code, description, err_code })
const noSpace = apiError(503, 'no space', 10023)

test(
  'a write is retried only if no server received it, and fails only if none stored it',
  inVirtualTime(async ({ wait }) => {
    const { link } = await connected()
    for (const [error, isSingle, kind] of [
      [apiError(400, 'bad request'), false, 'failed'],
      [apiError(500, 'internal'), true, 'unknown'],
      [apiError(503, 'maximum bytes exceeded'), false, 'failed'],
      [noSpace, true, 'failed'],
      [noSpace, false, 'unknown'],
      [new Error('timeout'), true, 'unknown'],
      [new Error('Permissions Violation for Publish'), false, 'failed'],
      [Object.assign(new Error('no responders'), { name: 'JetStreamNotEnabled' }), false, 'ok'],
    ] as const) {
      const send = vi.fn(async () => {}).mockRejectedValueOnce(error)
      expect(await wait(link.write(send, deadline, isSingle)), error.message).toMatchObject({ kind })
    }
  }),
)

test(
  'a read waits half its time for space, and keeps the reason of a server',
  inVirtualTime(async ({ wait, now }) => {
    const { link } = await connected()
    expect([await wait(link.read(() => Promise.reject(noSpace), deadline)), now()]).toEqual([
      outcome('failed', 'no space'),
      550,
    ])
    const send = vi.fn().mockRejectedValueOnce(apiError(503, 'no leader')).mockRejectedValue(new Error('timeout'))
    for (const cause of ['no leader', 'timeout'])
      expect(await wait(link.read(send, { deadlineMs: 100 }))).toEqual(outcome('failed', cause))
    expect(send).toHaveBeenCalledTimes(4)
  }),
)

test(
  'a disconnect ends pending writes, and notifies listeners',
  inVirtualTime(async ({ wait, until }) => {
    const { link, server } = await connected()
    const states: boolean[] = []
    link.listen('news', () => states.push(link.isConnected()))
    link.notify('news')
    const pending = link.write(() => new Promise(() => {}), deadline, true)
    await until(() => server.count(/PUB news/g) === 1)
    server.drop()
    await until(() => states.length > 0)
    expect([await wait(pending), states[0], link.breaks()]).toEqual([outcome('unknown', 'broke'), false, 1])
  }),
)

test('invalid options are refused', () => {
  expect(() => natsLink({} as never)).toThrow('expected options')
  expect(() => natsLink({ servers: ['127.0.0.1:1'], name: 'a.b' })).toThrow('name "a.b"')
})

test(
  'a read is sent again with twice the patience, and takes a late answer to its first request',
  inVirtualTime(async ({ wait, now }) => {
    const { link } = await connected()
    const sentMs: number[] = []
    const send = () => new Promise(resolve => sentMs.push(now()) === 1 && setTimeout(resolve, 600, 'late'))
    expect([await wait(link.read(send, deadline, 100)), sentMs, now()]).toEqual([ok('late'), [0, 150, 400], 600])
    expect(await link.read(send, { deadlineMs: 0 })).toEqual(outcome('failed', 'deadline'))
  }),
)

test(
  'a read reports the last reason of a server, and is not retried after a refusal',
  inVirtualTime(async ({ wait }) => {
    const { link } = await connected()
    const send = vi.fn().mockRejectedValue(new Error('timeout'))
    for (const cause of ['no leader', 'busy']) send.mockRejectedValueOnce(apiError(503, cause))
    expect(await wait(link.read(send, deadline))).toEqual(outcome('failed', 'busy'))
    send.mockRejectedValueOnce(Object.assign(new Error('bad subject'), { name: 'InvalidArgumentError' }))
    expect(await wait(link.read(send, deadline))).toEqual(outcome('failed', 'bad subject'))
  }),
)

test('the options of the application cannot stop reconnecting, and the server limits the payload', async () => {
  const { address } = await silentNats()
  const connection = { name: 'shop', reconnect: false, maxReconnectAttempts: 1, noEcho: true }
  const link = natsLink({ servers: [address], connection, payloadBytesMax: 2 ** 21 })
  onTestFinished(link.close)
  expect([link.isConnected(), link.bytesMax()]).toEqual([false, 2 ** 21 - 1024])
  expect(await link.read(async client => Reflect.get(client.connection, 'options'), deadline)).toMatchObject({
    value: { name: 'shop', reconnect: true, maxReconnectAttempts: -1, noEcho: false, ignoreAuthErrorAbort: true },
  })
  expect([link.isConnected(), link.bytesMax()]).toEqual([true, 2 ** 20 - 1024])
})

test(
  'closing wakes the remaining listeners, and ends the connection',
  inVirtualTime(async ({ until }) => {
    const { link, server } = await connected()
    const [ended, remaining] = [vi.fn(), vi.fn()]
    link.listen('a', ended)()
    link.listen('b', remaining)
    await until(() => server.count(/UNSUB/g) === 1)
    await link.close()
    await until(() => server.held() === 0)
    expect([ended.mock.calls, remaining.mock.calls, link.isConnected()]).toEqual([[], [[]], false])
    expect(await link.write(remaining, deadline, true)).toEqual(outcome('failed', 'is closed'))
  }),
)

test(
  'a connection that opens after closing is closed',
  inVirtualTime(async ({ until }) => {
    const server = await silentNats()
    const link = natsLink({ servers: [server.address] })
    void link.read(async () => {}, deadline)
    await link.close()
    await until(() => server.count(/CONNECT/g) === 1 && server.held() === 0)
  }),
)

test(
  'a write without a connection is never sent, and connecting is tried again',
  inVirtualTime(async ({ until, pass, pending, wait }) => {
    const server = await fakeServer()
    const link = natsLink({ servers: [server.address] })
    onTestFinished(link.close)
    const send = vi.fn()
    const written = link.write(send, { deadlineMs: 100 }, true)
    for (const count of [1, 2]) {
      await until(() => server.connections() === count && pending().includes(50))
      await pass(50)
    }
    expect([(await wait(written)).kind, send.mock.calls]).toEqual(['failed', []])
  }),
)

test('a missing stream is created with its replicas, and a failure is not remembered', async () => {
  const info = vi.fn().mockRejectedValueOnce(new Error('no leader')).mockRejectedValue({ status: 404 })
  const add = vi.fn(async (config: object) => ({ config })).mockRejectedValueOnce(new Error('no space'))
  const read = (work: (client: unknown) => Promise<unknown>) =>
    work({ manager: { streams: { info, add } } }).then(ok, error => ({ kind: 'failed', reason: error.message }))
  const replies = [
    { kind: 'failed', reason: 'no leader' },
    { kind: 'unknown', reason: 'too large' },
  ]
  const write = vi.fn(async () => replies.shift())
  const stream = streamOf({ read, write, replicas: 3, breaks: () => 0 } as unknown as NatsLink, { name: 's' })
  for (const cause of ['no leader', 'no space']) expect(await stream.ensure(deadline)).toEqual(outcome('failed', cause))
  for (const _ of [1, 2]) {
    expect(await stream.ensure(deadline)).toEqual(ok({ config: { name: 's', num_replicas: 3 } }))
    await stream.write(write, deadline)
  }
  await stream.ensure(deadline)
  expect([add.mock.calls.length, write.mock.lastCall]).toEqual([2, [write, deadline, false]])
})
