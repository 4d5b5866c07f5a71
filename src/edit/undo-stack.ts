/**
 * Records the local changes of a store's fields, and undoes them. Every editor binding includes this file, so it loads
 * the rest lazily.
 */

import { contextsDisjoint, emptyContext, joinContexts } from '../clocks/causal-context'
import type { Json } from '../codec/value'
import { memoByIdentity } from '../core/base/memo'
import { findLast, withItem } from '../core/collections/arrays'
import type { StoreField } from '../guarantees/eventual/handle'
import { classes, type DataClass } from '../node/node-message'
import { shownOf } from '../node/outbox/context'
import { deltaOf, type Replica } from '../replica/replica'
import { type Direction, noneRestored, noteRestored, restoredAs } from '../replica/restored'
import type { StoreContext } from '../store/context'
import type { LocalField } from '../store/plan'
import { type AnyCrdt, shownState } from '../types/contract'
import { showsSameWhole } from '../types/looks-same'
import { partScope } from '../types/product'
import { classScope, classState } from './field'
import {
  type Crossed,
  dotsOfEdit,
  type FieldEdit,
  hasEdit,
  type Recorder,
  type Snapshot,
  type Step,
  type Track,
  type UndoStack,
} from './undo-state'

/** Returns the history that covers a field. Creates one for this field alone if there is none. */
export function undoStackOf({ context, place }: StoreField): UndoStack {
  const recorder = recorderOf(context)
  const known = recorder.tracks.get(place)
  if (known) return known.stack
  const track = addTrack(recorder, place)
  if (!track.facets)
    import('../types/facets')
      .then(({ facetsOf, showsSame }) => Object.assign(track, { facets: facetsOf(place.type), showsSame }))
      .catch(context.onError)
  import('./undo-storage').then(code => code.saveUndo(recorder)).catch(context.onError)
  return track.stack
}

/** Returns the recorder of a store. The first call starts it. */
export const recorderOf: (context: StoreContext) => Recorder = /* @__PURE__ */ memoByIdentity(
  (context: StoreContext) => {
    const recorder: Recorder = { context, tracks: new Map(), editors: new Map(), count: 0 }
    context.onChange = (of, before) => noteChange(recorder, of, shownOf(before, of))
    return recorder
  },
)

/** Starts to record a field, in a history of its own. */
export function addTrack(recorder: Recorder, place: LocalField): Track {
  const stack: UndoStack = {
    undo: [],
    redo: [],
    groupMs: 500,
    groupsMax: 100,
    persist: true,
    options: {},
    record(options, change) {
      const outer = stack.options
      stack.options = {
        ...options,
        isUndoable: outer.isUndoable !== false && options.isUndoable,
        joins: outer.joins || options.joins,
      }
      try {
        return change()
      } finally {
        stack.options = outer
      }
    },
    cross: (direction, selection) => cross(recorder, stack, direction, selection),
    can: direction => !!nextStep(recorder.context, stack[direction]),
  }
  const track: Track = { place, stack, restored: noneRestored(), facets: place.type.facets, showsSame: showsSameWhole }
  recorder.tracks.set(place, track)
  return track
}

/** Returns the newest step whose changes the store still has, unless one of its fields cannot be changed now. */
export function nextStep(context: StoreContext, steps: readonly Step[]): Step | undefined {
  const step = findLast(steps, step =>
    [...step.edits].some(([{ place }, edits]) => edits.some(edit => isRevertible(context, place.of, edit))),
  )
  for (const [{ place, facets }] of step?.edits ?? []) if (!facets || context.rights.problemOf(place.label)) return
  return step
}

/** Returns true if the store has an edit, no part of it was rejected, and undoing it restores no rejected content. */
function isRevertible(context: StoreContext, of: DataClass, edit: FieldEdit): boolean {
  const { ledger, irreversible } = context.state().outbox[of]
  return (
    hasEdit(shownOf(context.state(), of).seen, edit) &&
    [ledger.voids, irreversible].every(dots => contextsDisjoint(dots, dotsOfEdit(edit)))
  )
}

