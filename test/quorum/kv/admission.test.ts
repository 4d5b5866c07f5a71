// The parts of `quorumKv` that limit its load, each with a clock that the test sets.

import { describe, expect, test, vi } from 'vitest'
import {
  type BackendQueue,
  backendQueue,
  inspectMs,
  type Session,
  SkippedRequest,
} from '../../../src/quorum/kv/backend-queue'
import { type Applicant, gateOf, type Work } from '../../../src/quorum/kv/gate'
import { markerKey } from '../../../src/quorum/kv/record'
import { requestLimit } from '../../../src/quorum/kv/request-limit'
import { gapsOf } from '../../support/virtual-time'
import { upTo } from '../support/kv'

const firstLimit = requestLimit().limit()

describe('the queue of a backend', () => {
  const turn = () => new Promise(resolve => setImmediate(resolve))

  function setUp() {
    const clock = { ms: 1000 }
    const sent: { key: string; atMs: number; resolve: (answer: never) => void; reject: (error: Error) => void }[] = []
    const request = (key: string) =>
      new Promise<never>((resolve, reject) => sent.push({ key, atMs: clock.ms, resolve, reject }))
    const onRoom = vi.fn()
    const queue = backendQueue({ get: request, compareAndSet: request }, () => clock.ms, onRoom)
    function answer(at: number, afterMs = 0) {
      clock.ms += afterMs
      sent.at(at)!.resolve('text' as never)
      return turn()
    }
    function inspect(afterMs: number) {
      clock.ms += afterMs
      queue.inspect()
    }
    function fill(count = firstLimit) {
      const session = queue.open(1000)
      for (const _ of upTo(count)) void session.get('filler')
    }
    const keys = (from = 0) => sent.slice(from).map(({ key }) => key)
    return { clock, sent, queue, onRoom, answer, inspect, fill, keys }
  }

  test('sends waiting requests as slots free up: shared ones first, then the oldest attempts', async () => {
    const { queue, fill, answer, keys, onRoom } = setUp()
    expect([queue.hasRoom(firstLimit - 2), queue.hasRoom(firstLimit - 1)]).toEqual([true, false])
    fill()
    const [old, young] = [queue.open(1000), queue.open(1000)]
    void [young.get('young'), old.get('old 1'), queue.shared.get('shared'), old.get('old 2')]
    expect([keys(firstLimit), queue.hasRoom(0)]).toEqual([[], false])
    await answer(0)
    expect([keys(firstLimit), onRoom.mock.calls.length]).toEqual([['shared'], 0])
    for (const at of [1, 2, 3]) await answer(at)
    expect([keys(firstLimit), onRoom.mock.calls.length]).toEqual([['shared', 'old 1', 'old 2', 'young'], 1])
  })

  test('skips a closed attempt that it has not begun, and completes one that it has', async () => {
    const { queue, fill, answer, keys } = setUp()
    const [begun, skipped, other] = [queue.open(1000), queue.open(1000), queue.open(1000)]
    const errors: unknown[] = []
    const ask = (session: Session, key: string) => void session.get(key).catch(error => errors.push(error))
    ask(begun, 'first')
    fill(firstLimit - 1)
    ask(begun, 'begun 1')
    ask(other, 'other')
    for (const _ of [1, 2]) ask(skipped, 'k')
    for (const session of [begun, skipped]) session.close()
    ask(begun, 'begun 2')
    ask(skipped, 'k')
    await turn()
    expect([errors, skipped.isPending()]).toEqual([Array(3).fill(expect.any(SkippedRequest)), false])
    for (const at of [0, 1, 2, 3]) await answer(at)
    ask(skipped, 'with room')
    expect(keys(firstLimit)).toEqual(['begun 1', 'begun 2', 'other', 'with room'])
  })

  test('lets at most 64 shared requests wait', async () => {
    const { queue, fill } = setUp()
    fill()
    const skipped = vi.fn()
    for (const _ of upTo(65)) queue.shared.get('k').catch(skipped)
    await turn()
    expect(skipped).toHaveBeenCalledOnce()
  })

  test('passes on answers and errors, and is failing after an error until the next answer', async () => {
    const { queue, sent, answer } = setUp()
    const results = Promise.allSettled([queue.shared.get('k'), queue.shared.get('k')])
    expect(queue.isFailing()).toBe(false)
    sent[0]!.reject(new Error('down'))
    await turn()
    expect(queue.isFailing()).toBe(true)
    await answer(1)
    expect([queue.isFailing(), await results]).toMatchObject([
      false,
      [{ reason: new Error('down') }, { value: 'text' }],
    ])
  })

  test.each(['own', 'shared'])('a session is pending until shortly after its %s request is answered', async whose => {
    const { queue, clock, answer } = setUp()
    const [session, other] = [queue.open(1000), queue.open(1000)]
    void (whose === 'own' ? session : queue.shared).get('k')
    expect([session.isPending(), other.isPending()]).toEqual([true, whose === 'shared'])
    await answer(0, 5000)
    clock.ms += inspectMs - 1
    expect(session.isPending()).toBe(true)
    clock.ms++
    expect([session.isPending(), session.hasLostRequest()]).toEqual([false, false])
  })

  test.each(['own', 'shared'])('an overdue %s request is lost once a later one was answered', async whose => {
    const { queue, answer, inspect } = setUp()
    const session = queue.open(1000)
    const late = (whose === 'own' ? session : queue.shared).get('k')
    void queue.open(1000).get('k')
    await answer(1)
    inspect(queue.overdueMs() - 1)
    expect(session.hasLostRequest()).toBe(false)
    inspect(1)
    const states = [session.hasLostRequest(), session.isPending(), queue.open(1000).hasLostRequest()]
    expect(states).toEqual([true, false, false])
    await answer(0)
    expect([await late, session.hasLostRequest()]).toEqual(['text', whose === 'shared'])
  })

  test('is silent once an answer is overdue, and only an answered probe shows a lost request', async () => {
    const { queue, clock, answer, inspect, keys } = setUp()
    inspect(5000)
    expect([queue.isSilent(), keys()]).toEqual([false, []])
    const session = queue.open(1000)
    void session.get('k')
    clock.ms += queue.overdueMs() - 1
    void session.get('later')
    expect(queue.isSilent()).toBe(false)
    inspect(1)
    expect([queue.isSilent(), session.hasLostRequest(), keys(2)]).toEqual([true, false, [markerKey]])
    await answer(2)
    expect([queue.isSilent(), session.hasLostRequest()]).toEqual([false, true])
  })

  test('probes a silent backend less and less often, but every two seconds', () => {
    const { queue, sent, inspect } = setUp()
    void queue.shared.get('k')
    for (const _ of upTo(400)) inspect(50)
    const gaps = gapsOf(sent.map(({ atMs }) => atMs))
    expect([gaps[0], gaps.at(-1)]).toEqual([inspectMs, 2000])
    expect(gaps).toEqual([...gaps].sort((a, b) => a - b))
    expect(new Set(gaps).size).toBeGreaterThan(4)
  })

  test('a request that has to wait probes a silent backend', () => {
    const { queue, clock, fill, keys } = setUp()
    fill()
    clock.ms += inspectMs
    void queue.shared.get('k')
    expect(keys(firstLimit)).toEqual([markerKey])
  })

  test('allows twice the time of the slowest answer, which fades', async () => {
    const { queue, answer, inspect, keys } = setUp()
    void queue.shared.get('k')
    await answer(0, 600)
    expect(queue.overdueMs()).toBe(1200)
    void queue.shared.compareAndSet('k', undefined, 'v')
    inspect(1199)
    expect(keys()).toEqual(['k', 'k'])
    await answer(1, 801)
    expect(queue.overdueMs()).toBe(4000)
    void queue.shared.compareAndSet('k', undefined, 'v')
    await answer(2)
    expect(queue.overdueMs()).toSatisfy((ms: number) => ms > 2000 && ms < 4000)
  })

  test('stops sending to a backend whose writes all hang, except for one write after each probe', async () => {
    const { queue, sent, answer, inspect, keys } = setUp()
    const session = queue.open(1000)
    for (const _ of upTo(800)) session.compareAndSet('write', undefined, 'v').catch(() => {})
    const writes = () => keys().filter(key => key === 'write').length
    async function probe() {
      const before = writes()
      inspect(1000)
      await answer(keys().lastIndexOf(markerKey))
      return writes() - before
    }
    const added: number[] = []
    for (const _ of upTo(6)) added.push(await probe())
    expect(added).toEqual([firstLimit, firstLimit, firstLimit, firstLimit, 1, 1])
    sent[0]!.reject(new Error('down'))
    await turn()
    expect(writes()).toBeGreaterThan(5 * firstLimit + 2)
  })

  test.each([
    ['long deadlines', [2400], 50],
    ['short deadlines', [600], 12],
    ['one short deadline among long ones', [2400, 800], 45],
    ['one very long deadline among short ones', [600, 60_000], 17],
  ])('with %s, adapts its limit to slow answers', async (_, deadlines, limit) => {
    const { queue, answer, sent, clock } = setUp()
    const [session] = deadlines.map(queue.open)
    for (const _ of upTo(4)) {
      void session!.get('k')
      await answer(-1, 10)
    }
    expect(queue.usualMs()).toBe(10)
    for (const _ of upTo(firstLimit)) void session!.get('k')
    clock.ms += 129
    for (const { resolve } of sent) resolve('text' as never)
    await turn()
    expect([queue.usualMs(), queue.hasRoom(limit - 2), queue.hasRoom(limit - 1)]).toEqual([129, true, false])
  })
})

