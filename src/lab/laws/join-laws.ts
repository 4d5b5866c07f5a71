/**
 * The laws of a join-semilattice, which make replicas converge in any merge order.
 *
 * Source: Shapiro et al., "Conflict-free Replicated Data Types" (SSS 2011), section 2.3. Meldkit also requires that a
 * merge which adds nothing returns the same object.
 */
import { contextLeq, countDots, emptyContext, joinContexts } from '../../clocks/causal-context'
import { firstOf, type Law, pairs, sameBytes } from './law'
import { fresh, nothing, type Point, type Trial } from './trial'
import type { AnyDelta } from './verbs'

const commutative: Law = {
  name: 'commutative',
  says: 'Merging a into b produces the same bytes as merging b into a.',
  check: trial =>
    firstOf(couples(trial.points), ([a, b]) =>
      sameBytes(trial, trial.merged(a, b), trial.merged(b, a), () => `${a.label} ⊔ ${b.label}, and in reverse order`),
    ),
}

const associative: Law = {
  name: 'associative',
  says: 'Merging three values produces the same bytes whichever two are merged first.',
  check: trial => {
    const { verbs, subject } = trial.world
    return firstOf(triples(trial.points), ([a, b, c]) => {
      const left = verbs.merge(subject.type, trial.merged(a, b), c.value)
      const right = verbs.merge(subject.type, a.value, trial.merged(b, c))
      return sameBytes(
        trial,
        left,
        right,
        () => `${a.label} ⊔ ${b.label} ⊔ ${c.label}, from the left and from the right`,
      )
    })
  },
}

const idempotent: Law = {
  name: 'idempotent',
  says: 'Joining a value a second time changes nothing, also when `join` is called directly.',
  check: trial =>
    firstOf(pairs(trial.points), ([a, b]) => {
      const both = trial.merged(a, b)
      const state = joinInto(trial, both, b.value)
      if (state === both.state) return undefined
      const again = trial.withState(both, state)
      if (trial.form(again) === trial.form(both)) return undefined
      return `${b.label} joined again into ${a.label} ⊔ ${b.label}: ${trial.form(both)} became ${trial.form(again)}`
    }),
}

const bottom: Law = {
  name: 'bottom',
  says: 'Joining a state with `bottom`, in either order, returns that state.',
  check: trial => {
    const { verbs, subject } = trial.world
    const { join, bottom: empty } = subject.type
    const contextOf = ({ names, seen }: AnyDelta) => (names ? emptyContext() : seen)
    return firstOf(trial.points, ({ label, value }) => {
      if (verbs.merge(subject.type, value, nothing(trial)) !== value)
        return `${label} ⊔ the empty delta is a new object`
      if (join(value.state, empty, contextOf(value), emptyContext(), null) !== value.state)
        return `${label}: joining bottom returns a new object`
      const over = verbs.merge(subject.type, fresh(trial), value)
      return sameBytes(trial, over, value, () => `an empty replica ⊔ ${label}, and ${label}`)
    })
  },
}

const inflation: Law = {
  name: 'inflation',
  says: 'The version after a change includes the previous version and the change’s delta.',
  check: trial => {
    const { verbs, subject } = trial.world
    return firstOf(trial.changes, change => {
      const { before, after } = change
      const what = (how: string) => () => `change ${change.number + 1}: ${how}`
      const up = verbs.merge(subject.type, before.value, after.value)
      const complaint = sameBytes(trial, up, after.value, what('before ⊔ after, and after'))
      if (complaint !== undefined) return complaint
      if (verbs.merge(subject.type, after.value, before.value) !== after.value)
        return what('after ⊔ before is a new object')()
      const delta = change.delta as AnyDelta
      if (verbs.merge(subject.type, after.value, delta) !== after.value)
        return what('after ⊔ its delta is a new object')()
      return sameBytes(
        trial,
        verbs.merge(subject.type, before.value, delta),
        after.value,
        what('before ⊔ delta, and after'),
      )
    })
  },
}

const stable: Law = {
  name: 'stable references',
  says: 'A merge returns the same object exactly when it adds nothing, and reuses the state object if the state is equal.',
  check: trial =>
    firstOf(pairs(trial.points), ([a, b]) => {
      const both = trial.merged(a, b)
      const addsNothing = [...b.knows].every(number => a.knows.has(number) || !isEffective(trial, number))
      if ((both === a.value) !== addsNothing)
        return `${a.label} ⊔ ${b.label} is ${addsNothing ? 'a new object, although it adds nothing' : 'the same object, although it adds something'}`
      if (both.state !== a.value.state && trial.form(both) === trial.form(a.value))
        return `${a.label} ⊔ ${b.label} has an equal state that is a new object`
      if (joinInto(trial, both, b.value) !== both.state)
        return `join returns a new object when ${b.label} is joined again into ${a.label} ⊔ ${b.label}`
      return undefined
    }),
}

const contexts: Law = {
  name: 'contexts',
  says: 'The context of a merge is the union of the two contexts.',
  check: trial =>
    firstOf(pairs(trial.points), ([a, b]) => {
      const { seen } = trial.merged(a, b)
      const union = joinContexts(a.value.seen, b.value.seen)
      if (contextLeq(union, seen) && contextLeq(seen, union)) return undefined
      return `${a.label} ⊔ ${b.label} has seen ${countDots(seen)} dots, the two together ${countDots(union)}`
    }),
}

export const joinLaws: readonly Law[] = [commutative, associative, idempotent, bottom, inflation, stable, contexts]

/** Calls the type's `join` directly, with the contexts that `merge` would pass. `whole` already includes `part`. */
function joinInto({ world }: Trial, whole: AnyDelta, part: AnyDelta): never {
  const seenBy = ({ names, seen }: AnyDelta) => (whole.names ? emptyContext() : names ? { ...seen, names } : seen)
  return world.subject.type.join(whole.state, part.state, seenBy(whole), seenBy(part), null) as never
}

function isEffective({ world }: Trial, number: number): boolean {
  return world.changes[number]?.delta !== undefined
}

/** Yields each unordered pair. */
function* couples(points: readonly Point[]): IterableIterator<readonly [Point, Point]> {
  for (const [at, a] of points.entries()) for (const b of points.slice(at + 1)) yield [a, b]
}

/** Yields one triple per sample, because all triples would be too slow. */
function* triples(points: readonly Point[]): IterableIterator<readonly [Point, Point, Point]> {
  const at = (i: number): Point => points[i % points.length] as Point
  for (let i = 0; i < points.length; i++) yield [at(i), at(i + 1), at(i + 3)]
}
