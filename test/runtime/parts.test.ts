// The parts of the shell by themselves, on a clock that the test moves.

import { describe, expect, test, vi } from 'vitest'
import { memoryStorage } from '../../src/adapters/storage/memory'
import { contextOf } from '../../src/clocks/causal-context'
import { failed, type Outcome, ok, versionVector } from '../../src/index'
import type { StorageSession } from '../../src/runtime/adapter'
import { FewMap, Queue, setNewest } from '../../src/runtime/collections'
import { InboundQueue } from '../../src/runtime/inbound-queue'
import { lazy, NotLoadedError, suspended } from '../../src/runtime/lazy'
import { Disk } from '../../src/runtime/persistence/disk'
import { Shell } from '../../src/runtime/shell'
import { repeating, Timers } from '../../src/runtime/timers'
import { Waiters } from '../../src/runtime/waiters'
import { FirstSyncWatch } from '../../src/store/status-report'
import type { NodeState } from '../protocol/support/full-node'
import { pause } from '../store/support'
import { fakeClock } from './fake-clock'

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
    return { eventual: { sync }, outbox: { role: 'equal', timers: {} } } as unknown as NodeState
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

test('a small map behaves like a Map as it grows and shrinks', () => {
  const [few, model] = [new FewMap<string, number>(), new Map<string, number>()]
  const contentOf = (map: typeof few | typeof model) => [
    map.size,
    map.has('a'),
    map.get('a'),
    [...map.keys()],
    [...map.values()],
    [...map.entries()],
  ]
  for (const [i, step] of '-a +a +a -b +b +c -a -a -b +a -c -a +b -b'.split(' ').entries()) {
    const key = step.slice(1)
    if (step[0] === '-') expect(few.delete(key)).toBe(model.delete(key))
    else for (const map of [few, model]) map.set(key, i)
    expect(contentOf(few)).toEqual(contentOf(model))
  }
})

test('setNewest evicts the least recently set entry', () => {
  const map = new Map<string, number>()
  for (const key of 'abac') setNewest(map, key, 0, 2)
  expect([...map.keys()]).toEqual(['a', 'c'])
})

test('repeating timers with one interval share a timer, which keeps no process alive', () => {
  const [clock, first, second] = [fakeClock(), vi.fn(), vi.fn()]
  const [stopFirst, stopSecond] = [repeating(clock, 10, first), repeating(clock, 10, second)]
  expect(clock.counts()).toMatchObject({ waiting: 1, holding: 0 })
  clock.forward(20)
  stopFirst()
  clock.forward(10)
  expect(clock.counts()).toMatchObject({ waiting: 1, holding: 0 })
  stopSecond()
  expect([first.mock.calls.length, second.mock.calls.length, clock.counts().waiting]).toEqual([2, 3, 0])
})

test('a stopped inbound queue drops its events, and releases those that wait for it', () => {
  const [clock, take, idle] = [fakeClock(), vi.fn(), vi.fn()]
  const queue = new InboundQueue<number>({ ...clock, afterTurn: run => clock.after(1, run, false) }, take, () => {})
  queue.push(1)
  queue.push(2)
  queue.idle(idle)
  expect([clock.counts().set, idle.mock.calls.length]).toEqual([1, 0])
  queue.stop()
  expect(idle).toHaveBeenCalledOnce()
  queue.push(3)
  clock.forward(10)
  expect([take.mock.calls.length, idle.mock.calls.length]).toEqual([0, 1])
})

describe('work that waits for code', () => {
  function offline() {
    const [clock, onError, resume] = [fakeClock(), vi.fn(), vi.fn()]
    const fetch = vi.fn<() => Promise<object>>().mockRejectedValue(new Error('offline'))
    const work = suspended(clock, onError)
    work.add(new NotLoadedError('rows', lazy('rows', fetch).load), resume)
    return { clock, onError, resume, fetch, work }
  }

  test('reports the first failure, retries with backoff, and resumes once', async () => {
    const { clock, onError, resume, fetch, work } = offline()
    for (const [i, ms] of [500, 1000, 2000].entries()) {
      await work.settled()
      clock.forward(ms - 1)
      expect([fetch.mock.calls.length, work.isWaiting(), clock.counts().holding]).toEqual([i + 1, true, 0])
      if (i === 2) fetch.mockResolvedValue({})
      clock.forward(1)
    }
    await work.settled()
    expect([onError.mock.calls.length, resume.mock.calls.length, work.isWaiting()]).toEqual([1, 1, false])
  })

  test.each(['during', 'after'])('leaves no timer when it is stopped %s a failing load', async when => {
    const { clock, work } = offline()
    if (when === 'after') await work.settled()
    work.stop()
    await work.settled()
    expect(clock.counts().waiting).toBe(0)
  })
})

describe('a shell', () => {
  function started() {
    const [clock, onError] = [fakeClock(), vi.fn()]
    const step = vi.fn((): object => ({ effects: [] }))
    const afterTurn = (run: () => void) => clock.after(0, run, false)
    const shell = new Shell({
      clock: { ...clock, afterTurn },
      onError,
      fault: onError,
      random: () => 0,
      settled() {},
    } as never)
    shell.start({ step, partsIn: () => [] } as never, {} as never, { flush() {} } as never, {} as never)
    step.mockClear()
    function sendEvents() {
      shell.saved(1)
      shell.inbound.push({ kind: 'disconnected', peer: 'ann' })
      clock.forward(0)
    }
    return { clock, onError, step, shell, sendEvents }
  }

  test('fires a timer with its detail, unless it was cancelled', () => {
    const { step, sendEvents, clock } = started()
    const timers = ['a', 'b'].map(timer => ({ kind: 'timer', timer, afterMs: 9, detail: 7 }))
    step.mockReturnValueOnce({ effects: [...timers, { kind: 'cancel', timer: 'a' }] })
    sendEvents()
    step.mockClear()
    clock.forward(9)
    expect(step.mock.calls).toEqual([
      [
        undefined,
        {
          kind: 'timer',
          timer: 'b',
          detail: 7,
          wallMs: 1_000_009,
          monotonicMs: 9,
          random: 0,
          traffic: expect.any(Object),
        },
      ],
    ])
  })

  test('returns only the reply to a synchronous request, and skips events that decode to nothing', () => {
    const { step, shell, clock, onError } = started()
    const reply = (operation: string) => ({ kind: 'reply', operation, outcome: ok(operation) })
    step.mockReturnValueOnce({ effects: [reply('ann/1'), reply('local/1')] })
    expect(shell.request({ kind: 'flush' })).toEqual(ok('local/1'))
    shell.inbound.push(() => undefined)
    clock.forward(0)
    expect([step.mock.calls.length, onError.mock.calls]).toEqual([1, []])
  })

  test('reports each step that throws, and continues', () => {
    const { step, sendEvents, onError } = started()
    step.mockImplementation(() => {
      throw new Error('bug')
    })
    sendEvents()
    expect(onError.mock.calls.join()).toBe('Error: bug,Error: bug')
  })

  test('runs its remaining effects when it stops, and no step or timer afterwards', () => {
    const { step, sendEvents, onError, shell, clock } = started()
    step.mockReturnValue({
      effects: [
        { kind: 'timer', timer: 'a', afterMs: 9 },
        { kind: 'error', text: 'last' },
      ],
    })
    shell.saved(1)
    shell.stop()
    sendEvents()
    expect([step.mock.calls.length, onError.mock.calls.join(), clock.counts().waiting]).toEqual([1, 'Error: last', 0])
  })
})
