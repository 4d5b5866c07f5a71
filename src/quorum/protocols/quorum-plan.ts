/**
 * The validated policy of plain quorum operations: which replicas to query, in which order, and which answers count.
 */

import { show } from '../../core/base/error'
import { checkThat, checkWhole } from '../systems/checks'
import type { Configuration } from '../systems/configuration'
import type { Quorums } from '../systems/quorums'
import type { Durability } from './quorum-ask'

/** The kind of read repair for stale replicas. */
export type Repair =
  /** The read waits until a write quorum holds its result. */
  | 'awaited'
  /** The read updates stale replicas without waiting. */
  | 'background'
  | 'none'

/** Options of `quorumPlan`. `levelOf` returns the guarantee for the same `system`, `repair` and `counting`. */
export interface QuorumPolicy {
  /** The configured replicas and their quorums. Do not remove unreachable ones. */
  readonly configuration: Configuration
  /** The time limit of an operation, in milliseconds. */
  readonly deadlineMs: number
  /**
   * The members in order of preference, such as the result of `replicasOf`. Default: the order of the configuration.
   */
  readonly order?: readonly string[]
  /**
   * The members that are believed to be down. They are queried only if the rest are silent.
   *
   * If the rest cannot form a quorum, the operation fails without sending anything.
   */
  readonly down?: readonly string[]
  /** The number of members that a read queries first, at least a quorum. Writes always go to all. Default: all. */
  readonly atOnce?: number
  /**
   * The delay in milliseconds before one more member is queried, or silent ones are retried. For hedged reads, use a
   * latency quantile.
   *
   * Default: never, so a lost message delays the operation until its deadline.
   */
  readonly againMs?: number
  /** Non-members that keep hints for unavailable members, each for one member at a time. Default: none. */
  readonly standIns?: readonly string[]
  /**
   * With `sloppy`, a stand-in's answer counts for its member, so a read can miss an acknowledged write. Default:
   * `strict`.
   */
  readonly counting?: 'strict' | 'sloppy'
  /** The time for which a stand-in keeps a hint, in milliseconds. Default: three hours. */
  readonly windowMs?: number
  /** The acknowledgement that a write waits for. Default: `durable`. */
  readonly durability?: Durability
  /**
   * The handling of a replica that has no value. Default: `counts`, which counts its answer towards the quorum.
   *
   * `waits` counts it only after all other members have answered or failed. Use it while members may still be empty.
   */
  readonly notFound?: 'counts' | 'waits'
  /** The kind of read repair. Default: `awaited`. */
  readonly repair?: Repair
}

/** A validated `QuorumPolicy` with all defaults filled in. */
export interface QuorumPlan extends Required<Omit<QuorumPolicy, 'againMs'>>, Pick<QuorumPolicy, 'againMs'> {
  /** The number of members, in `order`, that a read needs. Outcomes report it as `needed`. */
  readonly neededRead: number
  readonly neededWrite: number
}

// O(n²), n = members and stand-ins. Source: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store" (SOSP
// 2007), sections 4.5 and 4.6. We differ: counting is strict by default, and N includes unhealthy members.
/**
 * Validates a policy for `quorumRead` and `quorumWrite`, and fills in strict defaults. Create it once and reuse it.
 *
 * @throws InvariantError `argument` if `order` does not list each member once, or a stand-in is a member or a
 * duplicate.
 * @throws InvariantError `argument` if a duration or count is not a safe integer of at least 1.
 *
 * @example
 * ```ts
 * import { configuration, majorities, quorumPlan } from 'meldkit/quorum'
 *
 * const plan = quorumPlan({ configuration: configuration(majorities(['a', 'b', 'c'])), deadlineMs: 500 })
 * plan.repair // => 'awaited'
 * ```
 *
 * @remarks
 * By default, only durable writes on members count, and reads wait for read repair. A read waits for R of N replicas,
 * and a write for W. N counts all configured replicas, reachable or not.
 */
export function quorumPlan(policy: QuorumPolicy): QuorumPlan {
  const { configuration, order = configuration.system.members, standIns = [], againMs } = policy
  const { members, reads, writes } = configuration.system
  const isOrder =
    order.length === members.length && isDistinct(order) && order.every(member => members.includes(member))
  checkThat(isOrder, `Quorum plan: the order must name each of the members ${show(members)} once`, order)
  const areOthers = isDistinct(standIns) && !standIns.some(standIn => members.includes(standIn))
  checkThat(areOthers, `Quorum plan: stand-ins must be distinct and not members`, standIns)
  const plan: QuorumPlan = {
    configuration,
    order,
    standIns,
    deadlineMs: policy.deadlineMs,
    down: policy.down ?? [],
    // Any member may be the only one with a value.
    atOnce: policy.notFound === 'waits' ? members.length : (policy.atOnce ?? members.length),
    counting: policy.counting ?? 'strict',
    windowMs: policy.windowMs ?? threeHoursMs,
    durability: policy.durability ?? 'durable',
    notFound: policy.notFound ?? 'counts',
    repair: policy.repair ?? 'awaited',
    neededRead: neededOf(reads, order),
    neededWrite: neededOf(writes, order),
    ...(againMs === undefined ? {} : { againMs }),
  }
  for (const name of ['deadlineMs', 'atOnce', 'windowMs', 'againMs'] as const) {
    checkWhole(`Quorum plan: ${name}`, name === 'againMs' ? (againMs ?? 1) : plan[name], 1, Number.MAX_SAFE_INTEGER)
  }
  return plan
}

const threeHoursMs = 10_800_000

function neededOf({ suffices }: Quorums, order: readonly string[]): number {
  let needed = 1
  while (needed < order.length && !suffices(new Set(order.slice(0, needed)))) needed++
  return needed
}

const isDistinct = (names: readonly string[]): boolean => new Set(names).size === names.length
