// Uploads under a slow rule. Each rule call takes one millisecond of virtual time.

import { eventual, lwwMap, register } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { virtualGroup } from '../virtual-group'

const schema = { notes: eventual(lwwMap<number>()), limit: eventual(register(1e6)), ticks: eventual(register(0)) }
type Notes = Store<typeof schema>
type Values = { readonly notes: ReadonlyMap<string, number>; readonly limit: number }

interface Setup {
  /** Gets the number in a row, or the smallest one in the map. Default: negative numbers are forbidden. */
  readonly allows?: (number: number, value: () => Values) => boolean
  readonly isPerField?: boolean
  readonly isVolatile?: boolean
  readonly ruleMs?: number
  /** Runs in the first turn after each of these numbers of rule calls. */
  readonly at?: readonly number[]
  readonly meanwhile?: (stores: { server: Notes; ben: Notes; cut: () => void }) => void
}

/** Lets Ann work offline and reconnect. Returns once all stores agree. */
async function upload(time: VirtualTime, work: (ann: Notes) => void, setup: Setup = {}) {
  const { allows = number => number >= 0, ruleMs = 1, at = [] } = setup
  await preload()
  const { hub, openStore, closeAll, errors } = virtualGroup(time)
  const seen = { calls: 0, mostInTurn: 0, rejected: 0, sizes: new Set<number>() }
  let inTurn = 0
  function rule(number: number, value: () => Values): boolean {
    if (inTurn++ === 0) setImmediate(() => (inTurn = 0))
    seen.mostInTurn = Math.max(seen.mostInTurn, inTurn)
    if (at.includes(++seen.calls)) setImmediate(() => setup.meanwhile?.({ server, ben, cut }))
    time.block(ruleMs)
    return allows(number, value)
  }
  const rules = rulesOf(schema, {
    notes: setup.isPerField
      ? change => rule(Math.min(...change.after.values()), () => change.value)
      : { write: change => rule(change.after ?? 0, () => change.value) },
  })
  const server: Notes = await openStore(schema, {
    ...{ replica: 'server', rules, peers: [hub.server('server')], authorize: () => ({ user: 'user', write: true }) },
    ...(!setup.isVolatile && { storage: memoryStorage() }),
  })
  const client = (replica: string) =>
    openStore(schema, { replica, peers: [hub.client(replica, 'server')], onRejected: () => void seen.rejected++ })
  const [ann, ben] = [await client('ann'), await client('ben')]
  function cut(): void {
    hub.cut('ann', 'server')
    hub.heal('ann', 'server')
  }
  await time.pass(100)
  hub.cut('ann', 'server')
  work(ann)
  server.notes.subscribe(notes => seen.sizes.add(notes.size))
  hub.heal('ann', 'server')
  await time.pass(60_000)
  const notes = new Map(server.notes.value)
  for (const store of [ann, ben]) {
    expect(store.status().server.pending).toBe(0)
    expect(new Map(store.notes.value)).toEqual(notes)
  }
  await closeAll()
  expect(errors).toEqual([])
  return { ...seen, notes }
}

const count = 400
/** A slice has 20 calls, and a check that ends within 50 is not interrupted. */
const turnMax = 80

const changes =
  (numberAt: (at: number) => number = at => at, keys = count) =>
  (ann: Notes) => {
    for (let at = 0; at < count; at++) ann.notes.change(notes => notes.set(`${at % keys}`, numberAt(at)))
  }

const transaction = (last: number) => (ann: Notes) =>
  ann.notes.change(notes => {
    for (let at = 0; at < count; at++) notes.set(`${at}`, at === count - 1 ? last : at)
  })

const everyTenth = (at: number) => (at % 10 === 5 ? -1 : at)
const belowLimit: Setup['allows'] = (number, value) => number < value().limit
const readsOwnMap: Setup['allows'] = (number, value) => number >= 0 && value().notes.size < count - 10

