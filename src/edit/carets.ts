/**
 * The carets of other users. Like awareness in Yjs, they are temporary (`weak`) data, so each disappears with its tab.
 */

import { hashKey } from '../core/collections/key'
import type { WeakHandle } from '../guarantees/weak/handle'
import { type Presence, presence } from '../types/presence'
import type { Cursor } from '../types/sequences/cursor'

/** A selection in UTF-16 units. `head` is the end that moves. */
export interface TextSelection {
  readonly anchor: number
  readonly head: number
}

/** A selection that moves with its characters. `text` identifies the field and path. */
export type StableSelection = { readonly text: string; readonly anchor: Cursor; readonly head: Cursor }

/** The label of a caret. `color` is a CSS color, such as `#b42318`. Default: a color chosen for each store. */
export type CaretUser = { readonly name?: string; readonly color?: string }

/** A user's name and color. Either may be missing, null or undefined. Other properties are not shared. */
export type UserLabel = { readonly name?: string | null | undefined; readonly color?: string | null | undefined }

/** Returns the DOM element that marks a caret, or nothing for the default one. */
export type CaretRenderer = (caret: ShownCaret) => { readonly style: { position: string } } | null | undefined

/** The selection and label that a store publishes for its focused editor. */
export type Caret = StableSelection & CaretUser

/** The caret of another user, ready to draw. `name` is untrusted text; `color` is safe in a style. */
export interface ShownCaret extends TextSelection, Required<CaretUser> {
  /** The name of the user's store. */
  readonly id: string
}

/** A field declared as `weak(carets())`. */
export type CaretsHandle = WeakHandle<Presence<Caret>>

/**
 * Creates the type of a weak field that shares the carets of all editors in a store. Pass the field as a binding's
 * `carets` option.
 *
 * @example
 * ```ts
 * import { causal, text, weak } from 'meldkit'
 * import { carets } from 'meldkit/edit'
 *
 * const schema = { note: causal(text()), carets: weak(carets()) }
 * schema.carets.guarantee // => 'weak'
 * ```
 *
 * @see docs/editors.md#options
 */
export function carets(): Presence<Caret> {
  return presence<Caret>()
}

/**
 * Returns a function that reads the remote carets. `locate` returns undefined for a selection outside of the shown
 * text.
 */
export function caretReader(
  handle: CaretsHandle | undefined,
  text: string,
  locate: (selection: StableSelection | undefined) => TextSelection | undefined,
): (self: string) => readonly ShownCaret[] {
  let located = new Map<string, Caret>()
  return self => {
    const before = located
    located = new Map()
    return [...(handle?.value ?? [])].flatMap(([id, latest]) => {
      if (id === self || latest?.text !== text) return []
      // A caret may arrive before its text.
      for (const caret of [latest, before.get(id)]) {
        const found = locate(caret)
        if (!caret || !found) continue
        located.set(id, caret)
        const { name, color } = caret
        const isColor = typeof color === 'string' && /^(#?\w+|(rgb|hsl|oklab|oklch|var)a?\([\w\s.,%/-]+\))$/.test(color)
        return {
          ...found,
          id,
          name: typeof name === 'string' ? name : '',
          color: isColor ? color : `hsl(${(hashKey(id, 0) >>> 0) % 360} 70% 35%)`,
        }
      }
      return []
    })
  }
}
