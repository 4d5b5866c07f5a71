/**
 * The contract between `editable` and the binding of one editor.
 */

import type { Json } from '../codec/value'
import type { LocalHandle } from '../guarantees/eventual/handle'
import type { Path } from '../replica/cursors'
import type { AnyCrdt } from '../types/contract'
import type {
  CaretRenderer,
  CaretsHandle,
  CaretUser,
  ShownCaret,
  StableSelection,
  TextSelection,
  UserLabel,
} from './carets'
import type { Changes } from './changes'
import type { TextModel } from './text-model'
import type { UndoHandle } from './undo-of'

/** An eventual or causal field that is a text or a rich text, or holds one at `path`. */
export type TextHandle = Pick<LocalHandle<AnyCrdt>, 'subscribe' | 'why'>

/** The basic options of an editor binding. Every binding accepts the wider {@link EditorOptions}. */
export interface BindingOptions {
  /**
   * The path to a text inside the field, such as `['todo-1', 'title']`. Default: the field itself.
   *
   * A list index selects another row after an insertion, so prefer map keys.
   */
  readonly path?: Path | undefined
  /**
   * A field declared as `weak(carets())`. With it, users see each other's carets. One field serves all editors of a
   * store.
   *
   * A selection moves with its characters. Peers see it while the editor has the focus, until the tab closes. Carets
   * take no room in the layout.
   */
  readonly carets?: CaretsHandle | undefined
  /** The name and color that other users see on this user's caret. */
  readonly user?: CaretUser | undefined
  /**
   * True to display changes and carets, but send nothing. Default: false.
   *
   * The editor is also read-only while the store lacks write permission.
   */
  readonly readOnly?: boolean | undefined
}

/** The options of every editor binding. */
export interface EditorOptions extends Omit<BindingOptions, 'user'> {
  /**
   * The name and color that other users see on this user's caret.
   *
   * Only `name` and `color` are shared, and both are optional. Each is cut to 200 characters.
   */
  readonly user?: UserLabel | null | undefined
  /**
   * Returns the element that marks another user's caret. It is positioned absolutely, relative to the caret.
   *
   * The function receives a peer's `id`, `name` and `color`, and returns a new element. It replaces the line and the
   * label. Return nothing to keep those.
   *
   * @example
   * ```ts
   * import type { EditorOptions } from 'meldkit/edit'
   *
   * const options: EditorOptions = {
   *   renderCaret: ({ name }) => Object.assign(document.createElement('b'), { textContent: name }),
   * }
   * ```
   *
   * @remarks
   * The element never moves the text. Its parent has no width and the height of the text: `bottom: 100%` puts a label
   * above it. Set the name with `textContent`, never as HTML. To react to the mouse, set `pointer-events: auto`.
   *
   * @see docs/editors.md#show-other-users-carets
   */
  readonly renderCaret?: CaretRenderer | undefined
  /**
   * A history from `undoOf` that includes this field. With it, the editor's undo also reverts changes outside its text.
   * Default: undo changes only the text at `path`.
   *
   * @see docs/undo.md#in-an-editor
   */
  readonly undoHistory?: UndoHandle | undefined
}

/** The options that can change while an editor is bound. */
export type LiveOptions = Pick<EditorOptions, 'user' | 'readOnly'>

/**
 * The text that an editor shows, and the conversions between its offsets and the editor's positions, if those differ.
 */
export type Positions<Position> = readonly [
  text: {
    readonly pin: (selection: TextSelection) => StableSelection | undefined
    readonly locate: (selection: StableSelection | undefined) => TextSelection | undefined
  },
  toOffset?: (position: Position) => number,
  toPosition?: (offset: number) => Position,
]

/** The members that every binding has besides undo and redo. `Position` is the editor's own kind of position. */
export interface BindingControls<Position = number> {
  /**
   * Changes `user` or `readOnly`, and keeps the one that you omit. The editor follows in a microtask.
   *
   * @example
   * ```ts
   * import type { EditorBinding } from 'meldkit/edit'
   *
   * function lock(binding: EditorBinding) {
   *   binding.setOptions({ readOnly: true })
   * }
   * ```
   *
   * @see docs/editors.md#options
   */
  readonly setOptions: (options: LiveOptions) => void
  /** Used by `anchorAt` and `rangeOfAnchor`. Returns undefined while no editor displays the text. */
  readonly positions: () => Positions<Position> | undefined
}

/** The object that the `bind…` functions return. */
export interface EditorBinding<Position = number> extends Binding, BindingControls<Position> {}

