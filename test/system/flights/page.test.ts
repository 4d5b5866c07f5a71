// The model of the flights page, without a browser: three running stores, their status texts, and the map.
// @module-tag slow
// @module-tag long

import { failed, type Outcome, ok, operationId, unknown } from 'meldkit'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { doneOf, endsOf, nameOf } from '../../../examples/flights/aircraft'
import { areasOf, readOutline } from '../../../examples/flights/outline'
import { chronicle } from '../../../examples/flights/page/chronicle'
import { dispatcher } from '../../../examples/flights/page/dispatcher'
import { gateDesk, gatesAt, hubsOf } from '../../../examples/flights/page/gate-desk'
import {
  countsStatus,
  delaysStatus,
  gatesStatus,
  positionsStatus,
  rowsOf,
  secondsText,
  watchedStatus,
} from '../../../examples/flights/page/rows'
import { trafficOf } from '../../../examples/flights/page/traffic'
import { type World, worldOf } from '../../../examples/flights/page/world'
import { mapSize, project } from '../../../examples/flights/projection'
import { datasetFile, readFlights } from '../../../examples/flights/records'
import { type Region, regions } from '../../../examples/flights/regions'
import type { Flights } from '../../../examples/flights/schema'
import { landedAt } from '../../../examples/flights/tasks'
import { pageData } from '../../../examples/flights/web'

const parsed = readFlights(datasetFile('flights-20k.json'))
if (parsed.kind === 'failed') throw new Error(parsed.fault)
const data = pageData(parsed.flights.slice(0, 600))
const now = () => performance.now()

describe('three stores at work', () => {
  let world: World | undefined
  afterEach(() => world?.close())

  const storeOf = (of: World, region: Region) => {
    const store = of.network.store(region)
    if (store === undefined) throw new Error(`${region} is dead`)
    return store
  }
  const statuses = (of: World, region: Region) =>
    Object.fromEntries(rowsOf(region, storeOf(of, region), of, now()).map(row => [row.guarantee, row.status]))
  const flown = (of: World, region: Region) =>
    [...storeOf(of, region).airports.value.values()].reduce((sum, airport) => sum + airport.departures, 0)
  /** Advances the simulation until a condition holds. */
  async function until(of: World, isSo: () => boolean): Promise<void> {
    for (const end = now() + 40_000; !isSo(); ) {
      if (now() > end) throw new Error(`It did not come: ${isSo}`)
      of.tick(50)
      await new Promise(resolve => setTimeout(resolve, 50))
    }
  }

  test('each field reports a partition according to its guarantee, and all converge afterwards', {
    timeout: 300_000,
  }, async () => {
    const all = await worldOf(data, now)
    world = all
    await until(all, () => regions.every(region => statuses(all, region).bounded?.tone === 'good'))
    await until(all, () => flown(all, 'west') > 15 && statuses(all, 'east').quorum?.tone === 'good')
    const ends = [
      ['central', 'east'],
      ['west', 'east'],
    ] as const
    for (const link of ends) all.network.setLink(link, false)
    expect(all.network.isWhole(['west', 'east'])).toBe(false)
    await until(all, () => statuses(all, 'east').weak?.text === 'west, central expired')
    await until(
      all,
      () => statuses(all, 'east').bounded?.tone === 'old' && statuses(all, 'west').bounded?.tone === 'old',
    )
    await until(all, () => statuses(all, 'east').quorum?.text === 'no majority')
    expect(statuses(all, 'west').quorum?.text).toBe('read from 2 of 3')
    expect(statuses(all, 'east').eventual?.text).toMatch(/^\d+ unsent to peers$/)
    for (const link of ends) all.network.setLink(link, true)
    all.setSpeed(0)
    await until(all, () =>
      regions.every(region =>
        ['weak', 'eventual', 'bounded', 'quorum'].every(of => statuses(all, region)[of]?.tone === 'good'),
      ),
    )
    await until(all, () => regions.every(region => flown(all, region) === flown(all, 'west')))
    const kinds = all.chronicle.happenings().map(({ region, kind }) => `${region} ${kind}`)
    expect(kinds).toEqual(expect.arrayContaining(['east cut', 'west cut', 'east stale', 'west stale']))
  })

  test('a killed replica keeps its saved data, and catches up', { timeout: 300_000 }, async () => {
    const all = await worldOf(data, now)
    world = all
    await until(all, () => flown(all, 'central') > 15)
    await all.kill('central')
    expect(all.network.store('central')).toBeUndefined()
    await until(all, () => all.desks.central.waiting() > 0)
    await all.start('central')
    await until(all, () => all.desks.central.waiting() === 0)
    all.setSpeed(0)
    await until(all, () => regions.every(region => flown(all, region) === flown(all, 'west')))
    expect(flown(all, 'west')).toBe(data.flights.filter(({ at }) => at <= all.at()).length)
  })
})

