/**
 * Computes the consistency level of a quorum setup from its quorums, versioning and read repair.
 *
 * R + W > N is only the first of three steps to linearizability. A level always holds. For the probability of a fresh
 * read, see `estimates/staleness.ts`.
 *
 * Sources: Lamport, "On Interprocess Communication" (Distributed Computing, 1986) for regular; Attiya, Bar-Noy, Dolev,
 * "Sharing Memory Robustly in Message-Passing Systems" (JACM, 1995) for linearizable; Skrzypczak, Schintke, Schütt,
 * "Linearizable State Machine Replication of State-Based CRDTs without Logs" (PODC 2019) for joins.
 */

import { disjointQuorums, intersects } from './intersection'
import { type QuorumSystem, type Quorums, quorumsOf } from './quorums'
import { bothRules } from './standard'

/**
 * The consistency levels of quorums, from weakest to strongest. Each includes the previous ones, and "newer" is by
 * version.
 *
 * - `stale`: a read can miss any write.
 * - `regular`: a read returns the last write acknowledged before it began, or a newer one.
 * - `monotonic`: no read returns an older value than any earlier read.
 * - `linearizable`: all reads and writes have one order that agrees with real time.
 */
export type QuorumLevel = 'stale' | 'regular' | 'monotonic' | 'linearizable'

/** The setup that `levelOf` evaluates. */
export interface LevelOptions {
  /** The read and write quorums. */
  readonly system: Pick<QuorumSystem, 'reads' | 'writes'>
  /**
   * The source of versions.
   *
   * - `client stamp`: the writer's clock, as in Cassandra.
   * - `query phase`: one more than the newest version on a read quorum, with the operation id as tie-break.
   * - `join`: lattice states, which are merged instead of compared.
   */
  readonly versioning: 'client stamp' | 'query phase' | 'join'
  /**
   * The kind of read repair.
   *
   * - `background`: the read updates stale replicas without waiting.
   * - `awaited`: the read waits until a write quorum has the value.
   * - `until equal`: the read repeats until a read quorum that is also a write quorum has exactly the value, as
   *   `latticeRead` does.
   */
  readonly repair: 'none' | 'background' | 'awaited' | 'until equal'
  /** With `sloppy`, stand-ins count instead of members, as in Dynamo. Default: `strict`. */
  readonly counting?: 'strict' | 'sloppy'
}

/** A consistency level with an explanation. */
export interface Level {
  readonly level: QuorumLevel
  /** The reason why this level holds. */
  readonly because: string
  /** The reason why the next level does not hold, and how to reach it. It is absent for `linearizable`. */
  readonly missing?: string
}

// If a read queries all replicas, `none` is as good as `awaited`. Reads `until equal` also use a write quorum, so they
// overlap writes wherever writes overlap each other, for any R.
/**
 * Returns the consistency level that a quorum setup guarantees under any delay, loss or partition.
 *
 * It assumes that replicas keep their data, accept only newer versions and are counted once. Retries must keep their
 * version, and members must change through joint epochs. The level is `stale` if reads can miss writes or stand-ins
 * count. Otherwise:
 *
 * | versioning | `none`, `background` | `awaited` | `until equal` |
 * |---|---|---|---|
 * | `client stamp` | regular | monotonic | monotonic |
 * | `query phase` | regular | linearizable | linearizable |
 * | `join` | regular | monotonic | linearizable |
 *
 * @example
 * ```ts
 * import { levelOf, majorities } from 'meldkit/quorum'
 *
 * const system = majorities(['ann', 'bob', 'cy'])
 * levelOf({ system, versioning: 'client stamp', repair: 'awaited' }).level // => 'monotonic'
 * levelOf({ system, versioning: 'query phase', repair: 'awaited' }).level // => 'linearizable'
 * ```
 *
 * @see docs/quorums.md#consistency-levels
 */
export function levelOf({ system, versioning, repair, counting = 'strict' }: LevelOptions): Level {
  if (counting === 'sloppy') {
    return {
      level: 'stale',
      because: 'Writes to stand-ins count, but reads can miss them.',
      missing: 'Count members only (`strict`).',
    }
  }
  const { writes } = system
  const reads = repair === 'until equal' ? quorumsOf(bothRules(system.reads.rule, writes.rule)) : system.reads
  const missed = disjointQuorums({ reads, writes })
  if (missed !== undefined) {
    const because = `A read of ${missed.read.join(', ')} misses a write to ${missed.write.join(', ')}.`
    return { level: 'stale', because, missing: 'Use larger quorums, so that reads and writes overlap.' }
  }
  const meet = 'Every read overlaps every acknowledged write.'
  // A read of all replicas sees everything that an earlier read saw, so it needs no repair.
  const isAll = asksEveryone(reads, writes)
  if ((repair === 'none' || repair === 'background') && !isAll) {
    const missing = 'A read can miss a value that an earlier read returned. Use repair `awaited`.'
    return { level: 'regular', because: meet, missing }
  }
  const noRegression = isAll
    ? 'Every read queries all replicas.'
    : 'A read returns only values that a write quorum holds.'
  const because = `${meet} ${noRegression}`
  const monotonic = (missing: string): Level => ({ level: 'monotonic', because, missing })
  const linearizable = (reason: string): Level => ({ level: 'linearizable', because: `${because} ${reason}` })
  if (versioning === 'client stamp')
    return monotonic('A slow clock can order a write before an earlier one. Use versioning `query phase`.')
  if (versioning === 'join') {
    return repair === 'until equal'
      ? linearizable('Any two reads share a replica, whose state only grows.')
      : monotonic('Two reads can each miss a different concurrent update. Use `latticeRead`, or a `strong` field.')
  }
  return intersects(system)
    ? linearizable('Versions follow real time.')
    : monotonic('The query phase of a write misses other writes. Use a read quorum that overlaps all writes.')
}

/** Returns true if a read needs every member. */
function asksEveryone(reads: Quorums, writes: Quorums): boolean {
  return [...reads.members, ...writes.members].every(member => !reads.isPossible(new Set([member])))
}
