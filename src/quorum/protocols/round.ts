/** The answers to one round of requests. They are counted by replica, because the network can duplicate messages. */
import type { MemberSet } from '../systems/quorums'

/** The answers to one round of requests. */
export interface Round {
  readonly call: number
  readonly yes: readonly string[]
  /** The replicas that refused or failed. A replica is removed from the list if it later agrees. */
  readonly no: readonly string[]
  /** The replicas in `no` that failed and will not answer. The rest may still agree to another request. */
  readonly lost: readonly string[]
}

/** Creates a round. Replicas that start in `yes` receive no request. */
export function roundOf(
  call: number,
  yes: readonly string[] = [],
  no: readonly string[] = [],
  lost: readonly string[] = [],
): Round {
  return { call, yes, no, lost }
}

/** Records one replica's response. */
export function counted({ call, yes, no, lost }: Round, from: string, as: 'yes' | 'refused' | 'failed'): Round {
  const without = (names: readonly string[]) => (names.length === 0 ? names : names.filter(each => each !== from))
  if (as === 'yes') return roundOf(call, [...yes, from], without(no), without(lost))
  return roundOf(call, yes, [...without(no), from], as === 'failed' ? [...lost, from] : without(lost))
}

/** For so few members, searching a list is faster than building a `Set`. */
export function setOf(ids: readonly string[]): MemberSet {
  return { has: member => ids.includes(member) }
}

/** Returns an exponential backoff with full jitter. Its limit starts at `baseMs`, and doubles up to 16 times that. */
export function backOffMs(baseMs: number, conflicts: number, random: number): number {
  const widthMs = baseMs << Math.min(conflicts - 1, 4)
  return Math.floor((random / 4294967296) * widthMs) + 1
}
