/** Chooses the number of servers and the quorum sizes of a `quorumKv`, by simulating its requests. */

import { type Duration, duration } from '../../core/base/duration'
import { availability, failuresTolerated } from '../estimates/availability'
import { checkLatency, type Latency, latencySampler } from '../estimates/latency'
import { ascending, quantileOf, type WarsLatencies } from '../estimates/staleness'
import { checkNumber, checkThat, checkWhole } from '../systems/checks'
import { counts } from '../systems/standard'

/** The round-trip time of one request to a server, or the four one-way latencies that `staleness` takes. */
export type ServerLatency = Latency | WarsLatencies

/** Options of `planQuorum`. */
export interface PlanQuorumOptions {
  /** One latency for any number of similar servers, or one for each of up to 9 candidates, by name or in a list. */
  readonly latencies: ServerLatency | readonly ServerLatency[] | Readonly<Record<string, ServerLatency>>
  /** The number of servers that may be down while reads and writes continue, from 0 to 4. */
  readonly survive: number
  /** The limit for the 99th percentile of calls on existing keys, with all servers up and no contention. */
  readonly p99: Duration
  /** The probability that one server is up, for the plan's `availability`. Default: 0.99. */
  readonly up?: number
  /** The number of simulated operations, from 100 to 1,000,000. Default: 10,000. */
  readonly trials?: number
  /** The seed, as for `randomFrom`. Default: 1. */
  readonly seed?: number
}

/** A setup for `quorumKv`, with its predicted behavior. */
export interface PlannedQuorum {
  readonly n: number
  readonly read: number
  readonly write: number
  /** The names of the chosen servers. Servers without names are numbered from `'0'`. */
  readonly servers: readonly string[]
  /** The number of servers that may be down. */
  readonly survives: number
  /** The probability that enough servers are up, if they fail independently. */
  readonly availability: number
  readonly readP99Ms: number
  readonly writeP99Ms: number
}

/** The result of `planQuorum`: a plan to pass to `quorumKv`, or the reason why there is none. */
export type PlanQuorumResult =
  | ({ readonly kind: 'found' } & PlannedQuorum)
  /** `closest` is the fastest plan that survives the failures, if there are enough servers for one. */
  | { readonly kind: 'none'; readonly reason: string; readonly closest?: PlannedQuorum }

/** Every subset of the candidates is tried, so the time doubles with each. */
const serversMax = 9

/** The simulated round trips of one server: for each trial, the four requests of a write. */
interface Server {
  readonly name: string
  readonly record: Float64Array
  readonly ticket: Float64Array
  readonly prepare: Float64Array
  readonly accept: Float64Array
}

// Only R + W = N + 1 is tried, because a larger quorum is never faster or more available. All plans share the same
// random draws, so noise does not decide between them.
/**
 * Finds the fewest servers, and the fastest quorum sizes for them, with which `quorumKv` meets a latency target.
 *
 * @throws InvariantError `argument` if a number or a latency is out of its range.
 *
 * @example
 * ```ts
 * import { planQuorum } from 'meldkit/quorum'
 *
 * const plan = planQuorum({ latencies: { kind: 'exponential', meanMs: 2 }, survive: 1, p99: '30ms' })
 * plan.kind === 'found' && [plan.n, plan.read, plan.write] // => [3, 2, 2]
 * ```
 *
 * @remarks
 * To choose among different servers, pass `latencies` such as `{ paris, oslo, lima }`, and read the choice from
 * `servers`. The prediction simulates calls on existing keys, with all servers up, independent delays and no
 * contention.
 *
 * @see docs/quorums.md#choosing-n-r-and-w
 */
export function planQuorum(options: PlanQuorumOptions): PlanQuorumResult {
  const { latencies, p99, up = 0.99, trials = 10_000, seed = 1 } = options
  const survive = checkWhole('planQuorum: survive', options.survive, 0, (serversMax - 1) / 2)
  const limitMs = checkNumber('planQuorum: p99 in milliseconds', typeof p99 === 'string' ? duration(p99) : p99, 0, 1e12)
  checkNumber('planQuorum: up', up, 0, 1)
  checkWhole('planQuorum: trials', trials, 100, 1_000_000)
  checkThat(typeof latencies === 'object' && latencies !== null, 'planQuorum: latencies must be an object', latencies)
  const isShared = isServerLatency(latencies)
  const named = Object.entries(isShared ? Array.from({ length: serversMax }, () => latencies) : latencies)
  checkWhole('planQuorum: the number of servers', named.length, 1, serversMax)
  const servers = simulate(named, trials, seed)

  let closest: PlannedQuorum | undefined
  for (let n = 2 * survive + 1; n <= servers.length; n++) {
    for (const chosen of isShared ? [servers.slice(0, n)] : subsets(servers, n)) {
      // Descending, so that a tie goes to the larger write quorum, which stores more copies.
      for (let write = n - survive; write > survive; write--) {
        const plan = planOf(chosen, n + 1 - write, write, up, closest?.writeP99Ms ?? Infinity)
        if (plan !== undefined && (closest === undefined || isBetter(plan, closest))) closest = plan
      }
    }
    // A write begins with a read, so its latency is the larger one.
    if (closest !== undefined && closest.writeP99Ms <= limitMs) return { kind: 'found', ...closest }
  }
  if (closest === undefined) {
    const needs = `With survive ${survive}, a plan needs ${2 * survive + 1} servers`
    return { kind: 'none', reason: `${needs}, but latencies has ${servers.length}.` }
  }
  const { n, read, write, writeP99Ms } = closest
  const reason =
    `No plan with up to ${servers.length} servers has a p99 of ${limitMs} ms. ` +
    `The fastest (n ${n}, read ${read}, write ${write}) needs ${writeP99Ms.toFixed(1)} ms for a write. ` +
    'Raise p99, lower survive, or use faster servers.'
  return { kind: 'none', reason, closest }
}

