/**
 * Keeps the content of a Quill editor equal to the lines of a text. An index in Quill equals the offset in those lines.
 */

import type Quill from 'quill'
import type { Delta, Op, Parchment } from 'quill'
import { isWellFormed } from '../../clocks/replica-id'
import { valuesEqual } from '../../codec/value'
import { objectUnit, sharedDepth } from '../blocks'
import { changedLines, type Line, lineOf, lineStart, sliced } from '../blocks-lines'
import { differingRange } from '../blocks-match'
import { isInlineChange, type LineRange, mirror } from '../blocks-mirror'
import { type Changes, newLength, oldLength, total } from '../changes'
import { lineFormats, type QuillFormats } from './quill-formats'

type LineBlot = Parchment.Blot & { delta(): Delta }
type Shown = Line & { readonly key: LineBlot; readonly ops: readonly Op[] }

/** The content of one editor. */
export interface QuillDocument {
  /**
   * Applies changes without any event, and returns them as a delta. Without changes, it redraws edited blocks as other
   * users see them.
   */
  readonly show: (changes?: Changes) => Delta | undefined
  /** Returns a truthy value if there are edits to fetch. */
  readonly edited: () => unknown
  /** Returns the edits since the last call. `caret` is the position at which they ended. */
  readonly edits: (caret?: number) => Changes
  /** Returns the edit of a composition around a node, which Quill reads only once the word is finished. */
  readonly composed: (node: Node) => Changes
}

/** Quill compares and patches in quadratic time, so larger changes replace the whole content. */
const patchMax = 2000

/** Quill searches all lines for each one that it patches. */
const patchedLinesMax = 200

