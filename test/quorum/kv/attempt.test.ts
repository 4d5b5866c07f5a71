// One attempt on one key, and its requests to one server, with fakes for the queues and markers.

import { describe, expect, test, vi } from 'vitest'
import { type Attempt, startAttempt } from '../../../src/quorum/kv/attempt'
import { inspectMs, SkippedRequest } from '../../../src/quorum/kv/backend-queue'
import type { Cluster } from '../../../src/quorum/kv/cluster'
import type { Markers } from '../../../src/quorum/kv/markers'
import { BlockedByOthers } from '../../../src/quorum/kv/members'
import { decodeRecord, encodeRecord, isConfirmed, turnKey } from '../../../src/quorum/kv/record'
import { keyServer } from '../../../src/quorum/kv/server'
import { ballotOf, noBallot } from '../../../src/quorum/protocols/acceptor'
import { emptyCasState } from '../../../src/quorum/protocols/cas-state'
import { inVirtualTime } from '../../support/virtual-time'
import { emptiable, never, type Route, routed, wait } from '../support/kv'

const promiseOf = (counter: number, confirms = true) =>
  encodeRecord({ promised: ballotOf(counter, 'bob/1'), accepted: noBallot, value: undefined }, confirms)
const failing = (error: Error) => () => Promise.reject(error)
const down = failing(new Error('down'))

/** The servers that have each property. */
type Traits = Partial<Record<'emptied' | 'down' | 'hung' | 'idle' | 'lost' | 'silent' | 'recovered', string>>

/** Three servers. All but the emptied ones have a confirmed record of the key. */
function setUp(traits: Traits = {}, timeouts = 0) {
  const has = (trait: keyof Traits, server: string) => traits[trait]?.includes(server) === true
  const { servers, held } = emptiable()
  const routes: Record<string, Route> = {}
  for (const [server, texts] of held) {
    if (!has('emptied', server)) texts.set('k', promiseOf(1))
    if (has('down', server)) routes[server] = down
    if (has('hung', server)) routes[server] = never
  }
  const backends = routed(servers, (send, server, stores) => routes[server]?.(send, server, stores) ?? send())
  const [inspect, close] = [vi.fn(), vi.fn()]
  const queueOf = (server: string) => ({
    open: () => ({
      ...backends[server],
      close,
      isPending: () => !has('idle', server),
      hasLostRequest: () => has('lost', server),
    }),
    isSilent: () => has('silent', server),
    isFailing: () => !has('recovered', server),
    overdueMs: () => (server === 'a' ? 10 : 30),
    inspect,
  })
  const monotonicMs = vi.fn((_reachedMs?: number) => 0)
  const cluster = {
    backends: new Map([...'abc'].map(server => [server, queueOf(server)])),
    ...{ needed: 2, write: 2, writer: 'ann', now: () => 0, random: () => 0, nextNumber: () => 9 },
    monotonicMs,
    sleep: wait,
  } as unknown as Cluster
  const check = vi.fn(async (server: string) => ({
    id: server,
    state: has('emptied', server) ? 'emptied' : 'original',
  }))
  const fake = { check, refresh: vi.fn(), isWaiting: vi.fn((_server: string) => false), restoredId: vi.fn() }
  const markers = { ...fake, members: { admit() {} } } as unknown as Markers
  const listener = { onError: vi.fn(), onRecord: vi.fn(), onStuck: vi.fn() }
  const attempt = startAttempt(cluster, markers, 'k', { deadlineMs: 10_000, timeouts }, listener)
  const textsOf = (server: string) => held.get(server)!
  const blamed = () => listener.onError.mock.calls.map(([server]) => server).join('')
  return { attempt, routes, textsOf, backends, markers, fake, listener, blamed, inspect, close, monotonicMs }
}

const read = async (attempt: Attempt) => {
  const answers = await attempt.read(false)
  return typeof answers === 'string' ? answers : [...answers.keys()].sort().join('')
}
const round = async (attempt: Attempt) => {
  const by = await attempt.round({ number: 1, counter: 1, newest: noBallot, propose: found => found, graceMs: 1 })
  return typeof by === 'string' ? by : [...by].sort().join('')
}