describe('the limit of requests', () => {
  /** A request may take 100 ms. */
  const deadlineMs = 2400

  function setUp() {
    const limit = requestLimit()
    let nowMs = 0
    /** Records four answers, one after another, and returns the limit. */
    function window(tookMs: number, load = limit.limit(), isOverloaded = false) {
      for (const _ of upTo(4)) {
        nowMs += tookMs
        if (isOverloaded) limit.onOverload(nowMs)
        limit.record({ method: 'get', tookMs, load }, nowMs, deadlineMs)
      }
      return limit.limit()
    }
    return { ...limit, window, now: () => nowMs }
  }

  test.each<[string, number, ...[tookMs: number, load: number, isOverloaded?: boolean][]]>([
    ['grows to four times a load that was answered in time', 252, [10, 63]],
    ['leaps if half of it was served in parallel', 1024, [10, 4], [14, 64]],
    ['does not leap if requests were queued', 256, [10, 4], [15, 64]],
    ['does not leap again before half of it is used', 2000, [10, 64], [10, 500]],
    ['does not leap during overload', 256, [10, 64, true]],
    ['has a maximum', 16_384, [10, 128], [10, 2048]],
    ['falls to the load that would be answered in time', 25, [10, 4], [400, 100]],
    ['always lets a write start', 2, [10, 4], [400, 5]],
    ['stays if a light load is slow, which shows the new base time', 128, [10, 4], [400, 4], [800, 100]],
    ['falls for a light load once it has fallen', 2, [10, 4], [400, 100], [400, 4]],
    ['allows a distant backend twice its base time', 128, [200, 4], [400, 100]],
    ['allows it a tenth of the deadline during overload', 60, [200, 4], [400, 100, true]],
    ['allows a nearer one twice its quiet time during overload', 50, [100, 4], [400, 100, true]],
    ['allows an eighth of the deadline if the base time may include a queue', 50, [400, 4], [600, 100, true]],
    [
      'allows a backend that was drained a little more than its fastest answer',
      80,
      [400, 4],
      [4000, 5],
      [400, 4, true],
      [400, 100, true],
      [600, 100, true],
    ],
    ['forgets an overload after one deadline', 128, [400, 4, true], [800, 100]],
  ])('%s', (_, expected, ...windows) => {
    const { window } = setUp()
    expect(windows.map(each => window(...each)).at(-1)).toBe(expected)
  })

  test.each([
    ['a read and a write', 10, 125],
    ['only a read', 790, 16],
  ])('a slow mean counts as jitter only if both methods had a fast answer: %s', (_, writeMs, expected) => {
    const { window, record, limit } = setUp()
    window(10, 4)
    const answers = [
      ['get', 790],
      ['get', 10],
      ['compareAndSet', writeMs],
      ['compareAndSet', 790],
    ] as const
    for (const [at, [method, tookMs]] of answers.entries()) record({ method, tookMs, load: 100 }, 1000 * at, deadlineMs)
    expect(limit()).toBe(expected)
  })

  test('a window has at least four answers, and lasts as long as a request unless it fills the limit', () => {
    const { record, usualMs } = requestLimit()
    function answers(count: number, tookMs: number, nowMs: number) {
      for (const _ of upTo(count)) record({ method: 'get', tookMs, load: 1 }, nowMs, deadlineMs)
      return usualMs()
    }
    expect([answers(4, 10, 100), answers(1, 10, 109), answers(1, 10, 110)]).toEqual([0, 0, 10])
    expect([answers(1, 20, 200), answers(2, 20, 300), answers(1, 20, 300)]).toEqual([10, 10, 20])
    expect([answers(firstLimit - 1, 30, 400), answers(1, 30, 400)]).toEqual([20, 30])
  })

  test('answers from before the queue was drained are ignored', () => {
    const { window, record, usualMs, now } = setUp()
    window(10, 4)
    window(400, 5)
    for (const _ of upTo(4)) record({ method: 'get', tookMs: 500, load: 5 }, now() + 499, deadlineMs)
    expect(usualMs()).toBe(400)
  })

  test('does not recover if its slow windows are not in a row', () => {
    const { window } = setUp()
    window(10, 4)
    window(400, 5)
    expect([400, 400, 150, 400, 400, 400].map(ms => window(ms))).toEqual([2, 2, 2, 2, 2, 2])
  })

  test('recovers after a few windows if the backend has only moved away', () => {
    const { window } = setUp()
    window(10, 4)
    window(400, 5)
    expect(upTo(7).map(() => window(400))).toEqual([2, 2, 2, 4, 8, 16, 32])
  })

  test('is raised less and less often if more load only adds delay', () => {
    const { window, limit } = setUp()
    window(10, 4)
    window(400, 5)
    const limits = upTo(100).map(() => window(200 * limit(), limit(), true))
    const trials = limits.flatMap((each, at) => (each > 2 ? [at] : []))
    expect([trials.length, Math.max(...limits)]).toEqual([3, 4])
    expect(gapsOf(trials)[1]).toBeGreaterThan(3 * gapsOf(trials)[0]!)
  })
})

