/**
 * The laws of a join-semilattice, which make replicas converge in any merge order.
 *
 * Source: Shapiro et al., "Conflict-free Replicated Data Types" (SSS 2011), section 2.3. Meldkit also requires that a
 * merge which adds nothing returns the same object.
 */

import { contextLeq, countDots, emptyContext, joinContexts } from '../../clocks/causal-context'
import { emptyDelta } from '../../replica/replica'
import type { World } from './interpret'
import { joinText, type Law, law, pairs, sameBytes } from './law'
import { type AnyDelta, mergeAll } from './subject'
import { deltaPoint, fresh, type Point } from './trial'

export const joinLaws: readonly Law[] = [
  law('commutative', 'Merging a into b produces the same bytes as merging b into a.', function* (trial) {
    const { points, merged } = trial
    for (const [at, a] of points.entries())
      for (const b of points.slice(at + 1))
        yield sameBytes(trial, merged(a, b), merged(b, a), `${joinText(a, b)}, and in reverse order`)
  }),

  law(
    'associative',
    'Merging three values produces the same bytes whichever two are merged first.',
    function* (trial, world) {
      const { points, merged } = trial
      // One triple per sample, because all triples would be too slow.
      for (const [at, a] of points.entries()) {
        const [b, c] = [1, 3].map(offset => points[(at + offset) % points.length]) as [Point, Point]
        const left = mergeAll(world, merged(a, b), c.value)
        const right = mergeAll(world, a.value, merged(b, c))
        yield sameBytes(trial, left, right, `${joinText(a, b, c)}, from the left and from the right`)
      }
    },
  ),

  law(
    'idempotent',
    'Joining a value a second time changes nothing, also when `join` is called directly.',
    function* (trial, world) {
      for (const [a, b] of pairs(trial.points)) {
        const both = trial.merged(a, b)
        const state = joinInto(world, both, b.value)
        if (state === both.state) continue
        const once = trial.form(both)
        const twice = trial.form(trial.withState(both, state))
        if (once !== twice) yield `${b.label} joined again into ${joinText(a, b)}: ${once} became ${twice}`
      }
    },
  ),

  law('bottom', 'Joining a state with `bottom`, in either order, returns that state.', function* (trial, world) {
    const { type } = world.subject
    const { join, bottom } = type
    for (const { label, value } of trial.points) {
      const { state, names, seen } = value
      if (mergeAll(world, value, emptyDelta(type)) !== value) yield `${label} ⊔ the empty delta is a new object`
      if (join(state, bottom, names ? emptyContext() : seen, emptyContext(), null) !== state)
        yield `${label}: joining bottom returns a new object`
      yield sameBytes(trial, mergeAll(world, fresh(world), value), value, `an empty replica ⊔ ${label}, and ${label}`)
    }
  }),

  law(
    'inflation',
    'The version after a change includes the previous version and the change’s delta.',
    function* (trial, world) {
      for (const change of trial.changes) {
        const before = change.before.value
        const after = change.after.value
        const { label, value: delta } = deltaPoint(change)
        yield sameBytes(trial, mergeAll(world, before, after), after, `${label}: before ⊔ after, and after`)
        if (mergeAll(world, after, before) !== after) yield `${label}: after ⊔ before is a new object`
        if (mergeAll(world, after, delta) !== after) yield `${label}: after ⊔ its delta is a new object`
        yield sameBytes(trial, mergeAll(world, before, delta), after, `${label}: before ⊔ delta, and after`)
      }
    },
  ),

  law(
    'stable references',
    'A merge returns the same object exactly when it adds nothing, and reuses the state object if the state is equal.',
    function* (trial, world) {
      for (const [a, b] of pairs(trial.points)) {
        const both = trial.merged(a, b)
        const label = joinText(a, b)
        const adds = trial.changes.some(({ number }) => b.knows.has(number) && !a.knows.has(number))
        if (!adds && both !== a.value) yield `${label} is a new object, although it adds nothing`
        if (adds && both === a.value) yield `${label} is the same object, although it adds something`
        if (both.state !== a.value.state && trial.form(both) === trial.form(a.value))
          yield `${label} has an equal state that is a new object`
        if (joinInto(world, both, b.value) !== both.state)
          yield `join returns a new object when ${b.label} is joined again into ${label}`
      }
    },
  ),

  law('contexts', 'The context of a merge is the union of the two contexts.', function* (trial) {
    for (const [a, b] of pairs(trial.points)) {
      const { seen } = trial.merged(a, b)
      const union = joinContexts(a.value.seen, b.value.seen)
      if (!contextLeq(union, seen) || !contextLeq(seen, union))
        yield `${joinText(a, b)} has seen ${countDots(seen)} dots, the two together ${countDots(union)}`
    }
  }),
]

/** Calls the type's `join` directly, with the contexts that `merge` would pass. `whole` already includes `part`. */
function joinInto({ subject }: World, whole: AnyDelta, part: AnyDelta): never {
  const seenBy = ({ names, seen }: AnyDelta) => (whole.names ? emptyContext() : names ? { ...seen, names } : seen)
  return subject.type.join(whole.state, part.state, seenBy(whole), seenBy(part), null) as never
}
