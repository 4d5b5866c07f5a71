/**
 * Predicts the behavior and cost of a guarantee in a topology.
 *
 * Load is not modeled: machines are never busy, and the network loses no messages.
 */

import { checkNumber, checkThat, checkWhole } from '../../quorum/systems/checks'
import { majorityOf, type ReadWrite } from '../../quorum/systems/standard'
import type { Guaranteed } from '../../schema/catalog'
import { type Quorum, quorumLevel, sizeAmong } from '../../schema/fields/quorum'
import type { Strong } from '../../schema/fields/strong'
import type { AnyCrdt } from '../../types/contract'
import type { CrashLosses, Explained, ExplainedFacts, InSplit, Split, SplitSide, Staleness } from './explained'
import { atOnce, deliveriesMs, localLosses, provenAgesMs, provenChance, stalenessOf } from './local-costs'
import { msText, percentText, rangeText } from './number-text'
import { isPlanned } from './questions'
import { quorumCosts, quorumStaleness, type Sampling, sizesOf, strongCosts } from './quorum-costs'
import { type Deployment, deploymentOf, pairsOf, type Topology } from './topology'
import { meanOf, quantilesOf } from './trials'

/** Options of `explain` and `compare`. */
export interface ExplainOptions {
  /** The number of latency samples, from 100 to 1,000,000. Default: 10,000. */
  readonly trials?: number
  /** The seed of the random samples. Default: 1. */
  readonly seed?: number
  /**
   * The times after a write, in milliseconds, for which `staleness.fresh` is reported. Default: 0, 10, 100 and 1,000.
   */
  readonly afterMs?: readonly number[]
}

// Takes about 10 ms. With varying latencies it is O(trials × members), up to a second for 64 members. The model of
// quorum data follows Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums" (VLDB 2012).
/**
 * Predicts the latency, availability and staleness of a field in a topology.
 *
 * It samples latencies from a seed. With fixed latencies, the result for a field that needs no round trips is exact.
 * The model assumes:
 *
 * - No message is lost, nothing is slower than the given latencies, and members fail independently.
 * - Weak, eventual, causal, session and bounded changes travel directly from writer to reader. To model a server
 *   between them, use a link with a latency of `kind: 'sum'`.
 * - A session read starts right after a write on another replica, which is the worst case.
 * - Quorum writes do not overlap, and each reads the newest version first. Sizes that a store would reject are
 *   explained too.
 * - All readers and writers use a strong field equally often, one at a time. The last one to use it needs one round
 *   trip, any other three. A member rejects its own first attempt at once, so the three last about as long as two.
 * - A crash hits a writer that has a storage, right after a write.
 *
 * @throws InvariantError `argument` if a value in the topology or options is out of range, or a quorum exceeds the
 * members.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { explain } from 'meldkit/planner'
 *
 * const stock = explain(strong(register(10)), {
 *   members: ['fra', 'ams', 'nyc'],
 *   latency: 40,
 *   writers: ['fra'],
 *   readers: ['fra'],
 * })
 * stock.write.latencyMs.p50 // => 81
 * stock.split.smaller.write // => 'fails'
 * ```
 *
 * @see docs/which-guarantee.md#compare-the-costs
 */
export function explain(field: Guaranteed, topology: Topology, options: ExplainOptions = {}): Explained {
  checkThat(
    isPlanned(field.guarantee),
    'Explain: expected a guarantee that the planner has a model of',
    field.guarantee,
  )
  const deployment = deploymentOf(topology)
  const sampling = samplingOf(options)
  const facts = factsOf(field, deployment, sampling)
  const { guarantee, type } = field
  return { guarantee, type: type.tag, ...facts, givesUp: givesUp(field, facts) }
}

