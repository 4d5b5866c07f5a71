/**
 * The laws of deltas and diffs: merging them in any order, any number of times, reproduces the state. A dot is the id
 * of a write: its replica and counter.
 *
 * Source: Almeida, Shoker & Baquero, "Delta State Replicated Data Types" (JPDC 2018). They catch two bugs of
 * js-delta-crdts: a causal context compacted over a gap, and a removal without a context.
 */

import {
  contextLeq,
  contextOf,
  contextsDisjoint,
  countDots,
  hasSeen,
  highestOf,
  versionOf,
} from '../../clocks/causal-context'
import { getOrAdd } from '../../core/base/objects'
import { unique } from '../check/collections'
import { diffText, joinText, type Law, law, pairs, sameBytes } from './law'
import { type AnyReplica, diffOf, isEmpty, mergeAll } from './subject'
import { deltaPoint, fresh, labeled, mergedPoint, type Point, valuesIn } from './trial'

export const deltaLaws: readonly Law[] = [
  law(
    'fresh dots',
    'A change uses at least one new dot of its writer, in sequence, ' +
      'claims no other dots, and removes only dots that its author had seen.',
    function* (trial) {
      for (const change of trial.changes) {
        const before = change.before.value
        const after = change.after.value
        const { label, value: delta } = deltaPoint(change)
        const { seen, ahead } = delta
        const { id } = before
        const last = highestOf(before.seen, id)
        const now = highestOf(after.seen, id)
        if (now <= last) yield `${label} uses no dot`
        if (countDots(seen) !== now - last || !hasSeen(seen, id, last + 1) || !hasSeen(seen, id, now))
          yield `${label} uses the dots ${last + 1} to ${now} of ${id}, ` +
            `but its delta has seen ${countDots(seen)} dots: ${JSON.stringify(seen)}`
        if (!contextLeq(ahead, before.seen))
          yield `${label} removes dots that its author had not seen: ${JSON.stringify(ahead)}`
        if (after.stamp !== change.stamp) yield `${label} has the stamp ${after.stamp}, expected ${change.stamp}`
      }
    },
  ),

  law(
    'complete deltas',
    'A replica equals the merge of its deltas, in any order and with duplicates.',
    function* (trial, world) {
      for (const { label, value, knows } of trial.replicas) {
        const deltas = trial.changes.filter(change => knows.has(change.number)).map(deltaPoint)
        for (const order of [deltas, [...deltas].reverse(), trial.shuffled([...deltas, ...deltas], 2)]) {
          const what = `${order.map(delta => delta.label).join(', ')} one after another, and ${label}`
          yield sameBytes(trial, mergeAll(world, fresh(world), ...valuesIn(order)), value, what)
        }
      }
    },
  ),

  law(
    'delta groups',
    'Merging overlapping groups of deltas equals merging their deltas one by one.',
    function* (trial, world) {
      const deltas = trial.shuffled(trial.changes, 1).map(deltaPoint)
      if (deltas.length < 2) return
      const half = Math.ceil(deltas.length / 2)
      const group = (parts: readonly Point[]) => mergedPoint(world, `(${joinText(...parts)})`, parts)
      const whole = group(deltas)
      const right = group(deltas.slice(half - 1))
      const left = group(deltas.slice(0, half))
      yield sameBytes(trial, trial.merged(right, left), whole.value, `${joinText(right, left)}, and ${whole.label}`)
      for (const start of trial.replicas) {
        const inGroups = mergeAll(world, start.value, left.value, right.value)
        const inTurn = mergeAll(world, start.value, ...valuesIn(deltas))
        yield sameBytes(trial, inGroups, inTurn, `${joinText(start, left, right)}, and their deltas one by one`)
      }
    },
  ),

  law(
    'convergence',
    'Replicas that have seen the same changes have the same dots, bytes and view.',
    function* (trial, world) {
      const firsts = new Map<string, Point>()
      const compareWithFirst = (point: Point) => {
        const first = getOrAdd(firsts, trial.changes.map(({ number }) => point.knows.has(number)).join(), () => point)
        return sameBytes(trial, point.value, first.value, `${point.label} and ${first.label}`)
      }
      for (const point of [...labeled(world, trial.versions), ...trial.points]) yield compareWithFirst(point)
      for (const pair of pairs(world.newest)) {
        const order = unique([...pair, ...world.newest])
        yield compareWithFirst(mergedPoint(world, 'the newest versions merged in some order', order))
      }
    },
  ),
]

const needless = 'is not empty, although the receiver is up to date'

/** A sync sends everything that the receiver lacks, and nothing else. */
export const exchangeLaws: readonly Law[] = [
  law('diff suffices', 'Merging a diff has the same effect as merging its source version.', function* (trial, world) {
    for (const [newer, older] of pairs(trial.points)) {
      const got = mergeAll(world, older.value, diffOf(world, newer.value, older.value))
      const what = `${older.label} ⊔ ${diffText(newer, older)}, and ⊔ ${newer.label}`
      yield sameBytes(trial, got, trial.merged(older, newer), what)
    }
  }),

  law(
    'diff is minimal',
    'A diff has no dots from the receiver’s version vector and no redundant state, and is empty if nothing is missing.',
    function* (trial, world) {
      for (const newer of trial.points)
        for (const older of trial.points) {
          const source = newer.value
          const target = older.value
          const delta = diffOf(world, source, target)
          const what = diffText(newer, older)
          const contiguous = contextOf(versionOf(target.seen))
          if (!contextsDisjoint(delta.seen, contiguous)) yield `${what} claims dots that the receiver has seen`
          if (!contextLeq(delta.seen, source.seen)) yield `${what} claims dots that its source has not seen`
          if (contextLeq(source.seen, target.seen) && !isEmpty(delta)) yield `${what} ${needless}`
          // A diff may repeat changes that the receiver got after a gap.
          const addsNothing = contextLeq(target.seen, contiguous) && trial.merged(older, newer).state === target.state
          if (addsNothing && delta.state !== world.subject.type.bottom)
            yield `${what} holds a state that changes nothing: ${trial.form(delta)}`
        }
    },
  ),

  law(
    'changes since',
    'Merging the result of `changesSince` has the same effect as merging the whole replica.',
    function* (trial, world) {
      for (const [newer, older] of pairs(trial.points)) {
        const source = newer.value
        const target = older.value
        if (!('id' in source)) continue
        const { kind, delta } = world.verbs.changesSince(world.subject.type, source as AnyReplica, target.seen)
        const what = `${older.label} ⊔ changesSince of ${newer.label} (${kind}), and ⊔ ${newer.label}`
        if (contextLeq(source.seen, target.seen) && !isEmpty(delta)) yield `${what}: it ${needless}`
        yield sameBytes(trial, mergeAll(world, target, delta), trial.merged(older, newer), what)
      }
    },
  ),
]
