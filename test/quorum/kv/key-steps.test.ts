// The steps of `list`, of its scan and of `repair`, each with fakes for the steps below it.

import { describe, expect, test, vi } from 'vitest'
import { isOverloaded } from '../../../src/core/base/admission'
import { failed, ok } from '../../../src/core/base/outcome'
import type { ScanKeys } from '../../../src/quorum/kv/backend'
import type { Cluster } from '../../../src/quorum/kv/cluster'
import { type KeySource, type KvRange, listOf } from '../../../src/quorum/kv/list'
import type { Markers } from '../../../src/quorum/kv/markers'
import { type RepairParts, repair } from '../../../src/quorum/kv/repair'
import { type Scan, scanOf } from '../../../src/quorum/kv/scan'
import { keysMax } from '../../../src/quorum/kv/steps'
import { inVirtualTime } from '../../support/virtual-time'
import { never, okValue, upTo, wait } from '../support/kv'

const limits = { deadlineMs: 1000, signal: undefined }

/** Three servers. Those in `emptied` have lost their data. */
function setUp(emptied = '', scanners: Record<string, ScanKeys> = { a: never, b: never, c: never }) {
  const clock = { ms: 0, number: 0 }
  const cluster = {
    backends: new Map([...'abc'].map(name => [name, {}])),
    scanners: new Map(Object.entries(scanners)),
    needed: 2,
    monotonicMs: () => clock.ms,
    nextNumber: () => ++clock.number,
    sleep: (ms: number) => (ms < limits.deadlineMs ? wait(ms) : never()),
  } as unknown as Cluster
  const check = vi.fn(async (server: string) => ({
    id: server,
    state: emptied.includes(server) ? 'emptied' : 'original',
  }))
  const restore = vi.fn(async (_server: string, _id: string) => true)
  const enroll = vi.fn(async (_server: string) => {})
  const markers = { members: { onCall() {}, refusal() {}, enroll }, check, restore } as unknown as Markers
  return { cluster, markers, clock, check, restore, enroll }
}

/** Returns the keys in windows of this size. */
const windowsOf = (all: string[], size = all.length) =>
  vi.fn<Scan>(async (_, after = '') => {
    const keys = all.filter(key => key > after)
    return ok({ keys: keys.slice(0, size), hasMore: keys.length > size })
  })

describe('list', () => {
  function listing(keys: string, size?: number) {
    const { cluster, clock } = setUp()
    const scan = windowsOf([...keys], size)
    const hasValue = vi.fn<KeySource['has']>(async () => ok(true))
    const listPage = listOf('quorumKv', cluster)
    const list = (range: KvRange) => listPage(range, { scan: (...given) => scan(...given, limits), has: hasValue })
    const page = async (limit: number, cursor?: string) => okValue(await list({ limit, cursor }))
    return { list, page, scan, hasValue, clock }
  }

  test('a page ends with its window, and the next one scans on from there', async () => {
    const { page, scan } = listing('ABC', 2)
    const first = await page(5)
    expect([first.keys, await page(5, first.cursor)]).toEqual([['A', 'B'], { keys: ['C'], cursor: undefined }])
    expect(scan.mock.calls.map(([, after]) => after)).toEqual([undefined, 'B'])
  })

  test('reads only the keys of its page, and further ahead after deleted ones', async () => {
    const { page, hasValue } = listing('ABCDEFGH')
    expect([(await page(2)).keys, hasValue.mock.calls.length]).toEqual([['A', 'B'], 2])
    hasValue.mockClear().mockResolvedValueOnce(ok(false)).mockResolvedValueOnce(ok(false))
    const { keys, cursor } = await page(2)
    expect([keys, hasValue.mock.calls.length]).toEqual([['C', 'D'], 6])
    expect((await page(1, cursor)).keys).toEqual(['E'])
  })

  test.each([
    [60_000, 7, 0],
    [60_001, 7, 1],
    [0, 8, 1],
  ])('after %i ms and %i other listings, a cursor needs %i new scans', async (ms, others, scans) => {
    const { page, scan, clock } = listing('AB')
    clock.ms = 5
    const { cursor } = await page(1)
    for (const _ of upTo(others)) await page(1)
    clock.ms += ms
    scan.mockClear()
    expect([(await page(1, cursor)).keys, scan.mock.calls.length]).toEqual([['B'], scans])
  })

  test('passes on the errors of servers, and fails if a key cannot be read', async () => {
    const { list, hasValue } = listing('AB')
    expect(await list({})).not.toHaveProperty('errors')
    for (const errors of [{ a: 1 }, { b: 2 }]) hasValue.mockResolvedValueOnce({ ...ok(true), errors })
    expect((await list({})).errors).toEqual({ a: 1, b: 2 })
    hasValue.mockResolvedValueOnce(failed('down'))
    expect(await list({})).toEqual(failed('down'))
  })
})

