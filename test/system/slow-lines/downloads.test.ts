import { type AnyCrdt, encode, lwwMap, openStruct, type SyncOptions, text } from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { InTransfer } from '../../../src/protocol/base/traffic'
import type { SyncState } from '../../../src/protocol/sync/core/sync-state'
import { deltaOf } from '../../../src/replica/replica'
import { type Envelope, network } from '../../protocol/sync/support/by-hand'
import { slow } from '../../support/depth'

const Room = openStruct({ rows: lwwMap<string>(), doc: text() })

/** A server whose clients start a new session with each connection, like those of a store. */
function served(options: Partial<SyncOptions<typeof Room>> = {}) {
  const net = network(Room, ['hub'], 'causal', { isReliable: true, ...options })
  let seed = 1
  const random = () => (seed = (seed * 48271) % 2147483647)
  const noise = (length: number) => Array.from({ length: length / 10 }, () => `${random()}`.padEnd(10)).join('')
  const isData = ({ message }: Envelope) => 'bytes' in message
  const set = (key: unknown, length: number) => net.change('hub', ({ rows }) => rows.set(`${key}`, noise(length)))
  return {
    ...net,
    noise,
    set,
    hub: () => net.state('hub') as SyncState<AnyCrdt>,
    fill(count: number, length: number) {
      for (let i = 0; i < count; i++) set(i, length)
    },
    /** Connects a client, and leaves the first data in flight. */
    join(name: string, isEmpty = false) {
      net.start(name, isEmpty ? undefined : net.replica(name))
      net.step('hub', { kind: 'connected', peer: name, role: 'client' })
      net.step(name, { kind: 'connected', peer: 'hub', role: 'server' })
      while (net.inFlight[0] && !isData(net.inFlight[0])) net.deliver(net.inFlight.shift()!)
    },
    leave(name: string) {
      net.inFlight.length = 0
      net.step('hub', { kind: 'disconnected', peer: name })
    },
    /** Lets a client catch up, and returns the messages with data. */
    finish(name: string) {
      const sent: ({ kind: string; bytes: Uint8Array } & InTransfer)[] = []
      net.pass(3000, ({ message }) => 'bytes' in message && sent.push(message) < 0)
      const bytesAt = (node: string) => encode(Room, deltaOf(net.replica(node)))
      expect(Buffer.compare(bytesAt(name), bytesAt('hub'))).toBe(0)
      return sent
    },
  }
}

/** A server that `ann` has left while she was up to date. */
function afterVisit(options?: Partial<SyncOptions<typeof Room>>, prepare?: (net: ReturnType<typeof served>) => void) {
  const net = served(options)
  net.set('first', 10)
  prepare?.(net)
  net.join('ann', true)
  net.finish('ann')
  net.leave('ann')
  expect(net.hub().absent).toEqual([])
  return net
}

const lengthOf = (all: readonly { bytes: Uint8Array }[]) => all.reduce((sum, { bytes }) => sum + bytes.length, 0)

test.each([10, 300_000])('a value of %i bytes is resent only once the line is idle', length => {
  const net = afterVisit({ messageBytes: 100_000 })
  net.set('next', length)
  net.join('ann')
  const tick = (monotonicMs: number, isBusy: boolean) => {
    const event = { kind: 'timer', timer: 'tick', monotonicMs, traffic: { isBusy: () => isBusy } } as const
    return net.step('hub', event).map(({ kind }) => kind)
  }
  expect(tick(60_000, true)).toEqual(['timer'])
  expect(tick(65_000, false)).toContain('send')
})

test('changes that overwrite each other travel as one delta', () => {
  const net = afterVisit()
  for (let i = 0; i < 10; i++) net.fill(4, 10_000)
  net.join('ann')
  expect(lengthOf(net.finish('ann'))).toBeLessThan(41_000)
  expect(net.hub().peers.get('ann')?.download).toBeUndefined()
})

test.each([
  ['changes', 30, false],
  ['fragment', 300, true],
  ['part', 1, false],
])('each message of the kind %s estimates the bytes after it', slow, (kind, count, isEmpty) => {
  const net = afterVisit({ messageBytes: 100_000 })
  net.fill(count, 300_000 / count)
  net.join('ann', isEmpty)
  const sent = net.finish('ann')
  expect(sent.filter(each => each.kind === kind).length).toBeGreaterThan(2)
  for (const [i, { bytesAfter }] of sent.entries())
    expect(Math.abs(bytesAfter! - lengthOf(sent.slice(i + 1)))).toBeLessThan(30_000)
  expect(sent.at(-1)?.bytesAfter).toBe(0)
})

describe('an interrupted download', () => {
  function interrupted() {
    const net = afterVisit()
    net.fill(10, 10_000)
    net.join('ann')
    net.leave('ann')
    return net
  }

  test('is not used for a peer that has lost its data', () => {
    const net = interrupted()
    net.join('ann', true)
    net.finish('ann')
    expect(net.notes('hub')).not.toContain('download resumed')
  })

  test('expires after five minutes', () => {
    const net = interrupted()
    net.pass(299_000)
    expect(net.hub().absent).toHaveLength(1)
    net.pass(1000)
    expect(net.hub().absent).toEqual([])
  })

  test.each([
    ['count', 520, 0, 512],
    ['memory', 40, 1_000_000, 33],
  ])('is kept within a bound on the %s', { tags: ['slow'] }, (_, peers, length, most) => {
    const net = interrupted()
    for (let i = 0; i < peers; i++) {
      if (length > 0) net.change('hub', ({ rows }) => rows.set('long', `${i}`.padEnd(length)))
      net.join(`peer${i}`, true)
      net.leave(`peer${i}`)
    }
    expect(net.hub().absent.length).toBeLessThanOrEqual(most)
    expect(net.hub().absent[0]?.name).toBe(`peer${peers - 1}`)
  })
})

test('a range comparison continues after a break, and sends no text that the peer has', slow, () => {
  const net = afterVisit({ largeEntries: 100 }, ({ fill, change, noise }) => {
    fill(500, 10)
    change('hub', ({ doc }) => doc.insert(0, noise(20_000)))
  })
  net.fill(3, 10)
  net.change('hub', ({ doc }) => doc.insert(5, 'new'))
  net.change('hub', ({ doc }) => doc.delete(100, 3))
  net.start('hub', deltaOf(net.replica('hub')))
  net.join('ann')
  net.pass(100, ({ message }) => {
    if (message.kind === 'answer') expect(message.bytes.length).toBeLessThan(2000)
    return message.kind === 'ask' && message.round > 0
  })
  net.leave('ann')
  net.set('later', 10)
  net.join('ann')
  const sent = net.finish('ann')
  expect(sent[0]).toMatchObject({ kind: 'ask', round: 1 })
  expect(lengthOf(sent)).toBeLessThan(3000)
})
