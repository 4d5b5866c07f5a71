// The parts of the shell by themselves, on a clock that the test moves.

import { describe, expect, test } from 'vitest'
import { memoryStorage } from '../../src/adapters/storage/memory'
import { contextOf } from '../../src/clocks/causal-context'
import { failed, type Outcome, ok, versionVector } from '../../src/index'
import { FirstSyncWatch } from '../../src/open/status-report'
import type { StorageSession } from '../../src/store/adapter'
import { Queue } from '../../src/store/collections'
import { Disk } from '../../src/store/persistence/disk'
import type { Clock } from '../../src/store/platform'
import { InboundQueue } from '../../src/store/shell'
import { Timers } from '../../src/store/timers'
import { Waiters } from '../../src/store/waiters'
import type { NodeState } from '../node/support/full-node'
import { pause } from './support'

interface FakeClock extends Clock {
  readonly forward: (ms: number) => void
  /** How many timers were set in all, how many wait, and how many of those hold the process. */
  readonly counts: () => { readonly set: number; readonly waiting: number; readonly holding: number }
}

function fakeClock(): FakeClock {
  let nowMs = 0
  let set = 0
  let timers: { readonly dueMs: number; readonly run: () => void; readonly holds: boolean }[] = []
  return {
    wallMs: () => 1_000_000 + nowMs,
    monotonicMs: () => nowMs,
    after(ms, run, holds) {
      set++
      const timer = { dueMs: nowMs + ms, run, holds }
      timers.push(timer)
      return () => {
        timers = timers.filter(other => other !== timer)
      }
    },
    forward(ms) {
      const endMs = nowMs + ms
      for (;;) {
        const next = timers.filter(({ dueMs }) => dueMs <= endMs).sort((a, b) => a.dueMs - b.dueMs)[0]
        if (next === undefined) break
        timers = timers.filter(other => other !== next)
        nowMs = next.dueMs
        next.run()
      }
      nowMs = endMs
    },
    counts: () => ({ set, waiting: timers.length, holding: timers.filter(({ holds }) => holds).length }),
  }
}

describe('named timers', () => {
  test('fire once, in place of one of the same name, and not when cancelled', () => {
    const clock = fakeClock()
    const fired: string[] = []
    const timers = new Timers(clock, timer => fired.push(`${timer} ${clock.monotonicMs()}`))
    timers.set('a', 10)
    timers.set('b', 20)
    timers.set('b', 5)
    timers.set('c', 5)
    timers.cancel('c')
    clock.forward(100)
    expect(fired).toEqual(['b 5', 'a 10'])
  })

  test('one that is postponed repeatedly needs no new platform timer', () => {
    const clock = fakeClock()
    const fired: number[] = []
    const timers = new Timers(clock, () => fired.push(clock.monotonicMs()))
    for (let i = 0; i < 100; i++) {
      timers.set('a', 10)
      clock.forward(1)
    }
    expect(fired).toEqual([])
    expect(clock.counts().set).toBeLessThan(15)
    clock.forward(100)
    expect(fired).toEqual([109])
    timers.set('a', 10)
    timers.stop()
    clock.forward(100)
    expect(fired).toEqual([109])
  })
})

test('a queue keeps its order, also after it was empty or cleared', () => {
  const queue = new Queue<number>()
  for (const item of [1, 2]) queue.push(item)
  expect([queue.first(), queue.shift(), queue.shift(), queue.shift()]).toEqual([1, 1, 2, undefined])
  for (const item of [3, 4]) queue.push(item)
  expect(queue.shift()).toBe(3)
  queue.clear()
  queue.push(5)
  expect([queue.shift(), queue.first()]).toEqual([5, undefined])
})

describe('the inbound queue', () => {
  test('processes events in order, yields after 4 ms, and reports when it is idle', async () => {
    const clock = fakeClock()
    const taken: number[] = []
    let slices = 0
    const events = new InboundQueue<number>(
      clock,
      event => {
        taken.push(event)
        clock.forward(3)
      },
      () => slices++,
    )
    for (let i = 0; i < 10; i++) events.push(i)
    let isIdle = false
    events.idle(() => {
      isIdle = true
    })
    expect([taken, isIdle]).toEqual([[], false])
    for (let i = 0; i < 20; i++) await pause()
    expect(taken).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9])
    // Two events of 3 ms are more than 4 ms.
    expect([slices, isIdle]).toEqual([5, true])
    events.push(10)
    events.stop()
    await pause()
    expect(taken).toHaveLength(10)
  })
})