describe('a scan', () => {
  const holding =
    (...keys: string[]): ScanKeys =>
    async (_, cursor) =>
      cursor ? { keys } : { keys: ['~server'], cursor: '1' }
  const late =
    (scanKeys: ScanKeys): ScanKeys =>
    (prefix, cursor) =>
      wait(5).then(() => scanKeys(prefix, cursor))
  const down = () => Promise.reject(new Error('down'))

  test.each<[string, string, Record<string, ScanKeys>, string[] | undefined]>([
    ['a quorum', '', { a: holding('3', '1'), b: holding('2', '~turn:1'), c: never }, ['2', '3']],
    ['the others if one is down', '', { a: down, b: holding('2'), c: late(holding('3')) }, ['2', '3']],
    ['the others if one is emptied', 'a', { a: holding(), b: holding('2'), c: late(holding('3')) }, ['2', '3']],
    ['all if two are emptied', 'ab', { a: holding(), b: holding(), c: late(holding('3')) }, ['3']],
    ['nothing if one is emptied and one is down', 'a', { a: holding(), b: down, c: never }, undefined],
  ])(
    'waits for %s',
    inVirtualTime(
      async (time, _: string, emptied: string, scanners: Record<string, ScanKeys>, keys: string[] | undefined) => {
        const { cluster, markers } = setUp(emptied, scanners)
        const outcome = await time.wait(scanOf(cluster, markers)('', '1', limits))
        expect(outcome).toMatchObject(keys ? ok({ keys, hasMore: false }) : { kind: 'failed' })
        expect(Object.keys(outcome.errors ?? {})).toEqual(expect.arrayContaining([...emptied]))
      },
    ),
  )

  test('does not count a server that is emptied meanwhile', async () => {
    const { cluster, markers, check } = setUp('', { a: holding(), b: holding() })
    check.mockResolvedValueOnce({ id: 'before', state: 'original' })
    const { errors } = await scanOf(cluster, markers)('', undefined, limits)
    expect(errors).toMatchObject({
      a: { message: expect.stringContaining('lost its data') },
      c: { message: expect.stringContaining('scanKeys') },
    })
  })

  test(
    'that finds eight calls running waits for one to end, or is refused at its deadline',
    inVirtualTime(async time => {
      const a = vi.fn<ScanKeys>(never)
      const { cluster, markers } = setUp('', { a, b: never })
      const scanAll = scanOf(cluster, markers)
      const scan = (deadlineMs: number) => scanAll('', undefined, { ...limits, deadlineMs })
      for (const ms of [20, ...Array(8).fill(1000)]) void scan(ms)
      const refused = await time.wait(scan(10))
      expect([refused.kind !== 'ok' && isOverloaded(refused.reason), a.mock.calls.length]).toEqual([true, 8])
      await time.pass(10)
      expect(a).toHaveBeenCalledTimes(9)
    }),
  )
})

describe('repair', () => {
  function repairing(emptied: string) {
    const parts = {
      ...setUp(emptied),
      scan: windowsOf([...'xyz'], 2),
      heal: vi.fn<RepairParts['heal']>(async () => ok(true)),
    }
    const healed = () => parts.heal.mock.calls.map(([key, server]) => key + server).sort()
    return { ...parts, healed, run: (keys?: Iterable<string>) => repair(parts, keys, limits) }
  }

  test.each([
    ['', []],
    ['ac', ['xa', 'xc', 'ya', 'yc', 'za', 'zc']],
  ])('heals the keys of all windows on the emptied servers "%s", and restores those', async (emptied, expected) => {
    const { run, healed, restore, scan } = repairing(emptied)
    expect([await run(), healed(), scan.mock.calls.length]).toEqual([ok([...emptied]), expected, emptied.length])
    expect(restore.mock.calls).toEqual([...emptied].map(server => [server, server]))
  })

  test.each([
    [9, ok(['a'])],
    [10, { kind: 'failed', errors: { a: 'full' } }],
  ])('tries a key ten times: %i misses', async (misses, expected) => {
    const { run, heal } = repairing('a')
    for (const _ of upTo(misses)) heal.mockResolvedValueOnce({ ...ok(false), errors: { a: 'full' } })
    expect([await run(['x']), heal.mock.calls.length]).toMatchObject([expected, 10])
  })

  test('stops after the batch with the first failure, and restores nothing', async () => {
    const { run, heal, restore } = repairing('a')
    heal.mockResolvedValueOnce(failed('first')).mockResolvedValueOnce(failed('second'))
    expect(await run(upTo(100).map(String))).toEqual(failed('first'))
    expect([heal.mock.calls.length, restore.mock.calls]).toEqual([keysMax, []])
  })

  test('fails if a server is down, or is emptied again', async () => {
    const { run, enroll, check, restore, healed } = repairing('a')
    for (const step of [enroll, check]) {
      step.mockRejectedValueOnce('down')
      expect([await run(), healed()]).toMatchObject([{ kind: 'failed', errors: { a: 'down' } }, []])
    }
    restore.mockResolvedValueOnce(false)
    expect(await run()).toMatchObject({ kind: 'failed', reason: expect.stringContaining('emptied again') })
  })
})
