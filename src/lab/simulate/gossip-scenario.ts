/**
 * Checks a data type for strong eventual consistency, with random edits and reads over the gossip protocol. The oracles
 * of `laws/` check that the common value is also the right one.
 */

import { hasSeen } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { sameBytes } from '../../codec/byte-values'
import { plainOf, textOf } from '../../codec/plain'
import { memoByIdentity } from '../../core/base/memo'
import { getOrAdd } from '../../core/base/objects'
import { type Draw, type Random, randomInt, randomPick } from '../../core/base/random'
import type { Replica } from '../../replica/replica'
import type { AnyCrdt, Value } from '../../types/contract'
import { view } from '../../views/view'
import { defined, firstOf } from '../check/collections'
import { type History, operationText } from '../check/history'
import { type Verdict, violation } from '../check/verdict'
import { allFaults, dataLossFaults, type FaultKind } from './fault'
import {
  bytesOf,
  type GossipAnswer,
  type GossipMessage,
  type GossipOptions,
  type GossipRecord,
  type GossipRequest,
  type GossipState,
  gossip,
} from './gossip'
import type { Cluster, Scenario } from './scenario'

/** A data type to simulate, with its edits. */
export interface GossipSubject<T extends AnyCrdt, Op> extends Pick<GossipOptions<T, Op>, 'apply' | 'plain'> {
  /** The name of the scenario in reports. */
  readonly name: string
  /** The data type to test. */
  readonly type: T
  /**
   * A short list of JSON edits to pick from at random, or a function that generates the edit for an operation number.
   */
  readonly edits: readonly Op[] | ((random: Random, number: number) => Draw<Op>)
}

/**
 * Options of {@link gossipScenario}, as in {@link Scenario}, {@link Workload} and {@link GossipOptions}. Here `faults`
 * defaults to `allFaults`.
 */
export interface GossipScenarioOptions
  extends Pick<GossipOptions<AnyCrdt, unknown>, 'everyMs' | 'to' | 'incarnation'>,
    Partial<Pick<Scenario<unknown>, 'nodes' | 'faults' | 'durationMs' | 'settleSteps' | 'capacity'>> {
  /** The number of concurrent clients. Default: 3. */
  readonly clients?: number
  /** The number of requests during the faults. Two more follow after the faults stop. Default: 8. */
  readonly operations?: number
}

/** The scenario that {@link gossipScenario} returns. */
export type GossipScenario<T extends AnyCrdt, Op> = Scenario<
  GossipState<T>,
  GossipMessage,
  GossipRequest<Op>,
  GossipAnswer,
  GossipRecord
>

/** The faults that can destroy the only copy of an acknowledged edit. */
const losing: readonly FaultKind[] = [...dataLossFaults, 'amnesia-new-id', 'leave', 'replace']

/**
 * Creates a scenario that checks that a data type converges under faults, with random edits and reads on the
 * {@link gossip} protocol.
 *
 * With `incarnation: 'kept'` and one of `dataLossFaults`, there is no check after each step, and nodes need not
 * converge once a fork is detected.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { gossipScenario, simulate } from 'meldkit/simulate'
 *
 * const likes = gossipScenario({
 *   name: 'likes',
 *   type: pnCounter(),
 *   edits: [1, 2],
 *   apply: (edit, by) => edit.increment(by),
 * })
 * simulate(likes, { seeds: 10 }).failure // => undefined
 * ```
 *
 * @remarks
 * The scenario checks that:
 *
 * - Replicas and reads that have seen the same dots (change ids) have equal views and bytes, at any time.
 * - No two acknowledged edits share a dot.
 * - All nodes converge after the faults stop. They must have every acknowledged edit, unless the faults can destroy a
 *   disk or remove a node.
 *
 * @see docs/simulate.md
 */
export function gossipScenario<T extends AnyCrdt, Op>(
  subject: GossipSubject<T, Op>,
  options: GossipScenarioOptions = {},
): GossipScenario<T, Op> {
  const { name, type, apply, edits, plain = plainOf } = subject
  const { everyMs, to, incarnation, clients, operations, ...rest } = options
  const faults = options.faults ?? allFaults
  const has = (kinds: readonly FaultKind[]) => faults.some(kind => kinds.includes(kind))
  const holds = convergence(type, plain, incarnation === 'kept' ? 'durable' : 'replica')
  // A node that loses data but keeps its id reuses write ids, so replicas differ until one detects the fork.
  const isForged = incarnation === 'kept' && has(dataLossFaults)
  return {
    name,
    protocol: gossip(type, { apply, plain, ...defined({ everyMs, to, incarnation }) }),
    // Every node answers alone.
    coreNodes: 1,
    ...(isForged ? { settleSteps: 2000 } : { always: holds.always }),
    ...rest,
    faults,
    workload: {
      ...defined({ clients, operations }),
      request(random, number) {
        const [isRead, next] = randomInt(random, 4)
        if (isRead === 0) return [{ kind: 'read' }, next]
        const [op, last] = typeof edits === 'function' ? edits(next, number) : randomPick(next, edits)
        return [{ kind: 'edit', op }, last]
      },
      operation: request => (request.kind === 'read' ? { name: 'read' } : { name: 'edit', input: request.op }),
      answer: ({ view: output, dot, seen }) => ({ seen, ...defined({ output, dot }) }),
    },
    wire: {
      encode: message => message.bytes,
      decode(bytes) {
        bytesOf(type).decode(bytes)
        return { kind: 'state', bytes }
      },
    },
    check: checkAnswers,
    settled(cluster, history) {
      if (isForged && [...cluster.values()].some(state => state.forked.length > 0)) return undefined
      return holds.settled(cluster) ?? (has(losing) ? undefined : lostEdit(cluster, history))
    },
  }
}