describe('waits', () => {
  test('end by their answer, by their deadline, or with the store; the process is held meanwhile', async () => {
    const clock = fakeClock()
    const all = new Waiters(clock)
    let answer: number | undefined
    const check = () => (answer === undefined ? undefined : ok(answer))
    const early = all.wait({ check, over: failed, deadline: '1s' })
    const late = all.wait({ check: () => undefined, over: failed, deadline: 500 })
    const last = all.wait({ check: () => undefined, over: failed })
    expect(clock.counts().holding).toBeGreaterThan(0)
    clock.forward(500)
    expect(await late).toEqual(failed('Timed out after 500 ms.'))
    all.settle()
    answer = 7
    all.settle()
    expect(await early).toEqual(ok(7))
    all.end('closed')
    expect(await last).toEqual(failed('closed'))
    expect(clock.counts()).toMatchObject({ waiting: 0, holding: 0 })
  })

  test('are limited per kind: only the oldest ends, and one that resolves immediately does not count', async () => {
    const all = new Waiters(fakeClock())
    const bound = { what: 'questions', most: 3 }
    const ended: string[] = []
    const ask = (name: string, of = bound, check = () => undefined as Outcome<string> | undefined) =>
      void all
        .wait({ check, over: failed, bound: of })
        .then(outcome => ended.push(`${name}: ${outcome.kind === 'failed' ? outcome.reason : ''}`))
    ask('other', { what: 'others', most: 1 })
    for (const name of ['first', 'second', 'third']) ask(name)
    ask('known', bound, () => ok('known'))
    await pause()
    expect(ended).toEqual(['known: '])
    ask('fourth')
    await pause()
    expect(ended.slice(1)).toEqual([
      'first: More than 3 questions wait, and this was the oldest. Give each a deadline.',
    ])
    all.end('closed')
    await pause()
    expect(ended).toHaveLength(6)
  })

  test('leave no listener on a signal that outlives them', async () => {
    const { signal } = new AbortController()
    let listeners = 0
    signal.addEventListener = () => void listeners++
    signal.removeEventListener = () => void listeners--
    const all = new Waiters(fakeClock())
    let answer: number | undefined
    const wait = all.wait({ check: () => (answer === undefined ? undefined : ok(answer)), over: failed, signal })
    expect(listeners).toBe(1)
    answer = 1
    all.settle()
    expect(await wait).toEqual(ok(1))
    expect(listeners).toBe(0)
  })
})

test('a first sync is done once the initial changes of the first peer have arrived, even if it keeps writing', () => {
  const seen = (count: number) => contextOf(versionVector(count === 0 ? {} : { 'a#2': count }))
  const state = (theirs: number, ours: number) => {
    const sync = { peers: new Map([['a', { heardMs: 1, seen: seen(theirs) }]]), replica: { seen: seen(ours) } }
    return { eventual: { sync }, outbox: { role: 'equal' } } as unknown as NodeState
  }
  const watch = new FirstSyncWatch(false, false)
  expect(watch.look(state(5, 0))).toMatchObject({ missing: 5, isDone: false })
  expect(watch.look(state(10, 5))).toMatchObject({ missing: 0, isDone: true })
})

describe('a disk', () => {
  const bytes = (n: number) => new Uint8Array([n])

  test('batches records while a write is in flight, and reports which are saved', async () => {
    const storage = memoryStorage()
    const saved: number[] = []
    const session = (await storage.open()) as StorageSession
    const disk: Disk = new Disk(session, { saved: token => saved.push(token) }, { failed: () => undefined })
    storage.hold()
    disk.put('a', bytes(1), 1)
    disk.flush()
    disk.put('a', bytes(2), 2)
    disk.put('b', bytes(3), 3)
    disk.put('b', undefined, 4)
    disk.flush()
    expect([saved, disk.isIdle()]).toEqual([[], false])
    storage.release()
    while (!disk.isIdle()) await disk.writing
    await disk.close()
    expect(saved).toEqual([1, 4])
    expect([...storage.records()]).toEqual([['a', bytes(2)]])
  })

  test('reports a failed write once, and confirms nothing after it', async () => {
    const storage = memoryStorage()
    const [saved, failures]: [number[], string[]] = [[], []]
    const session = (await storage.open()) as StorageSession
    const disk: Disk = new Disk(
      session,
      { saved: token => saved.push(token) },
      {
        failed: () => failures.push(disk.failure as string),
      },
    )
    storage.failWith(new Error('full'))
    disk.put('a', bytes(1), 1)
    disk.flush()
    disk.put('a', bytes(2), 2)
    await disk.writing
    storage.failWith(undefined)
    disk.put('a', bytes(3), 3)
    disk.flush()
    await disk.writing
    expect([saved, failures, disk.isIdle(), storage.records().size]).toEqual([[], ['full'], true, 0])
  })
})