describe('a read', () => {
  test.each<[Traits, string, string]>([
    [{ hung: 'c' }, 'ab', ''],
    [{ down: 'a' }, 'bc', 'a'],
    [{ emptied: 'ab' }, 'abc', 'ab'],
    [{ down: 'ab', hung: 'c' }, 'unreachable', 'ab'],
    [{ down: 'a', emptied: 'b', hung: 'c' }, 'unreachable', 'ab'],
  ])(
    'with %j ends at once with %s, and reports errors of "%s"',
    inVirtualTime(async (time, traits, expected, errors) => {
      const { attempt, blamed, fake } = setUp(traits)
      expect([await time.wait(read(attempt)), blamed(), time.now()]).toEqual([expected, errors, 0])
      expect([attempt.silent(), fake.refresh.mock.calls.join('')]).toEqual([[...(traits.hung ?? '')], 'abc'])
      fake.isWaiting.mockReturnValue(true)
      expect(attempt.silent()).toEqual([])
    }),
  )

  test.each<[string, boolean, Traits]>([
    ['slow servers', false, { hung: 'bc', idle: 'a' }],
    ['paused servers', false, { hung: 'bc', silent: 'bc' }],
    ['a failing and a slow server', false, { down: 'a', hung: 'bc', silent: 'b' }],
    ['a lost request', true, { hung: 'bc', lost: 'b' }],
    ['no request in flight', true, { hung: 'bc', idle: 'abc' }],
    ['a failed server that works again', true, { down: 'b', recovered: 'b', hung: 'c' }],
    ['a failing and a paused server', true, { down: 'b', hung: 'c', silent: 'c' }],
    ['two emptied servers and a paused one', true, { emptied: 'ab', hung: 'c', silent: 'c' }],
  ])(
    'with %s is stuck: %s',
    inVirtualTime(async (time, _, isStuck, traits) => {
      const { attempt, listener } = setUp(traits)
      const result = Promise.race([read(attempt), wait(2 * inspectMs + 1)])
      expect(await time.wait(result)).toBe(isStuck ? 'timeout' : undefined)
      expect(listener.onStuck).toHaveBeenCalledTimes(Number(isStuck))
    }),
  )

  test(
    'waits twice as long after each stuck attempt, and meanwhile advances the clock and inspects the queues',
    inVirtualTime(async time => {
      const { attempt, listener, inspect, monotonicMs } = setUp({ hung: 'bc', lost: 'b' }, 1)
      expect([await time.wait(read(attempt)), time.now()]).toEqual(['timeout', 4 * inspectMs])
      expect([listener.onStuck.mock.calls.length, inspect.mock.calls.length]).toEqual([3, 4 * 3])
      expect(monotonicMs).toHaveBeenCalledWith(inspectMs)
    }),
  )

  test.each([new SkippedRequest(), new BlockedByOthers()])('does not blame a server for %o', async error => {
    const { attempt, routes, blamed } = setUp()
    routes.a = failing(error)
    expect([await read(attempt), blamed()]).toEqual(['bc', ''])
  })

  test.each([true, false])('includes the tickets if asked: %s', async withTickets => {
    const { attempt, textsOf, listener } = setUp({ hung: 'c' })
    textsOf('a').set(turnKey('k'), 'ticket')
    const answers = await attempt.read(withTickets)
    expect(typeof answers !== 'string' && answers.get('a')?.ticket).toBe(withTickets ? 'ticket' : undefined)
    expect(listener.onRecord).toHaveBeenCalledWith(decodeRecord('k', promiseOf(1)))
  })
})