describe('traffic', () => {
  const regionOf = () => 'west' as const
  const [flight] = data.flights
  if (flight === undefined) throw new Error('a flight')

  test('a flight is in the air from its departure to its landing', () => {
    const traffic = trafficOf([flight], regionOf, {})
    expect(traffic.due(flight.at - 1)).toEqual([])
    expect(traffic.due(flight.at)).toMatchObject([{ kind: 'departure' }])
    expect(traffic.inAir(flight.at).west).toEqual([{ flight: nameOf(flight), done: 0 }])
    expect(traffic.due(landedAt(flight))).toMatchObject([{ kind: 'arrival' }])
    expect(traffic.inAir(landedAt(flight)).west).toEqual([])
    expect(endsOf(nameOf(flight))).toEqual([flight.origin, flight.destination])
    expect(doneOf(flight, (flight.at + landedAt(flight)) / 2)).toBe(500)
  })

  test('a flight is tracked by the region that it is flying over', () => {
    const spots = { A: { x: 0, y: 0, longitude: -120 }, B: { x: 9, y: 0, longitude: -70 } }
    const across = { ...flight, origin: 'A', destination: 'B' }
    const traffic = trafficOf([across], regionOf, spots)
    traffic.due(across.at)
    const whoAt = (share: number) => {
      const inAir = traffic.inAir(across.at + share * (landedAt(across) - across.at))
      return regions.filter(region => inAir[region].length > 0)
    }
    expect([0.1, 0.5, 0.9].map(whoAt)).toEqual([['west'], ['central'], ['east']])
  })

  test('gates are those of the busiest airport of each region', () => {
    const hubs = hubsOf(parsed.flights, airport =>
      airport === 'ORD' ? 'central' : airport === 'LAX' ? 'west' : 'east',
    )
    expect(gatesAt(hubs).slice(0, 4)).toEqual(['LAX 1', 'LAX 2', 'ORD 1', 'ORD 2'])
    expect(hubsOf([], regionOf)).toEqual([])
  })
})

describe('gates', () => {
  const first = data.flights.find(({ destination }) => destination === 'LAX')
  if (first === undefined) throw new Error('a flight to LAX')
  /** One gate, at a store that can be dead. */
  function oneGate() {
    let [holder, isAlive] = [0, true]
    const update = async (next: (holder: number) => number) => {
      holder = next(holder)
      return ok(holder)
    }
    const store = { 'gate LAX 1': { update } } as unknown as Flights
    const desk = gateDesk(['LAX 1'], () => (isAlive ? store : undefined), { mark: () => undefined })
    return {
      desk,
      holder: () => holder,
      setAlive(now: boolean) {
        isAlive = now
      },
    }
  }
  afterEach(() => {
    vi.useRealTimers()
  })

  test('a request at a stopped replica is retried after its restart', async () => {
    vi.useFakeTimers()
    const { desk, holder, setAlive } = oneGate()
    setAlive(false)
    desk.book('west', first)
    await vi.advanceTimersByTimeAsync(2000)
    setAlive(true)
    desk.tick(first.at)
    await vi.advanceTimersByTimeAsync(2000)
    expect([holder(), desk.requests('west')[0]?.answer]).toEqual([1, 'assigned'])
  })

  test('a gate is released however many requests were refused meanwhile', async () => {
    vi.useFakeTimers()
    const { desk, holder } = oneGate()
    for (let i = 0; i < 200; i++) desk.book('west', first)
    await vi.advanceTimersByTimeAsync(2000)
    expect(holder()).toBe(1)
    desk.tick(landedAt(first) + 3_600_000)
    await vi.advanceTimersByTimeAsync(2000)
    expect(holder()).toBe(-1)
    expect(desk.requests('west')).toEqual([])
  })
})

describe('dispatcher', () => {
  /** Stub replicas that accept or refuse the session token, and record their calls. */
  function replicas(letsIn: (region: Region) => boolean, saved: Promise<unknown> = Promise.resolve(ok(1))) {
    const reads: unknown[] = []
    const storeOf = (region: Region) => ({
      watched: {
        async read({ token }: { readonly token?: unknown }) {
          reads.push([region, token])
          if (token !== undefined) return new Promise(() => undefined)
          return letsIn(region) ? ok({ value: new Set(), token: undefined }) : failed('Not all is here.')
        },
        change: () => ({ reached: () => saved, token: 'with the flight' }),
      },
    })
    const stores = { west: storeOf('west'), central: storeOf('central'), east: storeOf('east') }
    return { reads, store: (region: Region) => stores[region] as unknown as Flights }
  }
  const story = { begin: () => () => undefined, mark: () => undefined }
  const turn = () => new Promise(resolve => setTimeout(resolve, 5))

  test('returns to the previous replica, even after being sent on twice', async () => {
    const { reads, store } = replicas(region => region === 'west')
    const person = dispatcher(store, story, () => 0)
    person.send('east')
    person.send('east')
    await turn()
    expect(person.state()).toMatchObject({ region: 'west', waitsSinceMs: undefined })
    expect(reads).toHaveLength(3)
  })

  test('does not move on before the last write is saved', async () => {
    let save = (_: unknown) => {}
    const { reads, store } = replicas(
      () => true,
      new Promise(resolve => {
        save = resolve
      }),
    )
    let time = 0
    const person = dispatcher(store, story, () => time)
    time = 3000
    person.tick('SFO-JFK 08:00')
    person.send('east')
    await turn()
    expect(reads).toEqual([])
    save(ok(1))
    await turn()
    expect(reads).toEqual([['east', 'with the flight']])
  })
})

