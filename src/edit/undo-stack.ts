/**
 * Records the local changes of a store's fields, and undoes them.
 */

import type { Json } from '../core/codec/value'
import type { StoreField } from '../guarantees/eventual/handle'
import { type Direction, noneRestored, noteRestored, restoredAs } from '../replica/restored'
import type { StoreContext } from '../store/context'
import type { LocalField } from '../store/plan'
import { shownState } from '../types/contract'
import { partScope } from '../types/product'
import type { StructState } from '../types/struct'
import { classScope, classState } from './field'

/** How a change is recorded. */
export interface StepOptions {
  readonly isUndoable?: boolean | undefined
  /** The change joins the newest step, however old that is. */
  readonly joins?: boolean | undefined
  /** A step keeps the selection of its first change. */
  readonly selection?: Json | undefined
}

/** An undo history, as an editor uses it. */
export interface UndoStack {
  /** Runs `change`, and records it with these options. */
  record(options: StepOptions, change: () => void): void
  /** Returns the selection kept with the step, or undefined if there is nothing to do. Keeps `selection` for the way back. */
  cross(direction: Direction, selection?: Json): { readonly selection: Json | undefined } | undefined
  can(direction: Direction): boolean
}

interface Step {
  readonly edits: [before: unknown, after: unknown][]
  readonly selection: Json | undefined
}

const stacks = /* @__PURE__ */ new WeakMap<StoreContext, Map<LocalField, UndoStack>>()

/** Returns the history that covers a field. Creates one for this field alone if there is none. */
export function undoStackOf(field: StoreField): UndoStack {
  const byField = stacks.get(field.context) ?? new Map<LocalField, UndoStack>()
  const stack = byField.get(field.place) ?? newStack(field)
  stacks.set(field.context, byField.set(field.place, stack))
  return stack
}

function newStack(field: StoreField): UndoStack {
  const { context, place } = field
  const { of, at, type } = place
  const steps: Record<Direction, Step[]> = { undo: [], redo: [] }
  const { onChange } = context
  let { facets } = type
  let options: StepOptions = {}
  let lastMs: number | undefined
  let dots = noneRestored()
  if (!facets) void import('../types/facets').then(table => (facets = table.facetsOf(type)))
  context.onChange = (state, operation) => {
    onChange?.(state, operation)
    const [before, after] = [
      shownState(context.plan[of], state[of].sync.replica.state as StructState)[at],
      classState(field)[at],
    ]
    if (before === after || options.isUndoable === false) return
    const now = context.clock.monotonicMs()
    if (lastMs === undefined || !(options.joins || now - lastMs < 500))
      steps.undo = [...steps.undo.slice(-99), { edits: [], selection: options.selection }]
    const { edits } = steps.undo.at(-1) as Step
    if (edits[0] && edits[0][1] === before) edits[0][1] = after
    else edits.unshift([before, after])
    steps.redo = []
    lastMs = now
  }
  function record(given: StepOptions, change: () => void): void {
    const outer = options
    options = given
    try {
      change()
    } finally {
      options = outer
    }
  }
  return {
    record,
    can: direction => steps[direction].length > 0,
    cross(direction, selection) {
      const before = classState(field)[at]
      lastMs = undefined
      while (facets && steps[direction].length > 0) {
        const step = steps[direction].pop() as Step
        record({ isUndoable: false }, () =>
          context.change(of, (edit: object) => {
            for (const states of step.edits)
              facets?.inverse(partScope(classScope(edit), context.plan[of].bottom, at), ...states, {
                find: dot => restoredAs(dots, dot),
                note(from, to, keeps) {
                  dots = noteRestored(dots, from, to, direction, keeps)
                },
              })
          }),
        )
        const after = classState(field)[at]
        if (type.view(before) === type.view(after)) continue
        steps[direction === 'undo' ? 'redo' : 'undo'].push({ edits: [[before, after]], selection })
        return step
      }
      return undefined
    },
  }
}
