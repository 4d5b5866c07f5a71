// When a flight departs, its replica books a gate at the destination, and releases it some time after the landing. A
// double booking cannot be merged, so gates are strong data.

import { type History, historyRecorder, type PendingCall } from 'meldkit/check'
import type { Flight } from './flight'
import type { GateAnswer, World } from './messages'
import { type Region, regions } from './regions'
import { landedAt } from './tasks'

/**
 * The outcome of a booking. `refused`: all tried gates were taken. `busy`: it was skipped, because its replica had too
 * many open requests. `unknown`: not resolved yet.
 */
export type Booked = 'assigned' | 'refused' | 'failed' | 'unknown' | 'busy'

/** A booking that has ended. */
export interface Booking {
  readonly region: Region
  readonly came: Booked
  /** When it began and ended; undefined when a cut began or ended meanwhile. */
  readonly phase: Phase | undefined
}

/** The time relative to the network partition. */
export type Phase = 'before the cut' | 'during the cut' | 'after the cut'

/** All that was booked. */
export interface GatesRun {
  readonly gates: number
  readonly bookings: readonly Booking[]
  /** How often a gate was asked for that was held. */
  readonly held: number
  /** The number of bookings with an unknown outcome that turned out to have succeeded. */
  readonly foundHeld: number
  readonly history: History
}

/** The gates of all airports. */
export interface Gates {
  readonly book: (region: Region, flight: Flight, number: number) => void
  /** Starts the releases and retries that are due, then waits until connected replicas have few open requests. */
  readonly tick: (now: number) => Promise<void>
  readonly cutOff: (region: Region | undefined) => void
  /** Records that a replica has started or stopped. */
  readonly setUp: (region: Region, isUp: boolean) => void
  /** Goes on until all that was booked is settled and released. */
  readonly close: (now: number) => Promise<GatesRun>
}

const minuteMs = 60_000
const turnMs = 45 * minuteMs
const againMs = 6 * 60 * minuteMs
/** An airport has one gate, plus one for each this many arriving flights. */
const flightsForGate = 300
/** The most gates that a flight tries. */
const triesMax = 5
/** The most open operations of a replica before the next round starts, and at any time. */
const [openWanted, openMax] = [24, 120]

/** A gate that a flight holds, as far as its replica knows. */
interface Stay {
  readonly region: Region
  readonly gate: string
  readonly flight: number
  /** The booking, while its outcome is unknown. */
  booking: PendingCall | undefined
  /** The release, once it was tried. */
  leaving: PendingCall | undefined
  /** True if an attempt to release had an unknown outcome. */
  isDoubtful: boolean
  readonly until: number
  /** The time of the next action. */
  next: number
}

/** The names of the gates of all airports to which flights go. */
export function gateNames(flights: readonly Flight[]): readonly string[] {
  return [...gateCounts(flights)].flatMap(([airport, count]) =>
    Array.from({ length: count }, (_, i) => `${airport} ${i + 1}`),
  )
}