/** The first `show` replaces what the editor holds. */
export function quillDocument(quill: Quill, formats: QuillFormats): QuillDocument {
  const { editor, scroll } = quill
  const library = quill.constructor as typeof Quill
  const Delta = library.import('delta')
  const lines = mirror<Shown>()
  const { stored, shown } = lines
  /** Quill replaces this object with every change. */
  let known: Delta | undefined

  const deltaOf = (ops: readonly Op[]): Delta =>
    ops.reduce((delta, op) => delta.insert(op.insert ?? '', op.attributes), new Delta())

  /** Reads what the editor has in place of a range. */
  function read([from, to]: LineRange, blots: readonly LineBlot[] = scroll.lines()): Shown[] {
    let before = shown[from - 1]
    return blots.slice(from, to + blots.length - shown.length).map(key => {
      const { ops } = key.delta()
      before = { ...formats.read(ops, before), key, ops }
      return before
    })
  }

  function rendered(wanted: readonly Line[], keptRow?: unknown): Delta {
    let rows = 0
    return deltaOf(
      wanted.flatMap((line, i) => {
        const { parents = [] } = line.block
        const depth = parents.findIndex(({ type }) => type === 'tableRow')
        if (depth < 0) rows = 0
        else if (sharedDepth(wanted[i - 1]?.block.parents ?? [], line.block) <= depth) rows++
        return formats.opsOf(line, String(keptRow ?? parents[depth]?.id ?? rows))
      }),
    )
  }

  function replaceAll(wanted: readonly Line[]): Delta {
    const length = scroll.length()
    editor.deleteText(0, length)
    editor.insertContents(0, rendered(wanted))
    editor.deleteText(scroll.length() - 1, 1)
    lines.replace([0, shown.length], wanted, read([0, shown.length]))
    return editor.delta.slice().delete(length)
  }

  /** Applies changed inline formats directly to their lines, which saves Quill the search. */
  function restyle(from: number, changed: readonly Line[]): Delta {
    scroll.batchStart()
    changed.forEach((line, i) => {
      if (line === stored[from + i]) return
      const { key, ops } = shown[from + i] as Shown
      let at = 0
      for (const { retain, attributes } of deltaOf(ops).diff(rendered([line])).ops) {
        if (typeof retain !== 'number' || at >= line.text.length) break
        for (const name in attributes) key.formatAt(at, retain, name, attributes[name])
        at += retain
      }
    })
    scroll.batchEnd()
    scroll.optimize()
    return editor.update(null)
  }

  function patch(from: number, to: number, changed: readonly Line[], isLarge: boolean): Delta {
    const within = (start: number, end?: number): Line[] =>
      stored.slice(start, from).concat(changed, stored.slice(to, end))
    if (isLarge) return replaceAll(within(0))
    let applied = new Delta()
    const old = stored.slice(from, to)
    const kept = new Set(old)
    const isMany = changed.filter(line => !kept.has(line)).length > patchedLinesMax
    if (isMany) {
      const keeps = (part: keyof Line): boolean => old.every((line, i) => line[part] === changed[i]?.[part])
      if (old.length !== changed.length || !keeps('text')) return replaceAll(within(0))
      if (!keeps('block')) {
        const before = editor.delta
        replaceAll(within(0))
        // Listeners get only the formats, so the positions that they track stay valid.
        return before.diff(editor.delta)
      }
      applied = restyle(from, changed)
    }
    const isInline = isInlineChange(stored, [from, to], changed) && !!stored[from]?.text === !!changed[0]?.text
    const range = isInline ? ([from, to] as const) : lines.around(from, to)
    const wanted = within(...range)
    const target = rendered(wanted, isInline ? lineFormats(shown[from]?.ops).table : undefined)
    const length = scroll.length() - lineStart(stored, range[1]) + lineStart(stored, range[0]) + target.length()
    let now = isMany ? read(range) : shown.slice(...range)
    // Quill gets some changes next to block embeds and code right only at the second attempt.
    for (let attempt = 0; attempt < 2; attempt++) {
      // Quill's comparison never ends on half an emoji, which a wrong first attempt can also leave.
      if (!now.every(line => isWellFormed(line.text))) return applied.compose(replaceAll(within(0)))
      const difference = deltaOf(now.flatMap(line => line.ops)).diff(target)
      if (difference.ops.length === 0) break
      applied = applied.compose(editor.applyDelta(new Delta().retain(lineStart(stored, range[0])).concat(difference)))
      now = read(range)
    }
    if (scroll.length() !== length || wanted.some((line, i) => line.text !== now[i]?.text))
      return applied.compose(replaceAll(within(0)))
    lines.replace(range, wanted, now)
    return applied
  }

  /** Compares the lines, since events come out of order when a listener edits. */
  function edited(): readonly [...LineRange, blots: LineBlot[]] | undefined {
    if (known === editor.delta) return undefined
    const blots = scroll.lines()
    const grown = blots.length - shown.length
    const isSame = (i: number, j: number): boolean =>
      shown[i]?.key === blots[j] && valuesEqual(shown[i]?.ops, blots[j]?.delta().ops)
    const [from, to] = differingRange(shown.length, grown, isSame)
    return from < to || grown ? [from, to, blots] : undefined
  }

  function domText(node: Node): string {
    const blot = scroll.find(node)
    if (blot instanceof library.import('parchment').EmbedBlot && blot.length() > 0) return objectUnit
    return node.nodeValue?.replaceAll('\ufeff', '') ?? [...node.childNodes].map(domText).join('')
  }

  return {
    show(changes) {
      const invalid = lines.takeInvalid()
      const isLarge = !known || total(changes ?? [], step => Math.abs(newLength(step) - oldLength(step))) > patchMax
      const delta = changes
        ? patch(...changedLines(stored, changes), isLarge)
        : invalid && patch(...invalid, stored.slice(...invalid), false)
      // Quill can leave a new cell without the `<br>` that a caret needs.
      for (const cell of delta ? quill.root.querySelectorAll('td:empty') : []) scroll.find(cell)?.optimize({})
      known = editor.delta
      return delta
    },
    edited,
    edits(caret) {
      const found = edited()
      known = editor.delta
      if (!found) return []
      const [from, to, blots] = found
      const isInline = isInlineChange(shown, [from, to], read([from, to], blots))
      const range = isInline ? ([from, to] as const) : lines.around(from, to)
      if (!isInline) lines.invalidate(range)
      return lines.edit(range, read(range, blots), caret && Math.max(caret - lineStart(stored, range[0]), 0))
    },
    composed(node) {
      const index = shown.findIndex(line => line.key.domNode.contains(node))
      const line = shown[index]
      if (!line) return []
      const text = domText(line.key.domNode)
      const grown = text.length - line.text.length
      const [from, to] = differingRange(line.text.length, grown, (i, j) => line.text[i] === text[j])
      const head = sliced(line.spans, 0, from)
      const { embed: _, ...marks } = head.at(-1)?.marks ?? {}
      const word = sliced([{ text, marks }], from, to + grown)
      const spans = [...head, ...word, ...sliced(line.spans, to, line.text.length)]
      // With empty `ops`, the line differs from Quill's, so it is read again when the composition ends.
      return lines.edit([index, index + 1], [{ ...lineOf(spans, line.block), key: line.key, ops: [] }], to + grown)
    },
  }
}