test('a request with an unknowable outcome is repeated, and stays in doubt until then', async () => {
  vi.useFakeTimers()
  const [flight] = data.flights
  if (flight === undefined) throw new Error('a flight')
  const operation = operationId('west', 1)
  const lost = unknown(operation, 'A later operation was done.')
  const answers: Outcome<number>[] = [lost, lost, failed('Nobody is there.'), ok(1)]
  const asked: unknown[] = []
  const gate = `${flight.destination} 1`
  const update = async (_: unknown, options: { readonly operation?: unknown }) => {
    asked.push(options.operation)
    return answers.shift()
  }
  const store = { [`gate ${gate}`]: { update } } as unknown as Flights
  const desk = gateDesk([gate], () => store, { mark: () => undefined })
  desk.book('west', flight)
  const came: unknown[] = []
  for (let i = 0; i < 4; i++) {
    await vi.advanceTimersByTimeAsync(2000)
    came.push(desk.requests('west')[0]?.answer)
    desk.tick(flight.at)
  }
  vi.useRealTimers()
  expect(came).toEqual(['unknown', 'unknown', 'unknown', 'assigned'])
  expect(asked).toEqual([undefined, operation, undefined, undefined])
})

test('spans that were too short are forgotten, long ones have an end', () => {
  let time = 0
  const { begin, mark, happenings } = chronicle(() => time)
  const [short, long] = [begin('west', 'stale', 'a'), begin('east', 'cut', 'b')]
  time = 100
  short()
  mark('west', 'failed', 'c')
  time = 5000
  long()
  expect(happenings().map(({ text, from, to }) => [text, from, to])).toEqual([
    ['b', 0, 5000],
    ['c', 100, 100],
  ])
  time = 200_000
  mark('west', 'failed', 'd')
  expect(happenings().map(({ text }) => text)).toEqual(['d'])
})

test('statuses in words', () => {
  const words = [
    positionsStatus([['east', 200]]),
    positionsStatus([
      ['west', 3100],
      ['east', undefined],
    ]),
    countsStatus([{ name: 'east', isConnected: true, behind: 3 }]),
    countsStatus([{ name: 'east', isConnected: false, behind: 3 }]),
    delaysStatus('fresh', 400),
    delaysStatus('tooStale', 3900),
    delaysStatus('tooStale', undefined),
    watchedStatus(true, 0, 3000),
    watchedStatus(false, 2, undefined),
    gatesStatus(undefined, true),
    gatesStatus(undefined, false),
  ].map(({ text }) => text)
  expect(words).toEqual([
    'live',
    'west 3 s old, east expired',
    'synced with all',
    '3 unsent to east',
    'fresh, 0.4 s at most',
    'stale, 3 s old',
    'stale, age unknown',
    'user waits, 3 s',
    '2 missing',
    'no requests',
    'read failed',
  ])
  expect(secondsText(150_000)).toBe('3 min')
})

test('the map has the 48 states within its frame, and airports where they are', () => {
  const numbers = (readOutline().match(/[\d.-]+/g) ?? []).map(Number)
  const [xs, ys] = [0, 1].map(part => numbers.filter((_, i) => i % 2 === part))
  expect(Math.min(...(xs ?? []))).toBeGreaterThan(0)
  expect(Math.max(...(xs ?? []))).toBeLessThan(mapSize[0])
  expect(Math.min(...(ys ?? []))).toBeGreaterThan(0)
  expect(Math.max(...(ys ?? []))).toBeLessThan(mapSize[1])
  expect(Object.keys(areasOf())).toEqual([...regions])
  const [seattle, miami] = [
    project({ latitude: 47.4, longitude: -122.3 }),
    project({ latitude: 25.8, longitude: -80.3 }),
  ]
  expect(seattle[0]).toBeLessThan(miami[0])
  expect(seattle[1]).toBeLessThan(miami[1])
})
