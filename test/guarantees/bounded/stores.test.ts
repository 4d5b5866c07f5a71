// Bounded fields in real stores, while peers write, are unreachable, or the machine sleeps.

import { bounded, eventual, lwwRegister, pnCounter } from 'meldkit'
import { type Clock, open } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { ownTime, storeGroup, until } from '../../store/support'
import { virtualGroup } from '../../store/virtual-group'
import { slow } from '../../support/depth'
import { preload } from '../../support/lazy-code'
import { inVirtualTime } from '../../support/virtual-time'

const schema = {
  price: bounded(lwwRegister(0), { staleness: 200 }),
  banner: bounded(lwwRegister('none'), { staleness: 200, over: 'causal', otherwise: 'serve', serveUpTo: 400 }),
  stock: bounded(pnCounter(), { staleness: '1h', versions: 2, otherwise: 'serve' }),
  likes: eventual(pnCounter()),
}

/** A clock that can be made to jump, as a machine does that wakes. */
function jumpingClock(): Clock & { sleep: (ms: number) => void } {
  let sleptMs = 0
  return {
    wallMs: () => Date.now() + sleptMs,
    // Stands still while the machine sleeps.
    monotonicMs: () => Math.floor(performance.now()),
    after(ms, run, holds) {
      const timer = setTimeout(run, Math.min(ms, 0x7fffffff))
      if (!holds) timer.unref()
      return () => clearTimeout(timer)
    },
    sleep(ms) {
      sleptMs += ms
    },
  }
}

const world = (...members: string[]) => storeGroup(schema, members, 'memory')

