// Shows each guarantee while east is offline, and after it has reconnected. All printed numbers and outcomes come from
// the stores.

import type { Duration, Guarantee, Outcome, SessionToken } from 'meldkit'
import { type Region, regions } from '../regions'
import { allOf, type Day, routeName, trackedBy } from './day'
import type { DemoStore } from './schema'

/** An observation, and whether it matches the guarantee. */
export interface Finding {
  readonly text: string
  readonly isRight: boolean
}

/** One guarantee at work. */
export interface Scene {
  readonly guarantee: Guarantee
  /** Resolves when everything is in place for the cut. */
  readonly before: () => Promise<unknown>
  /** Writes and reads while east is offline. Resolves to a function that reports the state at the end of that time. */
  readonly offline: () => Promise<() => Finding>
  readonly reconnected: () => Promise<Finding>
}

/** The replicas, data and helpers that all scenes use. */
export interface Stage {
  readonly stores: Readonly<Record<Region, DemoStore>>
  readonly day: Day
  /** Waits for a condition, and gives up after a while. */
  readonly until: (isSo: () => boolean) => Promise<boolean>
  /** The deadline for requests of east while it is offline. */
  readonly offlineWait: Patience
}

/** How long an answer is awaited. */
export interface Patience {
  readonly deadline: Duration
}

/** Enough for a slow machine. */
const wait: Patience = { deadline: '6s' }

/** All seven, the weakest first. */
export const scenes: readonly ((stage: Stage) => Scene)[] = [weak, eventual, causal, session, bounded, quorum, strong]

function weak({ stores, day, until }: Stage): Scene {
  const tracked = mapRegions(region => trackedBy(day.before[region]))
  const all = regions.flatMap(region => tracked[region]).length
  const own = tracked.east.length
  const shown = (at: Region) => [...stores[at].positions.value.values()].flat().length
  const isExpired = () => shown('west') === all - own && shown('east') === own
  return {
    guarantee: 'weak',
    before() {
      for (const region of regions) stores[region].positions.change(edit => edit.set(tracked[region]))
      return until(() => regions.every(region => shown(region) === all))
    },
    async offline() {
      const isRight = await until(isExpired)
      const text =
        'Aircraft positions expire after 1 s without updates: ' +
        `west saw ${shown('west')} of ${all}, east ${shown('east')}.`
      return () => ({ text, isRight })
    },
    async reconnected() {
      const isRight = await until(() => regions.every(region => shown(region) === all))
      return { text: `${agreed(shown, 'saw')}.`, isRight }
    },
  }
}

function eventual({ stores, day, until }: Stage): Scene {
  const count = (region: Region, flights: Day['before']) =>
    stores[region].departures.change(counter => counter.increment(flights[region].length))
  const shown = (at: Region) => stores[at].departures.value
  const [before, during, east] = [allOf(day.before).length, allOf(day.during).length, day.during.east.length]
  return {
    guarantee: 'eventual',
    before() {
      for (const region of regions) count(region, day.before)
      return until(() => regions.every(region => shown(region) === before))
    },
    async offline() {
      for (const region of regions) count(region, day.during)
      await until(() => shown('west') === before + during - east)
      return () => ({
        text:
          `Departures, ${before} so far: east added ${east} and read ${shown('east')}; ` +
          `the rest added ${during - east} and read ${shown('west')}.`,
        isRight: shown('west') === before + during - east && shown('east') === before + east,
      })
    },
    async reconnected() {
      const isRight = await until(() => regions.every(region => shown(region) === before + during))
      return { text: `${agreed(shown, 'read')}.`, isRight }
    },
  }
}

function causal({ stores, day, until }: Stage): Scene {
  const line = `${routeName(day.delayed)} is ${day.delayed.delay} min late`
  const reply = `Passengers of ${routeName(day.delayed)} are rebooked`
  const write = (region: Region, words: string) =>
    stores[region].log.change(log => log.insert(log.length, `${words}\n`))
  const seenBy = (at: Region) => [line, reply].filter(words => stores[at].log.value.includes(words)).length
  /** True if east has ever shown the reply without the line before it. */
  let isTorn = false
  return {
    guarantee: 'causal',
    async before() {
      stores.east.log.subscribe(log => {
        isTorn ||= log.includes(reply) && !log.includes(line)
      })
    },
    async offline() {
      write('west', line)
      write('east', `${day.during.east.length} departures`)
      await until(() => seenBy('central') === 1)
      write('central', reply)
      return () => ({
        text: `Log: west wrote "${line}" and central replied. East saw ${seenBy('east')} of 2 lines.`,
        isRight: seenBy('central') === 2 && seenBy('east') === 0,
      })
    },
    async reconnected() {
      const isSame = () => new Set(regions.map(at => stores[at].log.value)).size === 1
      const isRight = await until(() => seenBy('east') === 2 && isSame())
      return {
        text:
          `east saw ${seenBy('east')} lines, ` +
          `${isTorn ? 'but saw the reply first' : 'and never saw the reply first'}.`,
        isRight: isRight && !isTorn,
      }
    },
  }
}

