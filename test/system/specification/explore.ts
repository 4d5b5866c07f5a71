// Visits every state of the specification within small bounds, and finds a shortest path to a failure: a broken
// invariant, or a state from which the nodes cannot settle.

import * as spec from './spec'
import { applicationSteps, type Bounds, faultSteps, protocolSteps, type Take } from './steps'

export interface Failure {
  /** The sentence that has become false. */
  readonly promise: string
  readonly path: readonly string[]
  /** If the nodes cannot settle: one sequence of further steps, until they only repeat themselves. */
  readonly sequel?: readonly string[]
  /** The state after the last step. */
  readonly state: spec.State
}

export interface Exploration {
  readonly states: number
  /** The description of each step that has led to a new state. */
  readonly steps: ReadonlySet<string>
  readonly failure: Failure | undefined
}

export const canAlwaysSettle = 'The nodes can always settle, without another fault or a change of the permissions.'

const invariants = Object.entries(spec.invariants)

export const brokenInvariant = (is: spec.State, was: spec.State): string | undefined =>
  invariants.find(([, holds]) => !holds(is, was))?.[0]

/** One path to a state. */
interface Visit {
  readonly state: spec.State
  readonly faults: number
  readonly step: string
  readonly previous: Visit | undefined
}

const pathTo = ({ step, previous }: Visit): string[] => (previous ? [...pathTo(previous), step] : [])

/** The findings of the search about a state. */
interface Known {
  readonly first: Visit
  fewestFaults: number
  /** The states from which one step of the protocol leads here. */
  readonly sources: Known[]
}

/** Searches breadth first. It visits a state again if a longer path to it has fewer faults. */
export function explore(bounds: Bounds, without?: spec.Rule): Exploration {
  const states = new Map<string, Known>()
  const queue: [Visit, Known][] = []
  const steps = new Set<string>()
  const faultCost = bounds.faults === Infinity ? 0 : 1
  let failure: Failure | undefined

  function reach(state: spec.State, faults: number, previous: Visit | undefined, describe: () => string): Known {
    const key = keyOf(state)
    const earlier = states.get(key)
    if (earlier && earlier.fewestFaults <= faults) return earlier
    const visit = { state, faults, step: describe(), previous }
    const known = earlier ?? { first: visit, fewestFaults: faults, sources: [] }
    known.fewestFaults = faults
    states.set(key, known)
    steps.add(visit.step)
    queue.push([visit, known])
    return known
  }

  const taking =
    (from: Visit, faults: number, source?: Known): Take =>
    (state, describe) => {
      if (!state || failure) return
      const promise = brokenInvariant(state, from.state)
      if (promise) failure = { promise, path: [...pathTo(from), describe()], state }
      const { sources } = reach(state, faults, from, describe)
      if (source) sources.push(source)
    }

  reach(spec.initial(bounds.clients, without), 0, undefined, () => 'the start')
  for (const [visit, known] of queue) {
    protocolSteps(visit.state, bounds, taking(visit, visit.faults, known))
    applicationSteps(visit.state, bounds, taking(visit, visit.faults))
    if (visit.faults < bounds.faults) faultSteps(visit.state, taking(visit, visit.faults + faultCost))
    if (failure) break
  }
  return { states: states.size, steps, failure: failure ?? firstStuck([...states.values()], bounds) }
}

/** Walks backwards from the settled states, and returns the first state that this does not reach. */
function firstStuck(states: readonly Known[], bounds: Bounds): Failure | undefined {
  const canSettle = new Set(states.filter(({ first }) => spec.isSettled(first.state)))
  for (const { sources } of canSettle) for (const source of sources) canSettle.add(source)
  const stuck = states.find(known => !canSettle.has(known))?.first
  return stuck && { promise: canAlwaysSettle, path: pathTo(stuck), ...sequelOf(stuck.state, bounds) }
}

function sequelOf(start: spec.State, bounds: Bounds): Pick<Failure, 'sequel' | 'state'> {
  const [states, sequel, seen] = [[start], [] as string[], new Set([keyOf(start)])]
  for (const state of states)
    protocolSteps(state, bounds, (next, describe) => {
      if (!next || states.at(-1) !== state || seen.has(keyOf(next))) return
      seen.add(keyOf(next))
      states.push(next)
      sequel.push(describe())
    })
  return { sequel, state: states.at(-1)! }
}

/** Packs sets of at most two changes into one character. */
const pack = (a = 0, b = 0, c = 0, d = 0, e = 0) => a | (b << 2) | (c << 4) | (d << 6) | (e << 8)
const packData = (data: spec.Data) => pack(data.confirmed, data.rejected, data.missing, data.outbox, data.emptied)
const absent = 0xffff
const repairs = ['none', 'sent', 'received']
const kinds = ['open', 'repair', 'reset', 'again', 'rejected', 'confirmed', 'saved', 'drop']

/** Returns a short text that only equal states share. Extend it when the specification gets a new field. */
function keyOf({ nodes, causes, forbidden, undone, dropped }: spec.State): string {
  const codes = [pack(causes.length, causes[1], forbidden, undone, dropped)]
  for (const { memory, disk, reset, connection } of nodes) {
    codes.push(packData(memory), packData(disk), reset ? packData(reset.fetched) : absent, reset?.needs ?? absent)
    if (!connection) {
      codes.push(absent)
      continue
    }
    const { follow, submitted, submittedEmpty, session, messages, saved } = connection
    codes.push(pack(submitted, submittedEmpty, saved), session ? pack(session.confirmed, session.rejected) : absent)
    codes.push(follow ? packData(follow.claim) : absent, follow ? repairs.indexOf(follow.repair) : absent)
    codes.push(messages.length)
    for (const message of messages) {
      codes.push(kinds.indexOf(message.kind))
      if ('server' in message) codes.push(packData(message.server))
      if ('changes' in message) codes.push(message.changes)
    }
  }
  return String.fromCharCode(...codes)
}
