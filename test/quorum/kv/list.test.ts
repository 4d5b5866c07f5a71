// `list` and `repair` without keys: pages, quorums, bounds and bad input.

import { type KvBackend, type QuorumKv, quorumKv } from 'meldkit/quorum'
import { expect, test } from 'vitest'
import { newCluster } from '../../../src/quorum/kv/cluster'
import { markersOf } from '../../../src/quorum/kv/markers'
import { scanOf } from '../../../src/quorum/kv/scan'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'
import { inVirtualTime } from '../../support/virtual-time'
import { allKeys, delayed, emptiable, inMemory, never, okValue, routed, upTo, without } from '../support/kv'
import { copies, listsKeys } from '../support/kv-contract'

const withTwoFunctions = ({ get, compareAndSet }: KvBackend): KvBackend => ({ get, compareAndSet })

/** Three servers, of which c has missed the keys `1` to `count`. */
async function written(count: number) {
  const cluster = emptiable()
  okValue(await quorumKv(cluster.servers).repair())
  const keys = upTo(count).map(String).sort()
  const kv = quorumKv(without(cluster.servers, 'c'))
  await Promise.all(keys.map(key => kv.put(key, key)))
  return { ...cluster, keys }
}

test('lists keys by any prefix', () => listsKeys(inMemory()))

test('the copy of the guide moves all values to another list', slow, () => copies(inMemory(1), inMemory(3)))

test('another client continues a listing on other servers, and a cursor can be used again', async () => {
  const { servers } = await written(5)
  const kv = quorumKv(without(servers, 'a'))
  const first = await kv.list({ limit: 2 })
  expect(first).toMatchObject({ value: { keys: ['1', '2'] }, errors: { a: {} } })
  await kv.delete('3')
  const { cursor } = okValue(first)
  for (const each of [quorumKv(without(servers, 'b')), kv, kv])
    expect(okValue(await each.list({ cursor }))).toEqual({ keys: ['4', '5'], cursor: undefined })
})

test('all pages of a listing share one scan, and at most eight scans run at a time', async () => {
  const a = inMemory(1).a!
  const scans = { all: 0, running: 0, peak: 0 }
  async function scanKeys(prefix: string) {
    scans.all++
    scans.peak = Math.max(scans.peak, ++scans.running)
    return a.scanKeys!(prefix).finally(() => scans.running--)
  }
  const kv = quorumKv({ a: { ...a, scanKeys } })
  for (const key of 'xyz') await kv.put(key, 1)
  expect([okValue(await allKeys(kv, { limit: 1 })), scans.all]).toEqual([[...'xyz'], 1])
  for (const page of await Promise.all(upTo(100).map(() => kv.list()))) expect(okValue(page).keys).toHaveLength(3)
  expect(scans.peak).toBeLessThanOrEqual(8)
})

test('a scan returns many keys in bounded windows', slow, async () => {
  const keys = upTo(110_000).map(number => `k${(number * 7919) % 110_017}`)
  const backend = { ...inMemory(1).a!, scanKeys: async () => ({ keys }) }
  const platform = { now: () => 0, random: () => 0, sleep: never, observer: undefined }
  const cluster = newCluster([['a', backend]], { ...platform, write: 1, needed: 1, formerNames: [], writer: 'w' })
  const scan = scanOf(cluster, markersOf(cluster))
  const windows: (readonly string[])[] = []
  for (const hasMore of [true, true, false]) {
    const window = okValue(await scan('k', windows.at(-1)?.at(-1), { deadlineMs: 1, signal: undefined }))
    expect([window.keys.length, window.hasMore]).toEqual([hasMore ? 50_000 : 10_000, hasMore])
    windows.push(window.keys)
  }
  expect(windows.flat().join() === keys.sort().join()).toBe(true)
})

test.each(['before', 'during'])(
  'a server that is emptied %s its scan does not count',
  slow,
  inVirtualTime(async (time, when) => {
    const { servers, empty, keys } = await written(3)
    if (when === 'before') empty('a')
    const scanKeys: KvBackend['scanKeys'] = (prefix, cursor) => {
      if (when === 'during') empty('a')
      return servers.a!.scanKeys!(prefix, cursor)
    }
    const slow = delayed(server => (server === 'b' ? 900 : 1))
    const kv = quorumKv(routed({ ...servers, a: { ...servers.a!, scanKeys } }, slow), { now: time.now })
    expect(okValue(await time.wait(allKeys(kv, { prefix: '1' })))).toEqual(['1'])
    expect(await time.wait(quorumKv(without(servers, 'b')).list())).toMatchObject({ kind: 'failed' })
    expect(okValue(await time.wait(allKeys(quorumKv(servers))))).toEqual(keys)
  }),
)