function samplingOf({ trials = 10_000, seed = 1, afterMs = [0, 10, 100, 1000] }: ExplainOptions): Sampling {
  checkWhole('Explain: trials', trials, 100, 1_000_000)
  checkThat(Array.isArray(afterMs), 'Explain: afterMs must be an array of milliseconds', afterMs)
  for (const ms of afterMs) checkNumber('Explain: each value of afterMs', ms, 0, 1e12)
  return { trials, seed, afterMs }
}

function factsOf(field: Guaranteed, deployment: Deployment, sampling: Sampling): ExplainedFacts {
  if (field.guarantee === 'strong') return strongFacts(field, deployment, sampling)
  if (field.guarantee === 'quorum') return quorumFacts(field, deployment, sampling)
  return localFacts(field, deployment, sampling)
}

const nothing = { kind: 'nothing' } as const
const everything = { kind: 'everything' } as const
const nothingLost: CrashLosses = { process: nothing, disk: nothing, machine: nothing }

const neverStale = ({ afterMs }: Sampling): Staleness => ({
  fresh: afterMs.map(at => ({ afterMs: at, probability: 1 })),
  freshAfterMs: { p50: 0, p99: 0, p999: 0 },
})

function strongFacts(field: Guaranteed, deployment: Deployment, sampling: Sampling): ExplainedFacts {
  const { length } = deployment.members
  const split = splitOf(field, length, majoritySizes(length))
  const crash = length > 1 ? nothingLost : { process: nothing, disk: everything, machine: everything }
  return {
    ...strongCosts(deployment, sampling),
    split,
    crash,
    staleness: neverStale(sampling),
    ...classesOf(split, true, true),
  }
}

function quorumFacts(field: Quorum<AnyCrdt>, deployment: Deployment, sampling: Sampling): ExplainedFacts {
  const { length } = deployment.members
  const sizes = sizesOf(field, deployment.members)
  const split = splitOf(field, length, sizes)
  const isMet = sizes.read + sizes.write > length
  return {
    ...quorumCosts(deployment, sizes, sampling),
    split,
    crash: sizes.write > 1 ? nothingLost : { ...localLosses(deployment, sampling), process: nothing },
    staleness: isMet ? neverStale(sampling) : quorumStaleness(deployment, sizes, sampling),
    ...classesOf(split, quorumLevel(field, deployment.members).level === 'linearizable', isMet),
  }
}

type Local = Exclude<Guaranteed, Quorum<AnyCrdt> | Strong<AnyCrdt>>

function localFacts(field: Local, deployment: Deployment, sampling: Sampling): ExplainedFacts {
  const deliveries = deliveriesMs(deployment, field.guarantee === 'weak' ? field.gatherMs : 'acknowledged', sampling)
  const staleness = stalenessOf(deliveries, sampling)
  const split = splitOf(field, deployment.members.length, undefined)
  // Weak fields are only in memory.
  const crash =
    field.guarantee === 'weak'
      ? { process: everything, disk: nothing, machine: everything }
      : localLosses(deployment, sampling)
  const facts = { write: atOnce, split, ...classesOf(split, false, false), read: atOnce, staleness, crash }
  if (field.guarantee === 'session') {
    // A read waits for the session's last write, so it needs that writer to be reachable.
    const reachable = pairsOf(deployment).map(({ writer, reader }) => (writer === reader ? 1 : deployment.upOf(writer)))
    facts.read = { ...atOnce, latencyMs: staleness.freshAfterMs, availability: meanOf(reachable) }
  } else if (field.guarantee === 'bounded') {
    const ages = provenAgesMs(field, deployment, sampling)
    facts.read = { ...atOnce, availability: field.otherwise === 'serve' ? 1 : provenChance(field, deployment, ages) }
    facts.staleness = { ...staleness, provenMs: quantilesOf(ages) }
  }
  return facts
}

