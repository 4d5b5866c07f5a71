/**
 * Editing on a store: undo, versions, cursors, drafts, and the core of the editor bindings.
 *
 * @packageDocumentation
 */

export type { RichChange } from '../types/sequences/rich-text/rich-changes'
export type {
  Binding,
  BindingControls,
  BindingOptions,
  Editable,
  EditorAdapter,
  EditorBinding,
  EditorCore,
  EditorOptions,
  EditorUpdate,
  LiveOptions,
  Positions,
  TextHandle,
} from './adapter'
export { type Anchor, type AuthoredText, anchorAt, authorsOf, rangeOfAnchor } from './anchors'
export {
  type Caret,
  type CaretRenderer,
  type CaretsHandle,
  type CaretUser,
  carets,
  type ShownCaret,
  type StableSelection,
  type TextSelection,
  type UserLabel,
} from './carets'
export type { Changes } from './changes'
export type { Difference } from './differences'
export { editable } from './editable'
export { type EditingHandle, editing, type PositionOptions } from './editing'
export type { FieldVersion } from './field-version'
export { richModel } from './rich-model'
export type { TextModel } from './text-model'
export { type UndoHandle, type UndoOptions, type UndoResult, type UndoValue, undoOf } from './undo-of'
