/** Finds surrogate pairs, which no edit may split, and line feeds in a text. */
import { type Node, pathAt, spanAt } from '../span-tree'
import type { SequenceState } from '../state'
import { isHigh, isLow } from './unicode'

type State = SequenceState<string>

/** Widens a range to whole surrogate pairs. */
export function wholeUnits(state: State, from: number, to: number): { readonly from: number; readonly to: number } {
  return { from: pairStart(state, from), to: to + Number(cutsPair(state, to)) }
}

/** The index, or one less where it would cut a surrogate pair. */
export function pairStart(state: State, index: number): number {
  return cutsPair(state, index) ? index - 1 : index
}

/** Returns true if an index lies between the halves of a surrogate pair. */
export function cutsPair({ root }: State, index: number): boolean {
  return index > 0 && index < root.visible && isLow(unitIn(root, index)) && isHigh(unitIn(root, index - 1))
}

/** The UTF-16 unit at an index. O(log n). */
export function unitIn(root: Node<string>, index: number): number {
  const path = pathAt(root, index)
  return (spanAt(path).content as string).charCodeAt(path.within)
}

/** Returns true if a line starts at an index. */
export function isLineStart({ root }: State, index: number): boolean {
  return index === 0 || unitIn(root, index - 1) === 10
}

/** Returns the index of the first line feed from `index` on in a direction, or the index just outside the text. */
export function lineFeedFrom({ root }: State, index: number, direction: 1 | -1): number {
  let at = index
  while (at >= 0 && at < root.visible) {
    const path = pathAt(root, at)
    const { content, length } = spanAt(path)
    for (let i = path.within; i >= 0 && i < length; i += direction) {
      if ((content as string).charCodeAt(i) === 10) return at
      at += direction
    }
  }
  return at
}
