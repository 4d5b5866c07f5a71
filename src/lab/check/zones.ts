/**
 * A zone spans from the first end to the last call in a cluster (a write and its reads). Two clusters conflict if each
 * has an operation that ended before one of the other was called. Zones reveal such a pair in O(n log n).
 *
 * Source: Gibbons, Korach, "Testing Shared Memories" (SIAM Journal on Computing, 1997), section 5. We make the bounds a
 * parameter, so that the same algorithm also decides regularity and staleness.
 */

import type { Cluster } from './clusters'
import { compare, countWhere, entryOf } from './collections'
import { endOf, type Operation } from './history'
import { valueKeyOf } from './register-history'

/** A zone is forward if `end < call`, otherwise backward. */
export interface Zone {
  readonly cluster: Cluster
  /** Clusters with a later call must follow this one. `ended` is the operation that ends at this time. */
  readonly end: number
  readonly ended: Operation | undefined
  /** Clusters with an earlier end must precede this one. */
  readonly call: number
  readonly called: Operation | undefined
}

/** Two zones that must each come before the other. */
export type Conflict = readonly [Zone, Zone]

/** For linearizability. */
export function atomicZone(cluster: Cluster): Zone {
  return laggingZone(cluster, 0)
}

/** For regularity, where a completed read does not constrain later reads. */
export function regularZone(cluster: Cluster): Zone {
  return zone(cluster, cluster.writeEnd, cluster.write, 0)
}

/** The zone when each read counts as called earlier by `lag`. */
export function laggingZone(cluster: Cluster, lag: number): Zone {
  return zone(cluster, cluster.firstEnd, cluster.ended, lag)
}

/**
 * Finds two forward zones that overlap, or a backward zone inside a forward one. Zones that only touch are concurrent.
 * An unknown write that was never read has no end, so it never conflicts. O(n log n).
 */
export function conflictOf(zones: readonly Zone[]): Conflict | undefined {
  const forward = zones.filter(({ end, call }) => end < call).sort((a, b) => compare(a.end, b.end))
  for (let i = 1; i < forward.length; i++) {
    const last = forward[i - 1] as Zone
    const next = forward[i] as Zone
    if (next.end < last.call) return [last, next]
  }
  // Forward zones do not overlap now, so the last that ended before a call is the one that reaches farthest.
  for (const inner of zones) {
    if (inner.end < inner.call) continue
    const outer = forward[countWhere(forward, ({ end }) => end < inner.call) - 1]
    if (outer !== undefined && inner.end < outer.call) return [outer, inner]
  }
  return undefined
}

function zone(cluster: Cluster, end: number, ended: Operation | undefined, lag: number): Zone {
  const { writeCall, lastReadCall } = cluster
  const readCall = lastReadCall - lag
  return readCall > writeCall
    ? { cluster, end, ended, call: readCall, called: cluster.lastRead }
    : { cluster, end, ended, call: writeCall, called: cluster.write }
}

/** Returns the best candidate for a read: of the writes of a value called by `time`, the one that ended last. */
export type Source = (valueKey: unknown, time: number) => Operation | undefined

/** `writes` must be sorted by call time, and may repeat values. O(n), then O(log n) per lookup. */
export function sourcesOf(writes: readonly Operation[]): Source {
  /** By value: a running maximum of the ends of its writes. */
  const lasting = new Map<unknown, { readonly call: number; readonly write: Operation }[]>()
  for (const write of writes) {
    const rows = entryOf(lasting, valueKeyOf(write))
    const last = rows.at(-1)?.write
    rows.push({ call: write.call, write: last && endOf(last) > endOf(write) ? last : write })
  }
  return (value, time) => {
    const rows = lasting.get(value) ?? []
    return rows[countWhere(rows, row => row.call <= time) - 1]?.write
  }
}
