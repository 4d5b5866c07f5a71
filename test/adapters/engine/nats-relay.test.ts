// The NATS engines on a JetStream in memory. test/system/servers has the tests on real servers.

import { EventEmitter } from 'node:events'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { NatsClient, NatsLink } from '../../../src/adapters/engine/nats-link'
import { relayOver } from '../../../src/adapters/engine/nats-relay'
import { hasWon, strongOver } from '../../../src/adapters/engine/nats-strong'
import { failed, ok } from '../../../src/core/base/outcome'
import { slow } from '../../support/depth'
import { inVirtualTime } from '../../support/virtual-time'
import { entry, outcome, recorder, testLaws } from './support'

type Message = { seq: number; subject: string; data: Uint8Array; header: unknown; time: Date }
type Config = { name: string; subjects: [string] }
type Query = { seq: number; next_by_subj?: string; last_by_subj?: string; filter?: string }

const deadline = { deadlineMs: 30_000 }
const born = 1000
const matches = (subject: string, pattern = '>') =>
  /[*>]$/.test(pattern) ? subject.startsWith(pattern.slice(0, -1)) : subject === pattern

/** Returns a server, and a function that connects to it. */
function fakeJetStream(bytesMax: number) {
  const all: { config: Config; messages: Message[]; last: number }[] = []
  function named(name: string) {
    const stream = all.find(({ config }) => config.name === name)
    if (!stream) throw Object.assign(new Error('stream not found'), { status: 404 })
    return stream
  }
  const streams = {
    async info(name: string) {
      const { config, messages, last } = named(name)
      return { config, created: new Date(born).toISOString(), state: { first_seq: messages[0]?.seq, last_seq: last } }
    },
    add(config: Config) {
      if (!all.some(each => each.config.name === config.name)) all.push({ config, messages: [], last: 0 })
      return streams.info(config.name)
    },
    list: (pattern: string) =>
      all.filter(({ config }) => matches(config.subjects[0], pattern)).map(({ config }) => streams.info(config.name)),
    async getMessage(name: string, { seq, next_by_subj: next, last_by_subj: last }: Query) {
      const { messages } = named(name)
      if (last) return messages.findLast(each => each.subject === last) ?? null
      return messages.find(each => (next ? each.seq >= seq && matches(each.subject, next) : each.seq === seq)) ?? null
    },
    async purge(name: string, { seq, filter }: Query) {
      named(name).messages = named(name).messages.filter(each => each.seq >= seq || !matches(each.subject, filter))
    },
  }
  async function publish(subject: string, data: Uint8Array, options?: { headers: unknown }) {
    const stream = all.find(({ config }) => matches(subject, config.subjects[0]))!
    stream.messages.push({ seq: ++stream.last, subject, data, header: options?.headers, time: new Date(0) })
    return { seq: stream.last }
  }
  const client = { manager: { streams, direct: streams }, jetstream: { publish } }
  const news = new EventEmitter().setMaxListeners(0)
  function connect(): NatsLink {
    let isClosed = false
    const send = async (request: (client: unknown) => Promise<unknown>) =>
      isClosed ? failed('closed') : request(client).then(ok, error => failed(error.message))
    return {
      name: 'x',
      read: send,
      write: send,
      bytesMax: () => bytesMax,
      breaks: () => 0,
      notify: (subject: string) => news.emit(subject),
      listen(subject: string, listener: () => void) {
        news.on(subject, listener)
        return () => news.off(subject, listener)
      },
      isClosed: () => isClosed,
      isConnected: () => !isClosed,
      async close() {
        isClosed = true
      },
    } as unknown as NatsLink
  }
  return { named, news, connect }
}