/** Creates the gates, all of them free. */
export function gatesOf(flights: readonly Flight[], world: Pick<World, 'ask'>): Gates {
  const recorder = historyRecorder()
  const gatesAt = gateCounts(flights)
  const bookings: Booking[] = []
  const stays = new Set<Stay>()
  const open: Record<Region, number> = { west: 0, central: 0, east: 0 }
  const isUp: Record<Region, boolean> = { west: true, central: true, east: true }
  const waiting: (() => void)[] = []
  let cut: Region | undefined
  let phase: Phase = 'before the cut'
  let [held, foundHeld] = [0, 0]

  async function ask(region: Region, gate: string, flight: number, isLeaving: boolean): Promise<GateAnswer> {
    open[region]++
    const answer = await world.ask(region, 'gate', { gate, flight, isLeaving })
    open[region]--
    for (const wake of waiting.splice(0)) wake()
    return answer ?? { kind: 'unknown' }
  }
  const end = (region: Region, came: Booked, began: Phase): void => {
    bookings.push({ region, came, phase: began === phase ? phase : undefined })
  }

  /** Tries gates in turn, until one is free or an attempt has no definite answer. */
  async function book(region: Region, flight: Flight, number: number): Promise<void> {
    const count = gatesAt.get(flight.destination) as number
    const until = landedAt(flight) + turnMs
    const began = phase
    for (let tried = 0; tried < Math.min(count, triesMax); tried++) {
      const gate = `${flight.destination} ${((number + tried) % count) + 1}`
      const call = recorder.invoke(`flight ${number}`, { name: 'cas', key: gate, input: [null, number] })
      const answer = await ask(region, gate, number, false)
      if (answer.kind === 'failed') recorder.failed(call)
      if (answer.kind === 'failed') return end(region, 'failed', began)
      const stay = { region, gate, flight: number, leaving: undefined, isDoubtful: false, until }
      if (answer.kind === 'unknown') {
        stays.add({ ...stay, booking: call, next: until })
        return end(region, 'unknown', began)
      }
      const isMine = answer.value === number
      recorder.ok(call, { output: isMine })
      if (isMine) {
        stays.add({ ...stay, booking: undefined, next: until })
        return end(region, 'assigned', began)
      }
      held++
    }
    end(region, 'refused', began)
  }

  /** Resolves a booking with an unknown outcome, then releases the gate. Retries until both are answered. */
  async function goOn(stay: Stay, now: number): Promise<void> {
    const { region, gate, flight } = stay
    stay.next = Number.POSITIVE_INFINITY
    if (stay.booking !== undefined) {
      const answer = await ask(region, gate, flight, false)
      stay.next = now + againMs
      if (answer.kind !== 'ok') return
      const isMine = answer.value === flight
      recorder.ok(stay.booking, { output: isMine })
      stay.booking = undefined
      stay.next = now
      if (isMine) foundHeld++
      else stays.delete(stay)
      return
    }
    stay.leaving ??= recorder.invoke(`flight ${flight} leaves`, { name: 'cas', key: gate, input: [flight, null] })
    const answer = await ask(region, gate, flight, true)
    stay.next = now + againMs
    if (answer.kind !== 'ok') {
      stay.isDoubtful ||= answer.kind === 'unknown'
      return
    }
    // If another flight has the gate, an earlier attempt with an unknown outcome may have released it.
    const isFreed = answer.value === -flight
    recorder.ok(stay.leaving, isFreed || !stay.isDoubtful ? { output: isFreed } : {})
    stays.delete(stay)
  }

  /** Starts the due actions of running replicas that have capacity. */
  function push(now: number): void {
    for (const stay of stays) {
      if (stay.next <= now && isUp[stay.region] && open[stay.region] < openMax) void goOn(stay, now)
    }
  }
  async function room(most: number): Promise<void> {
    const isFull = (region: Region) => region !== cut && open[region] > most
    while (regions.some(isFull)) await new Promise<void>(resolve => waiting.push(resolve))
  }

  return {
    book(region, flight, number) {
      if (open[region] >= openMax) end(region, 'busy', phase)
      else void book(region, flight, number)
    },
    async tick(now) {
      push(now)
      await room(openWanted)
    },
    cutOff(region) {
      cut = region
      phase = region === undefined ? 'after the cut' : 'during the cut'
    },
    setUp(region, isRunning) {
      isUp[region] = isRunning
    },
    async close(now) {
      for (let later = now; stays.size > 0 || regions.some(region => open[region] > 0); later += againMs) {
        push(later)
        await room(0)
      }
      const gates = gateNames(flights).length
      return { gates, bookings, held, foundHeld, history: recorder.history() }
    },
  }
}

function gateCounts(flights: readonly Flight[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>()
  for (const { destination } of flights) counts.set(destination, (counts.get(destination) ?? 0) + 1)
  return new Map([...counts].map(([airport, count]) => [airport, 1 + Math.floor(count / flightsForGate)]))
}
