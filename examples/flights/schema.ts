// The data, each with its guarantee: all seven are here.

import {
  type AddWinsSet,
  addWinsSet,
  bounded,
  causal,
  type EnableWinsFlag,
  enableWinsFlag,
  eventual,
  growOnlySet,
  lwwRegister,
  maxRegister,
  orMap,
  type PnCounter,
  pnCounter,
  presence,
  quorum,
  type Register,
  register,
  type Strong,
  session,
  strong,
  struct,
  type Text,
  text,
  weak,
} from 'meldkit'
import type { Store } from 'meldkit/store'

/** The leaf types that tests replace with broken ones. */
export interface Parts {
  readonly counter: PnCounter
  readonly set: AddWinsSet<string>
  readonly flag: EnableWinsFlag
  readonly log: Text
}

/** The correct types. */
export const soundParts: Parts = { counter: pnCounter(), set: addWinsSet(), flag: enableWinsFlag(), log: text() }

/** The board, on which all three replicas write. */
export function boardOf({ counter, set, flag }: Parts) {
  const airport = struct({
    departures: counter, // by the airport's replica
    arrivals: counter, // by the airport's replica
    inbound: counter, // up by the origin's replica, down by the airport's
    delayMinutes: counter, // of arrivals; early ones count down
    delayCaused: counter, // by the replicas where flights from here arrived
    worstDelay: maxRegister(), // to or from here, by all
    lastMovement: lwwRegister(''), // by all
    routes: set, // added by departures, dropped by either end's weekly review
    alert: flag, // raised and cleared by all
  })
  const route = struct({
    departed: counter, // by the origin's replica
    arrived: counter, // by the destination's replica, like the two below
    delayMinutes: counter,
    worstDelay: maxRegister(),
    lastMovement: lwwRegister(''), // by both
  })
  /** Exists from a late flight at an airport until the next one on time. */
  const incident = struct({ lateFlights: counter, worstDelay: maxRegister() })
  /** The delay figures of a region's arrivals. */
  const delays = struct({ minutes: counter, arrivals: counter })
  return { airports: orMap(airport), routes: orMap(route), incidents: orMap(incident), delays: orMap(delays) }
}

/** An aircraft in the air. */
export type Aircraft = {
  /** Its route and time of departure, which identify it. */
  readonly flight: string
  /** The distance flown, in thousandths of the route. */
  readonly done: number
}

/** The aircraft that a replica tracks, and when it published them. */
export type Positions = {
  readonly atMs: number
  readonly aircraft: readonly Aircraft[]
}

/** How old the delay figures may be. */
export const figuresMs = 2000

type Gates = { readonly [gate: `gate ${string}`]: Strong<Register<number>> }

/** The schema: each field with its guarantee. */
export function schemaOf(parts: Parts, gates: readonly string[]) {
  const { airports, routes, incidents, delays } = boardOf(parts)
  const data = {
    // The aircraft that each replica tracks. Positions older than 4 s are useless.
    positions: weak(presence<Positions>(), { expire: '4s', gather: 100, repeat: false }),
    airports: eventual(airports),
    routes: eventual(routes),
    incidents: eventual(incidents),
    log: causal(parts.log), // each replica appends lines
    // The watch list of a dispatcher, who works at one replica today and at another tomorrow.
    watched: session(addWinsSet<string>()),
    // Decisions rest on these, so a read reports whether they are fresh.
    delays: bounded(delays, { staleness: figuresMs, otherwise: 'serve' }),
    // Everybody must read the last version before the next shift begins.
    briefing: quorum(register('')),
    // The numbers of the batches that were written, in one transaction with their content.
    onBoard: eventual(growOnlySet<number>()),
    inLog: causal(growOnlySet<number>()),
  }
  // Positive: the flight that holds the gate; negative: the one that left it last; 0: none yet.
  const strongData: Gates = Object.fromEntries(gates.map(name => [`gate ${name}`, strong(register(0))]))
  return { ...data, ...strongData } as typeof data & Gates
}

export type FlightsSchema = ReturnType<typeof schemaOf>

export type Flights = Store<FlightsSchema>

/** The board and the log as one type without a store, for the tour. */
export function board() {
  return struct({ ...boardOf(soundParts), log: soundParts.log })
}

export type Board = ReturnType<typeof board>
