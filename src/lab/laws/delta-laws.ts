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
  subtractContexts,
  versionOf,
} from '../../clocks/causal-context'
import type { Change } from './interpret'
import { firstOf, type Law, pairs, sameBytes } from './law'
import { deltaPoint, fresh, type Point, type Trial } from './trial'
import type { AnyDelta, AnyReplica } from './verbs'

const dots: Law = {
  name: 'fresh dots',
  says: 'A change uses at least one new dot of its writer, in sequence, claims no other dots, and removes only dots that its author had seen.',
  check: trial => firstOf(trial.changes, dotProblem),
}

function dotProblem({ number, before, after, delta, stamp }: Change): string | undefined {
  const { seen, ahead } = delta as AnyDelta
  const { id } = before.value
  const last = highestOf(before.value.seen, id)
  const now = highestOf(after.value.seen, id)
  const label = `change ${number + 1}`
  if (now <= last) return `${label} uses no dot`
  if (countDots(seen) !== now - last || !hasSeen(seen, id, last + 1) || !hasSeen(seen, id, now)) {
    return `${label} uses the dots ${last + 1} to ${now} of ${id}, but its delta has seen ${countDots(seen)} dots: ${JSON.stringify(seen)}`
  }
  if (!contextLeq(ahead, before.value.seen))
    return `${label} removes dots that its author had not seen: ${JSON.stringify(ahead)}`
  if (after.value.stamp !== stamp) return `${label} has the stamp ${after.value.stamp}, expected ${stamp}`
  return undefined
}

const complete: Law = {
  name: 'complete deltas',
  says: 'A replica equals the merge of its deltas, in any order and with duplicates.',
  check: trial =>
    firstOf(trial.replicas, ({ label, value, knows }) =>
      firstOf(orders(trial, deltasOf(trial, knows)), deltas => {
        const { verbs, subject } = trial.world
        const folded = deltas.reduce((sum, delta) => verbs.merge(subject.type, sum, delta.value), fresh(trial))
        return sameBytes(
          trial,
          folded,
          value,
          () => `${deltas.map(delta => delta.label).join(', ')} one after another, and ${label}`,
        )
      }),
    ),
}

const groups: Law = {
  name: 'delta groups',
  says: 'Merging overlapping groups of deltas equals merging their deltas one by one.',
  check: trial => {
    const deltas = trial.shuffled(trial.changes, 1).map(deltaPoint)
    if (deltas.length < 2) return undefined
    const cut = Math.ceil(deltas.length / 2)
    const [left, right] = [deltas.slice(0, cut), deltas.slice(cut - 1)]
    const { merge } = trial.world.verbs
    const { type } = trial.world.subject
    const group = (points: readonly Point[]) =>
      points.map(({ value }) => value).reduce((sum, value) => merge(type, sum, value))
    const whole = group(deltas)
    const complaint = sameBytes(
      trial,
      merge(type, group(right), group(left)),
      whole,
      () => `${names(right)} ⊔ ${names(left)}, and ${names(deltas)}`,
    )
    if (complaint !== undefined) return complaint
    return firstOf(trial.replicas, ({ label, value }) => {
      const inGroups = merge(type, merge(type, value, group(left)), group(right))
      const inTurn = deltas.reduce((sum, delta) => merge(type, sum, delta.value), value)
      return sameBytes(
        trial,
        inGroups,
        inTurn,
        () => `${label} ⊔ ${names(left)} ⊔ ${names(right)}, and their deltas one by one`,
      )
    })
  },
}

const convergence: Law = {
  name: 'convergence',
  says: 'Replicas that have seen the same changes have the same dots, bytes and view.',
  check: trial => {
    const known = new Map<string, Point>()
    return firstOf(values(trial), point => {
      const key = [...point.knows]
        .filter(number => trial.world.changes[number]?.delta !== undefined)
        .sort((a, b) => a - b)
        .join()
      const other = known.get(key)
      if (other !== undefined)
        return sameBytes(trial, point.value, other.value, () => `${point.label} and ${other.label}`)
      known.set(key, point)
      return undefined
    })
  },
}

export const deltaLaws: readonly Law[] = [dots, complete, groups, convergence]

