/**
 * Keeps the nodes of a Lexical editor equal to the lines of a text.
 *
 * A change within one line touches only that line. Any other reads or builds the top-level blocks around it.
 */

import {
  $createParagraphNode,
  $getNodeByKey,
  $getRoot,
  $getSelection,
  $isElementNode,
  $isRangeSelection,
  $isTextNode,
  type ElementNode,
  type LexicalNode,
  type UpdateListenerPayload,
} from 'lexical'
import { valuesEqual } from '../../codec/value'
import { paragraph } from '../blocks'
import { changedLines, type Line, lineAt, lineOf, lineStart, withoutFillers } from '../blocks-lines'
import { isInlineChange, type LineRange, mirror } from '../blocks-mirror'
import type { Changes } from '../changes'
import { $blocks, $filled, $inlines, $patch } from './lexical-build'
import { lexicalReader, type Point, type Shown } from './lexical-read'

/** The content of one editor. */
export interface LexicalDocument {
  /** The first call replaces what the editor holds. */
  readonly $show: (changes: Changes) => void
  /** Returns an update that redraws edited blocks as other users see them, if one is due. */
  readonly takeRepair: () => (() => void) | undefined
  readonly $edits: (update: UpdateListenerPayload) => Changes
  readonly $positionOf: (...point: Point) => number
  readonly $pointAt: (position: number) => Point
}

/** `tag` names the field's type. A plain text is one paragraph with line breaks, as in Lexical's plain text editor. */
export function lexicalDocument(tag: string): LexicalDocument {
  const isPlain = tag === 'text'
  const reader = lexicalReader(tag === 'richDocument')
  const lines = mirror<Shown>((a, b) => isPlain || a.top === b.top)
  const { stored, shown } = lines
  const $nodeBefore = (from: number): LexicalNode | null => $getNodeByKey(shown[from - 1]?.top ?? '')

  /** Returns the top-level nodes that are now in place of a range. */
  function $tops([from, to]: LineRange): LexicalNode[] {
    const nodes: LexicalNode[] = []
    let node = from > 0 ? $nodeBefore(from)?.getNextSibling() : $getRoot().getFirstChild()
    for (; node && node.getKey() !== shown[to]?.top; node = node.getNextSibling()) nodes.push(node)
    return nodes
  }

  function $rebuild(from: number, to: number, changed: readonly Line[]): void {
    const range = lines.around(from, to)
    const wanted = withoutFillers(stored.slice(range[0], from).concat(changed, stored.slice(to, range[1])))
    const $place = (nodes: LexicalNode[], placed: readonly Line[]): boolean => {
      $patch($getRoot(), $nodeBefore(range[0]), $tops(range), nodes)
      const read = reader.$lines($tops(range))
      const isExact = read.length === placed.length && read.every((line, i) => line.text === placed[i]?.text)
      if (isExact) lines.replace(range, placed, read)
      return isExact
    }
    const $paragraph = (content: readonly Line[]): ElementNode => $filled($createParagraphNode(), $inlines(content))
    if (isPlain) $place([$paragraph(wanted)], wanted)
    // A custom node may not hold what it is given.
    else if (!$place(...$blocks(wanted)))
      $place(
        wanted.map(line => $paragraph([line])),
        wanted,
      )
  }

  /** Returns the offset of a point from the start of `among`, with the lengths of `counted`. */
  function $offsetOf(point: Point, among: readonly Shown[], counted: readonly Line[] = among): number | undefined {
    const [key, offset] = reader.$locate(...point)
    const index = among.findIndex(line => line.key === key)
    return index < 0 ? undefined : lineStart(counted, index) + offset
  }

  function $edit(range: LineRange, newer: readonly Shown[]): Changes {
    const selection = $getSelection()
    const focus = $isRangeSelection(selection) ? selection.focus : undefined
    return lines.edit(range, newer, focus && $offsetOf([focus.getNode(), focus.offset], newer))
  }

  /** Returns the index of the line, if the update changed only one text node and left it in place. */
  function $typedLine({ dirtyLeaves, dirtyElements, prevEditorState }: UpdateListenerPayload): number {
    const [key = ''] = dirtyLeaves
    const node = $getNodeByKey(key)
    const isAlone =
      dirtyLeaves.size === 1 && [...dirtyElements].every(([key, isChanged]) => !isChanged || key === 'root')
    if (!isAlone || !$isTextNode(node) || !$getNodeByKey(key, prevEditorState)) return -1
    const [place] = reader.$locate(node, 0)
    const index = shown.findIndex(line => line.key === place)
    return shown[index + 1]?.key === place ? -1 : index
  }

  /** Returns the lines between the unchanged top-level nodes at both ends. */
  function $dirtyRange({ dirtyLeaves, dirtyElements }: UpdateListenerPayload): LineRange {
    let [from, to] = [0, shown.length]
    // `setEditorState` marks only the root.
    if (dirtyLeaves.size + dirtyElements.size === 1) return [from, to]
    const keys = $getRoot().getChildrenKeys()
    const isClean = (key: string, index: number): boolean =>
      from < to && shown[index]?.top === key && !dirtyElements.has(key) && !dirtyLeaves.has(key)
    for (const key of keys) {
      if (!isClean(key, from)) break
      while (isClean(key, from)) from++
    }
    for (const key of keys.reverse()) {
      if (!isClean(key, to - 1)) break
      while (isClean(key, to - 1)) to--
    }
    return lines.around(from, to)
  }

  return {
    $show(changes) {
      const [from, to, changed] = changedLines(stored, changes)
      const line = shown[from]
      const parent = line && $getNodeByKey(line.parent)
      // Only an empty line can be a decorator, and emptiness also decides where its cell goes.
      const isInline = isPlain
        ? to > from && changed.length > 0
        : isInlineChange(stored, [from, to], changed) && line?.text && changed[0]?.text
      if (!line || !isInline || !$isElementNode(parent) || (isPlain && !valuesEqual(line.block, paragraph)))
        return $rebuild(from, to, changed)
      $patch(parent, $getNodeByKey(line.after), reader.$nodesOf(line, to - from), $inlines(changed))
      lines.replace([from, to], changed, reader.$again(line, changed.length))
    },
    takeRepair() {
      const range = lines.takeInvalid()
      return range && (() => $rebuild(...range, stored.slice(...range)))
    },
    $edits(update) {
      if (update.dirtyElements.size === 0) return []
      const index = $typedLine(update)
      const typed = index < 0 ? [] : reader.$again(shown[index] as Shown)
      if (typed.length === 1) return $edit([index, index + 1], typed)
      const range = $dirtyRange(update)
      const tops = $tops(range)
      const newer = reader.$lines(tops)
      const isRegular =
        isPlain &&
        tops.length === 1 &&
        newer.every((line, i) => line.parent === line.top && line.key !== newer[i + 1]?.key)
      if (!isRegular) lines.invalidate(range)
      // An empty root counts as an empty paragraph.
      if (tops.length === 0) newer.push({ ...lineOf([], paragraph), key: '', parent: 'root', after: '', top: '' })
      return $edit(range, newer)
    },
    $positionOf: (...point) => $offsetOf(point, shown, stored) ?? 0,
    $pointAt(position) {
      const [index, offset] = lineAt(stored, position)
      const line = shown[index] as Shown
      return reader.$pointAt(line, Math.min(offset, line.text.length))
    },
  }
}
