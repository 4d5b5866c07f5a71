// Retries and errors of the NATS connection, and streams that are created on demand.

import { JetStreamApiError } from '@nats-io/jetstream'
import { ok } from 'meldkit'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type NatsLink, natsLink, streamOf } from '../../../src/adapters/engine/nats-link'
import { inVirtualTime } from '../../support/virtual-time'
import { silentNats } from './fake-server'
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
