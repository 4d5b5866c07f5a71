/** Checks regularity, the guarantee of overlapping quorums without write-back. */

import { impossibleRead } from './clusters'
import { countWhere, firstOf } from './collections'
import { endOf, type History, type Operation, operationText } from './history'
import { type RegisterOptions, type RegisterPart, registerParts, valueKey, valueKeyOf } from './register-history'
import { clusterVerdict } from './register-zones'
import { anomaly, type Verdict, verdictOf } from './verdict'
import { regularZone, sourcesOf } from './zones'

/**
 * The strictness of {@link checkRegular}. Linearizability implies `write-order`, which implies `weak`. With one writer,
 * the two are equal.
 *
 * - `weak`: each read on its own is consistent with some order of the writes.
 * - `write-order`: any two reads also agree on the order of the writes that were called before both returned.
 */
export type RegularCondition = 'weak' | 'write-order'

// Lamport, "On Interprocess Communication" (Distributed Computing, 1986), part II; Shao, Welch, Pierce, Lee,
// "Multiwriter Consistency Conditions for Shared Memory Registers" (SIAM Journal on Computing, 2011). These are the
// first two of their four conditions, decided by pairs of writes instead of orders. `weak`: a read may return a
// concurrent write, or a finished one unless another write lies entirely between the two. `write-order`: in addition,
// no two writes had both ended before each other's value was read.
/**
 * Checks that each read of a register returns the last completed write or a concurrent one, in O(n log n). Any number
 * of writers is allowed.
 *
 * `write-order` needs unique values; `weak` does not. Anomalies are named as in {@link checkRegister}.
 *
 * @throws InvariantError `argument` if the history is malformed, has operations other than `read` and `write`, or (for
 * `write-order`) writes a repeated or initial value.
 * @throws InvariantError `value` if a value is not JSON.
 *
 * @example
 * ```ts
 * import { checkRegister, checkRegular, parseHistory } from 'meldkit/check'
 *
 * const history = parseHistory(`
 *   {"process":"a","key":"x","name":"write","input":1,"outcome":"ok","call":0,"return":9}
 *   {"process":"b","key":"x","name":"read","output":1,"outcome":"ok","call":1,"return":2}
 *   {"process":"b","key":"x","name":"read","output":0,"outcome":"ok","call":3,"return":4}`)
 * checkRegular(history, 'write-order', { initial: 0 }).kind // => 'ok'
 * checkRegister(history, { initial: 0 }).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function checkRegular(history: History, condition: RegularCondition, options: RegisterOptions = {}): Verdict {
  const guarantee = `regularity (${condition})`
  if (condition === 'write-order') return clusterVerdict(history, options, guarantee, regularZone)
  const found = firstOf(registerParts(history), part => weakFault(part, valueKey(options.initial)))
  return verdictOf(history, guarantee, found)
}

/** The first read that no order of the writes explains. */
function weakFault({ reads, writes, failed }: RegisterPart, initial: unknown) {
  const source = sourcesOf(writes)
  const superseding = latestEnded(writes)
  for (const read of reads) {
    const value = valueKeyOf(read)
    const later = superseding(read.call)
    if (value === initial && later === undefined) continue
    const write = source(value, endOf(read))
    if (write === undefined && value !== initial) {
      return impossibleRead(read, source(value, Infinity), failed)
    }
    // The read is stale if another write ran entirely between the last write of its value and the read.
    if (later !== undefined && (write === undefined || endOf(write) < later.call)) return staleRead(read, write, later)
  }
  return undefined
}

/** Builds a lookup of the last-called write that ended before a time. O(n log n), then O(log n) per lookup. */
function latestEnded(writes: readonly Operation[]): (time: number) => Operation | undefined {
  const ended: Operation[] = writes.filter(write => Number.isFinite(endOf(write))).sort((a, b) => endOf(a) - endOf(b))
  const latest: Operation[] = []
  for (const write of ended) {
    const last = latest[latest.length - 1]
    latest.push(last !== undefined && last.call > write.call ? last : write)
  }
  return time => latest[countWhere(ended, write => endOf(write) < time) - 1]
}

function staleRead(read: Operation, write: Operation | undefined, later: Operation) {
  const from = write === undefined ? 'of the initial value' : `of the value of "${operationText(write)}"`
  const why = `"${operationText(read)}" is a read ${from}, but "${operationText(later)}" ran entirely between the two.`
  return anomaly('stale read', write ? [write, later, read] : [later, read], why)
}