/** Returns a relay with messages of up to 300 bytes, whose stream `s` has the messages 1 to 6. */
async function filledRelay() {
  const { named, connect } = fakeJetStream(300)
  const relay = relayOver(connect(), 'nats')
  for (let seq = 1; seq <= 6; seq++)
    expect(await relay.publish('s', Uint8Array.of(seq), deadline)).toEqual(ok(`${born}-${seq}`))
  return {
    relay,
    parts: () => named('x-parts').messages,
    async save(...positions: number[]) {
      for (const seq of positions)
        expect(await relay.saveSnapshot('s', snapshotAt(seq), deadline)).toEqual(ok(undefined))
    },
    load: () => relay.loadSnapshot('s', deadline),
    async follow(after?: string) {
      const events: unknown[] = []
      const message = ([byte]: Uint8Array) => void events.push(byte)
      onTestFinished(await relay.follow('s', after, { message, gap: () => events.push('gap'), connected() {} }))
      await new Promise(resolve => setImmediate(resolve))
      return events
    },
  }
}

/** A snapshot of three parts. */
const snapshotAt = (seq: number) => ({
  bytes: Uint8Array.from({ length: 700 }, (_, at) => at + seq),
  upTo: `${born}-${seq}`,
})

test('a follower resumes after its position, or from the start if the stream was recreated', async () => {
  const { follow } = await filledRelay()
  expect(await follow(`${born}-4`)).toEqual([5, 6])
  expect(await follow(`${born - 1}-4`)).toEqual([1, 2, 3, 4, 5, 6])
})

test('a relay forgets the streams that it has left, but not one that it follows', slow, async () => {
  const link = fakeJetStream(300).connect()
  const [read, bytesMax] = [vi.spyOn(link, 'read'), vi.spyOn(link, 'bytesMax')]
  const relay = relayOver(link, 'nats')
  const listener = { message() {}, gap() {}, connected() {} }
  onTestFinished(await relay.follow('open', undefined, listener))
  await relay.publish('open', Uint8Array.of(1), deadline)
  async function workAfter(rooms: readonly string[]): Promise<number> {
    for (const room of rooms) (await relay.follow(room, undefined, listener))()
    await new Promise(resolve => setImmediate(resolve))
    bytesMax.mockClear()
    expect(relay.messageBytesMax).toBe(300)
    return bytesMax.mock.calls.length
  }
  const rooms = Array.from({ length: 240 }, (_, at) => `room ${at}`)
  const young = await workAfter(rooms.slice(0, 120))
  expect(await workAfter(rooms.slice(120))).toBe(young)
  read.mockClear()
  const published = relay.publish('open', Uint8Array.of(2), deadline)
  expect(read).not.toHaveBeenCalled()
  expect(await published).toEqual(ok(`${born}-2`))
})

test('the newest snapshot wins, and everything before the previous one is dropped', async () => {
  const { save, load, follow, parts } = await filledRelay()
  expect(await load()).toEqual(ok(undefined))
  await save(1, 3, 5, 5, 4)
  expect([await load(), parts().length]).toEqual([ok(snapshotAt(5)), 6])
  expect([await follow(`${born}-3`), await follow(`${born}-2`)]).toEqual([[4, 5, 6], ['gap']])
})

test('a snapshot that lost a part falls back to the previous one, and fails without that', async () => {
  const { save, load, parts } = await filledRelay()
  await save(2, 4)
  parts().pop()
  expect(await load()).toEqual(ok(snapshotAt(2)))
  parts().shift()
  expect(await load()).toMatchObject({ kind: 'failed' })
})

test('an oversized message is not stored, and the inspector lists only streams with messages', async () => {
  const { relay } = await filledRelay()
  const { streams, end } = relay.inspector!
  expect(await relay.publish('t', new Uint8Array(301), deadline)).toMatchObject({ kind: 'failed' })
  expect([await streams('', deadline), await streams('t', deadline)]).toEqual([ok(['s']), ok([])])
  expect([await end('s', deadline), await end('u', deadline)]).toEqual([ok(`${born}-6`), ok(undefined)])
})

