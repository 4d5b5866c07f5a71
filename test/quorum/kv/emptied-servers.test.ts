// `quorumKv` with servers that lose their data: detection, healing, `repair`, and requests that arrive late.

import { quorumKv } from 'meldkit/quorum'
import { describe, expect, test } from 'vitest'
import { decodeMarker } from '../../../src/quorum/kv/server-records'
import { slow } from '../../support/depth'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { type Backends, delayed, emptiable, faulty, never, okValue, routed, seeded, upTo, without } from '../support/kv'
import { survivesEmptying } from '../support/kv-contract'

const lost = { kind: 'failed', reason: expect.stringContaining('a: The backend has lost its data') }

/** Three servers that have all joined. `call` uses a new client, and lets its background work finish. */
async function joined(time: VirtualTime) {
  const { servers, empty } = emptiable()
  async function call<Result>(down: string, make: (kv: ReturnType<typeof quorumKv<string>>) => Promise<Result>) {
    const result = await time.wait(make(quorumKv<string>(without(servers, down), { now: time.now })))
    await time.pass(1000)
    return result
  }
  await call('', kv => kv.get('k'))
  return { servers, empty, call }
}

/** Holds back the requests that match, until `release`. */
function holding(servers: Backends, matches: (server: string, stores: string | undefined) => boolean) {
  let release!: () => void
  const released = new Promise<void>(resolve => (release = resolve))
  const backends = routed(servers, (send, server, stores) => (matches(server, stores) ? released.then(send) : send()))
  return { backends, release }
}

test('a write survives when one of its two servers is emptied', { tags: ['slow'] }, () => {
  const { servers, empty } = emptiable()
  return survivesEmptying(Object.values(servers), () => empty('a'))
})

test(
  'a call on an existing key takes one or three round trips, even from a new client',
  inVirtualTime(async time => {
    const { servers, call } = await joined(time)
    await call('', kv => kv.put('k', 'v'))
    const slow = routed(
      servers,
      delayed(() => 5),
    )
    const roundTrips = async (outcome: Promise<unknown>) => {
      const elapsed = time.stopwatch()
      await time.wait(outcome)
      return elapsed() / 10
    }
    const kv = () => quorumKv(slow, { now: time.now })
    expect([await roundTrips(kv().get('k')), await roundTrips(kv().put('k', 1))]).toEqual([1, 3])
    expect([await roundTrips(kv().get('new')), await roundTrips(kv().put('new', 1))]).toEqual([2, 5])
  }),
)

describe('first use', () => {
  test(
    'works with one server down, which joins later',
    inVirtualTime(async time => {
      const { servers, empty } = emptiable()
      okValue(await time.wait(quorumKv(without(servers, 'c')).put('k', 'kept')))
      expect(okValue(await time.wait(quorumKv(without(servers, 'a')).get('k')))).toBe('kept')
      // Any call adds c to the marker of a.
      await quorumKv(servers).get('k')
      await time.pass(1)
      empty('c')
      expect(await time.wait(quorumKv(without(servers, 'b')).get('k'))).toMatchObject({ kind: 'failed' })
    }),
  )

  test(
    'by many clients at once, under faults, marks no server as emptied',
    slow,
    inVirtualTime(async time => {
      for (const seed of upTo(3)) {
        const [{ servers }, random] = [emptiable(), seeded(seed)]
        const options = { now: time.now, random }
        const puts = upTo(12).map(at => quorumKv(routed(servers, faulty(random, 0.01)), options).put(`k${at}`, at))
        expect((await time.wait(Promise.all(puts))).map(okValue)).toEqual(upTo(12))
        expect(okValue(await time.wait(quorumKv(servers).repair([])))).toEqual([])
      }
    }),
  )

  test(
    'is not assumed if the client or a slow server knows of earlier use',
    inVirtualTime(async time => {
      for (const isSameClient of [true, false]) {
        const { servers, empty } = emptiable()
        let down = 'c'
        const backends = routed(servers, (send, server) => (server === down ? Promise.reject(new Error()) : send()))
        const kv = quorumKv(backends)
        okValue(await kv.put('k', 'kept'))
        empty('a')
        down = 'b'
        const slow = routed(
          servers,
          delayed(server => (server === 'b' ? 50 : 1)),
        )
        const outcome = await time.wait((isSameClient ? kv : quorumKv(slow)).get('k'))
        expect(outcome).toMatchObject(isSameClient ? lost : { value: 'kept' })
      }
    }),
  )
})

