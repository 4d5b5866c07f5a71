/** Undoes and redoes the steps of a store's history. */

import { contextsDisjoint, emptyContext, joinContexts } from '../clocks/causal-context'
import type { Json } from '../codec/value'
import { findLast } from '../core/collections/arrays'
import type { StoreField } from '../guarantees/eventual/handle'
import { classes, type DataClass } from '../protocol/base/data-class'
import { shownOf } from '../protocol/kernel/outbox-context'
import { type Direction, noteRestored, restoredAs } from '../replica/restored'
import type { StoreContext } from '../runtime/context'
import type { Restored, Scope } from '../types/contract'
import { classState, fieldScope } from './field'
import { revertedPaths, type StablePath, stateAt, structOf } from './undo-parts'
import {
  type Crossed,
  dotsOfEdit,
  type FieldEdit,
  hasEdit,
  type Recorder,
  type Step,
  type Track,
  type UndoStack,
  type UndoText,
} from './undo-state'

/** Returns the newest step whose changes the store still has, unless one of its fields cannot be changed now. */
export function nextStep(context: StoreContext, steps: readonly Step[]): Step | undefined {
  const step = findLast(steps, step =>
    [...step.edits].some(([{ place }, edits]) => edits.some(edit => isRevertible(context, place.of, edit))),
  )
  for (const [{ place, facets }] of step?.edits ?? []) if (!facets || context.rights.problemOf(place.label)) return
  return step
}

/** Returns true if the store has an edit, no part of it was rejected, and undoing it restores no rejected content. */
export function isRevertible(context: StoreContext, of: DataClass, edit: FieldEdit): boolean {
  const { ledger, irreversible } = context.state().outbox[of]
  return (
    hasEdit(shownOf(context.state(), of).seen, edit) &&
    [ledger.voids, irreversible].every(dots => contextsDisjoint(dots, dotsOfEdit(edit)))
  )
}

/** One undo or redo in progress. */
interface Crossing {
  readonly recorder: Recorder
  readonly direction: Direction
  /** The step that will revert it, and the list that this step joins. */
  readonly back: Step
  readonly backSteps: Step[]
  readonly operations: Crossed['operations']
  /** True once a new row has stayed, because it has been edited since. */
  isRowKept: boolean
}

/**
 * Reverts steps until one has a visible effect. Those without are reverted too, since the steps around them build on
 * that. It also stops at a row that stays: the user meant to remove that row, and not to revert an older step.
 */
export function cross(
  recorder: Recorder,
  stack: UndoStack,
  direction: Direction,
  selection?: Json,
  text?: UndoText,
): Crossed | undefined {
  const { context } = recorder
  const steps = stack[direction]
  const backSteps = direction === 'undo' ? stack.redo : stack.undo
  const back: Step = { id: ++recorder.count, edits: new Map(), text }
  const crossing: Crossing = { recorder, direction, back, backSteps, operations: {}, isRowKept: false }
  const stateOf = ({ place }: Track): unknown => classState({ context, place })[place.at]
  const next = (): Step | undefined => (text ? text.nextStep(direction) : nextStep(context, steps))
  stack.lastMs = undefined
  for (let step = next(); step && !crossing.isRowKept; step = next()) {
    const tracks = text ? [text.track] : [...step.edits.keys()]
    const before = tracks.map(stateOf)
    back.selection = step.after?.[0] ?? selection
    back.after = [step.selection]
    try {
      for (const of of classes) revertFields(crossing, step, of, tracks)
    } catch (error) {
      if (context.preview?.report(error)) return undefined
      throw error
    }
    if (step.edits.size === 0 && steps.includes(step)) steps.splice(steps.indexOf(step), 1)
    // Editors can split one step into many.
    backSteps.splice(0, backSteps.length - stack.groupsMax)
    if (tracks.some((track, i) => !track.showsSame(track.place.type, before[i], stateOf(track))))
      return { selection: step.selection, operations: crossing.operations }
  }
  if (backSteps.at(-1) === back && (backSteps.length === 1 || !back.edits.size)) backSteps.pop()
  return undefined
}

/** The effect of an undo on one field's history. It applies only if the change succeeds. */
interface Reverted {
  readonly track: Track
  readonly restored: Track['restored']
  /** False if the step has more to revert in this field. */
  readonly isUsedUp: boolean
}

/** Reverts a step in the eventual or the causal fields among `all`, as one change. */
function revertFields(crossing: Crossing, step: Step, of: DataClass, all: readonly Track[]): void {
  const { recorder, back, backSteps } = crossing
  const { context } = recorder
  const tracks = all.filter(track => track.place.of === of)
  if (tracks.length === 0) return
  const edits = tracks.flatMap(track => revertibleEdits(context, step, track))
  const undoes = edits.reduce((dots, edit) => joinContexts(dots, dotsOfEdit(edit)), emptyContext())
  let results: Reverted[] = []
  function updateHistory(): void {
    for (const { track, restored, isUsedUp } of results.splice(0)) {
      track.restored = restored
      if (isUsedUp) step.edits.delete(track)
    }
  }
  // Runs before any listener, and not at all if the change fails or writes nothing.
  recorder.commit = () => {
    recorder.commit = undefined
    updateHistory()
    if (!backSteps.includes(back)) backSteps.push(back)
    return back
  }
  try {
    const revert = (mutators: object): void => {
      results = tracks.map(track => revertField(crossing, step, track, mutators))
    }
    const operation = context.change(of, revert, undoes)
    if (operation) crossing.operations[of] = operation
    updateHistory()
  } finally {
    recorder.commit = undefined
  }
}

/** Returns the edits of a step in one field, newest first. */
function revertibleEdits(context: StoreContext, step: Step, track: Track): FieldEdit[] {
  return (step.edits.get(track) ?? []).filter(edit => isRevertible(context, track.place.of, edit)).reverse()
}

function revertField(crossing: Crossing, step: Step, track: Track, mutators: object): Reverted {
  const { direction, back, recorder } = crossing
  const field: StoreField = { context: recorder.context, place: track.place }
  let dots = track.restored
  const restored: Restored = {
    find: dot => restoredAs(dots, dot),
    note(from, to, keeps) {
      dots = noteRestored(dots, from, to, direction, keeps)
    },
    onRowKept() {
      crossing.isRowKept = true
    },
  }
  let isUsedUp = true
  if (back.text) isUsedUp = back.text.revert(mutators, step, direction, restored)
  else
    for (const edit of revertibleEdits(recorder.context, step, track))
      revertEdit(field, track, fieldScope(field, mutators), edit, restored, revertedPaths(edit, restored))
  return { track, restored: dots, isUsedUp }
}

/** Reverts an edit, except in the texts at `skipped`. */
export function revertEdit(
  field: StoreField,
  { facets, place }: Track,
  scope: Scope<unknown>,
  edit: FieldEdit,
  restored: Restored,
  skipped: readonly StablePath[],
): void {
  const before = structOf(field, edit.before)
  const after = structOf(field, edit.after)
  const revertedTexts = new Set(skipped.map(path => stateAt(field, after, path)))
  facets?.inverse(scope, before[place.at], after[place.at], { ...restored, revertedTexts })
}
