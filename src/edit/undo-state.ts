/** The internal, mutable state of a store's undo histories. */

import { type CausalContext, hasSeen, highestOf, rangeContext } from '../clocks/causal-context'
import type { ReplicaId } from '../clocks/replica-id'
import type { Json } from '../codec/value'
import type { OperationId } from '../core/base/outcome'
import type { Ledger } from '../protocol/base/ledger'
import type { NodeState } from '../protocol/state/node-state'
import type { Delta } from '../replica/replica'
import type { Direction, RestoredDots } from '../replica/restored'
import type { StoreContext } from '../runtime/context'
import type { LocalField } from '../runtime/plan'
import type { AnyCrdt, Facets, Restored } from '../types/contract'

/** How a change is recorded. */
export interface StepOptions {
  readonly isUndoable?: boolean | undefined
  /** The change joins the newest step, however old that is. */
  readonly joins?: boolean | undefined
  /** A step keeps the selection of its first change. */
  readonly selection?: Json | undefined
  readonly after?: Step['after']
}

/** A version of the store's `eventual` or `causal` data, with the state of one field only. */
export type Snapshot = Delta<AnyCrdt> & {
  /**
   * The server's record of rejected changes at that time; not saved. After a rejection, the same change ids may have
   * other content.
   */
  readonly ledger?: Ledger | undefined
}

/** Consecutive local changes of one field. */
export interface FieldEdit {
  readonly writer: ReplicaId
  readonly before: Snapshot
  readonly after: Snapshot
}

/** The edits that one undo or redo reverts. */
export interface Step {
  /** Ascends over all steps of a store. */
  id: number
  selection?: Json | undefined
  /** Holds the selection after its last change, once the editor has reported that. It is not saved. */
  after?: readonly (Json | undefined)[] | undefined
  /** Oldest first. */
  readonly edits: Map<Track, FieldEdit[]>
  /** Set if an editor's undo or redo made the step, which then changes only that text. It is not saved. */
  readonly text?: UndoText | undefined
}

/** The text to which an editor limits an undo or redo. */
export interface UndoText {
  readonly track: Track
  isChangedBy(edit: FieldEdit): boolean
  /** Returns the newest step that has something to revert in this text. */
  nextStep(direction: Direction): Step | undefined
  /** Reverts a step in this text. Returns true if the step has nothing left to revert in the field. */
  revert(mutators: object, step: Step, direction: Direction, restored: Restored): boolean
}

/** The steps that can be undone and redone. The next one is the last. */
export type Steps = Record<Direction, Step[]>

/** An undo history. */
export interface UndoStack extends Steps {
  groupMs: number
  groupsMax: number
  persist: boolean
  /** The result of `undoOf`, and the fields that it was given. */
  owner?: { readonly handle: { readonly subscribe: object }; readonly names: readonly string[] }
  /** The options of the changes that are being made. */
  options: StepOptions
  /** When the newest step last grew; undefined once it has ended. */
  lastMs?: number | undefined
  /** Runs `change`, and records it with these options. */
  record<Result>(options: StepOptions, change: () => Result): Result
  /**
   * Undoes or redoes a step, and returns its selection. `selection` is the fallback for the inverse step. Returns
   * undefined if nothing visible changed. With `text`, it changes only that text.
   */
  cross(direction: Direction, selection?: Json, text?: UndoText): Crossed | undefined
  can(direction: Direction): boolean
}

/** The result of an undo or redo. */
export interface Crossed {
  /** The selection that was kept with the step. */
  readonly selection: Json | undefined
  /** The last operation on `eventual` data and on `causal` data. */
  readonly operations: Record<string, OperationId>
}

/** A field whose changes are recorded. */
export interface Track {
  readonly place: LocalField
  stack: UndoStack
  restored: RestoredDots
  /** True after `clear`. Saved steps that are found later are dropped too. */
  isCleared?: boolean
  /** The type's lazily loaded functions, including `inverse`, which undoes a change. Undefined while they load. */
  facets: Facets<unknown> | undefined
  /**
   * Returns true if two states have the same visible value. A faster version for containers is loaded together with
   * `facets`.
   */
  showsSame: (type: AnyCrdt, a: unknown, b: unknown) => boolean
}

/** All histories of a store. */
export interface Recorder {
  readonly context: StoreContext
  readonly tracks: Map<LocalField, Track>
  /**
   * For each text (by name) and each carets field: the undo function of the editor that used it last. That function
   * also restores the editor's selection.
   */
  readonly editors: Map<unknown, (direction: Direction) => Crossed | undefined>
  /** Called after each local change, with the state before it. An editor listens until it is destroyed. */
  readonly listeners: Set<(before: NodeState) => void>
  /** The highest number of any step or stored record. */
  count: number
  /** Set during an undo or redo: commits it, and returns the step that reverts it. */
  commit?: (() => Step) | undefined
  /** Loads the saved steps of newly recorded fields, and writes the unsaved steps. Set by `undo-storage.ts`. */
  save?: () => void
}

/**
 * Returns true if a version has the last change of an edit. A replica loses it if it is rejected, or if its writer is
 * retired.
 */
export function hasEdit(seen: CausalContext, { writer, after }: FieldEdit): boolean {
  return hasSeen(seen, writer, highestOf(after.seen, writer))
}

/** Returns the dots (change ids) of an edit. */
export function dotsOfEdit({ writer, before, after }: FieldEdit): CausalContext {
  const from = highestOf(before.seen, writer) + 1
  const to = highestOf(after.seen, writer)
  return rangeContext(writer, Math.min(from, to), to)
}

/** Adds steps to a history, in the order in which they were made. Parts of one step become one again. */
export function addSteps(stack: UndoStack, steps: Steps): void {
  for (const direction of ['undo', 'redo'] as const) {
    const byId = new Map(stack[direction].map(step => [step.id, step]))
    for (const step of steps[direction]) {
      const known = byId.get(step.id)
      if (known === undefined) byId.set(step.id, step)
      else for (const [track, edits] of step.edits) known.edits.set(track, edits)
    }
    stack[direction] = [...byId.values()].sort((a, b) => a.id - b.id)
  }
}