test(
  'a listing needs only a quorum, ends at its deadline or signal, and leaves no timer',
  inVirtualTime(async time => {
    const { servers, keys } = await written(3)
    const hanging = (names: string) => quorumKv(routed(servers, (send, to) => (names.includes(to) ? never() : send())))
    expect(okValue(await time.wait(hanging('a').list())).keys).toEqual(keys)
    expect(await time.wait(hanging('ab').list({ deadline: 50 }))).toMatchObject({ kind: 'failed' })
    const control = new AbortController()
    const aborted = hanging('ab').list({ signal: control.signal })
    await time.pass(1)
    control.abort()
    expect(await aborted).toMatchObject({ reason: 'The call was aborted.' })
    expect(time.pending()).toEqual([])
  }),
)

test(
  'repair finds values and deletions, with a bounded number of requests at a time',
  slow,
  inVirtualTime(async time => {
    const { servers, empty, keys } = await written(100)
    await quorumKv(servers).put('~deleted', 1)
    await quorumKv(without(servers, 'c')).delete('~deleted')
    await time.pass(1)
    empty('a')
    const load = { now: 0, peak: 0 }
    const slow = delayed(() => 1)
    const counted = routed(servers, (send, server) => {
      load.peak = Math.max(load.peak, ++load.now)
      return slow(send, server).finally(() => load.now--)
    })
    expect(okValue(await time.wait(quorumKv(counted).repair({ deadline: '1s' })))).toEqual(['a'])
    // Each of 32 keys starts with two reads on three servers, and each marker is refreshed.
    expect(load.peak).toBeLessThanOrEqual((32 * 2 + 1) * 3)
    expect(okValue(await allKeys(quorumKv(without(servers, 'b'))))).toEqual(keys)
  }),
)

test.each<[string, () => unknown]>([
  ['NOPERM', () => Promise.reject(new Error('NOPERM'))],
  ['must return all keys', () => ({ keys: [] })],
  ['must resolve to { keys, cursor }', () => ['1']],
  ['with a new cursor', () => ({ keys: [], cursor: '0' })],
])(
  'a broken scan restores no vote: %s',
  inVirtualTime(async (time, text, scanKeys) => {
    const { servers, empty } = await written(1)
    empty('a')
    const kv = quorumKv({ ...servers, b: { ...servers.b!, scanKeys: scanKeys as never } })
    expect(await kv.repair()).toMatchObject({ kind: 'failed', reason: expect.stringContaining(text) })
    expect(await time.wait(quorumKv(without(servers, 'b')).get('1'))).toMatchObject({ kind: 'failed' })
  }),
)

test('backends with two functions do everything but find keys', async () => {
  const { servers, empty } = await written(1)
  const one = { ...servers, a: withTwoFunctions(servers.a!) }
  expect(okValue(await allKeys(quorumKv(one)))).toEqual(['1'])
  const kv = quorumKv({ ...one, b: withTwoFunctions(servers.b!) })
  await expect(kv.list()).rejects.toThrow(naming('scanKeys', 'missing', '"a", "b"'))
  await expect(kv.repair()).rejects.toThrow('pass all keys')
  empty('a')
  expect(okValue(await (kv satisfies QuorumKv).repair(['1']))).toEqual(['a'])
})

test.each<[string, unknown]>([
  ['list takes', 'user:'],
  ['list takes', { after: 'k' }],
  ['the prefix', { prefix: '\ud83d' }],
  ['the limit', { limit: 0 }],
  ['the cursor', { cursor: 'k' }],
  ['the cursor', { cursor: 1 }],
  ['the same prefix', { prefix: 'b', cursor: '["w/1","a","a1"]' }],
])('bad options are refused: %s, %j', async (text, options) => {
  await expect(quorumKv(inMemory()).list(options as never)).rejects.toThrow(text)
})