/** Every version, and the merges of all newest ones in every order. */
function* values(trial: Trial): IterableIterator<Point> {
  const { verbs, subject, newest } = trial.world
  for (const { value, knows, column, step } of trial.versions)
    yield { label: `${trial.world.names[column]} after step ${step}`, value, knows }
  yield* trial.points
  const knows = new Set(newest.flatMap(version => [...version.knows]))
  for (const [a, b] of pairs(newest)) {
    const others = newest.filter(version => version !== a && version !== b)
    const value = [b, ...others].reduce((sum, next) => verbs.merge(subject.type, sum, next.value), a.value)
    yield { label: 'the newest versions merged in some order', value, knows }
  }
}

function deltasOf(trial: Trial, knows: ReadonlySet<number>): readonly Point[] {
  return trial.changes.filter(change => knows.has(change.number)).map(deltaPoint)
}

/** Yields the original order, its reverse, and a shuffle with duplicates. */
function* orders(trial: Trial, deltas: readonly Point[]): IterableIterator<readonly Point[]> {
  yield deltas
  yield [...deltas].reverse()
  yield trial.shuffled([...deltas, ...deltas], 2)
}

function names(points: readonly Point[]): string {
  return `(${points.map(point => point.label).join(' ⊔ ')})`
}


const diffSuffices: Law = {
  name: 'diff suffices',
  says: 'Merging a diff has the same effect as merging its source version.',
  check: trial =>
    firstOf(pairs(trial.points), ([newer, older]) => {
      const { verbs, subject } = trial.world
      const got = verbs.merge(subject.type, older.value, diffOf(trial, newer, older))
      return sameBytes(
        trial,
        got,
        trial.merged(older, newer),
        () => `${older.label} ⊔ diff(${newer.label}, ${older.label}), and ⊔ ${newer.label}`,
      )
    }),
}

const diffMinimal: Law = {
  name: 'diff is minimal',
  says: 'A diff has no dots from the receiver’s version vector and no redundant state, and is empty if nothing is missing.',
  check: trial => {
    const { subject } = trial.world
    return firstOf(allPairs(trial.points), ([newer, older]) => {
      const delta = diffOf(trial, newer, older)
      const what = `diff(${newer.label}, ${older.label})`
      if (!contextsDisjoint(delta.seen, contextOf(versionOf(older.value.seen))))
        return `${what} claims dots that the receiver has seen`
      if (!contextLeq(delta.seen, newer.value.seen)) return `${what} claims dots that its source has not seen`
      if (contextLeq(newer.value.seen, older.value.seen) && delta.seen.ids.length > 0)
        return `${what} is not empty, although the receiver is up to date`
      // If the receiver has gaps, a diff may repeat changes that it has received after a gap.
      const isGapless = contextLeq(older.value.seen, contextOf(versionOf(older.value.seen)))
      const addsNothing = isGapless && trial.merged(older, newer).state === older.value.state
      if (addsNothing && delta.state !== subject.type.bottom)
        return `${what} holds a state that changes nothing: ${trial.form(delta)}`
      return undefined
    })
  },
}

const changesSuffice: Law = {
  name: 'changes since',
  says: 'Merging the result of `changesSince` has the same effect as merging the whole replica.',
  check: trial =>
    firstOf(pairs(trial.points), ([newer, older]) => {
      if (!('id' in newer.value)) return undefined
      const { verbs, subject } = trial.world
      const { kind, delta } = verbs.changesSince(subject.type, newer.value as AnyReplica, older.value.seen)
      const what = () => `${older.label} ⊔ changesSince of ${newer.label} (${kind}), and ⊔ ${newer.label}`
      const missing = subtractContexts(newer.value.seen, older.value.seen)
      if (missing.ids.length === 0 && delta.seen.ids.length > 0)
        return `${what()}: it is not empty, although the receiver is up to date`
      return sameBytes(trial, verbs.merge(subject.type, older.value, delta), trial.merged(older, newer), what)
    }),
}

/** A sync sends everything that the receiver lacks, and nothing else. */
export const exchangeLaws: readonly Law[] = [diffSuffices, diffMinimal, changesSuffice]

function* allPairs(points: readonly Point[]): IterableIterator<readonly [Point, Point]> {
  for (const a of points) for (const b of points) yield [a, b]
}

function diffOf({ world }: Trial, newer: Point, older: Point): AnyDelta {
  return world.verbs.diff(world.subject.type, newer.value, older.value)
}