describe('the gate', () => {
  interface Backend {
    readonly room?: number
    readonly ms?: number
    readonly is?: 'failing' | 'silent'
  }

  function setUp(...backends: Backend[]) {
    const clock = { ms: 0 }
    const queues = backends.map(({ room = 0, ms = 0, is }) => ({
      hasRoom: (attempts: number) => attempts < room,
      usualMs: () => ms,
      isFailing: () => is === 'failing',
      isSilent: () => is === 'silent',
    }))
    const gate = gateOf(new Map(queues.map((queue, at) => [`${at}`, queue as BackendQueue])), 2, () => clock.ms)
    const events: string[] = []
    function enqueue(name: string, work: Work, deadlineAtMs = Infinity) {
      const end = (event: string) => () => {
        gate.withdraw(applicant)
        events.push(event)
      }
      const applicant: Applicant = {
        work,
        sinceMs: clock.ms,
        deadlineAtMs,
        start: end(name),
        refuse: end(`not ${name}`),
      }
      gate.enqueue(applicant)
    }
    return { gate, clock, events, enqueue }
  }

  test.each<[string, number, ...Backend[]]>([
    ['one key even without room', 1, {}, {}, {}],
    ['as many keys as a quorum has room for', 3, { room: 2 }, { room: 3 }, { room: 9 }],
    ['no more keys for a backend that is down', 2, { room: 2 }, { room: 3 }, { room: 9, is: 'failing' }],
    [
      'keys by all backends if too many are down',
      3,
      { room: 2 },
      { room: 3, is: 'failing' },
      { room: 9, is: 'failing' },
    ],
  ])('admits %s', (_, count, ...backends) => {
    const { gate } = setUp(...backends)
    expect(upTo(10).filter(gate.tryEnter)).toHaveLength(count)
    expect(gate.isBusy()).toBe(true)
    gate.leave()
    expect([gate.isBusy(), gate.tryEnter(), gate.tryEnter()]).toEqual([false, true, false])
  })

  test.each<[number, ...Backend[]]>([
    [20, { ms: 100 }, { ms: 20 }, { ms: 3 }],
    [100, { ms: 100 }, { ms: 20 }, { ms: 3, is: 'silent' }],
    [0, { ms: 100 }, { ms: 20, is: 'failing' }, { ms: 3, is: 'silent' }],
  ])('a round trip takes %i ms, as for the fastest quorum that works', (ms, ...backends) => {
    expect(setUp(...backends).gate.roundTripMs()).toBe(ms)
  })

  test('reads, writes and retries take turns', () => {
    const { gate, events, enqueue } = setUp()
    enqueue('first', 'retry')
    for (const work of ['retry', 'write', 'read'] as const) for (const at of [1, 2]) enqueue(`${work} ${at}`, work)
    expect(events.splice(0)).toEqual(['first'])
    for (const count of upTo(6)) {
      gate.leave()
      expect(events).toHaveLength(count)
    }
    expect(events).toEqual(['read 1', 'write 1', 'retry 1', 'read 2', 'write 2', 'retry 2'])
  })

  test.each<[string, Work, Work, [tookMs: number, isComplete: boolean][], string[]]>([
    ['a slow write', 'write', 'write', [[100, true]], ['long', 'not short']],
    ['a slow read', 'read', 'write', [[100, true]], ['short']],
    ['a slow retry', 'retry', 'retry', [[100, true]], ['short']],
    ['a slow failure', 'write', 'write', [[100, false]], ['long', 'not short']],
    [
      'a fast failure',
      'write',
      'write',
      [
        [100, true],
        [1, false],
      ],
      ['long', 'not short'],
    ],
    [
      'a fast success',
      'write',
      'write',
      [
        [100, true],
        [1, true],
      ],
      ['short'],
    ],
  ])('after %s, decides whether a key has enough time left', (_, measured, work, attempts, expected) => {
    const { gate, clock, events, enqueue } = setUp()
    gate.tryEnter()
    for (const attempt of attempts) gate.record(measured, ...attempt)
    enqueue('short', work, 60)
    enqueue('long', work, 1000)
    clock.ms = 10
    gate.leave()
    expect(events).toEqual(expected)
  })

  test.each([
    ['a burst starts its oldest key', 49, ['old']],
    ['a stream skips a key without a wide margin', 50, ['new', 'not old']],
  ])('%s', (_, gapMs, expected) => {
    const { gate, clock, events, enqueue } = setUp()
    gate.tryEnter()
    gate.record('read', 100, true)
    clock.ms = 1000
    enqueue('old', 'read', 1250)
    clock.ms += gapMs
    enqueue('new', 'read', 5000)
    clock.ms = 1100
    gate.leave()
    expect(events.sort()).toEqual(expected)
  })

  test.each([
    ['read', 31, ['first', 'second']],
    ['read', 30, ['not first', 'second']],
    ['write', 71, ['first', 'second']],
    ['write', 70, ['not first', 'not second']],
  ] as const)(
    'if all keys seem too late, admits a %s by the round trips that it needs: %i ms',
    (work, ms, expected) => {
      const { gate, clock, events, enqueue } = setUp({ ms: 10 }, { ms: 10 })
      gate.tryEnter()
      gate.record(work, 5000, true)
      enqueue('first', work, ms)
      enqueue('second', work, work === 'read' ? 31 : ms)
      clock.ms = 10
      gate.leave()
      gate.leave()
      expect(events.sort()).toEqual(expected)
    },
  )
})
