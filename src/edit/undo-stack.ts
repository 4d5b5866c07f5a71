/**
 * Records the local changes of a store's fields as undo steps. Every editor binding includes this file, so it loads
 * the code for containers and for saving lazily.
 */

import { memoByIdentity } from '../core/base/memo'
import { findLastIndex } from '../core/collections/arrays'
import type { StoreField } from '../guarantees/eventual/handle'
import type { DataClass } from '../protocol/base/data-class'
import { shownOf } from '../protocol/kernel/outbox-context'
import { deltaOf, type Replica } from '../replica/replica'
import { noneRestored } from '../replica/restored'
import type { StoreContext } from '../runtime/context'
import { lazy } from '../runtime/lazy'
import { whenLoaded } from '../runtime/needed-code'
import type { LocalField } from '../runtime/plan'
import type { AnyCrdt } from '../types/contract'
import { showsSameWhole } from '../types/looks-same'
import { cross, nextStep } from './undo-revert'
import type { FieldEdit, Recorder, Step, Track, UndoStack } from './undo-state'

const facetsCode = /* @__PURE__ */ lazy('undo in containers', () => import('../types/facets'))
export const undoStorageCode = /* @__PURE__ */ lazy('saving undo steps', () => import('./undo-storage'))

/** Returns the history that covers a field. Creates one for this field alone if there is none. */
export function undoStackOf(field: StoreField): UndoStack {
  return trackOf(field).stack
}

/** Returns true for the result of `undoOf` that covers a field, also inside a framework's reactive proxy. */
export function isHistoryOf(field: StoreField, history: { readonly subscribe: object }): boolean {
  const { owner } = undoStackOf(field)
  return owner !== undefined && owner.handle.subscribe === history.subscribe
}

/** Returns the track of a field. The first call starts to record it. */
export function trackOf({ context, place }: StoreField): Track {
  const recorder = recorderOf(context)
  const known = recorder.tracks.get(place)
  if (known) return known
  const track = addTrack(recorder, place)
  if (!track.facets)
    whenLoaded(context, facetsCode, () => {
      const { facetsOf, showsSame } = facetsCode.get()
      Object.assign(track, { facets: facetsOf(place.type), showsSame })
    })
  whenLoaded(context, undoStorageCode, () => undoStorageCode.get().saveUndo(recorder))
  return track
}

/** Returns the recorder of a store. The first call starts it. */
export const recorderOf: (context: StoreContext) => Recorder = /* @__PURE__ */ memoByIdentity(
  (context: StoreContext) => {
    const recorder: Recorder = { context, tracks: new Map(), editors: new Map(), listeners: new Set(), count: 0 }
    context.onChange = (of, before) => {
      noteChange(recorder, of, shownOf(before, of))
      for (const listener of recorder.listeners) listener(before)
    }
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
    cross: (direction, selection, text) => cross(recorder, stack, direction, selection, text),
    can: direction => !!nextStep(recorder.context, stack[direction]),
  }
  const track: Track = { place, stack, restored: noneRestored(), facets: place.type.facets, showsSame: showsSameWhole }
  recorder.tracks.set(place, track)
  return track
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
    const edit: FieldEdit = { writer: before.id, before: continued?.before ?? snapshot(before), after: snapshot(after) }
    edits.push(edit)
    step.edits.set(track, edits)
    if (!back) clearRedo(track, edit)
  }
}

/** Clears the redo steps after a new edit. Editors keep those of the texts that it has not changed. */
function clearRedo(track: Track, edit: FieldEdit): void {
  const { stack } = track
  // A step may depend on those that were undone after it.
  const ofEditors = stack.redo.slice(findLastIndex(stack.redo, step => !step.text) + 1)
  stack.redo = ofEditors.filter(({ text }) => text?.track !== track || !text.isChangedBy(edit))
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
  stack.lastMs = now
}
