/**
 * The contract between `editable` and the binding of one editor.
 */

import type { LocalHandle } from '../guarantees/eventual/handle'
import type { Path } from '../replica/places'
import type { AnyCrdt } from '../types/contract'
import type { CaretsHandle, CaretUser, ShownCaret, TextSelection } from './carets'
import type { Changes } from './changes'
import type { TextModel } from './text-model'

/** An eventual or causal field that is a text or a rich text, or holds one at `path`. */
export type TextHandle = Pick<LocalHandle<AnyCrdt>, 'subscribe' | 'why'>

/** The options of every editor binding. */
export interface BindingOptions {
  /** Leads to a text inside the field, such as `['todo-1', 'title']`. */
  readonly path?: Path | undefined
  /** A field declared as `weak(carets())`. With it, users see each other's carets. */
  readonly carets?: CaretsHandle | undefined
  /** The label of this user's caret. */
  readonly user?: CaretUser | undefined
  /** Makes the editor read-only. It also is while the server lets this store only read the field. */
  readonly readOnly?: boolean | undefined
}

/** What every editor binding returns. */
export interface Binding {
  /** Undoes this user's last step. Returns false if there is none. */
  readonly undo: () => boolean
  /** Redoes the last undone step. Returns false if there is none. */
  readonly redo: () => boolean
  /** Stops syncing and removes the caret. The undo history stays with the field. */
  readonly destroy: () => void
}

/** What an editor has to show. */
export interface EditorUpdate {
  /** Changes to the editor's current content; empty if only the carets or the permission changed. */
  readonly changes: Changes
  /** The selection after the changes; undefined to leave it to the editor. */
  readonly selection: TextSelection | undefined
  /** True after an undo or redo in this editor: scroll to the selection. */
  readonly isUndo: boolean
  /** All carets of others, after the changes. */
  readonly carets: readonly ShownCaret[]
  readonly isReadOnly: boolean
}

/** The side of an editor. */
export interface EditorAdapter {
  /** Applies an update before it returns. Never called from within `editable`, `edit` or `select`. */
  readonly show: (update: EditorUpdate) => void
  /** Called before updates and undo, for editors that report edits late: report them now. */
  readonly flush?: () => void
  /** Returns true while the editor is in the middle of an update of its own. Updates then wait for a microtask. */
  readonly isBusy?: () => boolean
  /** Called whenever the editor is up to date again. Notify listeners that may edit here, not in `show`. */
  readonly afterShow?: () => void
  /** `richModel(…)` for an editor with marks or blocks. Plain text if left out. */
  readonly model?: (type: AnyCrdt) => TextModel
}

/** The side of the store. All positions are those of the content that the editor shows. */
export interface Editable extends Binding {
  /** The content that the editor starts with, as insertions. */
  readonly content: Changes
  /**
   * Reports an edit, as one change of the store. An insertion has all its marks; a retain has those that change, with null to remove one.
   * What the field cannot hold is corrected by a later update.
   */
  readonly edit: (changes: Changes, options?: { readonly isUndoable?: boolean }) => void
  /** Reports the selection, also after each edit. Others see it while the editor has the focus. */
  readonly select: (selection: TextSelection, hasFocus: boolean) => void
  /** Reports the start and end of a composition. Meanwhile edits are sent as one undo step, and updates wait. */
  readonly compose: (isComposing: boolean) => void
  /** Reports that the editor holds `length` units of other content. The next update replaces them; edits until then are ignored. */
  readonly reset: (length: number) => void
  /** Shows what is waiting now, instead of in a microtask. */
  readonly pull: () => void
  /** Returns true if there is a step to undo, or to redo. */
  readonly can: (direction: 'undo' | 'redo') => boolean
}
