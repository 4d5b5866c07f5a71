/** The semantic laws: replicas must converge on the right value, not only on the same one. */

import { type CausalContext, contextOf, hasSeen } from '../../clocks/causal-context'
import { plainOf, textOf } from '../../codec/plain'
import { isPlainObject } from '../../codec/value'
import { InvariantError } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import { facetsOf, hasFacets } from '../../types/facets'
import { newRestored } from '../../types/record-fields'
import { isStruct } from '../../types/shape'
import { cutText } from '../check/report-text'
import { interpret, stableFor, stampSeen, type World } from './interpret'
import { joinText, type Law, law, onlyFor, oracleProblem, type Problems, sameBytes, sameView, short } from './law'
import { type AnyDelta, type AnyReplica, mergeAll, shown } from './subject'
import { labeled, type Trial, valuesIn } from './trial'

// The laws of the optional operations `reconcile` (edit to match a plain value) and `inverse` (undo).
//
// Many correct types cannot reach every view: a lattice only grows, and one writer cannot create concurrent values.
// Such a type rejects the view in `reconcile`. A subject's `reconciles` and `undoes` override that.

/** Stands for an attempt that changed the view as required. A law without any such attempt counts as skipped. */
const passed = undefined

function facetLaw(
  name: string,
  description: string,
  attempts: (trial: Trial, world: World) => Problems,
  whySkipped: string,
): Law {
  return {
    ...law(name, description, attempts),
    skips: trial => ([...attempts(trial, trial.world)].length > 0 ? undefined : whySkipped),
  }
}

const shortView = (view: unknown): string => short(textOf(view))

const reconciling: Law = facetLaw(
  'reconcile',
  'After reconciling with the view of another version, a replica has that view, unless the type rejects it.',
  reconcileAttempts,
  'The type rejected every other view, or the subject excluded it.',
)

const undoing: Law = facetLaw(
  'inverse',
  'Applying the inverse directly after a change restores the previous view, if the type can return to it.',
  undoAttempts,
  'The type cannot return to an earlier view, or the subject excluded it.',
)

function* reconcileAttempts(trial: Trial, { subject }: World): Problems {
  for (const from of trial.shuffled(trial.replicas, 7).slice(0, 3))
    for (const to of trial.replicas.slice(0, 4)) {
      const now = plainView(trial, from.value)
      const next = plainView(trial, to.value)
      const declared = subject.reconciles?.(now, next)
      if (next === undefined || declared === false) continue
      const changesView = !isSame(trial, now, next)
      const mayReject = changesView && declared === undefined
      if (mayReject && rejects(trial, from.value, next)) continue
      const got = plainView(trial, reconciled(trial, from.value, next))
      if (!isSame(trial, got, next)) yield `${from.label} reconciled with ${shortView(next)} shows ${shortView(got)}`
      else if (changesView) yield passed
    }
}

function* undoAttempts(trial: Trial, { subject }: World): Problems {
  for (const { number, before, after, writes } of trial.changes) {
    // A compaction changes no view, so there is nothing to undo.
    if (writes.length === 0) continue
    const old = plainView(trial, before.value)
    const now = plainView(trial, after.value)
    const declared = subject.undoes?.(old, now)
    if (declared === false) continue
    const [undone] = inScope(trial, after.value, scope =>
      facetsOf(subject.type).inverse(scope, before.value.state, after.value.state, newRestored()),
    )
    const got = plainView(trial, undone)
    if (isSame(trial, got, old)) {
      if (!isSame(trial, now, old)) yield passed
    } else if (declared === true || !isIrreversible(trial, undone, subject.type, [old, now, got], view => view))
      yield `change ${number + 1} undone shows ${shortView(got)}, before it was ${shortView(old)}`
  }
}

type Views = readonly [before: unknown, changed: unknown, undone: unknown]

/**
 * True if an undo has restored all that the type can restore. Each field of a struct is checked separately, so that a
 * grow-only field does not excuse the rest.
 *
 * @param whole Turns a view of `type` into a value to reconcile the whole replica with.
 */
