/**
 * Predicts replication delay, the staleness bound that a reader can prove, and crash losses for fields that are read
 * and written locally.
 *
 * It assumes that writes arrive at random and travel directly to each reader. Forwarding, lost messages and offline
 * peers are not modeled.
 */

import type { Bounded } from '../../schema/fields/bounded'
import type { AnyCrdt } from '../../types/contract'
import type { CrashLosses, Loss, OperationCost, Staleness } from './explained'
import type { Sampling } from './quorum-costs'
import { type Deployment, type Pair, pairsOf } from './topology'
import { meanOf, quantilesOf, type Sampler, samplerOf, sortedSamples } from './trials'

/**
 * A field with a staleness limit polls the members three times within that limit, with jitter, as in
 * `guarantees/bounded/part.ts`.
 */
function pauseMs(stalenessMs: number, { below }: Sampler): number {
  const mostMs = stalenessMs / 3
  for (;;) {
    const ms = mostMs - below(mostMs / 4)
    // A read falls into a long pause more often than into a short one.
    if (below(mostMs) < ms) return ms
  }
}

/** Samples the time since the start of the last poll that all members answered, in ascending order. */
export function provenAgesMs(
  { stalenessMs }: Bounded<AnyCrdt>,
  deployment: Deployment,
  { trials, seed }: Sampling,
): readonly number[] {
  const { readers, members, between } = deployment
  const sampler = samplerOf(seed)
  return sortedSamples(trials, at => {
    const reader = readers[at % readers.length] as string
    const others = members.filter(member => member !== reader)
    if (others.length === 0) return 0
    const answers = others.map(member => sampler.ms(between(reader, member)) + sampler.ms(between(reader, member)))
    return Math.max(...answers) + sampler.below(pauseMs(stalenessMs, sampler))
  })
}

/** Returns the probability of a fresh read. All members must be up, because any of them may have a newer write. */
export function provenChance(
  { stalenessMs }: Bounded<AnyCrdt>,
  { readers, members, upOf }: Deployment,
  ages: readonly number[],
): number {
  const fresh = ages.filter(ms => ms <= stalenessMs).length / ages.length
  const allUp = readers.map(reader =>
    members.reduce((all, member) => (member === reader ? all : all * upOf(member)), 1),
  )
  return (fresh * allUp.reduce((sum, chance) => sum + chance, 0)) / readers.length
}

/** The default time for which `sync` batches changes while earlier ones are unacknowledged. */
const batchMostMs = 5

/** The cost of a local operation. */
export const atOnce: OperationCost = {
  roundTrips: 0,
  messages: 0,
  latencyMs: { p50: 0, p99: 0, p999: 0 },
  availability: 1,
}

/**
 * Samples the time from a write to its arrival at a reader, in ascending order.
 *
 * @param gatherMs The throttle interval of a weak field. All other fields wait for acknowledgments.
 */
export function deliveriesMs(
  deployment: Deployment,
  gatherMs: 'acknowledged' | number,
  sampling: Sampling,
): readonly number[] {
  const pairs = pairsOf(deployment)
  const sampler = samplerOf(sampling.seed)
  const delays = pairs.map(pair => delaySampler(deployment, pair, gatherMs, sampler))
  return sortedSamples(sampling.trials, at => (delays[at % delays.length] as () => number)())
}

export function stalenessOf(deliveries: readonly number[], { afterMs }: Sampling): Staleness {
  const fresh = afterMs.map(at => {
    return { afterMs: at, probability: deliveries.filter(ms => ms <= at).length / deliveries.length }
  })
  return { fresh, freshAfterMs: quantilesOf(deliveries) }
}

/**
 * Returns a sampler of consecutive delays on one connection. An idle one sends a change at once. Otherwise the change
 * waits for the acknowledgment, but at most `batchMostMs`. Weak fields are only throttled by `gatherMs`.
 */
function delaySampler(
  { between, gapMs }: Deployment,
  { writer, reader }: Pair,
  gatherMs: 'acknowledged' | number,
  sampler: Sampler,
) {
  const latency = between(writer, reader)
  let nowMs = 0
  let freeMs = 0
  let gatheredMs = -1
  return () => {
    nowMs += sampler.gapMs(gapMs)
    const latencyMs = sampler.ms(latency)
    if (nowMs < freeMs && gatheredMs < nowMs) gatheredMs = gatherMs === 'acknowledged' ? nowMs + batchMostMs : freeMs
    const leavesMs = nowMs >= freeMs ? nowMs : Math.min(gatheredMs, freeMs)
    const nextMs = leavesMs + (gatherMs === 'acknowledged' ? latencyMs + sampler.ms(latency) : gatherMs)
    freeMs = Math.max(freeMs, nextMs)
    return leavesMs - nowMs + latencyMs
  }
}

/** A failure loses the writes that are neither on a surviving disk nor on another machine. */
export function localLosses(deployment: Deployment, sampling: Sampling): CrashLosses {
  const sampler = samplerOf(sampling.seed)
  const { writers, members, between, disk, gapMs } = deployment
  const savedMs: number[] = []
  const copiedMs: number[] = []
  for (let at = 0; at < sampling.trials; at++) {
    const writer = writers[at % writers.length] as string
    const others = members.filter(member => member !== writer)
    const copied = Math.min(...others.map(member => sampler.ms(between(writer, member))))
    copiedMs.push(copied)
    savedMs.push(Math.min(copied, sampler.ms(disk)))
  }
  const killed = newest(savedMs, gapMs)
  const machine = copiedMs.includes(Infinity) ? { kind: 'everything' as const } : newest(copiedMs, gapMs)
  return { process: killed, disk: machine, machine }
}

function newest(windowsMs: readonly number[], gapMs: number): Loss {
  const withinMs = quantilesOf([...windowsMs].sort((a, b) => a - b)).p99
  return withinMs === 0 ? { kind: 'nothing' } : { kind: 'newest', withinMs, writes: meanOf(windowsMs) / gapMs }
}