/** The undo and lifetime controls of an editor binding. */
export interface Binding {
  /**
   * Undoes this user's last step in the editor's text. Returns false if there is none.
   *
   * @example
   * ```ts
   * import type { Binding } from 'meldkit/edit'
   *
   * function connectUndo(button: HTMLElement, binding: Binding) {
   *   button.onclick = () => binding.undo()
   * }
   * ```
   *
   * @remarks
   * Undo does nothing while the editor is read-only, also by its own setting.
   *
   * Undo restores the selection before the step, and redo the one after it. That also holds for `undoOf` and `useUndo`.
   * Quill and Lexical take the focus then.
   *
   * An input or an editor inside the document keeps its own undo keys. Those events do not bubble up to the bound
   * editor or the page.
   */
  readonly undo: () => boolean
  /**
   * Redoes the last undone step. Returns false if there is none.
   *
   * @example
   * ```ts
   * import type { Binding } from 'meldkit/edit'
   *
   * function connectRedo(button: HTMLElement, binding: Binding) {
   *   button.onclick = () => binding.redo()
   * }
   * ```
   */
  readonly redo: () => boolean
  /**
   * Stops syncing and removes the caret. The field keeps its undo history.
   *
   * @example
   * ```ts
   * import type { Binding } from 'meldkit/edit'
   *
   * function unmount(editor: HTMLElement, binding: Binding) {
   *   binding.destroy()
   *   editor.remove()
   * }
   * ```
   */
  readonly destroy: () => void
}

/** An update that a binding must apply to its editor. */
export interface EditorUpdate {
  /** Changes to the editor's current content; empty if only the carets or the permission changed. */
  readonly changes: Changes
  /** The selection after the changes, or undefined if the editor should decide. */
  readonly selection: TextSelection | undefined
  /** The `detail` that was reported with that selection. */
  readonly detail?: Json | undefined
  /** True after an undo or redo in this editor. The editor should then scroll to the selection. */
  readonly isUndo: boolean
  /** The carets of all other users, after the changes. */
  readonly carets: readonly ShownCaret[]
  readonly isReadOnly: boolean
}

/** The callbacks with which {@link editable} updates an editor. */
export interface EditorAdapter {
  /** Applies an update before it returns. Never called from within `editable`, `edit` or `select`. */
  readonly show: (update: EditorUpdate) => void
  /** Called before updates and undo. An editor that reports edits late must report them here. */
  readonly flush?: () => void
  /** Returns true while the editor is in the middle of an update of its own. Updates then wait for a microtask. */
  readonly isBusy?: () => boolean
  /** Returns false while the application has made the editor read-only. Undo and redo then do nothing. */
  readonly isEditable?: () => boolean
  /** Called after each update. Notify listeners that may edit the text here, not in `show`. */
  readonly afterShow?: () => void
  /** The content model. Pass `richModel(…)` for an editor with marks or blocks. Default: plain text. */
  readonly model?: (type: AnyCrdt) => TextModel
}

/**
 * The methods with which a binding reports to the store. All positions refer to the content that the editor displays.
 */
export interface Editable extends Binding {
  /** The content that the editor starts with, as insertions. */
  readonly content: Changes
  /**
   * Reports an edit as one change of the store. An insert lists all its marks. A retain lists the changed marks, with
   * null to remove one.
   *
   * If the field cannot store part of the edit, a later update corrects the editor.
   */
  readonly edit: (changes: Changes, options?: { readonly isUndoable?: boolean }) => void
  /**
   * Reports the selection. Also call it after each edit. Other users see the selection while the editor has the focus.
   */
  readonly select: (selection: TextSelection, hasFocus: boolean) => void
  /** Reports the start or end of an IME composition. During one, edits form one undo step and updates wait. */
  readonly compose: (isComposing: boolean) => void
  /**
   * Reports that the editor now holds unrelated content of `length` UTF-16 units. Edits are ignored until the next
   * update restores the text.
   */
  readonly reset: (length: number) => void
  /** Applies pending updates immediately, instead of in a microtask. */
  readonly pull: () => void
  /** Returns true if there is a step to undo, or to redo. */
  readonly can: (direction: 'undo' | 'redo') => boolean
}

/** The object that {@link editable} returns. */
export interface EditorCore extends Editable, BindingControls {
  /** Reports the selection. Undo returns `detail` with it, so that a binding can restore a selected image or cell. */
  readonly select: (selection: TextSelection, hasFocus: boolean, detail?: Json) => void
  /**
   * Reports the start or end of an IME composition. During one, edits form one undo step and updates wait.
   *
   * `interrupt` is called if this store changes the text meanwhile, as a Send button does. It should commit the word in
   * a later task, and then report the end. Without it, that change waits too, and undo does nothing.
   */
  readonly compose: (isComposing: boolean, interrupt?: () => void) => void
  readonly positions: () => Positions<number>
}
