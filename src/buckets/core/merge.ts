/** Merges the versions of a key that servers hold, and decides what `repair` does with them. */

import { contextLeq, countDots, highestOf } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { ForkedReplicaError } from '../../replica/chain'
import { merge } from '../../replica/merge'
import type { BucketPlan } from './bucket'
import { isExpired, type KeyRecord, storedValue, type Version, versionOf } from './record'

export interface Joined extends Version {
  /** True if two versions had different changes under one writer id, and one of the versions was dropped. */
  readonly isForked?: boolean
}

/** Returns `a` itself if `b` adds nothing. A fork means that a condition was broken; all then keep the same version. */
export function join(plan: BucketPlan, a: Version, b: Version): Joined {
  if (b.state === undefined || a.body === b.body) return a
  if (a.state === undefined) return b
  try {
    // Usually one version includes the other, and is already encoded. The merge is then only a check for forks.
    const isBehind = !contextLeq(b.state.seen, a.state.seen) && contextLeq(a.state.seen, b.state.seen)
    const state = isBehind ? merge(plan.stored, b.state, a.state) : merge(plan.stored, a.state, b.state)
    if (state === a.state || state === b.state) return isBehind ? b : a
    return versionOf(plan, state, Math.max(a.touchedMs, b.touchedMs))
  } catch (error) {
    if (!(error instanceof ForkedReplicaError)) throw error
    const lead = countDots(a.state.seen) - countDots(b.state.seen) || (a.body > b.body ? 1 : -1)
    return { ...(lead > 0 ? a : b), isForked: true }
  }
}

/** Returns the record with a version merged in, or the same record if that adds nothing. */
export function absorb(plan: BucketPlan, record: KeyRecord, incoming: Version): KeyRecord {
  const { state, body, touchedMs, isForked } = join(plan, record, incoming)
  if (body === record.body) return record
  // A server that receives changes of its own writer has lost data. That writer must never write again.
  const written = (of: Version['state']): number => (of ? highestOf(of.seen, record.writer as ReplicaId) : 0)
  const isRetired = isForked === true || written(state) > written(record.state)
  return { ...record, state, body, touchedMs, writer: isRetired ? '' : record.writer, settledMs: 0 }
}

/** One server's answer to a read. */
export interface Held {
  readonly text: string | undefined
  readonly record: KeyRecord
  readonly nowMs: number
}

/** A time in the future comes from a clock that was wrong, and would keep the key until then. */
export const isSettled = ({ record, nowMs }: Held): boolean => record.settledMs > 0 && record.settledMs <= nowMs

export type RepairStep = 'keep' | 'copy' | 'expire' | 'settle' | 'wait' | 'remove'

/**
 * Returns the next step for a key, given the answers of all servers and their merged version.
 *
 * The grace starts when all servers hold the deletion, so no later backup has the value. Each server's clock
 * is compared only with itself.
 */
export function nextStep(plan: BucketPlan, answers: readonly Held[], version: Version, graceMs: number): RepairStep {
  const holders = answers.filter(({ text }) => text !== undefined)
  if (holders.length === 0) return 'keep'
  const clocks = answers.map(({ nowMs }) => nowMs)
  if (isExpired(plan, version, clocks)) return 'expire'
  const isDeleted = storedValue(plan, version) === undefined
  const isCurrent = ({ record }: Held): boolean => absorb(plan, record, version) === record
  const isDue = ({ record, nowMs }: Held): boolean => record.settledMs > 0 && nowMs - record.settledMs >= graceMs
  // A server without a record is no obstacle here, because an earlier removal may have been interrupted.
  if (isDeleted && holders.every(held => isDue(held) && isCurrent(held))) return 'remove'
  if (!answers.every(isCurrent)) return 'copy'
  if (!isDeleted) return 'keep'
  return holders.every(isSettled) ? 'wait' : 'settle'
}
