/**
 * The laws of the optional operations (facets) `reconcile` and `inverse`.
 *
 * Many correct types cannot reach every view: a lattice only grows, and one writer cannot create concurrent values.
 * Such a type rejects the view in `reconcile`. A subject's `reconciles` and `undoes` override that.
 */

import { plainOf, textOf } from '../../codec/plain'
import { isPlainObject } from '../../codec/value'
import { InvariantError } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import { facetsOf } from '../../types/facets'
import { newRestored } from '../../types/record-fields'
import { isStruct } from '../../types/shape'
import type { World } from './interpret'
import { type Law, law, type Problems, short } from './law'
import type { Trial } from './trial'
import type { AnyDelta, AnyReplica } from './verbs'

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

export const reconciling: Law = facetLaw(
  'reconcile',
  'After reconciling with the view of another version, a replica has that view, unless the type rejects it.',
  reconcileAttempts,
  'The type rejected every other view, or the subject excluded it.',
)

export const undoing: Law = facetLaw(
  'inverse',
  'Applying the inverse directly after a change restores the previous view, if the type can return to it.',
  undoAttempts,
  'The type cannot return to an earlier view, or the subject excluded it.',
)

function* reconcileAttempts(trial: Trial, { subject }: World): Problems {
  for (const from of trial.shuffled(trial.replicas, 7).slice(0, 3))
    for (const to of trial.replicas.slice(0, 4)) {
      const [now, next] = [plainView(trial, from.value), plainView(trial, to.value)]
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
    const [old, now] = [plainView(trial, before.value), plainView(trial, after.value)]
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
export function inScope(
  { world }: Trial,
  from: AnyReplica,
  work: (scope: AnyScope) => void,
): readonly [AnyReplica, AnyDelta] {
  const type = { ...world.subject.type, edit: (scope: AnyScope) => scope }
  return world.verbs.change(type, from, scope => work(scope as AnyScope))
}

function plainView({ world }: Trial, value: AnyDelta): unknown {
  const view = world.verbs.view(world.subject.type, value)
  return plainOf(world.subject.plain === undefined ? view : world.subject.plain(view as never))
}