let server: ReturnType<typeof fakeJetStream>
testLaws(
  { relay: () => relayOver(server.connect(), 'nats'), strong: () => strongOver(server.connect(), 'nats') },
  () => {
    server = fakeJetStream(65_536)
  },
)

test(
  'followers and watchers are notified without polling, and unsubscribe when they end',
  inVirtualTime(async ({ pass, pending }) => {
    const { connect, news } = fakeJetStream(300)
    const [relay, strong, follower] = [relayOver(connect(), ''), strongOver(connect(), ''), recorder()]
    const ends = [
      await relay.follow('s', undefined, follower),
      await strong.watch(['x'], ({ value }) => follower.events.push(value?.[0])),
    ]
    await pass(1)
    await relay.publish('s', Uint8Array.of(1), deadline)
    await pass(1)
    await strong.compareAndSet([entry(0, 2)], deadline)
    await pass(1)
    for (const end of ends) end()
    expect([follower.events, news.eventNames(), pending()]).toEqual([['up', 1, 2], [], []])
  }),
)

test(
  'old values are purged at every eighth write, and a write that must lose is not sent',
  inVirtualTime(async ({ pass }) => {
    const { connect, named } = fakeJetStream(300)
    const strong = strongOver(connect(), '')
    const counts: number[] = []
    for (const revision of ['0', '0', `${born - 1}-1`, ...[1, 2, 3, 4, 5, 6, 7].map(seq => `${born}-${seq}`)]) {
      await strong.compareAndSet([{ ...entry(0, 1), revision }], deadline)
      await pass(1)
      counts.push(named('x-values').messages.filter(({ subject }) => subject.endsWith('.value')).length)
    }
    expect(counts).toEqual([1, 1, 1, 2, 3, 4, 5, 6, 7, 1])
  }),
)

/** Returns a link whose request with this number fails unsent, and that counts its requests. */
function failingAt(link: NatsLink, number: number) {
  let count = 0
  const send: NatsLink['read'] = async (request, limit) =>
    ++count === number ? failed('lost') : link.read(request, limit)
  return { ...link, read: send, write: send as never, count: () => count }
}

test('whichever request fails, a snapshot is saved and loaded completely or not at all', async () => {
  for (let number = 1; ; number++) {
    const { connect } = fakeJetStream(300)
    const link = failingAt(connect(), number)
    const relay = relayOver(link, '')
    const [saved, loaded] = [
      await relay.saveSnapshot('s', snapshotAt(1), deadline),
      await relay.loadSnapshot('s', deadline),
    ]
    const stored = await relayOver(connect(), '').loadSnapshot('s', deadline)
    expect(stored).toEqual(ok(saved.kind === 'failed' ? undefined : snapshotAt(1)))
    expect([stored, failed('lost')]).toContainEqual(loaded)
    if (link.count() < number) break
  }
})

test('of two snapshots that are saved at once, the newer one wins', async () => {
  const { save, load } = await filledRelay()
  await Promise.all([save(2), save(4)])
  expect(await load()).toEqual(ok(snapshotAt(4)))
})

test.each([
  ['Authorization Violation', 'failed'],
  ['timeout', 'unknown'],
])('a check that meets "%s" is %s', async (reason, kind) => {
  const link = { ...fakeJetStream(300).connect(), read: async () => failed(reason) }
  expect(await relayOver(link, '').inspector?.check(deadline)).toEqual({ kind, reason })
})

test('the strong engine has no transactions, and refuses a write of two keys', async () => {
  const { isTransactional, compareAndSet } = strongOver(fakeJetStream(300).connect(), '')
  expect(isTransactional).toBe(false)
  expect(await compareAndSet([entry(0, 1), entry(0, 1, 'y')], deadline)).toMatchObject({ kind: 'failed' })
})

