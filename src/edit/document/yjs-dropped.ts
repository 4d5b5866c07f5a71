/** Tracks positions in a Yjs document, and reports the content that an import cannot keep. */

import { invariant, pathText } from '../../core/base/error'
import type { Counter } from './limits'

/**
 * Content of a Yjs document that `importYjs` leaves out or replaces.
 *
 * @remarks
 * These kinds are left out or replaced, with or without `onDropped`:
 *
 * - `undefined`, `function`, `symbol`: such a value is left out, at any depth.
 * - `nan`: `NaN` or an invalid date becomes `null`.
 * - `bigint`: a safe integer becomes a number.
 * - `class`: a `Set` or another class instance becomes a plain object of its own properties.
 * - `attribute`: an attribute of a whole text or document is left out, and so is the second key of an embed.
 * - `mark`: a mark is left out if it is named `block` or `embed`, or like a property of all objects.
 * - `format`: a Quill line of several kinds, such as heading and list, keeps the last kind, as in Quill.
 * - `custom-format`: a custom line format of Quill becomes a block attribute. Quill shows attributors, but not blots.
 * - `table-layout`: spans are adjusted in a very sparse table, or if columns have no cell. All text stays.
 *
 * These kinds make the import throw, unless you pass `onDropped`:
 *
 * - `infinity`: an infinite number becomes `null`.
 * - `bigint`: a larger integer becomes a string of its digits.
 * - `subdocument`: a nested `Y.Doc` is left out. Import it into its own store.
 * - `node`: a `Y.XmlHook` or another unknown node is left out.
 * - `embed`: an embed in a fragment, or one without a type, is left out.
 *
 * An array item that is left out keeps its position. It becomes `null`, or an empty row in a list of a replicated type.
 * Bytes and `null` attributes are kept, and `-0` becomes `0`.
 */
export interface YjsDropped {
  /** The kind of content, such as `'undefined'` or `'subdocument'`. */
  readonly kind: string
  /** The name of the top-level Yjs type, followed by keys, indices, offsets in a text and names of attributes. */
  readonly path: readonly (string | number)[]
}

/** A position in a Yjs document. It links to its parent, so that a step costs the same at any depth. */
export interface YjsPosition {
  readonly parent?: YjsPosition
  readonly step: string | number
  readonly depth: number
  /** The name of the field that is imported into. */
  readonly label: string
  readonly report: ((dropped: YjsDropped) => void) | undefined
  /** Refuses too many lines before they are made, since each takes only one byte of input. */
  readonly countLineFeeds: Counter
}

export function inside(parent: YjsPosition, step: string | number): YjsPosition {
  return { ...parent, parent, step, depth: parent.depth + 1 }
}

export function pathOf(position: YjsPosition): YjsDropped['path'] {
  const path: (string | number)[] = []
  for (let at: YjsPosition | undefined = position; at; at = at.parent) path.push(at.step)
  return path.reverse()
}

/** Names the field and path in errors. */
export function nameAt(at: YjsPosition): string {
  return pathText([at.label, ...pathOf(at).slice(1)])
}

/** Reports content that the import can do without. */
export function drop(at: YjsPosition, kind: string): undefined {
  at.report?.({ kind, path: pathOf(at) })
}

/** Reports data that must not be lost unnoticed. Throws if the caller has no listener. */
export function dropOrThrow(at: YjsPosition, kind: string, what: string): undefined {
  invariant(at.report !== undefined, 'value', () => {
    return `${nameAt(at)}: cannot import ${what}. Remove it, or pass the option onDropped to import the rest.`
  })
  drop(at, kind)
}
