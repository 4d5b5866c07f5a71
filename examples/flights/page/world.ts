// The model behind the page: three replicas that process the records at a chosen speed.

import { nameOf } from '../aircraft'
import { type Region, regions, regionsBy } from '../regions'
import { timeText } from '../tasks'
import { type Chronicle, chronicle } from './chronicle'
import type { PageData } from './data'
import { type Desk, deskOf } from './desk'
import { type Dispatcher, dispatcher } from './dispatcher'
import { type GateDesk, gateDesk, gatesAt, hubsOf } from './gate-desk'
import { type Network, networkOf } from './network'
import { trafficOf } from './traffic'

/** The replicas at work. */
export interface World {
  readonly network: Network
  readonly desks: Readonly<Record<Region, Desk>>
  readonly gates: GateDesk
  readonly dispatcher: Dispatcher
  readonly chronicle: Chronicle
  /** The time of the records. */
  readonly at: () => number
  readonly isOver: () => boolean
  /** Lets some time pass, and does what is due. */
  readonly tick: (passedMs: number) => void
  /** How many minutes of the records pass in a second; 0 while it is paused. */
  readonly setSpeed: (minutes: number) => void
  /** Writes a new briefing at one replica. */
  readonly brief: (region: Region) => void
  readonly kill: (region: Region) => Promise<void>
  readonly start: (region: Region) => Promise<void>
  readonly close: () => Promise<void>
}

const minuteMs = 60_000
/**
 * The intervals for publishing positions and for polling (real time), and for briefings (simulated time). Replicas take
 * turns, because concurrent operations on one gate contend.
 */
const [publishMs, pollMs, briefMs] = [250, 1000, 120 * minuteMs]
/** These flights depart before the page starts, so that the map is not empty. */
const firstFlights = 15

/** Opens the stores, and begins. `now` is a clock that only goes forward. */
export async function worldOf({ flights, spots }: PageData, now: () => number): Promise<World> {
  const regionOf = regionsBy(airport => spots[airport]?.longitude)
  const traffic = trafficOf(flights, regionOf, spots)
  const story = chronicle(now)
  const gateNames = gatesAt(hubsOf(flights, regionOf))
  const network = await networkOf(gateNames, story)
  const desk = (region: Region): Desk => deskOf(region, () => network.store(region), gateNames, regionOf, now)
  const desks: Readonly<Record<Region, Desk>> = { west: desk('west'), central: desk('central'), east: desk('east') }
  const gates = gateDesk(gateNames, network.store, story)
  const person = dispatcher(network.store, story, now)
  let at = flights[Math.min(firstFlights, flights.length - 1)]?.at ?? 0
  let speed = 10
  let [publishedMs, askedMs, asking, briefedAt] = [0, 0, 0, 0]
  const last: Partial<Record<Region, string>> = {}
  /** The replicas whose figures have been fresh, each with the function that ends its current stale period. */
  const fresh = new Map<Region, (() => void) | undefined>()

  function brief(region: Region): void {
    const count = traffic.inAir(at)[region].length
    const text = `${timeText(at).slice(11)} ${region}: ${count} aircraft in our airspace`
    void desks[region].brief(text).then(({ kind }) => {
      if (kind !== 'ok') story.mark(region, kind, `briefing ${kind}`)
    })
  }
  /** Which replicas have stale delay figures, and since when. */
  function watchAges(): void {
    for (const region of regions) {
      const isStale = network.store(region)?.delays.value.kind === 'tooStale'
      const end = fresh.get(region)
      if (!isStale) {
        end?.()
        fresh.set(region, undefined)
      } else if (fresh.has(region) && end === undefined)
        fresh.set(region, story.begin(region, 'stale', 'delay figures stale'))
    }
  }
  function play(): void {
    const due = traffic.due(at)
    for (const region of regions) desks[region].write(due.filter(task => task.region === region))
    for (const task of due) {
      if (task.kind !== 'departure') continue
      last[task.region] = nameOf(task.flight)
      gates.book(task.region, task.flight)
    }
    gates.tick(at)
    person.tick(last[person.state().region])
    if (at - briefedAt < briefMs) return
    briefedAt = at
    const turn = Math.floor(at / briefMs) % regions.length
    brief(regions[turn] as Region)
  }

  return {
    network,
    desks,
    gates,
    dispatcher: person,
    chronicle: story,
    at: () => at,
    isOver: traffic.isOver,
    tick(passedMs) {
      if (speed > 0 && !traffic.isOver()) {
        at += (passedMs * speed * minuteMs) / 1000
        play()
      }
      watchAges()
      if (now() - publishedMs >= publishMs) {
        publishedMs = now()
        const inAir = traffic.inAir(at)
        for (const region of regions) desks[region].publish(inAir[region])
      }
      if (now() - askedMs < pollMs) return
      askedMs = now()
      asking = (asking + 1) % regions.length
      desks[regions[asking] as Region].ask()
    },
    setSpeed(minutes) {
      speed = minutes
    },
    brief,
    kill: network.kill,
    async start(region) {
      await network.start(region)
      // Peers may have received the writes that were in progress when it crashed.
      await network.store(region)?.synced({ deadline: '2s' })
      desks[region].restarted()
    },
    close: network.close,
  }
}
