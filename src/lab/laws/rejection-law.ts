/**
 * The optional law of rejected changes: it checks a type's `blank` and `rebase`, or their defaults.
 */
import { blankDelta, rebaseDelta } from '../../replica/settle'
import { firstOf, type Law, shown } from './law'
import { fresh, type Trial } from './trial'
import type { AnyReplica } from './verbs'

/**
 * Checks that a change which a server rejects has no effect, and that its author's later changes keep theirs. It is not
 * part of {@link laws}.
 *
 * @example
 * ```ts
 * import fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { checkLaws, rejections } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * checkLaws(counter, { laws: [rejections], histories: 5 }).issues // => []
 * ```
 *
 * @see docs/write-a-type.md#rejected-changes
 */
export const rejections: Law = {
  name: 'rejections',
  says: 'After a rejection, a replica shows the same view as if it had made only the allowed changes.',
  check(trial) {
    const { verbs, subject, changes } = trial.world
    const ops = changes.flatMap(change => change.writes.map(write => write.op)).slice(-5)
    const others = trial.replicas.slice(-2).map(({ value }) => verbs.replica(subject.type, 'zz-author', value))
    return firstOf([fresh(trial), ...others], start =>
      firstOf(ops.keys(), rejected => problemOf(trial, start, ops, rejected)),
    )
  },
}

/** Makes one change of each edit, and rejects one of them. */
function problemOf(trial: Trial, start: AnyReplica, ops: readonly unknown[], rejected: number): string | undefined {
  const { verbs, subject } = trial.world
  const { type } = subject
  const make = (from: AnyReplica, op: unknown) => verbs.change(type, from, edit => subject.apply(edit as never, op))
  const story = ops.map((op, i) => `${subject.show?.(op) ?? JSON.stringify(op)}${i === rejected ? ' (rejected)' : ''}`)
  let [was, now, allowed] = [start, start, start]
  let isComparable = true
  for (const [i, op] of ops.entries()) {
    const [next, delta] = make(was, op)
    if (next === was) continue
    const rebased = i === rejected ? undefined : rebaseDelta(type, delta, was, now)
    const settled = verbs.decode(type, verbs.encode(type, rebased ?? blankDelta(type, delta)))
    const after = verbs.merge(type, now, settled) as AnyReplica
    isComparable &&= i <= rejected || subject.dependsOnView?.(op) !== true
    if (rebased !== undefined && isComparable) [allowed] = make(allowed, op)
    const [got, expected] = [shown(trial, after), shown(trial, rebased === undefined ? now : allowed)]
    if ((rebased === undefined || isComparable) && got !== expected)
      return `from ${shown(trial, start)}, after ${story.slice(0, i + 1).join(', ')}: got ${got}, expected ${expected}`
    was = next
    now = after
  }
  return undefined
}