/** Describes the trade-off in one sentence. */
function givesUp(field: Guaranteed, facts: ExplainedFacts): string {
  const { read, write, staleness, split } = facts
  const membersCount = split.larger.members + split.smaller.members
  const late = `Other replicas see a change after ${rangeText(staleness.freshAfterMs)}`
  switch (field.guarantee) {
    case 'weak':
      return `Any update may be lost. ${late}.`
    case 'eventual':
      return `Reads may be stale, and changes may appear out of order. ${late}.`
    case 'causal':
      return `Reads may be stale. ${late}, or later if it waits for an earlier change.`
    case 'session':
      return `A read right after a write on another replica waits ${rangeText(read.latencyMs)}.`
    case 'bounded':
      return field.otherwise === 'serve'
        ? `Reads may be ${msText(field.stalenessMs)} old. Older ones are marked tooStale.`
        : `Reads may be ${msText(field.stalenessMs)} old, ` +
            `and ${percentText(1 - read.availability)} of them fail because their age cannot be proven.`
    case 'quorum':
      return (
        `Each write takes ${msText(write.latencyMs.p50)} and each read ${msText(read.latencyMs.p50)}, ` +
        `and ${quorumRisk(field, facts, membersCount)}.`
      )
    default: {
      const when =
        split.larger.write === 'works'
          ? `with only ${split.smaller.members} of ${membersCount} members reachable`
          : 'on both sides of an even partition'
      return `Each change takes ${msText(write.latencyMs.p50)}. Reads and writes are unavailable ${when}.`
    }
  }
}

function quorumRisk({ type, read, write }: Quorum<AnyCrdt>, { staleness }: ExplainedFacts, length: number): string {
  if (sizeAmong(read, { length }) + sizeAmong(write, { length }) <= length) {
    const atOnce = staleness.fresh.find(({ afterMs }) => afterMs === 0)?.probability ?? 1
    const missing =
      atOnce < 1 ? `${percentText(1 - atOnce)} of the reads right after a write` : 'reads that are quicker than a write'
    return `${missing} miss it, so a store rejects these sizes`
  }
  if (type.tag === 'register') return 'one of two concurrent writes is overwritten'
  return 'a read may miss a write in progress'
}

/** Describes the most even partition. `sizes` is undefined for fields that need no quorum. */
function splitOf(field: Guaranteed, members: number, sizes: ReadWrite | undefined): Split {
  const larger = Math.ceil(members / 2)
  return { larger: sideOf(field, larger, members, sizes), smaller: sideOf(field, members - larger, members, sizes) }
}

function sideOf(field: Guaranteed, here: number, members: number, sizes: ReadWrite | undefined): SplitSide {
  if (sizes !== undefined) {
    const none: InSplit = 'otherwise' in field && field.otherwise === 'queue' ? 'waits' : 'fails'
    const answer = (needed: number): InSplit => (here >= needed ? 'works' : none)
    return { members: here, read: answer(sizes.read), write: answer(Math.max(sizes.read, sizes.write)) }
  }
  return { members: here, read: here === members ? 'works' : partitionedRead(field), write: 'works' }
}

function partitionedRead(field: Guaranteed): InSplit {
  if (field.guarantee === 'bounded') return field.otherwise === 'serve' ? 'old' : 'fails'
  return field.guarantee === 'session' ? 'waits' : 'works'
}

function majoritySizes(members: number): ReadWrite {
  return { read: majorityOf(members), write: majorityOf(members) }
}

/** `isFresh` means that, without a partition, every read sees all acknowledged writes. */
function classesOf(
  { larger, smaller }: Split,
  isLinearizable: boolean,
  isFresh: boolean,
): Pick<Explained, 'cap' | 'pacelc'> {
  const answers = [larger, smaller].flatMap(({ read, write }) => [read, write])
  const isAvailable = answers.every(answer => answer === 'works' || answer === 'old')
  return {
    cap: isLinearizable ? 'CP' : isAvailable ? 'AP' : 'neither',
    pacelc: `${isAvailable ? 'PA' : 'PC'}/${isFresh ? 'EC' : 'EL'}`,
  }
}
