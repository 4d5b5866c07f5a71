/**
 * The laws of editing: versions are immutable, a change depends only on its input, and a rejected one has no effect.
 */

import { InvariantError } from '../../core/base/error'
import { sequenceRules } from '../../replica/sequence-rules'
import { blankDelta, rebaseDelta } from '../../replica/settle'
import { type Change, interpret, opsOf, type World } from './interpret'
import { failureText, type Law, law, sameBytes, sameView } from './law'
import {
  type AnyReplica,
  applyOp,
  applyOps,
  bytesText,
  decodedCopy,
  isEmpty,
  mergeAll,
  opsText,
  replicaFor,
  shown,
} from './subject'
import { fresh, labeled, type Trial, trialOf } from './trial'

const sequences = () => sequenceRules

/** The laws that report why a step of a history threw. */
export const failureLaws: readonly Law[] = [
  law(
    'frozen inputs',
    'No function mutates its arguments or earlier results.',
    function* (_, { subject, history, names, failure }) {
      if (failure === undefined) return
      const thawed = trialOf(interpret(subject, history, { names, freeze: false })).world
      if (thawed.failure?.step !== failure.step)
        yield `step ${failure.step} changes a frozen value: ${String(failure.error)}`
    },
  ),

  law('totality', 'No function throws on a reachable state.', (_, world) => [failureText(world)]),
]

export const editLaws: readonly Law[] = [
  law(
    'no-op',
    'An empty recipe returns the same replica and an empty delta. A recipe that throws changes nothing.',
    function* (trial, world) {
      const { verbs, subject, changes } = world
      for (const { label, value } of labeled(world, trial.versions.slice(-2))) {
        const [same, delta] = applyOps(world, value, [])
        if (same !== value || !isEmpty(delta) || delta.state !== subject.type.bottom)
          yield `${label}: an empty recipe changes something`
        const before = bytesText(world, value)
        const stop = new InvariantError('law', 'stop')
        try {
          verbs.change(subject.type, value, edit => {
            for (const op of opsOf(changes.slice(-3))) subject.apply(edit as never, op)
            throw stop
          })
          yield `${label}: the error of the recipe is not rethrown`
        } catch (error) {
          if (error !== stop) throw error
        }
        if (bytesText(world, value) !== before) yield `${label}: a recipe that threw changed the replica`
      }
    },
  ),

  law(
    'old versions',
    'Later changes do not alter the bytes or the view of an earlier version.',
    function* (trial, world) {
      for (const { label, value, bytes, view } of labeled(world, trial.versions)) {
        if (bytesText(world, value) !== bytes) yield `${label} encodes to different bytes than before`
        const now = shown(world, value)
        if (now !== view) yield `${label} shows ${now}, before it was ${view}`
      }
    },
  ),

  law('independence', 'Two changes made from the same version do not affect each other.', function* (trial, world) {
    const [first, second] = world.changes.slice(-2)
    if (!first || !second) return
    for (const { label, value } of trial.replicas.slice(-2)) {
      const redo = (change: Change) => applyOps(world, replicaFor(world, 'zz-alone', value), opsOf([change]))[0]
      const alone = redo(first)
      const bytes = bytesText(world, alone)
      redo(second)
      if (bytesText(world, alone) !== bytes) yield `${label}: a second change from it altered the result of the first`
      yield sameBytes(trial, redo(first), alone, `${label}: one change made before and after another one`)
    }
  }),

  law('batches', 'Several edits produce the same view in one change as in separate changes.', function* (trial, world) {
    const ops = opsOf(world.changes.slice(-3))
    for (const from of startsOf(trial, 'zz-batch')) {
      const [together] = applyOps(world, from, ops)
      const apart = ops.reduce<AnyReplica>((sum, op) => applyOp(world, sum, op)[0], from)
      // Edits need not be JSON, so they are only formatted for a failure.
      if (trial.view(together) !== trial.view(apart))
        yield sameView(trial, together, apart, `${opsText({}, ops)} in one change, and in ${ops.length}`)
    }
  }),
]

/** Returns replicas for further edits: an empty one, and two samples under a new id. */
function startsOf({ world, replicas }: Trial, id: string): readonly AnyReplica[] {
  return [fresh(world), ...replicas.slice(-2).map(({ value }) => replicaFor(world, id, value))]
}

/**
 * Checks that a change which a server rejects has no effect, and that its author's later changes keep theirs. It is not
 * part of {@link laws}.
 *
 * The law rejects each edit in turn, and compares the result with a replica that never made it.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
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
  let was = start
  let now = start
  let allowed = start
  let isComparable = true
  for (const [i, op] of ops.entries()) {
    const [next, delta] = applyOp(world, was, op)
    if (next === was) continue
    const rebased = i === rejected ? undefined : rebaseDelta(type, delta, was, now, { sequences })
    const after = mergeAll(world, now, decodedCopy(world, rebased ?? blankDelta(type, delta, sequences)))
    isComparable &&= i <= rejected || subject.dependsOnView?.(op) !== true
    if (rebased !== undefined && isComparable) [allowed] = applyOp(world, allowed, op)
    const got = shown(world, after)
    const expected = shown(world, rebased === undefined ? now : allowed)
    if ((rebased === undefined || isComparable) && got !== expected)
      return `from ${shown(world, start)}, after ${story.slice(0, i + 1).join(', ')}: got ${got}, expected ${expected}`
    was = next
    now = after
  }
  return undefined
}
