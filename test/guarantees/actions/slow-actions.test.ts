// Actions and rules that block their process. The stores use the system's clock, which runs in virtual time.

import { eventual, lwwMap, type Outcome, pnCounter, strong } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { virtualGroup } from '../../store/virtual-group'
import { slow } from '../../support/depth'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

/** Selects the default clock, which is another object in dist/. */
const systemClock = undefined as never
const schema = { sold: eventual(pnCounter()), seats: strong(lwwMap<number>()) }
const refused = { kind: 'failed', reason: expect.stringContaining('overloaded') }

/** Opens rooms whose action and rule take `ms`, and clients that are spread over them. */
async function shopOf(time: VirtualTime, ms: number, roomCount = 1, clientCount = 1) {
  const group = virtualGroup(time)
  const { hub } = group
  const seen = { ran: [] as number[], endsMs: new Map<number, number>(), longestMs: 0 }
  let blockMs = 0
  function work(id: number): true {
    if (blockMs === 0) setImmediate(() => (blockMs = 0))
    blockMs += ms
    seen.longestMs = Math.max(seen.longestMs, blockMs)
    seen.ran.push(id)
    time.block(ms)
    seen.endsMs.set(id, time.now())
    return true
  }
  const actions = actionsOf(schema)({
    buy: action(z.number(), ({ edit }, id) => void (work(id) && edit.sold.increment())),
    plan: action(z.number(), ({ later }, count) => {
      for (let id = 0; id < count; id++) later({ action: 'buy', args: id })
    }),
  })
  await preload(actions.code)
  const rules = rulesOf(schema, { seats: { write: ({ after }) => work(after as number) } })
  const authorize = () => ({ user: 'user', strong: true, actions: true })
  const server = { clock: systemClock, replica: 'server', members: ['server'], actions, rules, authorize }
  for (let room = 0; room < roomCount; room++)
    await group.openStore(schema, { ...server, storage: memoryStorage(), peers: [hub.server(`room ${room}`)] })
  const clients: Store<typeof schema>[] = []
  for (let at = 0; at < clientCount; at++) {
    const peers = [hub.client(`client ${at}`, `room ${at % roomCount}`)]
    clients.push(await group.openStore(schema, { clock: systemClock, peers }))
  }
  const clientOf = (id: number) => clients[id % clientCount] as Store<typeof schema>
  const callsFor = (id: number) => callsOf<typeof actions>(clientOf(id))
  await time.wait(Promise.all(clients.map((_, at) => callsFor(at).plan(0, { deadline: '10s' }))))
  return {
    seen,
    callsFor,
    buy: (id: number, deadline: number) => callsFor(id).buy(id, { deadline }),
    seat: (id: number, deadline: number) => clientOf(id).seats.change(seats => seats.set(`${id}`, id), { deadline }),
    async close() {
      await group.closeAll()
      await time.pass(100)
      expect([group.errors, time.pending().filter(ms => ms < 100)]).toEqual([[], []])
    },
  }
}

// The clients share the blocked process, which delays their answers. So these tests check the server's work.
describe('at ten times the load, the server spends its time on calls that can finish', slow, () => {
  test.each([
    ['buy', 25, 1, 1],
    ['buy', 25, 1, 20],
    ['buy', 300, 1, 5],
    ['buy', 100, 30, 30],
    ['seat', 100, 1, 30],
    ['seat', 100, 30, 30],
  ] as const)(
    'for %s of %i ms, in %i rooms with %i clients',
    inVirtualTime(async (time, name, ms, rooms, clients) => {
      const shop = await shopOf(time, ms, rooms, clients)
      // The process learns the speed of its rules from their first runs.
      if (name === 'seat') for (let id = 0; id < clients; id++) await time.wait(shop.seat(id, 10_000))
      shop.seen.endsMs.clear()
      const deadline = Math.max(2000, 15 * ms)
      const deadlinesMs: number[] = []
      const lengthMs = 2 * deadline
      const elapsedMs = time.stopwatch()
      const calls: Promise<Outcome<unknown>>[] = []
      const offered = new Promise<void>(resolve => {
        function offer(): void {
          while (calls.length <= (10 * elapsedMs()) / ms) {
            deadlinesMs.push(time.now() + deadline)
            calls.push(shop[name](calls.length, deadline))
          }
          if (elapsedMs() < lengthMs) setTimeout(offer, 10)
          else resolve()
        }
        offer()
      })
      await time.wait(offered)
      const outcomes = await time.wait(Promise.all(calls))
      const { ran, endsMs, longestMs } = shop.seen
      expect([...endsMs].filter(([id, endMs]) => endMs > deadlinesMs[id]!).length).toBeLessThan(endsMs.size / 10)
      expect(endsMs.size).toBeGreaterThan((0.75 * lengthMs) / ms)
      expect(outcomes.filter(({ kind }) => kind === 'failed').length).toBeGreaterThan(outcomes.length / 2)
      expect(longestMs).toBeLessThanOrEqual(Math.max(300, 3 * ms))
      if (name === 'buy') {
        expect(new Set(ran).size).toBe(ran.length)
        expect(ran.filter(id => outcomes[id]?.kind === 'failed')).toEqual([])
      }
      await shop.close()
    }),
  )
})

test.each(['buy', 'seat'] as const)(
  'a %s whose deadline passes in the socket does not run',
  inVirtualTime(async (time, name) => {
    const shop = await shopOf(time, 1)
    await time.wait(shop[name](0, 1000))
    const late = shop[name](1, 500)
    // The call leaves, and the application then blocks the process before it is read.
    await time.pass(0)
    time.block(600)
    await time.pass(100)
    expect((await late).kind).not.toBe('ok')
    expect(shop.seen.ran).toEqual([0])
    await shop.close()
  }),
)

test(
  'a call is refused if the rest of its deadline is too short for its action',
  inVirtualTime(async time => {
    const shop = await shopOf(time, 600)
    await time.wait(shop.buy(0, 1000))
    await time.pass(3000)
    const late = shop.buy(1, 1000)
    await time.pass(0)
    time.block(500)
    expect(await time.wait(late)).toEqual(refused)
    expect(shop.seen.ran).toEqual([0])
    await shop.close()
  }),
)

test(
  'calls that follow a block, or each other, have their whole deadline',
  inVirtualTime(async time => {
    const shop = await shopOf(time, 600)
    time.block(2000)
    for (let id = 0; id < 4; id++) expect((await time.wait(shop.buy(id, 700))).kind).toBe('ok')
    await shop.close()
  }),
)

test(
  'a burst of slow calls that fits its deadline runs in order, in short batches',
  slow,
  inVirtualTime(async time => {
    const shop = await shopOf(time, 25)
    const ids = Array.from({ length: 70 }, (_, id) => id)
    const outcomes = await time.wait(Promise.all(ids.map(id => shop.buy(id, 2000))))
    expect(outcomes.filter(({ kind }) => kind !== 'ok')).toEqual([])
    expect(shop.seen.ran).toEqual(ids)
    expect(shop.seen.longestMs).toBeLessThanOrEqual(300)
    await shop.close()
  }),
)

test(
  'slow follow-ups run in order, in short batches',
  inVirtualTime(async time => {
    const shop = await shopOf(time, 25)
    await time.wait(shop.callsFor(0).plan(40))
    await time.pass(2000)
    expect(shop.seen.ran).toEqual(Array.from({ length: 40 }, (_, id) => id))
    expect(shop.seen.longestMs).toBeLessThanOrEqual(300)
    await shop.close()
  }),
)