describe('a round', () => {
  test.each<[Traits, string]>([
    [{ hung: 'c' }, 'ab'],
    [{ emptied: 'a' }, 'bc'],
    [{ emptied: 'ab' }, 'abc'],
  ])(
    'with %j is accepted by %s, and reports each emptied server once',
    inVirtualTime(async (time, traits, expected) => {
      const { attempt, blamed } = setUp(traits)
      await time.wait(read(attempt))
      expect(await time.wait(round(attempt))).toBe(expected)
      const found: string[] = []
      attempt.findEmptied(server => found.push(server))
      await time.pass(0)
      expect([blamed(), found.join('')]).toEqual(Array(2).fill(traits.emptied ?? ''))
    }),
  )

  test.each(['conflict', 'unreachable', 'timeout'])(
    'that two servers do not accept ends with the cause: %s',
    inVirtualTime(async (time, expected) => {
      const { attempt, routes, textsOf } = setUp({ lost: 'b' })
      await time.wait(read(attempt))
      for (const server of 'ab')
        if (expected === 'conflict') textsOf(server).set('k', promiseOf(5))
        else routes[server] = expected === 'timeout' ? never : down
      expect(await time.wait(round(attempt))).toBe(expected)
    }),
  )

  test(
    'forgets the failure of a server that has answered since',
    inVirtualTime(async time => {
      const { attempt, routes, textsOf } = setUp({ down: 'a' })
      await time.wait(read(attempt))
      routes.a = send => send()
      routes.b = send => wait(1).then(down).then(send)
      textsOf('c').set('k', promiseOf(5))
      routes.c = send => wait(2).then(send)
      expect(await time.wait(round(attempt))).toBe('conflict')
    }),
  )

  test(
    'on a new key waits for a quorum of records without counting as silent, until the attempt is closed',
    inVirtualTime(async time => {
      const { attempt, routes, textsOf, close, blamed } = setUp()
      for (const server of 'abc') textsOf(server).clear()
      await time.wait(read(attempt))
      Object.assign(routes, { b: never, c: down })
      const result = round(attempt)
      await time.pass(1)
      expect(attempt.silent()).toEqual(['b'])
      attempt.close()
      expect([await time.wait(result), blamed(), close.mock.calls.length]).toEqual(['unreachable', 'c', 3])
    }),
  )

  test(
    'ends when the attempt is cancelled, as do all waits, and a later one writes nothing',
    inVirtualTime(async time => {
      const { attempt, routes, textsOf } = setUp({ hung: 'bc' })
      routes.a = never
      const all = Promise.all([read(attempt), round(attempt), attempt.pause(100)])
      expect(attempt.isCancelled()).toBe(false)
      attempt.cancel()
      expect([await time.wait(all), time.now()]).toEqual([['timeout', 'timeout', undefined], 0])
      expect([attempt.isCancelled(), await round(attempt), textsOf('a').get('k')]).toEqual([
        true,
        'timeout',
        promiseOf(1),
      ])
    }),
  )
})

describe('healing an emptied server', () => {
  type Step = 'touch' | 'round' | 'empty'
  test.each<[Step[], boolean]>([
    [['touch', 'round'], true],
    [['round'], false],
    [['touch'], false],
    [['round', 'touch'], false],
    [['touch', 'empty', 'round'], false],
    [['touch', 'round', 'empty'], false],
  ])(
    'after %j confirms its record: %s',
    inVirtualTime(async (time, steps, expected) => {
      const { attempt, textsOf } = setUp({ emptied: 'a' })
      const actions = {
        touch: () => attempt.touch(['a']),
        round: () => round(attempt),
        empty: async () => textsOf('a').clear(),
      }
      await time.wait(read(attempt))
      for (const step of steps) await time.wait<unknown>(actions[step]()).then(() => time.pass(0))
      expect([await time.wait(attempt.heal('a')), isConfirmed(textsOf('a').get('k'))]).toEqual([expected, expected])
    }),
  )

  test('leaves a confirmed record alone', async () => {
    const { attempt, textsOf } = setUp()
    await attempt.touch(['a'])
    expect([await attempt.heal('a'), textsOf('a').get('k')]).toEqual([true, promiseOf(1)])
  })

  test(
    'waits four round trips of the slowest server',
    inVirtualTime(async time => {
      const { attempt } = setUp({ hung: 'ab' })
      await time.wait(attempt.touch(['a', 'b']))
      expect([time.now(), await time.wait(attempt.heal('a')), time.now()]).toEqual([120, false, 160])
    }),
  )
})