function session({ stores, day, offlineWait }: Stage): Scene {
  const flight = routeName(day.delayed)
  let token: SessionToken | undefined
  const readInEast = async (patience: Patience) => {
    const read = await stores.east.watchlist.read({ ...(token && { token }), ...patience })
    return read.kind === 'ok' ? [...read.value.value].join(', ') : undefined
  }
  return {
    guarantee: 'session',
    before: async () => undefined,
    async offline() {
      token = stores.west.watchlist.change(list => list.add(flight)).token
      const list = await readInEast(offlineWait)
      return () => ({
        text:
          `Watch list: a user added ${flight} in west, then moved to east. ` +
          `Reading there ${list === undefined ? 'had to wait' : `returned ${list}`}.`,
        isRight: list === undefined,
      })
    },
    async reconnected() {
      const list = await readInEast(wait)
      return { text: `the same read returned ${list ?? 'nothing'}.`, isRight: list === flight }
    },
  }
}

function bounded({ stores, day, until }: Stage): Scene {
  const write = (flights: Day['before']) => {
    for (const region of regions)
      stores[region].delays.change(delays => {
        const minutes = flights[region].reduce((sum, { delay }) => sum + delay, 0)
        delays.minutes[minutes < 0 ? 'decrement' : 'increment'](Math.abs(minutes))
        delays.flights.increment(flights[region].length)
      })
  }
  const kindAt = (at: Region) => (stores[at].delays.value.kind === 'fresh' ? 'fresh' : 'stale')
  const average = (at: Region) => {
    const { minutes = 0, flights = 0 } = stores[at].delays.value.value ?? {}
    return `${(minutes / Math.max(1, flights)).toFixed(1)} min`
  }
  const isEach = (kind: string) => () => regions.every(region => kindAt(region) === kind)
  return {
    guarantee: 'bounded',
    before() {
      write(day.before)
      return until(isEach('fresh'))
    },
    async offline() {
      write(day.during)
      await until(isEach('stale'))
      return () => ({
        text:
          `Average delay, stale after 1 s: east read ${average('east')}, ` +
          `${kindAt('east')}; west read ${average('west')}, ${kindAt('west')}.`,
        isRight: isEach('stale')(),
      })
    },
    async reconnected() {
      const isRight = await until(() => isEach('fresh')() && new Set(regions.map(average)).size === 1)
      return { text: `${agreed(average, 'read')}, ${kindAt('east')}.`, isRight }
    },
  }
}

function quorum({ stores, offlineWait }: Stage): Scene {
  const [old, next] = ['version 1', 'version 2']
  const came = (read: Outcome<string>) => (read.kind === 'ok' ? `returned ${read.value}` : 'failed: no majority')
  return {
    guarantee: 'quorum',
    before: () => stores.central.briefing.write(old),
    async offline() {
      const written = await stores.west.briefing.write(next, wait)
      const read = await stores.east.briefing.read(offlineWait)
      const saved = written.kind === 'ok' ? `on ${written.by?.length ?? written.got} of 3 replicas` : 'nowhere'
      return () => ({
        text: `Briefing: west saved ${next} ${saved}. Reading in east ${came(read)}.`,
        isRight: written.kind === 'ok' && read.kind !== 'ok',
      })
    },
    async reconnected() {
      const read = await stores.east.briefing.read(wait)
      return { text: `reading in east ${came(read)}.`, isRight: read.kind === 'ok' && read.value === next }
    },
  }
}

function strong({ stores, day, offlineWait }: Stage): Scene {
  const [mine, other] = [routeName(day.rivals.west), routeName(day.rivals.east)]
  /** Assigns the gate unless it is taken. */
  const assign = (at: Region, flight: string, patience: Patience) =>
    stores[at].gate.update(holder => holder || flight, patience)
  const came = (flight: string, asked: Outcome<string>) => {
    if (asked.kind !== 'ok') return 'failed: no majority'
    return asked.value === flight ? 'got it' : `was denied: ${asked.value} holds the gate`
  }
  return {
    guarantee: 'strong',
    before: () => stores.east.gate.read(wait),
    async offline() {
      const west = await assign('west', mine, wait)
      const east = await assign('east', other, offlineWait)
      return () => ({
        text: `Gate: ${mine} requested it in west and ${came(mine, west)}; ${other} in east ${came(other, east)}.`,
        isRight: west.kind === 'ok' && west.value === mine && east.kind !== 'ok',
      })
    },
    async reconnected() {
      const east = await assign('east', other, wait)
      return {
        text: `${other} retried and ${came(other, east)}.`,
        isRight: east.kind === 'ok' && east.value === mine,
      }
    },
  }
}

function mapRegions<Value>(of: (region: Region) => Value): Readonly<Record<Region, Value>> {
  return { west: of('west'), central: of('central'), east: of('east') }
}

/** "all three read 7", or what each read if they differ. */
function agreed(of: (region: Region) => number | string, verb: string): string {
  const values = regions.map(of)
  if (new Set(values).size === 1) return `all three ${verb} ${values[0]}`
  return regions.map((region, i) => `${region} ${verb} ${values[i]}`).join(', ')
}
