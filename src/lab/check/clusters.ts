/** Groups each write with the reads of its value. If values are unique, a checker only has to order these clusters. */
import { endOf, type History, type Operation, operationText, refuse } from './history'
import { type RegisterOptions, type RegisterPart, registerParts, valueKey, valueKeyOf } from './register-history'
import { type Anomaly, anomaly } from './verdict'

/** A write and the reads of its value. The initial value counts as written before everything. */
export interface Cluster {
  /** Undefined for the initial value. */
  readonly write: Operation | undefined
  readonly writeCall: number
  readonly writeEnd: number
  /** The operation that ended first, followed by its end. Undefined for the initial value. */
  ended: Operation | undefined
  firstEnd: number
  /** The read that was called last, followed by its call time, which is -Infinity without reads. */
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
 * @throws InvariantError `argument` when it is no history of registers, or two writes of a key that may have happened
 * have the same value, or one has the initial value.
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
        `Register history: the written values of a key must differ from each other and from the initial value, got "${operationText(write)}", ${clash}. Use checkLinearizable, or write unique values.`,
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