describe('a slow rule runs in slices', () => {
  test.each([
    ['offline changes', changes()],
    ['one transaction', transaction(0)],
  ])(
    'and once per row, for %s, which appear together',
    inVirtualTime(async (time, _, work) => {
      const { calls, mostInTurn, sizes } = await upload(time, work)
      expect(calls).toBe(count)
      expect(mostInTurn).toBeLessThan(turnMax)
      expect([...sizes].filter(size => size > 0)).toEqual([count])
    }),
  )

  test(
    'and rejects a transaction whole',
    slow,
    inVirtualTime(async time => {
      const { notes, rejected, mostInTurn, calls } = await upload(time, transaction(-1))
      expect([notes.size, rejected]).toEqual([0, 1])
      expect(mostInTurn).toBeLessThan(turnMax)
      expect(calls).toBeLessThanOrEqual(2 * count)
    }),
  )

  test(
    'and accepts a row whose forbidden value was corrected offline',
    slow,
    inVirtualTime(async time => {
      const { notes, rejected } = await upload(
        time,
        changes(at => at - count / 2, count / 2),
      )
      expect([notes.size, rejected]).toEqual([count / 2, 0])
    }),
  )

  const cases: [string, (ann: Notes) => void, Setup][] = [
    ['one forbidden change', changes(at => (at === 250 ? -1 : at)), {}],
    ['many forbidden changes', changes(everyTenth), {}],
    ['many forbidden changes, without a storage', changes(everyTenth), { isVolatile: true }],
    ['forbidden changes that later ones overwrite', changes(at => (at % 7 === 3 ? -1 : at), 150), {}],
    ['only forbidden changes', changes(() => -1), { isPerField: true }],
    ['a rule that reads its own map', changes(), { allows: readsOwnMap }],
  ]
  describe.each([
    ['a quiet room', []],
    ['a room whose server writes', Array.from({ length: 100 }, (_, at) => 15 * at)],
  ])('in %s', slow, (_, at) => {
    test.each(cases)(
      'with the verdicts of a quick rule, for %s',
      inVirtualTime(async (time, _, work, setup) => {
        const quick = await upload(time, work, { ...setup, ruleMs: 0 })
        const meanwhile: Setup['meanwhile'] = ({ server }) => server.ticks.change(ticks => ticks.set(time.now()))
        const sliced = await upload(time, work, { ...setup, at, meanwhile })
        expect([sliced.notes, sliced.rejected]).toEqual([quick.notes, quick.rejected])
        expect(sliced.mostInTurn).toBeLessThan(turnMax)
        expect(sliced.calls).toBeLessThan(2.2 * quick.calls)
      }),
    )
  })
})

describe('while an upload is checked', slow, () => {
  test(
    'the changes of other clients go first, and cost no further rule calls',
    inVirtualTime(async time => {
      const meanwhile: Setup['meanwhile'] = ({ ben }) => ben.notes.change(notes => notes.set('ben', 1))
      const { sizes, calls } = await upload(time, changes(), { at: [50], meanwhile, allows: belowLimit })
      expect([...sizes].filter(size => size > 0)).toEqual([1, count + 1])
      expect(calls).toBe(count + 1)
    }),
  )

  test.each(['server', 'ben'] as const)(
    'a change by %s to a field that the rule has read counts for all rows',
    inVirtualTime(async (time, name) => {
      const meanwhile: Setup['meanwhile'] = stores => stores[name].limit.change(limit => limit.set(count - 1))
      // Only the last row breaks the new limit, and it may have passed the old one.
      for (const at of [20, count - 30]) {
        const { notes, mostInTurn } = await upload(time, transaction(count), {
          at: [at],
          meanwhile,
          allows: belowLimit,
        })
        expect(notes.size).toBe(0)
        expect(mostInTurn).toBeLessThan(turnMax)
      }
    }),
  )

  test(
    'changes behind a rejection are applied only if the current state allows them',
    inVirtualTime(async time => {
      const allows: Setup['allows'] = (number, value) => number >= 0 && number < value().limit
      const meanwhile: Setup['meanwhile'] = ({ server }) => server.limit.change(limit => limit.set(50))
      const work = changes(at => (at === 0 ? -1 : at))
      const { notes } = await upload(time, work, { at: [count], meanwhile, allows })
      expect(Math.max(...notes.values())).toBe(49)
    }),
  )

  test.each(['server', 'ben'] as const)(
    'the check ends although %s keeps changing what the rule reads',
    inVirtualTime(async (time, name) => {
      const at = Array.from({ length: 200 }, (_, at) => 40 * at)
      const meanwhile: Setup['meanwhile'] = stores => stores[name].limit.change(limit => limit.set(1e6 + time.now()))
      const { notes, calls, mostInTurn } = await upload(time, changes(), { at, meanwhile, allows: belowLimit })
      expect(notes.size).toBe(count)
      expect(calls).toBeLessThanOrEqual(4 * count)
      if (name === 'ben') expect(mostInTurn).toBeLessThan(turnMax)
    }),
  )

  test.each([
    ['a join', changes(), count],
    ['single entries', changes(everyTenth), 0.9 * count],
  ])(
    'its sender may reconnect, during %s',
    inVirtualTime(async (time, _, work, size) => {
      const { notes, rejected } = await upload(time, work, { at: [60, 200, 300], meanwhile: ({ cut }) => cut() })
      expect([notes.size, rejected]).toEqual([size, count - size])
    }),
  )

  test(
    'the server may close, and then runs no further rule',
    inVirtualTime(async time => {
      await preload()
      const { hub, openStore, closeAll } = virtualGroup(time)
      let calls = 0
      function write(): boolean {
        if (++calls === 50) setImmediate(() => void server.close())
        time.block(1)
        return true
      }
      const rules = rulesOf(schema, { notes: { write } })
      const server: Notes = await openStore(schema, { rules, peers: [hub.server('server')], authorize: () => true })
      transaction(0)(await openStore(schema, { peers: [hub.client('ann', 'server')] }))
      await time.pass(5000)
      expect(calls).toBeGreaterThan(50)
      expect(calls).toBeLessThan(count / 2)
      await closeAll()
    }),
  )
})
