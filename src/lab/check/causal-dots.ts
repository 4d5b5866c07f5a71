/**
 * Checks causal consistency for any data type, from the dots (replica and counter) of writes and the version vectors of
 * reads. For registers without this metadata, see `causal.ts`.
 */

import { jsonText } from '../../codec/byte-values'
import { show } from '../../core/base/error'
import { unique } from './collections'
import { byProcess, type History, type Operation, operationText } from './history'
import { countOf, dotText, firstMissing, gapFinder, hasDots, hasSeen, type SeenDot } from './seen'
import { isReadName, requireDots, resultOf, wellFormed } from './validation'
import { satisfied, type Verdict, violation } from './verdict'

/**
 * Returns the expected result of a read from the writes to its key that it had seen, sorted by call time. The `seen`
 * and `dot` of the writes show which are concurrent.
 */
export type ValueOf = (writes: readonly Operation[], read: Operation) => unknown

// Bouajjani, Enea, Guerraoui, Hamza, "On Verifying Causal Consistency", POPL 2017; here the history supplies the causal
// order, so there is no search. O(n · r · w) for r replicas and w writes of one key, plus `value`; without it O(n · r ·
// (r + log n)). An operation with a `dot` is a write, even if its outcome is unknown. Failed operations are ignored. A
// dot that no operation has is not a violation, because an unknown write may have used it. For the same reason a read's
// value is not checked if an unknown write to its key without a dot was called before the read returned.
/**
 * Checks causal consistency for any data type, from the `dot` and `seen` of each operation. With `value`, also compares
 * the result of each read as JSON.
 *
 * Record a write that uses several dots with its last dot. The anomalies are `dot taken twice`, `write before itself`,
 * `lost own write`, `went back` (a process no longer sees a write), `gap` (a write is visible without its causes) and
 * `wrong value`.
 *
 * @throws InvariantError `argument` if the history is malformed or lacks `dot` and `seen`.
 *
 * @example
 * ```ts
 * import { checkCausalDots, type Operation } from 'meldkit/check'
 *
 * const alice = { process: 'alice', key: 'tags', outcome: 'ok' } as const
 * const add: Operation = { ...alice, name: 'add', input: 'a', dot: ['n1', 1], seen: {}, call: 0, return: 1 }
 * const read: Operation = { ...alice, name: 'read', output: ['a'], seen: { n1: 1 }, call: 2, return: 3 }
 * checkCausalDots([add, read], writes => writes.map(write => write.input)).kind // => 'ok'
 * checkCausalDots([add, { ...read, seen: {} }]).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function checkCausalDots(history: History, value?: ValueOf): Verdict {
  const tracked = wellFormed(history).filter(hasDots)
  requireDots(history)
  if (value !== undefined) for (const operation of history) if (isReadName(operation.name)) resultOf(operation)
  const found =
    dotProblem(tracked) ??
    sessionProblem(byProcess(tracked)) ??
    gapProblem(tracked) ??
    (value && valueProblem(history, tracked, value))
  const guarantee = 'causal consistency'
  if (found === undefined) return satisfied(history, guarantee, tracked.length)
  const [anomaly, involved, explanation] = found
  const operations = unique(involved).sort((a, b) => a.call - b.call)
  return violation(guarantee, tracked.length, { anomaly, operations, explanation })
}

type Problem = readonly [anomaly: string, operations: readonly Operation[], explanation: string]

function dotProblem(tracked: History): Problem | undefined {
  const taken = new Map<string, Operation>()
  for (const write of tracked) {
    const { dot, seen = {} } = write
    if (dot === undefined) continue
    const name = JSON.stringify(dot)
    const other = taken.get(name)
    const text = operationText(write)
    if (other !== undefined) {
      const why = `${dotText(dot)} was used twice, by ${operationText(other)} and by ${text}.`
      return ['dot taken twice', [other, write], why]
    }
    taken.set(name, write)
    if (hasSeen(seen, dot))
      return ['write before itself', [write], `${text} wrote ${dotText(dot)}, which it had already seen.`]
  }
  return
}

function sessionProblem(sessions: readonly History[]): Problem | undefined {
  for (const session of sessions) {
    const known = new Map<string, readonly [counter: number, by: Operation]>()
    for (const operation of session) {
      const { seen, dot } = operation
      for (const [replica, [counter, by]] of seen ? known : []) {
        if (countOf(seen ?? {}, replica) < counter) return lostBy(operation, by)
      }
      for (const [replica, counter] of [...Object.entries(seen ?? {}), ...(dot ? [dot] : [])]) {
        if (counter > (known.get(replica)?.[0] ?? 0)) known.set(replica, [counter, operation])
      }
    }
  }
  return
}

function lostBy(later: Operation, earlier: Operation): Problem {
  const { dot, seen = {} } = earlier
  const at = operationText(later)
  const before = operationText(earlier)
  if (dot && !hasSeen(later.seen ?? {}, dot)) {
    return ['lost own write', [earlier, later], `${at} had not seen ${dotText(dot)}, which ${before} wrote.`]
  }
  const missing = firstMissing(later.seen ?? {}, seen) as SeenDot
  return ['went back', [earlier, later], `${at} had not seen ${dotText(missing)}, which ${before} had seen.`]
}

/** Finds an operation that had seen a write without one of its causes. */
function gapProblem(tracked: History): Problem | undefined {
  const findGap = gapFinder(
    tracked.flatMap(write =>
      write.dot ? { write, dot: write.dot, needed: new Map(Object.entries(write.seen ?? {})) } : [],
    ),
  )
  for (const operation of tracked) {
    const { seen = {} } = operation
    const gap = findGap(seen)
    if (gap === undefined) continue
    const { write, dot } = gap
    const missing = firstMissing(seen, write.seen) as SeenDot
    const why =
      `${operationText(operation)} had seen ${dotText(dot)} but not ${dotText(missing)}, ` +
      `which ${operationText(write)} had seen when it wrote ${dotText(dot)}.`
    return ['gap', [write, operation], why]
  }
  return
}

function valueProblem(history: History, tracked: History, value: ValueOf): Problem | undefined {
  const doubtful = history.filter(({ outcome, name, dot }) => outcome === 'unknown' && name !== 'read' && !dot)
  for (const read of tracked) {
    const { dot, seen, key, output } = read
    if (dot !== undefined || seen === undefined) continue
    if (doubtful.some(write => write.key === key && write.call <= (read.return as number))) continue
    const writes = tracked.filter(write => write.key === key && write.dot !== undefined && hasSeen(seen, write.dot))
    const expected = value(writes, read)
    if (jsonText(expected ?? null) === jsonText(output ?? null)) continue
    const why =
      `${operationText(read)} had seen ` +
      `${writes.length === 0 ? 'no writes to its key' : writes.map(operationText).join(', ')}, ` +
      `so it should have returned ${show(expected ?? null)}.`
    return ['wrong value', [...writes, read], why]
  }
  return
}