test.each([
  [1, 'failed', 0],
  [2, 'failed', 0],
  [3, 'unknown', 1],
])('a write whose request %i fails is %s, and notifies %i times', async (number, kind, notifications) => {
  const { connect } = fakeJetStream(300)
  const notify = vi.fn()
  const strong = strongOver({ ...failingAt(connect(), number), notify }, '')
  expect(await strong.compareAndSet([entry(0, 1)], deadline)).toEqual({ kind, reason: 'lost' })
  expect(notify).toHaveBeenCalledTimes(notifications)
})

test.each([
  ['failed', 0],
  ['unknown', 2],
])('a write and a message with the outcome %s notify %i times', async (kind, notifications) => {
  const link = {
    ...fakeJetStream(300).connect(),
    write: async () => ({ kind, reason: 'lost' }) as never,
    notify: vi.fn(),
  }
  const outcomes = [
    strongOver(link, '').compareAndSet([entry(0, 1)], deadline),
    relayOver(link, '').publish('s', Uint8Array.of(1), deadline),
  ]
  expect(await Promise.all(outcomes)).toMatchObject([{ kind }, { kind }])
  expect(link.notify).toHaveBeenCalledTimes(notifications)
})

test.each([
  ['follows the one that it replaces', 2, 1, [], true],
  ['replaces one of a lost stream', 2, 2, [], false],
  [
    'has only a stale rival',
    5,
    2,
    [
      [3, 1],
      [5, 2],
    ],
    true,
  ],
  [
    'has a rival from a lost stream',
    5,
    2,
    [
      [3, 3],
      [5, 2],
    ],
    true,
  ],
  [
    'has an earlier rival',
    5,
    2,
    [
      [3, 2],
      [5, 2],
    ],
    false,
  ],
  ['was purged', 5, 2, [[6, 5]], undefined],
])('a write that %s', async (_, seq, replaces, writes, expected) => {
  const messages = writes.map(([seq, replaces]) => ({
    seq: seq!,
    subject: 'value',
    header: { get: () => `${replaces}` },
  }))
  const getMessage = async (_: string, query: Query) => messages.find(each => each.seq >= query.seq) ?? null
  const client = { manager: { streams: { getMessage } } } as unknown as NatsClient
  expect(await hasWon(client, { stream: 's', value: 'value', mark: '', both: '' }, { seq, replaces })).toBe(expected)
})

test('the limit of a stream bounds its values and messages, and is looked up again after a refusal', async () => {
  const { connect, named } = fakeJetStream(9000)
  const [strong, relay] = [strongOver(connect(), ''), relayOver(connect(), '')]
  await strong.read(['x'], deadline)
  const write = () => strong.compareAndSet([{ ...entry(0), value: new Uint8Array(2000) }], deadline)
  const values = named('x-values')
  const { config } = values
  Object.assign(config, { max_msg_size: 2048 })
  expect([await write(), strong.valueBytesMax, relay.messageBytesMax]).toEqual([outcome('failed', '1024'), 1024, 9000])
  values.config = { name: config.name, subjects: config.subjects }
  expect(await write()).toMatchObject({ kind: 'ok' })
})

test('a stream that has dropped messages and has no snapshot fails to load', async () => {
  const { connect, named } = fakeJetStream(300)
  const relay = relayOver(connect(), '')
  for (const seq of [1, 2, 3]) {
    await relay.publish('s', Uint8Array.of(seq), deadline)
    await relay.saveSnapshot('s', snapshotAt(seq), deadline)
  }
  expect(await relay.loadSnapshot('s', { deadlineMs: 0 })).toMatchObject({ kind: 'failed' })
  named('x-values').messages = []
  expect(await relayOver(connect(), '').loadSnapshot('s', deadline)).toEqual(outcome('failed', 'has lost'))
})

test('a snapshot of a former stream drops no message of the current one', async () => {
  const { relay, save, follow } = await filledRelay()
  await relay.saveSnapshot('s', { ...snapshotAt(4), upTo: `${born - 1}-4` }, deadline)
  await save(1)
  expect(await follow()).toEqual([1, 2, 3, 4, 5, 6])
})