// Replicas that have seen the same dots (write ids) must have equal bytes and views, and all must eventually see the
// same dots. Source: Shapiro et al., "Conflict-free Replicated Data Types" (SSS 2011), definition 2.3.

interface Held {
  readonly node: string
  readonly bytes: Uint8Array
  readonly view: string
}

/** The versions observed in one run. */
interface Known {
  /** The first version with each set of dots. */
  readonly byDots: Map<string, Held>
  /** The last version checked on each node. */
  readonly last: Map<string, unknown>
}

export interface Convergence<T extends AnyCrdt> {
  readonly always: (cluster: Cluster<GossipState<T>>, stepped: string) => string | undefined
  readonly settled: (cluster: Cluster<GossipState<T>>) => string | undefined
}

/**
 * `of` selects the version to compare. If ids survive crashes, it must be `durable`, because the dots of unsaved edits
 * are reused.
 */
function convergence<T extends AnyCrdt>(
  type: T,
  plain: (view: Value<T>) => unknown,
  of: 'replica' | 'durable',
): Convergence<T> {
  // Each run has one cluster object, so it serves as the key for per-run state.
  const knownIn = memoByIdentity(
    (_: Cluster<GossipState<T>>): Known => ({ byDots: new Map<string, Held>(), last: new Map<string, unknown>() }),
  )
  const heldBy = (node: string, replica: Replica<T>): Held => {
    return { node, bytes: bytesOf(type).encode(replica), view: textOf(plain(view(type, replica))) }
  }
  const observe = ({ byDots, last }: Known, node: string, state: GossipState<T>): string | undefined => {
    const replica = state[of]
    if (last.get(node) === replica) return undefined
    last.set(node, replica)
    const held = heldBy(node, replica)
    const first = getOrAdd(byDots, dotsOf(replica), () => held)
    return first === held ? undefined : difference(held, first)
  }
  return {
    always(cluster, stepped) {
      const known = knownIn(cluster)
      for (const [node, state] of cluster) {
        const wrong = node === stepped || !known.last.has(node) ? observe(known, node, state) : undefined
        if (wrong !== undefined) return wrong
      }
      return undefined
    },
    settled(cluster) {
      const lacking = unsettled(cluster)
      if (lacking !== undefined) return lacking
      const [first, ...others] = [...cluster].map(([node, state]) => heldBy(node, state[of]))
      return first && firstOf(others, held => difference(held, first))
    },
  }
}

function difference(ours: Held, theirs: Held): string | undefined {
  const who =
    `${ours.node} has seen the same dots as ${theirs.node} ` +
    `${ours.node === theirs.node ? 'earlier' : 'now or earlier'}`
  if (ours.view !== theirs.view) return `${who}, and shows ${ours.view} instead of ${theirs.view}.`
  return sameBytes(ours.bytes, theirs.bytes) ? undefined : `${who}, and has the same view, but different bytes.`
}

function unsettled(cluster: Cluster<GossipState<AnyCrdt>>): string | undefined {
  const [first, ...others] = [...cluster]
  if (first === undefined) return undefined
  for (const [node, state] of cluster)
    if (state.durable !== state.replica) return `${node} has not yet persisted its state.`
  const [name, { replica }] = first
  const behind = others.find(([, state]) => dotsOf(state.replica) !== dotsOf(replica))
  if (behind === undefined) return undefined
  return `${name} and ${behind[0]} have seen different dots: ${dotsOf(replica)} and ${dotsOf(behind[1].replica)}.`
}

const dotsOf = /* @__PURE__ */ memoByIdentity(({ seen: { ids, values } }: Replica<AnyCrdt>) =>
  ids.map((id, i) => `${id}: ${(values[i] as readonly number[]).join('-')}`).join(', '),
)

/** Describes the first acknowledged edit that a node lacks. */
function lostEdit(cluster: Cluster<GossipState<AnyCrdt>>, history: History): string | undefined {
  for (const operation of history) {
    if (operation.outcome !== 'ok' || operation.dot === undefined) continue
    const [id, counter] = operation.dot
    for (const [node, { replica }] of cluster)
      if (!hasSeen(replica.seen, id as ReplicaId, counter))
        return `${node} lacks ${counter}@${id}, which was acknowledged. ${operationText(operation)}.`
  }
  return undefined
}

/** Checks that reads with equal version vectors agree, and that no two edits share a dot. */
function checkAnswers(history: History): Verdict {
  const first = new Map<string, History[number]>()
  const guarantee = 'strong eventual consistency'
  for (const operation of history) {
    const { outcome, dot, seen = {}, output } = operation
    if (outcome !== 'ok' || (dot === undefined && output === undefined)) continue
    const key = JSON.stringify(dot ?? Object.entries(seen))
    const other = first.get(key)
    first.set(key, other ?? operation)
    if (other === undefined || (dot === undefined && textOf(output) === textOf(other.output))) continue
    const [anomaly, what] =
      dot === undefined
        ? (['divergent read', 'Two reads have seen the same dots but returned different views'] as const)
        : (['dot used twice', `Two edits were acknowledged with one dot, ${dot[1]}@${dot[0]}`] as const)
    const explanation = `${what}: ${operationText(other)}; ${operationText(operation)}.`
    return violation(guarantee, history.length, { anomaly, operations: [other, operation], explanation })
  }
  return { kind: 'ok', guarantee, steps: history.length }
}