describe('a bounded field', () => {
  test('is fresh where its store is the only member, and never where no members are known', async () => {
    const [alone, lost] = [await world('a').open('a'), await world().open('b')]
    alone.price.change(price => price.set(5))
    expect(alone.price.value).toMatchObject({ kind: 'fresh', value: 5, missing: 0 })
    expect(lost.price.value).toMatchObject({ kind: 'tooStale', stalenessMs: undefined })
    expect('value' in lost.price.value).toBe(false)
    expect(lost.banner.value).toMatchObject({ kind: 'tooStale', value: undefined })
    expect(lost.stock.value).toMatchObject({ kind: 'tooStale', value: 0 })
    const fresh = await lost.price.fresh({ deadline: 10 })
    expect(fresh).toMatchObject({
      kind: 'failed',
      reason: 'No members are known. Open the store with the members option. Timed out after 10 ms.',
    })
  })

  test('becomes fresh when the members have answered, and has what they had', async () => {
    const { open } = world('a', 'b', 'c')
    const [a, b] = [await open('a'), await open('b')]
    a.price.change(price => price.set(5))
    expect(b.price.value.kind).toBe('tooStale')
    // Retries until the two stores have connected.
    let early = await b.price.fresh({ deadline: 5 })
    while (early.by?.length === 0) early = await b.price.fresh({ deadline: 5 })
    expect(early).toMatchObject({ kind: 'failed', needed: 2, got: 1, by: ['a'] })
    await open('c')
    expect(await b.price.fresh({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 5 })
  })

  test('keeps its identity until its kind or value changes, while its age keeps growing', slow, async () => {
    const { clock, pass } = ownTime()
    const { hub, open } = world('a', 'b')
    const [a, b] = [await open('a', { clock }), await open('b', { clock })]
    await pass(1000)
    hub.cut('a', 'b')
    const first = b.price.value
    const stalenessMs = first.stalenessMs as number
    expect(first).toMatchObject({ kind: 'fresh', value: 0 })
    await pass(30)
    expect(b.price.value).toBe(first)
    expect(first.stalenessMs).toBe(stalenessMs + 30)
    expect(JSON.parse(JSON.stringify(first))).toMatchObject({ value: 0, missing: 0 })
    a.price.change(price => price.set(7))
    hub.heal('a', 'b')
    await pass(1000)
    expect(b.price.value).toMatchObject({ kind: 'fresh', value: 7 })
    // An earlier read is older than the current one.
    expect(first.stalenessMs).toBeGreaterThan(1000)
  })

  test('notifies listeners when it becomes stale, and when it is fresh again', slow, async () => {
    const { clock, pass } = ownTime()
    const { hub, open } = world('a', 'b')
    const [a, b] = [await open('a', { clock }), await open('b', { clock })]
    await pass(1000)
    const [heard, served] = [[] as unknown[], [] as unknown[]]
    const stop = b.price.subscribe(read => heard.push([read.kind, read.kind === 'fresh' && read.value]))
    b.banner.subscribe(read => served.push([read.kind, read.value]))
    hub.cut('a', 'b')
    a.price.change(price => price.set(9))
    await pass(1000)
    expect(heard).toEqual([['tooStale', false]])
    expect(served).toEqual([
      ['tooStale', 'none'],
      ['tooStale', undefined],
    ])
    hub.heal('a', 'b')
    await pass(1000)
    expect(heard.at(-1)).toEqual(['fresh', 9])
    expect(served).toHaveLength(3)
    stop()
    const count = heard.length
    a.price.change(price => price.set(10))
    await pass(1000)
    expect(b.price.value).toMatchObject({ kind: 'fresh', value: 10 })
    expect(heard).toHaveLength(count)
  })

  test('is stale after a sleep, even if the monotonic clock stopped', async () => {
    const { open } = world('a', 'b')
    const clock = jumpingClock()
    const [, b] = [await open('a'), await open('b', { clock })]
    await b.stock.fresh({ deadline: '30s' })
    clock.sleep(8 * 3_600_000)
    expect(b.stock.value).toMatchObject({ kind: 'tooStale', value: 0 })
    expect(b.stock.value.stalenessMs).toBeGreaterThanOrEqual(8 * 3_600_000)
    expect((await b.stock.fresh({ deadline: '30s' })).kind).toBe('ok')
  })

  test('has an unknown age after the wall clock was set back, until all members have answered again', async () => {
    const { open } = world('a', 'b')
    const clock = jumpingClock()
    const [, b] = [await open('a'), await open('b', { clock })]
    await b.stock.fresh({ deadline: '30s' })
    // It slept for eight hours, and woke with a clock nine hours back.
    clock.sleep(-3_600_000)
    expect(b.stock.value).toMatchObject({ kind: 'tooStale', stalenessMs: undefined })
    expect((await b.stock.fresh({ deadline: '30s' })).kind).toBe('ok')
    expect(b.stock.value).toMatchObject({ kind: 'fresh' })
  })

  test('counts the writes that are known to be missing', async () => {
    const { hub, open } = world('a', 'b')
    const [a, b] = [
      // If both stores have rules, neither undoes its change.
      await open('a', { canApply: () => true, onRejected() {} }),
      await open('b', { canApply: ({ data }) => !data.includes('likes') }),
    ]
    await b.stock.fresh({ deadline: '30s' })
    for (let i = 0; i < 3; i++) a.likes.change(likes => likes.increment())
    // The rejected change stays missing, and `versions` counts all fields with the same underlying guarantee.
    await until(() => b.stock.value.kind === 'tooStale')
    expect(b.stock.value.missing).toBe(3)
    expect(await b.stock.fresh({ deadline: 10 })).toMatchObject({ kind: 'failed' })
    hub.cut('a', 'b')
  })
})

test('a bounded field has a timer only while it has listeners', async () => {
  const { clock } = ownTime()
  const timers = new Set<object>()
  // No other part of a store waits that long.
  const after: Clock['after'] = (ms, run, holds) => {
    const cancel = clock.after(ms, run, holds)
    const timer = {}
    if (ms > 700_000) timers.add(timer)
    return () => {
      timers.delete(timer)
      cancel()
    }
  }
  const alone = { price: bounded(lwwRegister(0), { staleness: 777_000 }) }
  const store = await open(alone, { replica: 'a', members: ['a'], clock: { ...clock, after } })
  const stop = store.price.subscribe(() => {})
  expect(timers.size).toBe(1)
  stop()
  store.price.change(price => price.set(1))
  expect([store.price.value.kind, timers.size]).toEqual(['fresh', 0])
  await store.close()
})

test('after the wall clock was set back, fields of both classes stay stale while no member answers', async () => {
  const { hub, open } = world('a', 'b')
  const { clock, pass } = ownTime()
  let backMs = 0
  await open('a', { clock })
  const b = await open('b', { clock: { ...clock, wallMs: () => clock.wallMs() - backMs } })
  await pass(100)
  expect([b.price.value.kind, b.banner.value.kind]).toEqual(['fresh', 'fresh'])
  backMs = 3_600_000
  hub.cut('a', 'b')
  await pass(1)
  expect([b.price.value.kind, b.banner.value.kind]).toEqual(['tooStale', 'tooStale'])
})

test(
  'listeners learn when a field becomes stale, when its value is no longer served, and when it is fresh again',
  inVirtualTime(async time => {
    await preload()
    const { openStore, hub, closeAll } = virtualGroup(time)
    const start = (replica: string) =>
      openStore(schema, { replica, members: ['a', 'b'], peers: [hub.transport(replica)] })
    const [a, b] = await time.wait(Promise.all([start('a'), start('b')]))
    await time.wait(a.banner.fresh())
    const seen: unknown[] = []
    a.banner.subscribe(({ kind, value }) => seen.push([kind, value]))
    a.banner.subscribe(() => {})()
    const before = a.price.value
    await time.pass(150)
    expect([a.price.value === before, before.stalenessMs! < 150, seen]).toEqual([true, true, []])
    await time.wait(b.close())
    const leftMs = 200 - a.banner.value.stalenessMs!
    const counts: number[] = []
    for (const ms of [leftMs, 1, 199, 1]) await time.pass(ms).then(() => counts.push(seen.length))
    expect(counts).toEqual([0, 1, 1, 2])
    expect(a.price.value).not.toHaveProperty('value')
    expect(await time.wait(a.price.fresh({ deadline: 1 }))).toMatchObject({
      kind: 'failed',
      reason: expect.stringContaining('from b'),
    })
    await time.wait(start('b'))
    await time.wait(a.banner.fresh())
    await time.pass(1)
    expect(seen).toEqual([
      ['tooStale', 'none'],
      ['tooStale', undefined],
      ['fresh', 'none'],
    ])
    await closeAll()
  }),
)