function isIrreversible(
  trial: Trial,
  undone: AnyReplica,
  type: AnyCrdt,
  views: Views,
  whole: (view: unknown) => unknown,
): boolean {
  const [before, changed, got] = views
  if (isSame(trial, got, before)) return true
  if (isStruct(type) && trial.world.subject.plain === undefined && views.every(isPlainObject))
    return type.children.every(([name, child]) => {
      const parts = views.map(view => (view as Readonly<Record<string, unknown>>)[name]) as unknown as Views
      return isIrreversible(trial, undone, child, parts, view => whole({ [name]: view }))
    })
  // An undo that cannot go back must not make a value grow further.
  const hasGrown = type.children.length === 0 && !isSame(trial, got, changed) && rejects(trial, undone, whole(changed))
  return !hasGrown && rejects(trial, undone, whole(before))
}

function reconciled(trial: Trial, from: AnyDelta, next: unknown): AnyReplica {
  const facets = facetsOf(trial.world.subject.type)
  return inScope(trial, from as AnyReplica, scope => facets.reconcile(scope, next, () => undefined))[0]
}

/** True if the type rejects a view as an invalid value. Any other error is a bug, and breaks the law. */
function rejects(trial: Trial, from: AnyDelta, next: unknown): boolean {
  try {
    reconciled(trial, from, next)
    return false
  } catch (error) {
    if (error instanceof InvariantError && error.code === 'value') return true
    throw error
  }
}

/** Compares plain views. It ignores the quotas (`rights`) of a bounded counter, which reconcile and undo never move. */
function isSame({ world }: Trial, a: unknown, b: unknown): boolean {
  if (textOf(a) === textOf(b)) return true
  const withoutRights = (view: unknown): string | undefined =>
    JSON.stringify(view, (key, part: unknown) => (key === 'rights' ? undefined : part))
  return hasRights(world.subject.type) && withoutRights(a) === withoutRights(b)
}

const hasRights = ({ tag, children }: AnyCrdt): boolean =>
  tag === 'boundedCounter' || children.some(([, child]) => hasRights(child))

type AnyScope = Parameters<AnyCrdt['edit']>[0]

/** Makes a change through the low-level scope, bypassing the type's mutators. */
function inScope({ world }: Trial, from: AnyReplica, work: (scope: AnyScope) => void): readonly [AnyReplica, AnyDelta] {
  const type = { ...world.subject.type, edit: (scope: AnyScope) => scope }
  return world.verbs.change(type, from, scope => work(scope as AnyScope))
}

function plainView({ world }: Trial, value: AnyDelta): unknown {
  const view = world.verbs.view(world.subject.type, value)
  return plainOf(world.subject.plain === undefined ? view : world.subject.plain(view as never))
}

const oracle = law(
  'oracle',
  'After causal delivery, the view equals the oracle’s result for the edits seen.',
  function* (trial, world) {
    for (const { label, value, knows, isCausal } of labeled(world, world.versions)) {
      const seen = world.changes.filter(({ number }) => knows.has(number))
      if (isCausal) yield oracleProblem(trial, value, seen, `${label} shows`)
    }
  },
)

const stamps = law(
  'stamps',
  'A replica’s stamp is the largest stamp of the changes that it has seen.',
  function* (trial, world) {
    for (const { label, value, knows } of labeled(world, trial.versions)) {
      const expected = stampSeen(world, knows)
      if (value.stamp !== expected) yield `${label} has the stamp ${value.stamp}, expected ${expected}`
    }
  },
)

const observedRemove = law(
  'observed remove',
  'Clearing removes exactly the writes that its author had seen, and they never reappear.',
  function* (trial, world) {
    const { type, deletionsWin } = world.subject
    for (const from of trial.shuffled(trial.replicas, 6).slice(0, 3)) {
      const { label, value } = from
      const [cleared, delta] = inScope(trial, world.verbs.branch(type, value as AnyReplica, 'zz-clear'), scope => {
        const removal = type.clear(scope.read())
        if (removal !== type.bottom) scope.emit(removal)
      })
      const empty = trial.view(trial.withState(value, type.bottom as never))
      if (type.alive(cleared.state) || shown(world, cleared) !== empty)
        yield `${label} shows ${shown(world, cleared)} after a clear`
      for (const other of trial.points) {
        const what = `${label} cleared ⊔ ${other.label}`
        const merged = mergeAll(world, cleared, other.value)
        yield sameView(trial, merged, mergeAll(world, other.value, delta, value), `${what}, and in reverse order`)
        const survivors = dotsOf(trial, trial.merged(from, other)).filter(dot => !wasSeen(dot, value.seen))
        const left = dotsOf(trial, merged)
        const isRight =
          deletionsWin === true ? left.every(dot => survivors.includes(dot)) : textOf(survivors) === textOf(left)
        if (!isRight)
          yield `${what} shows the writes ${textOf(left)}, ` +
            `expected those that the clear had not seen: ${textOf(survivors)}`
      }
    }
  },
)