function noteChange(recorder: Recorder, of: DataClass, before: Replica<AnyCrdt>): void {
  const after = shownOf(recorder.context.state(), of)
  const { ledger } = recorder.context.state().outbox[of]
  const back = recorder.commit?.()
  const joined: UndoStack[] = []
  for (const track of recorder.tracks.values()) {
    const { stack } = track
    const { at } = track.place
    if (track.place.of !== of || before.state[at] === after.state[at]) continue
    if (!back && !joined.includes(stack)) {
      if (stack.options.isUndoable === false) continue
      openStep(recorder, stack)
      joined.push(stack)
    }
    const step = back ?? (stack.undo.at(-1) as Step)
    const edits = step.edits.get(track) ?? []
    const last = edits.at(-1)
    const snapshot = (replica: Replica<AnyCrdt>) => ({ ...deltaOf(replica), state: replica.state[at], ledger })
    const continued = last?.writer === before.id && last.after.state === before.state[at] ? edits.pop() : undefined
    edits.push({ writer: before.id, before: continued?.before ?? snapshot(before), after: snapshot(after) })
    step.edits.set(track, edits)
  }
}

/** A step ends after this many interruptions by remote changes, which bounds its memory. */
const editsMax = 256

/** Starts a step, unless the next change joins the newest one. */
function openStep(recorder: Recorder, stack: UndoStack): void {
  const { undo, lastMs, options } = stack
  const now = recorder.context.clock.monotonicMs()
  const last = undo.at(-1)
  const joins =
    last &&
    lastMs !== undefined &&
    (options.joins || (now - lastMs < stack.groupMs && [...last.edits.values()].every(all => all.length < editsMax)))
  if (!joins) undo.push({ id: ++recorder.count, selection: options.selection, edits: new Map() })
  ;(undo.at(-1) as Step).after = options.after
  undo.splice(0, undo.length - stack.groupsMax)
  stack.redo = []
  stack.lastMs = now
}

/** Steps without visible effect are reverted too, since the steps around them build on that. */
function cross(recorder: Recorder, stack: UndoStack, direction: Direction, selection?: Json): Crossed | undefined {
  const { context } = recorder
  const others = direction === 'undo' ? stack.redo : stack.undo
  const steps = stack[direction]
  const back: Step = { id: ++recorder.count, edits: new Map() }
  const operations: Crossed['operations'] = {}
  const stateOf = ({ place }: Track): unknown => classState({ context, place })[place.at]
  stack.lastMs = undefined
  for (let step = nextStep(context, steps); step; step = nextStep(context, steps)) {
    const { edits } = step
    const tracks = [...edits.keys()]
    const before = tracks.map(stateOf)
    back.selection = step.after?.[0] ?? selection
    back.after = [step.selection]
    for (const of of classes) {
      const restored = new Map(tracks.filter(track => track.place.of === of).map(track => [track, track.restored]))
      if (!restored.size) continue
      // Runs before any listener, and not at all if the change fails.
      recorder.commit = () => {
        recorder.commit = undefined
        for (const [track, dots] of restored) {
          track.restored = dots
          edits.delete(track)
        }
        if (!others.includes(back)) others.push(back)
        return back
      }
      try {
        const undoes = [...restored.keys()]
          .flatMap(track => edits.get(track) ?? [])
          .reduce(
            (all, edit) => (isRevertible(context, of, edit) ? joinContexts(all, dotsOfEdit(edit)) : all),
            emptyContext(),
          )
        const operation = context.change(of, edit => revert(context, edit, edits, restored, direction), undoes)
        if (operation) operations[of] = operation
      } catch (error) {
        if (context.preview?.report(error)) return
        throw error
      } finally {
        recorder.commit = undefined
      }
    }
    if (steps.includes(step)) steps.splice(steps.indexOf(step), 1)
    if (tracks.some((track, i) => !track.showsSame(track.place.type, before[i], stateOf(track))))
      return { selection: step.selection, operations }
  }
  if (others.at(-1) === back && (others.length === 1 || !back.edits.size)) others.pop()
  return undefined
}

/** Reverts the edits of the fields in `restored`, and records there the new ids of the writes that it restores. */
function revert(
  context: StoreContext,
  mutators: object,
  edits: Step['edits'],
  restored: Map<Track, Track['restored']>,
  direction: Direction,
): void {
  for (let [track, dots] of restored) {
    const { of, at } = track.place
    const type = context.plan[of]
    const scope = partScope(classScope(mutators), type.bottom, at)
    const shown = ({ state }: Snapshot) => shownState(type, withItem(type.bottom, at, state))[at]
    for (const edit of [...(edits.get(track) ?? [])].reverse())
      if (isRevertible(context, of, edit))
        track.facets?.inverse(scope, shown(edit.before), shown(edit.after), {
          find: dot => restoredAs(dots, dot),
          note(from, to, keeps) {
            dots = noteRestored(dots, from, to, direction, keeps)
          },
        })
    restored.set(track, dots)
  }
}