test(
  'a replacement under another name counts as emptied',
  inVirtualTime(async time => {
    const { servers, call } = await joined(time)
    await call('c', kv => kv.put('k', 'kept'))
    const replaced = { d: emptiable().servers.a!, b: servers.b!, c: servers.c! }
    expect(await time.wait(quorumKv(without(replaced, 'b')).get('k'))).toMatchObject({ kind: 'failed' })
    expect(okValue(await time.wait(quorumKv(replaced).repair(['k'])))).toEqual(['d'])
    expect(okValue(await time.wait(quorumKv(without(replaced, 'b')).get('k')))).toBe('kept')
  }),
)

test('servers that are given other names keep their votes', async () => {
  const { a, b, c } = emptiable().servers
  await quorumKv({ a: a!, b: b!, c: c! }).put('k', 'kept')
  const kv = quorumKv({ x: a!, y: b!, z: c! })
  expect([await kv.put('new', 1), await kv.get('k'), await kv.repair([])].map(okValue)).toEqual([1, 'kept', []])
})

test(
  'reads heal a key while every server is emptied in turn, and new keys then need all servers',
  inVirtualTime(async time => {
    const { empty, call } = await joined(time)
    await call('', kv => kv.put('k', 'kept'))
    for (const server of 'abc') {
      empty(server)
      expect(okValue(await call('', kv => kv.get('k')))).toBe('kept')
    }
    expect(await call('c', kv => kv.put('new', 'v'))).toMatchObject(lost)
    okValue(await call('', kv => kv.put('new', 'v')))
    for (const down of 'abc') expect(okValue(await call(down, kv => kv.get('new')))).toBe('v')
    expect(time.pending()).toEqual([])
  }),
)

