/**
 * What operations cost that ask the members: those of quorum and strong data.
 *
 * Assumed: nothing is lost on the way, nobody is up but slow, and no other operation on the datum is under way. Left
 * out: conflicts, which cost two round trips each, and repair, which costs a read one more where members differ.
 */

import { freshProbability, type StalenessEstimate, staleness } from '../../quorum/estimates/wars'
import { counts, majorityOf, type ReadWrite } from '../../quorum/systems/counts'
import type { Quorum } from '../../schema/fields/quorum'
import { sizeAmong } from '../../schema/fields/quorum-level'
import type { AnyCrdt } from '../../types/contract'
import type { OperationCost, Staleness } from './explained'
import { type Pair, type Places, pairsOf } from './topology'
import { type Answers, answersOf, type Drawer, drawerOf, meanOf, quantilesOf, tried } from './trials'

/** How predictions are tried. */
export interface Tries {
  readonly trials: number
  readonly seed: number
  /** The times at which freshness is told. */
  readonly afterMs: readonly number[]
}

/** How long a node of strong data waits after the first refusal, at most: as `cas-paxos.ts` does. */
const backOffMostMs = 10

/** How many members take part in the reads and writes of quorum data. */
export function sizesOf({ read, write }: Quorum<AnyCrdt>, members: readonly string[]): ReadWrite {
  const sizes = { read: sizeAmong(read, members), write: sizeAmong(write, members) }
  // Refuses sizes that there are not.
  counts(members, sizes)
  return sizes
}

/** Reads of quorum data ask once, writes twice: for the newest version, and to store the next. */
export function quorumCosts(places: Places, { read, write }: ReadWrite, tries: Tries) {
  const answers = answersOf(places, drawerOf(tries.seed))
  const { readers, writers } = places
  const ask = (from: string) => answers(from, false)[read - 1] as number
  const store = (from: string) => answers(from, true)[write - 1] as number
  const readMs = tried(tries.trials, at => ask(nameAt(readers, at)))
  const writeMs = tried(tries.trials, at => ask(nameAt(writers, at)) + store(nameAt(writers, at)))
  return {
    read: costOf(places, readers, { roundTrips: 1, latenciesMs: readMs, needed: read }),
    write: costOf(places, writers, { roundTrips: 2, latenciesMs: writeMs, needed: Math.max(read, write) }),
  }
}

/**
 * Strong data are agreed on in one round trip by whoever made the last change or read, since it was promised the next;
 * for another it takes three: the promise is refused, a new one is asked for, and the change is accepted.
 */
export function strongCosts(places: Places, tries: Tries) {
  const { readers, writers } = places
  const takingPart = new Set([...readers, ...writers]).size
  const drawer = drawerOf(tries.seed)
  const answers = answersOf(places, drawer)
  const needed = majorityOf(places.members.length)
  const costs = (askers: readonly string[]) => {
    const latenciesMs = tried(tries.trials, at => {
      // Each asker in turn, and of its operations one of so many follows one of its own.
      const isPromised = Math.floor(at / askers.length) % takingPart === 0
      const from = nameAt(askers, at)
      const round = () => answers(from, true)[needed - 1] as number
      return isPromised ? round() : refusedMs(answers(from, false), needed, drawer) + round() + round()
    })
    const roundTrips = 3 - 2 / takingPart
    return costOf(places, askers, { roundTrips, latenciesMs, needed })
  }
  return { read: costs(readers), write: costs(writers) }
}

/** Until so many have refused that the others cannot suffice, or a while after the first. */
function refusedMs(refusals: ReturnType<Answers>, needed: number, drawer: Drawer): number {
  const last = refusals[refusals.length - needed] as number
  return Math.min(last, (refusals[0] as number) + 1 + Math.floor(drawer.below(backOffMostMs)))
}

/** How fresh reads of R members are of what was written to W: at once and always when R + W > N, else by chance. */
export function quorumStaleness(places: Places, sizes: ReadWrite, { trials, seed, afterMs }: Tries): Staleness {
  const pairs = pairsOf(places)
  const each = Math.ceil(trials / pairs.length)
  const estimates = pairs.map((pair, at) => estimateOf(places, sizes, pair, { trials: each, seed: seed + at }))
  const fresh = afterMs.map(at => {
    const probability = meanOf(estimates.map(estimate => freshProbability(estimate, { afterMs: at })))
    return { afterMs: at, probability }
  })
  const all = estimates.flatMap(({ freshAfterMs }) => freshAfterMs.map(ms => Math.max(0, ms)))
  return { fresh, freshAfterMs: quantilesOf(all.sort((a, b) => a - b)) }
}

function estimateOf(
  { members, between, disk }: Places,
  { read, write }: ReadWrite,
  { writer, reader }: Pair,
  { trials, seed }: Pick<Tries, 'trials' | 'seed'>,
): StalenessEstimate {
  const latencies = members.map(member => {
    const [there, back] = [between(writer, member), between(reader, member)]
    // It is read as soon as it is there, and acknowledged when it is on disk.
    const ack = { kind: 'sum', parts: [disk, there] } as const
    return { write: there, ack, request: back, response: back }
  })
  return staleness({ n: members.length, r: read, w: write, latencies, trials, seed })
}

interface Operations {
  readonly roundTrips: number
  readonly latenciesMs: readonly number[]
  /** How many members must answer. */
  readonly needed: number
}

function costOf(
  places: Places,
  askers: readonly string[],
  { roundTrips, latenciesMs, needed }: Operations,
): OperationCost {
  const others = askers.map(asker => places.members.filter(member => member !== asker).length)
  return {
    roundTrips,
    messages: 2 * roundTrips * meanOf(others),
    latencyMs: quantilesOf(latenciesMs),
    availability: meanOf(askers.map(asker => chanceOf(places, asker, needed))),
  }
}

/** How likely so many members are up where one asks: as `availability` of counts, without a rule to take apart. */
function chanceOf({ members, upOf }: Places, asker: string, needed: number): number {
  // How likely at least so many are up of those looked at.
  const least = [1, ...members.map(() => 0)]
  for (const member of members.toReversed()) {
    const chance = member === asker ? 1 : upOf(member)
    for (let up = needed; up > 0; up--)
      least[up] = chance * (least[up - 1] as number) + (1 - chance) * (least[up] as number)
  }
  return least[needed] as number
}

function nameAt(names: readonly string[], at: number): string {
  return names[at % names.length] as string
}