function isBetter(a: PlannedQuorum, b: PlannedQuorum): boolean {
  return a.writeP99Ms === b.writeP99Ms ? a.n === b.n && a.survives > b.survives : a.writeP99Ms < b.writeP99Ms
}

function isServerLatency(value: unknown): value is ServerLatency {
  const fields = Object(value) as Readonly<Record<string, unknown>>
  return typeof fields.kind === 'string' || ['write', 'ack', 'request', 'response'].every(name => name in fields)
}

function simulate(named: readonly (readonly [string, unknown])[], trials: number, seed: number): readonly Server[] {
  const draw = latencySampler(seed)
  const draws = (latency: Latency): Float64Array => {
    checkLatency(latency)
    return new Float64Array(trials).map(() => draw(latency))
  }
  return named.map(([name, of]) => {
    const expected = `planQuorum: expected a latency such as { kind: 'samples', samplesMs: [2, 3] } for each server`
    checkThat(isServerLatency(of), expected, of)
    const get: Latency = 'kind' in of ? of : { kind: 'sum', parts: [of.request, of.response] }
    const set: Latency = 'kind' in of ? of : { kind: 'sum', parts: [of.write, of.ack] }
    return { name, record: draws(get), ticket: draws(get), prepare: draws(set), accept: draws(set) }
  })
}

/**
 * Follows `attempt.ts`: each phase starts when enough servers have finished the one before. Returns undefined as soon
 * as the plan's p99 is certain to exceed `boundMs`.
 */
function planOf(
  servers: readonly Server[],
  read: number,
  write: number,
  up: number,
  boundMs: number,
): PlannedQuorum | undefined {
  const needed = Math.max(read, write)
  const trials = (servers[0] as Server).record.length
  const readMs = new Float64Array(trials)
  const writeMs = new Float64Array(trials)
  const freeMs = new Float64Array(servers.length)
  const phase = (request: 'record' | 'prepare' | 'accept', trial: number, startMs: number, answers: number): number => {
    servers.forEach((server, at) => {
      freeMs[at] = Math.max(freeMs[at] as number, startMs) + (server[request][trial] as number)
    })
    return nthSmallest(freeMs, answers)
  }
  let slower = 0
  for (let trial = 0; trial < trials; trial++) {
    freeMs.fill(0)
    readMs[trial] = phase('record', trial, 0, needed)
    // A write reads two keys in parallel: the record, and the ticket with which competing clients take turns.
    servers.forEach(({ ticket }, at) => {
      freeMs[at] = Math.max(freeMs[at] as number, ticket[trial] as number)
    })
    const preparedMs = phase('prepare', trial, nthSmallest(freeMs, needed), needed)
    writeMs[trial] = phase('accept', trial, preparedMs, write)
    if ((writeMs[trial] as number) > boundMs && ++slower > trials / 100) return undefined
  }
  const names = servers.map(server => server.name)
  const { reads } = counts(names, { read: needed, write: needed })
  return {
    n: names.length,
    read,
    write,
    servers: names,
    survives: failuresTolerated(reads),
    availability: availability(reads, up),
    readP99Ms: quantileOf(ascending(readMs), 0.99),
    writeP99Ms: quantileOf(ascending(writeMs), 0.99),
  }
}

/** Counts instead of sorting, which is faster for so few values. */
function nthSmallest(values: Float64Array, nth: number): number {
  let best = Infinity
  for (let i = 0; i < values.length; i++) {
    const value = values[i] as number
    let atMost = 0
    for (let j = 0; j < values.length; j++) if ((values[j] as number) <= value) atMost++
    if (atMost >= nth && value < best) best = value
  }
  return best
}

function subsets<Item>(items: readonly Item[], size: number): readonly (readonly Item[])[] {
  if (size === 0) return [[]]
  return items.flatMap((item, at) => subsets(items.slice(at + 1), size - 1).map(rest => [item, ...rest]))
}