describe('a late request', () => {
  test(
    'that creates a record after the server was emptied does not give it a vote',
    inVirtualTime(async time => {
      const { servers, empty, call } = await joined(time)
      const late = holding(without(servers, 'c'), (server, stores) => server === 'a' && stores !== undefined)
      await time.wait(quorumKv(late.backends).put('k', 'late', { deadline: 50 }))
      await call('c', kv => kv.put('k', 'kept'))
      empty('a')
      late.release()
      await time.pass(1)
      expect(await servers.a!.get('k')).toBeDefined()
      expect(await call('b', kv => kv.get('k'))).toMatchObject(lost)
    }),
  )

  test(
    'gets no promise from a server that was emptied since it was read',
    inVirtualTime(async time => {
      const { servers, empty, call } = await joined(time)
      const late = holding(without(servers, 'b'), (_, stores) => stores !== undefined)
      const slow = quorumKv<string>(late.backends).update('k', old => `${old};slow`)
      await time.pass(1)
      okValue(await quorumKv(without(servers, 'c')).put('k', 'kept'))
      empty('a')
      late.release()
      expect(await time.wait(slow)).toMatchObject(lost)
      expect(okValue(await call('', kv => kv.get('k')))).toBe('kept')
    }),
  )

  test(
    'for the marker does not vouch for what was read before a repair',
    inVirtualTime(async time => {
      const { servers, empty, call } = await joined(time)
      await call('c', kv => kv.put('k', 'kept'))
      empty('a')
      const late = holding(servers, () => true)
      const a = { ...servers.a!, get: (key: string) => (key === 'k' ? servers : late.backends).a!.get(key) }
      const slow = quorumKv(without({ ...servers, a }, 'b')).get('k')
      await time.pass(1)
      okValue(await quorumKv(servers).repair(['k']))
      late.release()
      expect(okValue(await time.wait(slow))).toBe('kept')
    }),
  )

  test(
    'cannot use a promise that an emptied and healed server has forgotten',
    inVirtualTime(async time => {
      const { servers, empty, call } = await joined(time)
      await call('', kv => kv.put('k', 'old;'))
      // Only a knows a large ballot, so the slow client's is far above all that b and c have seen.
      const text = (await servers.a!.get('k'))!
      await servers.a!.compareAndSet('k', text, text.replace(/\[\d+/, '[1000'))
      let isCut = true
      const late = holding(servers, (server, stores) => server === 'c' && stores !== undefined)
      const backends = routed(late.backends, (send, server) => (server === 'b' && isCut ? never() : send()))
      const slow = quorumKv<string>(backends).update('k', old => `${old}slow;`)
      await time.pass(1)

      empty('a')
      await quorumKv(servers).get('k')
      await time.pass(1)
      okValue(await quorumKv<string>(without(servers, 'c')).update('k', old => `${old}kept;`))
      isCut = false
      late.release()
      expect(okValue(await time.wait(slow))).toBe('old;kept;slow;')
    }),
  )

  test(
    'cannot use a forgotten promise on a new key that the repair did not find',
    inVirtualTime(async time => {
      const { servers, empty } = await joined(time)
      const late = holding(without(servers, 'c'), (server, stores) => server === 'b' && stores !== undefined)
      const slow = quorumKv<string>(late.backends, { newId: () => 'z' }).update('k', (old = '') => `${old}slow;`)
      await time.pass(1)
      empty('a')
      expect(okValue(await quorumKv(servers).repair())).toEqual(['a'])
      okValue(await quorumKv(without(servers, 'b'), { newId: () => 'y' }).put('k', 'kept;'))
      late.release()
      expect(okValue(await time.wait(slow))).toBe('kept;slow;')
    }),
  )

  test(
    'does not heal a server that was emptied again',
    inVirtualTime(async time => {
      const { servers, empty, call } = await joined(time)
      await call('', kv => kv.put('k', 'old'))
      empty('a')
      // b and c decide the healer's round, while its second write to a is in flight.
      let writes = 0
      const late = holding(servers, (server, stores) => server === 'a' && !!stores?.includes('-kv-') && ++writes > 1)
      await quorumKv(late.backends).get('k')
      await time.pass(1)
      await quorumKv(servers).repair(['k'])
      okValue(await quorumKv(without(servers, 'c')).put('k', 'kept'))
      await time.pass(1)
      empty('a')
      late.release()
      await time.pass(1)
      expect(await call('b', kv => kv.get('k'))).toMatchObject(lost)
    }),
  )
})

describe('repair', () => {
  test(
    'restores many keys from an asynchronous iterator',
    slow,
    inVirtualTime(async time => {
      const { empty, call } = await joined(time)
      const keys = upTo(40).map(String)
      await call('c', kv => Promise.all(keys.map(key => kv.put(key, key))))
      empty('a')
      async function* listed() {
        yield* keys
      }
      expect(okValue(await call('', kv => kv.repair(listed())))).toEqual(['a'])
      expect((await call('b', kv => Promise.all(keys.map(key => kv.get(key))))).map(okValue)).toEqual(keys)
    }),
  )

  test(
    'leaves a server without its vote if it cannot finish',
    inVirtualTime(async time => {
      const { servers, empty, call } = await joined(time)
      await call('c', kv => kv.put('k', 'kept'))
      empty('a')
      expect(await call('b', kv => kv.repair(['k']))).toMatchObject({ kind: 'failed', errors: { b: {} } })
      const hanging = routed(servers, (send, server) => (server === 'c' ? never() : send()))
      expect((await time.wait(quorumKv(hanging).repair(['k']))).errors).toHaveProperty('c')
      const readOnly = routed(servers, (send, server, stores) =>
        server === 'a' && stores?.includes('-kv-') ? Promise.reject(new Error('OOM')) : send(),
      )
      expect(await time.wait(quorumKv(readOnly).repair(['k']))).toMatchObject({ errors: { a: { message: 'OOM' } } })
      expect(await call('', kv => kv.repair(['k'], { signal: AbortSignal.abort() }))).toMatchObject({ kind: 'failed' })
      await expect(quorumKv(servers).repair([1 as never])).rejects.toThrow('well-formed string')
      function* emptiedAgain() {
        empty('a')
        yield 'other'
      }
      expect(await call('', kv => kv.repair(emptiedAgain()))).toMatchObject({ reason: expect.stringMatching(/again/) })
      expect(await call('b', kv => kv.get('k'))).toMatchObject(lost)
    }),
  )
})

test('a marker keeps its format, and with random damage is either valid or refused as foreign', () => {
  const text = 'meldkit-server-1 ["ann/1","original","a","b"]'
  expect(decodeMarker(text)).toEqual({ id: 'ann/1', state: 'original', joined: ['a', 'b'] })
  const random = seeded(1)
  const below = (bound: number) => Math.floor(random() * bound)
  for (const _ of upTo(300)) {
    const at = below(text.length)
    let found: unknown
    try {
      found = decodeMarker(text.slice(0, at) + '[]",1{'.charAt(below(8)) + text.slice(at + below(4))).state
    } catch (error) {
      found = String(error)
    }
    expect(found).toMatch(/^original$|did not write/)
  }
})
