/**
 * What is true of data that are read and written at once: when changes arrive elsewhere, and what a crash takes with
 * it.
 *
 * Assumed: writes come at random, each travels from its writer to its reader alone, and nothing is lost on the way.
 * Left out: what arrives earlier because others passed it on, and what arrives late because somebody was away.
 */
import type { Tries } from './asked-costs'
import type { CrashLosses, Loss, OperationCost, Staleness } from './explained'
import { type Pair, type Places, pairsOf } from './topology'
import { type Drawer, drawerOf, meanOf, quantilesOf, tried } from './trials'

/**
 * How long changes are gathered for a peer while others are on their way to it, as `sync` does unless told otherwise.
 */
export const batchMostMs = 5

/** What an operation costs that waits for nobody. */
export const atOnce: OperationCost = {
  roundTrips: 0,
  messages: 0,
  latencyMs: { p50: 0, p99: 0, p999: 0 },
  availability: 1,
}

/**
 * How long each of many changes takes to another place, ascending.
 *
 * @param gatherMs for how long changes are gathered at most: weak data have a time of their own, others wait for
 * acknowledgements.
 */
export function deliveriesMs(places: Places, gatherMs: 'acknowledged' | number, tries: Tries): readonly number[] {
  const pairs = pairsOf(places)
  const drawer = drawerOf(tries.seed)
  const ways = pairs.map(pair => wayOf(places, pair, gatherMs, drawer))
  return tried(tries.trials, at => (ways[at % ways.length] as () => number)())
}

/** How fresh reads are when changes take so long. */
export function stalenessOf(deliveries: readonly number[], { afterMs }: Tries): Staleness {
  const fresh = afterMs.map(at => {
    return { afterMs: at, probability: deliveries.filter(ms => ms <= at).length / deliveries.length }
  })
  return { fresh, freshAfterMs: quantilesOf(deliveries) }
}

/**
 * The changes of one writer on their way to one reader, one after another. A lone change leaves at once. While others
 * are on their way and not acknowledged it waits, for as long as changes are gathered at most. Weak data wait for their
 * time alone.
 */
function wayOf(
  { between, gapMs }: Places,
  { writer, reader }: Pair,
  gatherMs: 'acknowledged' | number,
  drawer: Drawer,
) {
  const latency = between(writer, reader)
  let nowMs = 0
  let freeMs = 0
  let gatheredMs = -1
  return () => {
    nowMs += drawer.gapMs(gapMs)
    const wayMs = drawer.ms(latency)
    if (nowMs < freeMs && gatheredMs < nowMs) gatheredMs = gatherMs === 'acknowledged' ? nowMs + batchMostMs : freeMs
    const leavesMs = nowMs >= freeMs ? nowMs : Math.min(gatheredMs, freeMs)
    const nextMs = leavesMs + (gatherMs === 'acknowledged' ? wayMs + drawer.ms(latency) : gatherMs)
    freeMs = Math.max(freeMs, nextMs)
    return leavesMs - nowMs + wayMs
  }
}

/** What breaks with a writer of eventual or causal data: what was neither on its disk nor anywhere else. */
export function localLosses(places: Places, tries: Tries): CrashLosses {
  const drawer = drawerOf(tries.seed)
  const { writers, members, between, disk, gapMs } = places
  const savedMs: number[] = []
  const copiedMs: number[] = []
  for (let at = 0; at < tries.trials; at++) {
    const writer = writers[at % writers.length] as string
    const others = members.filter(member => member !== writer)
    const copied = Math.min(...others.map(member => drawer.ms(between(writer, member))))
    copiedMs.push(copied)
    savedMs.push(Math.min(copied, drawer.ms(disk)))
  }
  const killed = newest(savedMs, gapMs)
  const machine = copiedMs.includes(Number.POSITIVE_INFINITY)
    ? { kind: 'everything' as const }
    : newest(copiedMs, gapMs)
  return { process: killed, disk: machine, machine }
}

function newest(windowsMs: readonly number[], gapMs: number): Loss {
  const withinMs = quantilesOf(windowsMs.toSorted((a, b) => a - b)).p99
  return withinMs === 0 ? { kind: 'nothing' } : { kind: 'newest', withinMs, writes: meanOf(windowsMs) / gapMs }
}
