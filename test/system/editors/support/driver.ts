// The interface between an editor and the shared tests. drivers/<name>.ts exports `driver`, which runs in the page and
// may import style sheets.

import type { EditorBinding, EditorOptions, TextHandle, TextSelection } from 'meldkit/edit'
import type { LexicalPoint } from 'meldkit/editor/lexical'

/** Seeded choices. */
export interface Dice {
  /** Returns a whole number from 0 to below `count`. */
  below(count: number): number
  pick<T>(items: readonly T[]): T
  /** Returns a short text without line breaks, at times with emoji, combining marks or right-to-left letters. */
  word(): string
}

/** Positions are offsets in `text()`. The shared tests use them only in documents of plain paragraphs. */
export interface DrivenEditor {
  /** Returns the text, with `\n` between blocks and none after the last. */
  text(): string
  /** Returns all that two editors must agree on, as JSON. The text if left out. */
  content?(): unknown
  /** Focuses the editor and sets its selection. */
  select(anchor: number, head: number): void
  selection(): TextSelection
  /** Types one line of text at the selection through the editor's API, before it returns. */
  insert(text: string): void
  /** Runs one random command of the editor. */
  fuzz(dice: Dice): void
  /** Undefined for an unbound editor. */
  readonly binding: Omit<EditorBinding | EditorBinding<LexicalPoint>, 'destroy'> | undefined
  /** Returns the editor's own position for an offset. The offset itself if left out. */
  position?(offset: number): unknown
  /** Uses the editor's own setting, as an application would. */
  setEditable(isEditable: boolean): void
  /** Only for an editor that the browser's Edit menu cannot reach: runs the command of its own menu. */
  menu?(command: 'undo' | 'redo'): void
  /** Ends the binding, and leaves the editor on the page if the editor allows that. */
  unbind?(): void
  /** Ends the editor and its binding, also after `unbind`. */
  destroy(): void
}

/** Creates an editor in `parent`. For benchmarks, `source` is a string: the editor holds that text and is not bound. */
export type Driver = (parent: HTMLElement, source: TextHandle | string, options: EditorOptions) => DrivenEditor
