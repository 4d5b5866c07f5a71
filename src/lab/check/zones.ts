/**
 * A zone spans from the first end to the last call in a cluster (a write and its reads). Two clusters conflict if each
 * has an operation that ended before one of the other was called. Zones reveal such a pair in O(n log n).
 *
 * Source: Gibbons, Korach, "Testing Shared Memories" (SIAM Journal on Computing, 1997), section 5. We make the bounds a
 * parameter, so that the same algorithm also decides regularity and staleness.
 */

import { compare, countWhere, entryOf } from './collections'
import { endOf, type History, type Operation, operationText, refuse } from './history'
import { type RegisterOptions, type RegisterPart, registerParts, valueKey, valueKeyOf } from './register-history'
import { type Anomaly, anomaly } from './verdict'

/** A write and the reads of its value. The initial value counts as written before everything. */
export interface Cluster {
  /** Undefined for the initial value. */
  readonly write: Operation | undefined
  readonly writeCall: number
  readonly writeEnd: number
  /** The operation that ended first, or undefined for the initial value. The next property is its end time. */
  ended: Operation | undefined
  firstEnd: number
  /** The read that was called last. The next property is its call time, which is -Infinity without reads. */
  lastRead: Operation | undefined
  lastReadCall: number
}

/** The clusters of one key, or the first read that belongs to none. */
export interface Clustered {
  readonly clusters: readonly Cluster[]
  readonly impossible?: Anomaly
}

/**
 * The clusters of each key. O(n log n).
 *
 * @throws InvariantError `argument` for a malformed history, or a write of a duplicate or the initial value.
 */
export function clustersByKey(history: History, { initial }: RegisterOptions): readonly Clustered[] {
  return registerParts(history).map(part => clustered(part, initial))
}

function clustered({ writes, reads, failed }: RegisterPart, initial: unknown): Clustered {
  const clusters = new Map([[valueKey(initial), newCluster(undefined)]])
  for (const write of writes) {
    const value = valueKeyOf(write)
    const other = clusters.get(value)
    if (other !== undefined) {
      const clash = other.write ? `and "${operationText(other.write)}" before it` : 'which writes the initial value'
      refuse(
        'Register history: the written values of a key must differ from each other and from the initial value, ' +
          `got "${operationText(write)}", ${clash}. Use checkLinearizable, or write unique values.`,
        write,
      )
    }
    clusters.set(value, newCluster(write))
  }
  for (const read of reads) {
    const cluster = clusters.get(valueKeyOf(read))
    const end = endOf(read)
    if (cluster === undefined || end < cluster.writeCall)
      return { clusters: [], impossible: impossibleRead(read, cluster?.write, failed) }
    if (end < cluster.firstEnd) {
      cluster.firstEnd = end
      cluster.ended = read
    }
    if (read.call > cluster.lastReadCall) {
      cluster.lastReadCall = read.call
      cluster.lastRead = read
    }
  }
  return { clusters: [...clusters.values()] }
}

function newCluster(write: Operation | undefined): Cluster {
  const writeEnd = write ? endOf(write) : -Infinity
  const writeCall = write?.call ?? -Infinity
  return { write, writeCall, writeEnd, ended: write, firstEnd: writeEnd, lastRead: undefined, lastReadCall: -Infinity }
}

/** Explains a read whose value was written too late, only by a failed write, or never. */
export function impossibleRead(read: Operation, later: Operation | undefined, failed: History): Anomaly {
  const text = operationText(read)
  if (later) {
    const why = `"${text}" had ended before "${operationText(later)}" was called, the first write of its value.`
    return anomaly('read from the future', [read, later], why)
  }
  const value = valueKeyOf(read)
  const refused = failed.find(write => valueKeyOf(write) === value)
  if (refused) {
    const why = `"${text}" returned the value of "${operationText(refused)}", which certainly had no effect.`
    return anomaly('read of a failed write', [read, refused], why)
  }
  const why = `"${text}" returned a value that was never written and is not the initial value.`
  return anomaly('value out of thin air', [read], why)
}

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

/** Returns the zone of a cluster for checking linearizability. */
export function atomicZone(cluster: Cluster): Zone {
  return laggingZone(cluster, 0)
}

/** Returns the zone for checking regularity, where a completed read does not constrain later reads. */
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
