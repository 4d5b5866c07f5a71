/**
 * Anchors: ranges that follow their text, for comments. These are free functions, so that a page without comments does
 * not ship them.
 */

import { isInitialWriter } from '../clocks/initial-writer'
import { invariant, show } from '../core/base/error'
import { ownerOf } from '../protocol/kernel/outbox-context'
import { type Cursor, indexOf } from '../types/sequences/cursor'
import { eachSpan } from '../types/sequences/span-tree'
import type { BindingControls, Positions, TextHandle } from './adapter'
import type { PositionOptions } from './editing'
import { classState, fieldOf, partAt } from './field'
import { isText, textOf } from './text-model'

/**
 * A range of a text as two stable cursors, in plain JSON. It means the same in every editor and on a server.
 *
 * @see docs/cursors.md
 */
export type Anchor = { readonly from: Cursor; readonly to: Cursor }

/** Consecutive characters that one replica wrote. */
export interface AuthoredText {
  /** The `replica` name of the store that wrote them. Undefined for initial content. */
  readonly author: string | undefined
  readonly text: string
}

/**
 * Returns an anchor for a range in an editor's own positions. Returns undefined while the editor does not display the
 * text.
 *
 * @throws InvariantError `argument` if `binding` is not a binding, or a position is invalid.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { anchorAt, editable } from 'meldkit/edit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(text()) })
 * store.note.change(note => note.insert(0, 'green tea'))
 * const binding = editable(store.note, { show() {} }) // or the binding of any editor
 * anchorAt(binding, 6, 9)?.from.side // => 'before'
 * await store.close()
 * ```
 *
 * @remarks
 * | editor | a position is |
 * |---|---|
 * | textarea, CodeMirror | an offset |
 * | Monaco | an offset, from `model.getOffsetAt` |
 * | ProseMirror, Tiptap | a document position |
 * | Quill | an index |
 * | Lexical | a point `{ key, offset, type }`, such as `selection.anchor` |
 *
 * - **A block without text has an empty anchor.** A rule is an example.
 * - **An extension in several views** converts the positions of the newest one.
 *
 * @see docs/editors/comments.md
 */
export function anchorAt<Position>(
  binding: BindingControls<Position>,
  from: NoInfer<Position>,
  to: NoInfer<Position> = from,
): Anchor | undefined {
  const [text, toOffset] = positionsOf('anchorAt', binding) ?? []
  const offsets = [from, to].map(position => {
    const offset = Object(position).offset ?? position
    invariant(Number.isSafeInteger(offset) && offset >= 0, 'argument', () => {
      return `anchorAt: expected a position of the editor, got ${show(position)}.`
    })
    return toOffset?.(position) ?? offset
  })
  const pinned = text?.pin({ anchor: Math.min(...offsets), head: Math.max(...offsets) })
  return pinned && { from: pinned.anchor, to: pinned.head }
}

/**
 * Returns the range of an anchor in an editor's own positions. Returns undefined if the editor does not display its
 * text yet.
 *
 * The range is empty once all its text is deleted.
 *
 * @throws InvariantError `argument` if `binding` is not a binding.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { anchorAt, editable, rangeOfAnchor } from 'meldkit/edit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(text()) })
 * store.note.change(note => note.insert(0, 'tea'))
 * const binding = editable(store.note, { show() {} }) // or the binding of any editor
 * const anchor = anchorAt(binding, 0, 3)
 * binding.edit([{ insert: 'green ' }])
 * rangeOfAnchor(binding, anchor) // => { from: 6, to: 9 }
 * await store.close()
 * ```
 *
 * @see docs/editors/comments.md
 */
export function rangeOfAnchor<Position>(
  binding: BindingControls<Position>,
  anchor: Anchor | undefined,
): { readonly from: Position; readonly to: Position } | undefined {
  const [text, , toPosition = (offset: number) => offset as Position] = positionsOf('rangeOfAnchor', binding) ?? []
  const start = text?.pin({ anchor: 0, head: 0 })
  const found = anchor && start && text?.locate({ ...start, anchor: anchor.from, head: anchor.to })
  if (!text || !found) return undefined
  const from = displayed(text, found.anchor)
  return { from: toPosition(from), to: toPosition(Math.max(from, displayed(text, found.head))) }
}

/**
 * Returns the text of an anchor, split by the replica that wrote it. Returns undefined if the text has not arrived.
 *
 * @throws InvariantError `argument` if the field has no text at `path`, or the anchor is invalid.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { authorsOf, editing } from 'meldkit/edit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(text()) }, { replica: 'ann' })
 * const note = editing(store.note)
 * note.reconcile('green tea')
 * authorsOf(note, { from: note.cursorAt(6), to: note.cursorAt(9) }) // => [{ author: 'ann', text: 'tea' }]
 * await store.close()
 * ```
 *
 * @remarks
 * `author` is the `replica` name of the store that inserted the characters. All tabs and sessions with one `replica`
 * option are one author. It is undefined for initial content (docs/initial-content.md). Formatting and undo keep the
 * author; pasted text belongs to the user who pasted it.
 *
 * `authorsOf` scans the whole text, so call it only for the comments that you display.
 *
 * @see docs/editors/comments.md#authors
 */
export function authorsOf(
  handle: TextHandle,
  anchor: Anchor,
  { path = [] }: Pick<PositionOptions, 'path'> = {},
): readonly AuthoredText[] | undefined {
  const field = fieldOf('authorsOf', handle)
  const [type, state] = partAt(field, classState(field), path)
  invariant(isText(type), 'argument', () => {
    return `${field.place.label}: authorsOf needs a text, got ${type.tag} at the path ${show(path)}.`
  })
  invariant(!!anchor?.from && !!anchor.to, 'argument', () => `authorsOf: expected an anchor, got ${show(anchor)}.`)
  const sequence = textOf(state)
  const from = indexOf(sequence, anchor.from)
  const to = indexOf(sequence, anchor.to)
  if (from === undefined || to === undefined) return undefined
  const parts: { author: string | undefined; text: string }[] = []
  let at = 0
  eachSpan(sequence.root, ({ run, length, isLive, content }) => {
    if (!isLive) return
    const text = at < to && content?.slice(Math.max(from - at, 0), to - at)
    at += length
    if (!text) return
    const author = isInitialWriter(run.id) ? undefined : ownerOf(run.id)
    const last = parts.at(-1)
    if (last && last.author === author) last.text += text
    else parts.push({ author, text })
  })
  return parts
}

function positionsOf<Position>(call: string, binding: BindingControls<Position>): Positions<Position> | undefined {
  invariant(typeof binding?.positions === 'function', 'argument', () => {
    return (
      `${call}: expected the binding of an editor, such as the result of bindQuill or tiptap, ` +
      `got ${show(binding)}.`
    )
  })
  return binding.positions()
}

/**
 * Converts an offset in the stored text to one in the displayed text. They differ while remote changes are pending, as
 * during an IME composition. Returns the first displayed offset that maps to it or beyond.
 */
function displayed(text: Positions<unknown>[0], offset: number): number {
  const located = (at: number): number => text.locate(text.pin({ anchor: at, head: at }))?.head ?? at
  if (located(offset) === offset && (offset === 0 || located(offset - 1) < offset)) return offset
  let low = 0
  let high = 2 ** 30
  while (low < high) {
    const middle = (low + high) >> 1
    if (located(middle) < offset) low = middle + 1
    else high = middle
  }
  return low
}
