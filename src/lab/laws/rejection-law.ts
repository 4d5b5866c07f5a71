/**
 * The optional law of rejected changes: it checks a type's `blank` and `rebase`, or their defaults.
 */

import { blankDelta, rebaseDelta } from '../../replica/settle'
import { startsOf } from './edit-laws'
import { opsOf, type World } from './interpret'
import { type Law, law } from './law'
import { applyOps, decodedCopy, mergeAll, opsText } from './subject'
import type { AnyReplica } from './verbs'
import { shown } from './view-text'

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
export const rejections: Law = law(
  'rejections',
  'After a rejection, a replica shows the same view as if it had made only the allowed changes.',
  function* (trial, world) {
    const ops = opsOf(world.changes).slice(-5)
    for (const start of startsOf(trial, 'zz-author'))
      for (const rejected of ops.keys()) yield rejectionProblem(world, start, ops, rejected)
  },
)

/** Makes one change of each edit, and rejects one of them. */
function rejectionProblem(
  world: World,
  start: AnyReplica,
  ops: readonly unknown[],
  rejected: number,
): string | undefined {
  const { subject } = world
  const { type } = subject
  const story = ops.map((op, i) => `${opsText(subject, [op])}${i === rejected ? ' (rejected)' : ''}`)
  let [was, now, allowed] = [start, start, start]
  let isComparable = true
  for (const [i, op] of ops.entries()) {
    const [next, delta] = applyOps(world, was, [op])
    if (next === was) continue
    const rebased = i === rejected ? undefined : rebaseDelta(type, delta, was, now)
    const after = mergeAll(world, now, decodedCopy(world, rebased ?? blankDelta(type, delta)))
    isComparable &&= i <= rejected || subject.dependsOnView?.(op) !== true
    if (rebased !== undefined && isComparable) [allowed] = applyOps(world, allowed, [op])
    const [got, expected] = [shown(world, after), shown(world, rebased === undefined ? now : allowed)]
    if ((rebased === undefined || isComparable) && got !== expected)
      return `from ${shown(world, start)}, after ${story.slice(0, i + 1).join(', ')}: got ${got}, expected ${expected}`
    was = next
    now = after
  }
  return undefined
}