describe('one server', () => {
  function serverWith(text: string | undefined, traits: Traits = {}) {
    const all = setUp(traits)
    const texts = all.textsOf('a')
    if (text === undefined) texts.clear()
    else texts.set('k', text)
    const holders = { add: vi.fn(), quorum: vi.fn(async () => {}) }
    return { ...all, texts, holders, server: keyServer('a', all.backends.a!, all.markers, 'k', holders) }
  }
  const prepare = (counter: number) => ({ kind: 'prepare', ballot: ballotOf(counter, 'ann/1') }) as const

  test.each([
    ['no', '', true, undefined],
    ['no', 'a', false, undefined],
    ['a provisional', '', true, promiseOf(1, false)],
    ['a provisional', 'a', false, promiseOf(1, false)],
    ['a confirmed', 'a', true, promiseOf(1)],
  ])('with %s record and the emptied servers "%s", it counts: %s', async (_, emptied, counts, text) => {
    expect((await serverWith(text, { emptied }).server.load()).counts).toBe(counts)
  })

  test('is read again if its repair ended after the read', async () => {
    const { server, fake, texts } = serverWith(undefined)
    fake.check.mockImplementation(async () => {
      texts.set('k', promiseOf(3))
      return { id: 'new', state: 'restored' }
    })
    expect((await server.load()).text).toBe(promiseOf(3))
  })

  test.each([
    ['a', true],
    ['another', false],
  ])('a first vote is provisional, and with the marker %s afterwards it counts: %s', async (id, counts) => {
    const { server, fake, texts, holders } = serverWith(undefined)
    const seen = await server.load()
    fake.check.mockResolvedValue({ id, state: 'original' })
    const first = await server.answer(seen, prepare(1))
    expect([first.counts, isConfirmed(texts.get('k'))]).toEqual([counts, false])
    expect([holders.add.mock.calls, holders.quorum.mock.calls]).toEqual([[['a']], [['a']]])
    const second = await server.answer(first, prepare(2))
    expect([second.counts, isConfirmed(texts.get('k')), second.ownSince]).toEqual([counts, counts, first.text])
    expect(holders.quorum).toHaveBeenCalledTimes(1)
  })

  test('a record is not used before its server is admitted', async () => {
    const { server, markers } = serverWith(promiseOf(1))
    Object.assign(markers.members, { admit: failing(new Error('foreign')) })
    await expect(server.load()).rejects.toThrow('foreign')
  })

  test.each([
    [4, 'refused'],
    [5, 'promised'],
  ])('after it accepted ballot 5, a proposer that has seen ballot %i is %s', async (counter, kind) => {
    const ballot = ballotOf(5, 'bob/1')
    const { server } = serverWith(encodeRecord({ promised: ballot, accepted: ballot, value: emptyCasState() }))
    const { answer } = await server.answer(await server.load(), prepare(9), ballotOf(counter, 'bob/1'))
    expect(answer.kind).toBe(kind)
  })

  test('a write that the driver has sent twice counts as stored', async () => {
    const { server, routes } = serverWith(promiseOf(1))
    routes.a = send => send().then(send)
    const { answer, text, ownSince } = await server.answer(await server.load(), prepare(2))
    expect([answer.kind, ownSince]).toEqual(['promised', text])
  })

  test.each([
    [3, 'promised'],
    [4, 'refused'],
  ])('after %i lost compare-and-sets, a request is %s', async (losses, kind) => {
    const { server, routes, texts } = serverWith(promiseOf(1))
    let lost = 0
    routes.a = (send, _, stores) => {
      if (stores && lost < losses) texts.set('k', promiseOf(++lost + 1))
      return send()
    }
    expect((await server.answer(await server.load(), prepare(10))).answer.kind).toBe(kind)
  })

  test('a refusal names the promised ballot, and writes nothing', async () => {
    const { server, routes } = serverWith(promiseOf(5))
    const seen = await server.load()
    routes.a = down
    expect((await server.answer(seen, prepare(2))).answer).toEqual({ kind: 'refused', ballot: ballotOf(5, 'bob/1') })
  })
})
