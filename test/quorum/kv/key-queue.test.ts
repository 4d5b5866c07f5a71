// The calls of one client on one key, with three servers in memory and a gate that the tests operate.

import { describe, expect, test, vi } from 'vitest'
import { isOverloaded } from '../../../src/core/base/admission'
import type { KvBackend } from '../../../src/quorum/kv/backend'
import { newCluster } from '../../../src/quorum/kv/cluster'
import type { Applicant } from '../../../src/quorum/kv/gate'
import { keyQueue, type QueuedCall } from '../../../src/quorum/kv/key-queue'
import type { Markers } from '../../../src/quorum/kv/markers'
import { decodeRecord, isConfirmed, turnKey } from '../../../src/quorum/kv/record'
import { firstTicket } from '../../../src/quorum/kv/tickets'
import { naming } from '../../support/naming'
import { gapsOf, inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { never, wait } from '../support/kv'

/** `next` is the text of a compare-and-set. One that is `raced` returns false. */
type Fault = (server: string, key: string, next?: string) => 'down' | 'silent' | 'raced' | false

const turn = turnKey('k')
const faults = {
  none: () => false,
  down: server => server !== 'a' && 'down',
  silent: server => server !== 'a' && 'silent',
  stuck: server => (server === 'b' ? 'down' : server === 'c' && 'silent'),
  contended: (_, key) => key === 'k' && 'raced',
  unanswered: (_, __, next) => !!next?.includes('\n') && 'silent',
} satisfies Record<string, Fault>

interface Call extends QueuedCall {
  end?: { result?: unknown; by?: readonly string[]; reason?: string; atMs: number }
}

function setUp({ now, clock }: VirtualTime, fault: Fault = faults.none) {
  const net = { fault, delayMs: 0, now, emptied: '', requests: [] as string[] }
  const held = { a: new Map<string, string>(), b: new Map<string, string>(), c: new Map<string, string>() }
  async function reach(server: string, key: string, next?: string) {
    net.requests.push(`${next === undefined ? 'get' : 'set'} ${key}`)
    const found = net.fault(server, key, next)
    if (net.delayMs > 0) await wait(net.delayMs)
    if (found === 'down') throw new Error('down')
    return found === 'silent' ? never() : found !== 'raced'
  }
  const backends = Object.entries(held).map(([server, texts]): [string, KvBackend] => [
    server,
    {
      get: key => reach(server, key).then(() => texts.get(key)),
      compareAndSet: async (key, expected, next) =>
        (await reach(server, key, next)) && texts.get(key) === expected && !!texts.set(key, next),
    },
  ])
  const counts = { slots: 0, waiting: 0, refused: 0, idle: 0 }
  const attempts: { work: string; tookMs: number; isComplete: boolean; atMs: number }[] = []
  const applicants = new Set<Applicant>()
  const gate = {
    isOpen: true,
    tryEnter: (): boolean => gate.isOpen && ++counts.slots > 0,
    isBusy: (): boolean => !gate.isOpen,
    enqueue: (applicant: Applicant) => applicants.add(applicant),
    withdraw: (applicant: Applicant) => applicants.delete(applicant),
    leave: () => counts.slots--,
    record: (work: string, tookMs: number, isComplete: boolean) =>
      attempts.push({ work, tookMs, isComplete, atMs: now() }),
    roundTripMs: (): number => 0,
    advance() {},
  }
  const cluster = newCluster(backends, {
    write: 2,
    needed: 2,
    formerNames: [],
    writer: 'me',
    observer: { waiting: change => (counts.waiting += change), overloaded: () => counts.refused++ },
    now: () => net.now(),
    random: () => 0.5,
    sleep: (ms, over) => new Promise<void>(resolve => void over.then(clock.after(ms, resolve, true))),
  })
  const markers = {
    members: { admit() {} },
    check: async (server: string) => ({ id: 'id', state: net.emptied.includes(server) ? 'emptied' : 'original' }),
    restoredId() {},
    refresh() {},
    isWaiting: () => false,
  } as unknown as Markers
  const onEmptied = vi.fn()
  const queue = keyQueue({ ...cluster, gate }, markers, 'k', { onIdle: () => counts.idle++, onEmptied })

  /** A write increments the value. */
  function add(kind: 'read' | 'write', options: Partial<QueuedCall> = {}): Call {
    function end(how: object) {
      queue.remove(call)
      call.end = { ...how, atMs: now() }
    }
    const call: Call = {
      isRead: kind === 'read',
      change(json) {
        const next = kind === 'read' ? json : `${Number(json ?? 0) + 1}`
        return { json: next, result: next }
      },
      ...{
        verdicts: new Map(),
        firstPlace: Infinity,
        heals: undefined,
        hasWaited: false,
        misses: 0,
        errors: new Map(),
      },
      ...{ wallMs: now(), sinceMs: now(), deadlineAtMs: now() + 1000, ...options },
      settle: (verdict, by) => end({ ...verdict, by }),
      giveUp: reason => end({ reason }),
    }
    queue.add(call)
    return call
  }
  function admit() {
    gate.isOpen = true
    counts.slots++
    for (const applicant of [...applicants]) applicant.start()
  }
  const backend = cluster.backends.get('a')!
  return { net, held, counts, attempts, applicants, gate, backend, queue, add, admit, onEmptied }
}

const atRest = { slots: 0, waiting: 0, refused: 0, idle: 1 }
const thrice = (request: string) => [request, request, request]

describe('an attempt', () => {
  test(
    'reads a value on which the servers agree with one request to each',
    inVirtualTime(async time => {
      const { net, add, counts, attempts } = setUp(time)
      add('write')
      await time.pass(5)
      Object.assign(net, { requests: [], delayMs: 10 })
      const read = add('read')
      await time.pass(10)
      expect([read.end?.result, net.requests, counts]).toEqual(['1', thrice('get k'), { ...atRest, idle: 2 }])
      expect(attempts.at(-1)).toMatchObject({ work: 'read', tookMs: 10, isComplete: true })
    }),
  )

  test(
    'completes a value that only one of the reachable servers has, before a read returns it',
    inVirtualTime(async time => {
      const { net, add, held } = setUp(time)
      add('write')
      await time.pass(1)
      held.b.clear()
      net.fault = server => server === 'c' && 'down'
      const read = add('read')
      await time.pass(1)
      expect([read.end?.result, decodeRecord('k', held.b.get('k')).value?.value]).toEqual(['1', '1'])
    }),
  )

  test(
    'serves all calls that were waiting, and a later one counts as delayed',
    inVirtualTime(async time => {
      const { add, attempts, counts } = setUp(time)
      const calls = [add('read'), add('write'), add('read'), add('write')]
      await time.pass(0)
      expect(calls.map(({ end, hasWaited }) => [end?.result, hasWaited])).toEqual([
        [undefined, false],
        ['1', true],
        [undefined, true],
        ['2', true],
      ])
      expect([attempts.map(({ work }) => work), counts]).toEqual([['read', 'write'], atRest])
    }),
  )

  test.each([
    ['write', 600],
    ['read', 1800],
  ] as const)(
    'for a %s gives the backends the longest deadline, scaled to the requests of a write',
    inVirtualTime(async (time, kind: 'read' | 'write', deadlineMs: number) => {
      const { add, admit, gate, backend } = setUp(time)
      const open = vi.spyOn(backend, 'open')
      gate.isOpen = false
      for (const ms of [200, 600, 400]) add(kind, { sinceMs: 100, deadlineAtMs: 100 + ms })
      admit()
      await time.pass(0)
      expect(open.mock.calls).toEqual([[deadlineMs]])
    }),
  )

  test(
    'ends with its last call, and writes nothing',
    inVirtualTime(async time => {
      const { add, queue, net, counts } = setUp(time, faults.silent)
      const calls = [add('write'), add('write')]
      for (const call of calls) {
        await time.pass(1)
        expect([counts.slots, queue.remove(call)]).toEqual([1, false])
      }
      await time.pass(0)
      expect([counts, time.pending(), net.requests.includes('set k')]).toEqual([atRest, [], false])
    }),
  )

  test(
    'closes its session on a backend',
    inVirtualTime(async time => {
      const { add, backend } = setUp(time)
      const session = backend.open(1000)
      const close = vi.fn(session.close)
      vi.spyOn(backend, 'open').mockReturnValue({ ...session, close })
      add('read')
      await time.pass(0)
      expect(close).toHaveBeenCalledOnce()
    }),
  )

  test(
    'that throws fails its calls, and returns its slot',
    inVirtualTime(async time => {
      const { add, net, counts } = setUp(time)
      net.now = () => {
        throw new Error('no clock')
      }
      const call = add('write')
      await time.pass(0)
      expect([call.end?.reason, counts]).toEqual([expect.stringContaining('no clock'), atRest])
    }),
  )

  test(
    'that is stuck leaves its slot, is not measured, and names the servers at fault',
    inVirtualTime(async time => {
      const { add, gate, counts, attempts, applicants } = setUp(time, faults.stuck)
      const call = add('write')
      gate.isOpen = false
      await time.pass(500)
      expect([counts.slots, attempts, [...applicants]]).toMatchObject([0, [], [{ work: 'retry' }]])
      expect([...call.errors]).toEqual([
        ['b', new Error('down')],
        ['c', expect.objectContaining({ message: expect.stringContaining('in time') })],
      ])
    }),
  )

  test.each([
    { gateMs: 5, deadlineAtMs: 25, hasWaited: true, isRefused: true },
    { gateMs: 5, deadlineAtMs: 26, hasWaited: true, isRefused: false },
    { gateMs: 50, deadlineAtMs: 30, hasWaited: true, isRefused: true },
    { gateMs: 50, deadlineAtMs: 31, hasWaited: true, isRefused: false },
    { gateMs: 5, deadlineAtMs: 25, hasWaited: false, isRefused: false },
  ])(
    'refuses a delayed write that has no round trip left for its proposal, but never a read: %j',
    inVirtualTime(async (time, { gateMs, isRefused, ...options }) => {
      const { add, net, gate, backend } = setUp(time)
      const onOverload = vi.spyOn(backend, 'onOverload')
      net.delayMs = 10
      gate.roundTripMs = () => gateMs
      const [write, read] = [add('write', options), add('read', options)]
      await time.pass(30)
      expect(isOverloaded(write.end?.reason ?? '')).toBe(isRefused)
      expect([read.end?.reason, read.end?.result]).toEqual([undefined, isRefused ? undefined : '1'])
      expect(onOverload).toHaveBeenCalledTimes(Number(isRefused))
    }),
  )
})

describe('at the gate', () => {
  test(
    'a key has the times of its last deadline, and the observer counts its calls',
    inVirtualTime(async time => {
      const { add, admit, gate, queue, applicants, counts } = setUp(time)
      gate.isOpen = false
      const calls = [100, 300, 300, 200].map((deadlineAtMs, sinceMs) => add('read', { sinceMs, deadlineAtMs }))
      expect([...applicants]).toMatchObject([{ work: 'read', sinceMs: 1, deadlineAtMs: 300 }])
      for (const _ of [1, 2]) queue.remove(calls[0]!)
      expect([counts.waiting, calls.every(call => call.hasWaited)]).toEqual([3, true])
      admit()
      await time.pass(0)
      expect([calls.map(call => call.end !== undefined), counts]).toEqual([[false, true, true, true], atRest])
    }),
  )

  test.each([false, true])(
    'a key without calls sends nothing, and keeps no slot; admitted: %s',
    inVirtualTime(async (time, isAdmitted: boolean) => {
      const { add, admit, gate, queue, applicants, counts, net } = setUp(time)
      gate.isOpen = false
      const call = add('write')
      if (isAdmitted) admit()
      queue.remove(call)
      await time.pass(0)
      expect([applicants.size, net.requests, counts]).toEqual([0, [], atRest])
    }),
  )

  test(
    'a refusal ends the calls, and healing waits on without a deadline',
    inVirtualTime(async time => {
      const { add, gate, applicants, counts, net } = setUp(time)
      gate.isOpen = false
      const calls = [add('write'), add('read'), add('read', { heals: 'c' })]
      const [applicant] = applicants
      expect(applicant?.work).toBe('write')
      applicant?.refuse()
      await time.pass(0)
      expect(calls.map(({ end }) => end && isOverloaded(end.reason!))).toEqual([true, true, undefined])
      expect([counts, net.requests]).toEqual([{ slots: 0, waiting: 1, refused: 2, idle: 0 }, []])
      expect([...applicants]).toMatchObject([{ work: 'retry', deadlineAtMs: Infinity }])
    }),
  )
})

describe('without a quorum', () => {
  test(
    'a call fails after six attempts with doubling pauses, and the next one starts afresh',
    inVirtualTime(async time => {
      const { add, attempts, counts } = setUp(time, faults.down)
      const call = add('write')
      await time.pass(1000)
      expect([call.end?.reason, [...call.errors.keys()]]).toEqual([expect.stringContaining('2 of 3'), ['b', 'c']])
      const gaps = gapsOf(attempts.map(({ atMs }) => atMs))
      expect(gaps).toEqual([1, 2, 4, 8, 16].map(times => times * gaps[0]!))
      expect([gaps[0]! >= 4, attempts.some(({ isComplete }) => isComplete), counts]).toEqual([true, false, atRest])
      add('read')
      await time.pass(0)
      expect(attempts.map(({ work }) => work)).toEqual(['write', ...Array(5).fill('retry'), 'read'])
    }),
  )

  test(
    'a write that may have taken effect continues, cannot be refused, and is applied once',
    inVirtualTime(async time => {
      let isCut = false
      const { add, admit, net, gate, applicants } = setUp(time, (server, _, next) => {
        isCut ||= !!next?.includes('\n')
        return isCut && faults.down(server)
      })
      const call = add('write')
      await time.pass(400)
      gate.isOpen = false
      await time.pass(400)
      expect(applicants.size).toBe(1)
      for (const applicant of [...applicants]) applicant.refuse()
      await time.pass(0)
      expect(call.end).toBeUndefined()
      net.fault = faults.none
      admit()
      await time.pass(0)
      expect(call.end?.result).toBe('1')
    }),
  )

  test.each([
    ['silent', false, 20, 'No agreement', 'b,c'],
    ['silent', true, 20, 'overloaded', 'b,c'],
    ['down', true, 20, 'No agreement', 'b,c'],
    ['stuck', true, 520, 'No agreement', 'b,c'],
    ['contended', false, 20, 'overloaded', ''],
    ['unanswered', true, 20, 'No agreement', 'a,b,c'],
  ] as const)(
    'the deadline of a call on %s servers, delayed: %s, after %i ms, reports "%s"',
    inVirtualTime(
      async (time, fault: keyof typeof faults, hasWaited: boolean, ms: number, cause: string, blamed: string) => {
        const { add, queue, counts } = setUp(time, faults[fault])
        const call = add('write', { hasWaited })
        await time.pass(ms)
        queue.expire(call, ms)
        const reason = call.end!.reason!
        expect(reason).toMatch(cause === 'overloaded' ? cause : naming(cause, '2 of 3', `${ms} ms`))
        expect([reason.includes('Other clients'), [...call.errors.keys()].join()]).toEqual([
          fault === 'contended',
          blamed,
        ])
        expect(counts.refused).toBe(cause === 'overloaded' ? 1 : 0)
      },
    ),
  )

  test(
    'a key is kept until its calls of unknown outcome are forgotten',
    inVirtualTime(async time => {
      const { add, queue, counts } = setUp(time, faults.unanswered)
      const calls = [add('write'), add('write')]
      await time.pass(1)
      expect(calls.map(queue.remove)).toEqual([true, true])
      await time.pass(1)
      const idleAfter = [calls[0]!, calls[1]!, calls[1]!].map(call => {
        queue.forget(call)
        return counts.idle
      })
      expect(idleAfter).toEqual([0, 1, 1])
    }),
  )
})

describe('on a contended key', () => {
  test(
    'a client that has lost twice takes a ticket, retries at once with a higher ballot, and releases the ticket',
    inVirtualTime(async time => {
      const { add, net, held, attempts } = setUp(time, faults.contended)
      const call = add('write', { wallMs: -7 })
      await time.pass(7)
      expect(held.a.has(turn)).toBe(false)
      await time.pass(2)
      expect(firstTicket([held.a.get(turn)], 100)).toMatchObject({ writer: 'me', sinceMs: -7 })
      net.fault = faults.none
      await time.pass(1)
      expect([call.end?.result, gapsOf(attempts.map(({ atMs }) => atMs))]).toEqual(['1', [4, 4, 1, 1]])
      expect(decodeRecord('k', held.a.get('k')).accepted.counter).toBeGreaterThan(4)
      expect(firstTicket([held.a.get(turn)], 10)).toBeUndefined()

      Object.assign(net, { fault: faults.contended, requests: [] })
      add('write')
      await time.pass(3)
      expect([attempts.length, net.requests.filter(each => each.includes(turn))]).toEqual([6, thrice(`get ${turn}`)])
    }),
  )

  const ticketWrite =
    (fault: 'raced' | 'silent', servers: string): Fault =>
    (server, key, next) =>
      key === turn && next !== undefined && servers.includes(server) && fault

  test.each<[string, string, Fault, number]>([
    ['its own ticket at once', '-5 40 me', faults.none, 0],
    ['an earlier ticket when that expires', '-5 40 other', faults.none, 40],
    ['a later ticket after two pauses', '5 40 other', faults.none, 8],
    ['a later ticket if a quorum stores its own', '5 40 other', ticketWrite('silent', 'a'), 8],
    ['a later ticket in the end, even if no quorum stores its own', '5 40 other', ticketWrite('raced', 'ab'), 14],
  ])(
    'a write passes %s, and a read never waits',
    inVirtualTime(async (time, _: string, ticket: string, fault: Fault, atMs: number) => {
      const { add, admit, gate, held } = setUp(time, fault)
      for (const texts of Object.values(held)) texts.set(turn, `meldkit-turn-1 ${ticket}`)
      gate.isOpen = false
      const [write, read] = [add('write'), add('read')]
      admit()
      await time.pass(50)
      expect([write.end, read.end]).toMatchObject([{ result: '1', atMs }, { atMs: 0 }])
    }),
  )
})

describe('an emptied server', () => {
  test.each(['read', 'write'] as const)(
    'has no vote in a %s and is reported, until it is healed',
    inVirtualTime(async (time, kind: 'read' | 'write') => {
      const { add, net, held, onEmptied } = setUp(time)
      add('write')
      await time.pass(1)
      held.a.clear()
      net.emptied = 'a'
      const call = add(kind)
      await time.pass(1)
      expect([call.end?.by, isConfirmed(held.a.get('k'))]).toEqual([['b', 'c'], false])
      const healing = add('read', { heals: 'a' })
      await time.pass(1)
      expect([healing.end?.result, isConfirmed(held.a.get('k')), onEmptied.mock.calls]).toEqual([true, true, [['a']]])
    }),
  )

  test.each([
    ['a', ['b', 'c']],
    ['ab', ['a', 'b', 'c']],
  ])(
    'is not healed for a key that was never written: %s',
    inVirtualTime(async (time, emptied: string, by: string[]) => {
      const { add, net, onEmptied } = setUp(time)
      net.emptied = emptied
      const call = add('read')
      await time.pass(1)
      expect(call.end?.by).toEqual(expect.arrayContaining(by))
      expect([net.requests, onEmptied.mock.calls]).toEqual([thrice('get k'), []])
    }),
  )
})