const reasons = law('reasons', 'The replica has seen every write that `why` lists.', function* (trial) {
  for (const { label, value } of trial.points)
    for (const dot of dotsOf(trial, value)) if (!wasSeen(dot, value.seen)) yield `${label}: ${dot} has not been seen`
})

/** Sorted, and unlikely to occur in an edit. */
const otherNames: readonly string[] = ['~kilo', '~lima', '~mike']

const renaming = law(
  'renaming',
  'Renaming replica ids, with their order preserved, changes only the ids in views and states.',
  function* (trial, world) {
    const order = [...world.names].sort()
    const names = world.names.map(name => otherNames[order.indexOf(name)] as string)
    const twins = valuesIn(interpret(world.subject, world.history, { names }).versions)
    const renamed = (text: string) =>
      otherNames.reduce((done, other, i) => done.replaceAll(other, order[i] as string), text)
    for (const [i, { label, value }] of labeled(world, world.versions).entries())
      for (const format of [trial.view, trial.form]) {
        const ours = format(value)
        const theirs = renamed(format(twins[i] as AnyReplica))
        if (ours !== theirs) yield `${label} is ${cutText(ours, 160)}, with other ids ${cutText(theirs, 160)}`
      }
  },
)

/** Histories contain compaction steps, so the other laws already check that compaction converges. */
const compaction = law(
  'compaction',
  'Compaction changes no view on any replica, removes all removable stable data, and does nothing when repeated.',
  function* (trial, world) {
    const { verbs } = world
    const { type } = world.subject
    const newest = labeled(world, world.newest)
    for (const version of newest) {
      const { label, value } = version
      const stable = stableFor(world, version)
      const [after, delta] = verbs.compact(type, verbs.branch(type, value, 'zz-compact'), stable)
      yield sameView(trial, after, value, `${label} after and before compaction`)
      if (verbs.compact(type, after, stable)[0] !== after) yield `${label} changes again in a second compaction`
      if (type.compact(after.state, contextOf(stable)) !== after.state)
        yield `${label} keeps removable data after compaction`
      for (const other of newest) {
        const merged = mergeAll(world, other.value, value)
        const compacted = mergeAll(world, other.value, after)
        const what = joinText(other, version)
        // Without causal delivery, a view may lack changes that the compaction had seen.
        if (version.isCausal && other.isCausal)
          yield sameView(trial, compacted, merged, `${what} after and before compaction`)
        yield sameBytes(trial, compacted, mergeAll(world, merged, delta), `${what} compacted, and ${what} ⊔ its delta`)
      }
    }
  },
)

export const meaningLaws: readonly Law[] = [
  onlyFor(subject => subject.oracle !== undefined, 'The subject has no oracle.', oracle),
  stamps,
  onlyFor(({ type }) => type.kind === 'causal', 'The type cannot be cleared.', observedRemove),
  ...[reconciling, undoing, reasons].map(each =>
    onlyFor(({ type }) => hasFacets(type), 'The type has no facets.', each),
  ),
  compaction,
  renaming,
]

function dotsOf({ world }: Trial, value: AnyDelta): readonly string[] {
  const { type } = world.subject
  if (!hasFacets(type)) return []
  const { winners, losers } = facetsOf(type).why(value.state)
  return [...winners, ...losers].map(write => write.dot).sort()
}

function wasSeen(dot: string, seen: CausalContext): boolean {
  const at = dot.indexOf('@')
  return hasSeen(seen, dot.slice(at + 1) as never, Number(dot.slice(0, at)))
}
