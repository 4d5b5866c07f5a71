/**
 * Predicts the cost of quorum and strong operations, which wait for the members.
 *
 * It assumes no lost messages, slow members or concurrent operations. A conflict would add two round trips, and read
 * repair one.
 */

import { freshProbability, type StalenessEstimate, staleness } from '../../quorum/estimates/staleness'
import { counts, majorityOf, type ReadWrite } from '../../quorum/systems/standard'
import { type Quorum, sizeAmong } from '../../schema/fields/quorum'
import type { AnyCrdt } from '../../types/contract'
import type { OperationCost, Staleness } from './explained'
import { type Deployment, type Pair, pairsOf } from './topology'
import { type Answers, answersOf, meanOf, quantilesOf, type Sampler, samplerOf, sortedSamples } from './trials'

/** The options of `explain`, with defaults. */
export interface Sampling {
  readonly trials: number
  readonly seed: number
  readonly afterMs: readonly number[]
}

/** The longest backoff after a first rejection, as in `cas-paxos.ts`. */
const backOffMostMs = 10

/** Returns the sizes of the read and write quorums. */
export function sizesOf({ read, write }: Quorum<AnyCrdt>, members: readonly string[]): ReadWrite {
  const sizes = { read: sizeAmong(read, members), write: sizeAmong(write, members) }
  // Throws for impossible sizes.
  counts(members, sizes)
  return sizes
}

/** A read takes one round trip. A write takes two: it reads the newest version, then stores the next. */
export function quorumCosts(deployment: Deployment, { read, write }: ReadWrite, sampling: Sampling) {
  const answers = answersOf(deployment, samplerOf(sampling.seed))
  const { readers, writers } = deployment
  const query = (from: string) => answers(from, false)[read - 1] as number
  const store = (from: string) => answers(from, true)[write - 1] as number
  const readMs = sortedSamples(sampling.trials, at => query(nameAt(readers, at)))
  const writeMs = sortedSamples(sampling.trials, at => query(nameAt(writers, at)) + store(nameAt(writers, at)))
  return {
    read: costOf(deployment, readers, { roundTrips: 1, latenciesMs: readMs, needed: read }),
    write: costOf(deployment, writers, { roundTrips: 2, latenciesMs: writeMs, needed: Math.max(read, write) }),
  }
}

/**
 * The last proposer holds a Paxos promise for the next round, so it needs one round trip. Any other needs three: a
 * rejected attempt, a prepare and an accept.
 */
export function strongCosts(deployment: Deployment, sampling: Sampling) {
  const { readers, writers } = deployment
  const participants = new Set([...readers, ...writers]).size
  const sampler = samplerOf(sampling.seed)
  const answers = answersOf(deployment, sampler)
  const needed = majorityOf(deployment.members.length)
  const costs = (callers: readonly string[]) => {
    const latenciesMs = sortedSamples(sampling.trials, at => {
      // Callers take turns. With n of them, one operation in n follows one of the same caller.
      const isPromised = Math.floor(at / callers.length) % participants === 0
      const from = nameAt(callers, at)
      const round = () => answers(from, true)[needed - 1] as number
      return isPromised ? round() : refusedMs(answers(from, false), needed, sampler) + round() + round()
    })
    const roundTrips = 3 - 2 / participants
    return costOf(deployment, callers, { roundTrips, latenciesMs, needed })
  }
  return { read: costs(readers), write: costs(writers) }
}

/** A proposer retries once a majority is impossible, or after a backoff from the first rejection. */
function refusedMs(refusals: ReturnType<Answers>, needed: number, sampler: Sampler): number {
  const last = refusals[refusals.length - needed] as number
  return Math.min(last, (refusals[0] as number) + 1 + Math.floor(sampler.below(backOffMostMs)))
}

/** Estimates how likely a read is to see a write if R + W ≤ N. */
export function quorumStaleness(
  deployment: Deployment,
  sizes: ReadWrite,
  { trials, seed, afterMs }: Sampling,
): Staleness {
  const pairs = pairsOf(deployment)
  const each = Math.ceil(trials / pairs.length)
  const estimates = pairs.map((pair, at) => estimateOf(deployment, sizes, pair, { trials: each, seed: seed + at }))
  const fresh = afterMs.map(at => {
    const probability = meanOf(estimates.map(estimate => freshProbability(estimate, { afterMs: at })))
    return { afterMs: at, probability }
  })
  const all = estimates.flatMap(({ freshAfterMs }) => freshAfterMs.map(ms => Math.max(0, ms)))
  return { fresh, freshAfterMs: quantilesOf(all.sort((a, b) => a - b)) }
}

function estimateOf(
  { members, between, disk }: Deployment,
  { read, write }: ReadWrite,
  { writer, reader }: Pair,
  { trials, seed }: Pick<Sampling, 'trials' | 'seed'>,
): StalenessEstimate {
  const latencies = members.map(member => {
    const there = between(writer, member)
    const back = between(reader, member)
    // A write is readable on arrival, but acknowledged only once it is on disk.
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
  deployment: Deployment,
  callers: readonly string[],
  { roundTrips, latenciesMs, needed }: Operations,
): OperationCost {
  const others = callers.map(caller => deployment.members.filter(member => member !== caller).length)
  return {
    roundTrips,
    messages: 2 * roundTrips * meanOf(others),
    latencyMs: quantilesOf(latenciesMs),
    availability: meanOf(callers.map(caller => chanceOf(deployment, caller, needed))),
  }
}

/** Returns the probability that `needed` members are up, given that the caller is. */
function chanceOf({ members, upOf }: Deployment, caller: string, needed: number): number {
  // `least[k]` is the probability that at least k of the members so far are up.
  const least = [1, ...members.map(() => 0)]
  for (const member of [...members].reverse()) {
    const chance = member === caller ? 1 : upOf(member)
    for (let up = needed; up > 0; up--)
      least[up] = chance * (least[up - 1] as number) + (1 - chance) * (least[up] as number)
  }
  return least[needed] as number
}

function nameAt(names: readonly string[], at: number): string {
  return names[at % names.length] as string
}
