/**
 * What a guarantee gives and costs, before anybody chooses it: predicted from where the data will live.
 *
 * Left out: load. A prediction is of machines that have time, and of networks that lose nothing.
 */
import type { AnyCrdt } from '../crdt/contract'
import { checkNumber, checkThat, checkWhole } from '../quorum/checks'
import { quorumCosts, quorumStaleness, sizesOf, strongCosts, type Tries } from './asked-costs'
import type { CrashLosses, Explained, ExplainedFacts, Staleness } from './explained'
import { givesUp } from './gives-up'
import type { Strong } from './guarantee'
import { atOnce, deliveriesMs, localLosses, stalenessOf } from './local-costs'
import { provenAgesMs, provenPart } from './proven-age'
import type { Quorum } from './quorum'
import { quorumLevel } from './quorum-level'
import type { Guaranteed } from './schema'
import { classesOf, majoritySizes, splitOf } from './split'
import { type Places, pairsOf, placesOf, type Topology } from './topology'
import { meanOf, quantilesOf } from './trials'

/** How a prediction is made. */
export interface ExplainOptions {
  /** How often latencies are drawn, from 100 to 1,000,000; 10,000 if left out. */
  readonly trials?: number
  /** As for `randomFrom`; 1 if left out. */
  readonly seed?: number
  /** The times after a write for which freshness is told; 0, 10, 100 and 1,000 ms if left out. */
  readonly afterMs?: readonly number[]
}

/**
 * What a declared datum gives and costs in a topology.
 *
 * Everything is computed from the topology, by trying with latencies drawn from a seed; where latencies are fixed and the datum asks
 * nobody, it is exact. What is assumed:
 *
 * - Nothing is lost on the way and nobody is slow but by the latencies given. Members fail each by itself.
 * - Weak, eventual, causal, session and bounded data are read and written where they are. They travel from writer to reader straight; a
 *   topology in which they pass a server gives the link of the two a latency of `kind: 'sum'`.
 * - A session read is one that begins right after a write elsewhere, with its token: the worst case.
 * - Quorum data have no other write under way. A write asks for the newest version first. Sizes that do not meet are explained, too, though a
 *   store refuses them.
 * - Strong data are used by all readers and writers equally often, by one at a time. Who has made the last operation needs one round
 *   trip for the next, others three.
 * - A crash happens at a writer with a storage, right after something was written.
 *
 * Some 10 ms. Where latencies vary it is O(trials × members), up to a second for 64 members.
 *
 * @throws InvariantError `argument` when a part of the topology or the options is out of its range, or quorums need more members than
 *   there are.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter, register, strong } from 'meldkit'
 * import { explain } from 'meldkit/planner'
 *
 * const topology = { members: ['fra', 'ams', 'nyc'], latency: 40, writers: ['fra'], readers: ['ams'] }
 * const likes = explain(eventual(pnCounter()), topology)
 * likes.read.roundTrips // => 0
 * likes.staleness.freshAfterMs.p50 // => 40
 * const stock = explain(strong(register(10)), { ...topology, readers: ['fra'] })
 * stock.write.latencyMs.p50 // => 81
 * stock.split.smaller.write // => 'fails'
 * ```
 *
 * @see Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums" (VLDB 2012), for quorum data.
 */
export function explain(datum: Guaranteed, topology: Topology, options: ExplainOptions = {}): Explained {
  const places = placesOf(topology)
  const tries = triesOf(options)
  const facts = factsOf(datum, places, tries)
  const { guarantee, type } = datum
  return { guarantee, type: type.tag, ...facts, givesUp: givesUp(datum, facts) }
}

function triesOf({ trials = 10_000, seed = 1, afterMs = [0, 10, 100, 1000] }: ExplainOptions): Tries {
  checkWhole('Explain: trials', trials, 100, 1_000_000)
  checkThat(Array.isArray(afterMs), 'Explain: expected a list of milliseconds after a write', afterMs)
  for (const ms of afterMs) checkNumber('Explain: milliseconds after a write', ms, 0, 1e12)
  return { trials, seed, afterMs }
}

function factsOf(datum: Guaranteed, places: Places, tries: Tries): ExplainedFacts {
  if (datum.guarantee === 'strong') return strongFacts(datum, places, tries)
  if (datum.guarantee === 'quorum') return quorumFacts(datum, places, tries)
  return localFacts(datum, places, tries)
}

const nothing = { kind: 'nothing' } as const
const everything = { kind: 'everything' } as const
const nothingLost: CrashLosses = { process: nothing, disk: nothing, machine: nothing }

const neverStale = ({ afterMs }: Tries): Staleness => ({
  fresh: afterMs.map(at => ({ afterMs: at, probability: 1 })),
  freshAfterMs: { p50: 0, p99: 0, p999: 0 },
})

function strongFacts(datum: Guaranteed, places: Places, tries: Tries): ExplainedFacts {
  const { length } = places.members
  const split = splitOf(datum, length, majoritySizes(length))
  const crash = length > 1 ? nothingLost : { process: nothing, disk: everything, machine: everything }
  return { ...strongCosts(places, tries), split, crash, staleness: neverStale(tries), ...classesOf(split, true, true) }
}

function quorumFacts(datum: Quorum<AnyCrdt>, places: Places, tries: Tries): ExplainedFacts {
  const { length } = places.members
  const sizes = sizesOf(datum, places.members)
  const split = splitOf(datum, length, sizes)
  const isMet = sizes.read + sizes.write > length
  return {
    ...quorumCosts(places, sizes, tries),
    split,
    crash: sizes.write > 1 ? nothingLost : { ...localLosses(places, tries), process: { kind: 'nothing' } },
    staleness: isMet ? neverStale(tries) : quorumStaleness(places, sizes, tries),
    ...classesOf(split, quorumLevel(datum, places.members).level === 'linearizable', isMet),
  }
}

type Local = Exclude<Guaranteed, Quorum<AnyCrdt> | Strong<AnyCrdt>>

function localFacts(datum: Local, places: Places, tries: Tries): ExplainedFacts {
  const deliveries = deliveriesMs(places, datum.guarantee === 'weak' ? datum.gatherMs : 'acknowledged', tries)
  const staleness = stalenessOf(deliveries, tries)
  const split = splitOf(datum, places.members.length, undefined)
  const common = { write: atOnce, split, ...classesOf(split, false, false) }
  switch (datum.guarantee) {
    case 'weak': {
      // They are in memory alone.
      return { ...common, read: atOnce, staleness, crash: { process: everything, disk: nothing, machine: everything } }
    }
    case 'session': {
      // Who has just written elsewhere waits for what it wrote, as long as somebody has it who can be reached.
      const read = {
        ...atOnce,
        latencyMs: staleness.freshAfterMs,
        availability: meanOf(
          pairsOf(places).map(({ writer, reader }) => (writer === reader ? 1 : places.upOf(writer))),
        ),
      }
      return { ...common, read, staleness, crash: localLosses(places, tries) }
    }
    case 'bounded': {
      const ages = provenAgesMs(datum, places, tries)
      const read = { ...atOnce, availability: datum.otherwise === 'serve' ? 1 : provenPart(datum, places, ages) }
      return {
        ...common,
        read,
        staleness: { ...staleness, provenMs: quantilesOf(ages) },
        crash: localLosses(places, tries),
      }
    }
    default:
      return { ...common, read: atOnce, staleness, crash: localLosses(places, tries) }
  }
}
