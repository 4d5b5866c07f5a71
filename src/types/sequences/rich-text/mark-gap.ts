/**
 * The marks of text that is typed where marks begin or end on deleted letters.
 *
 * The text goes behind the tombstones, but continues the formatting of its left neighbour. Where that differs, it gets
 * operations of its own. An overlapping mark cannot be taken off a range, so there the text stays in front of the tombstones.
 */
import type { Json } from '../../../core/codec/value'
import type { Scope } from '../../contract'
import { type Path, pathIn, seekGap, seekIndex, seekStart, spanAt } from '../span-tree'
import type { TextState } from '../text/text'
import { anchorAt, type MarkOp } from './mark-op'
import { compareAnchors, edgeBefore, type Located, stepOn } from './mark-range'
import { type MarkIndex, refsWithin } from './mark-walk'
import type { RichKind, RichTextState } from './rich-state'

/** A row of tombstones with anchors in it. */
interface MarkedGap {
  /** The element behind which text has the right marks by itself; undefined for the start. */
  readonly edge: Located | undefined
  /** Those marks, without the overlapping ones. */
  readonly values: Readonly<Record<string, Json>>
  /** True if other overlapping marks apply behind the row. */
  readonly isBlocked: boolean
}

/** Describes the gap at an index. Returns undefined if marks make no difference there, or the index is out of range. */
export function markedGap(scope: Scope<RichTextState>, kind: RichKind, index: number): MarkedGap | undefined {
  const [{ root }, { size }] = scope.peek()
  if (size === 0 || !Number.isInteger(index) || index < 0 || index > root.visible) return undefined
  const path = pathIn(root, null)
  if (!seekGap(path, index) || spanAt(path).isLive) return undefined
  const last = locatedAt(path)
  // The index is remembered, so nobody may change the operations in place.
  const [text, state] = scope.read()
  const marks = kind.indexOf(state)
  if (index > 0) seekIndex(path, index - 1)
  else seekStart(path)
  const left = index > 0 ? locatedAt(path) : undefined
  for (let span = left ? stepOn(path) : spanAt(path); ; span = stepOn(path)) {
    if (span === undefined || span.isLive) return undefined
    const first = span.run.start + span.offset
    if (refsWithin(marks, span.run.id, first, first + span.length - 1).length > 0) break
  }
  const edge = left && (edgeBefore(text, index, marks) ?? left)
  const [near, far] = [opsBehind(text, marks, edge), opsBehind(text, marks, last)]
  return {
    edge,
    values: Object.fromEntries(near.filter(op => !op.overlaps).map(op => [op.name, op.value])),
    isBlocked: [...near, ...far].some(op => op.overlaps && near.includes(op) !== far.includes(op)),
  }
}

function locatedAt(path: Path<string>): Located {
  const { run, offset } = spanAt(path)
  return { run, offset: offset + path.within }
}

/** The operations that would cover text right behind an element, ascending by rank. */
function opsBehind(text: TextState, { ops }: MarkIndex, at: Located | undefined): MarkOp[] {
  const place = at ? anchorAt({ id: at.run.id, counter: at.run.start + at.offset }, true) : null
  return ops
    .map(({ value }) => value as MarkOp)
    .filter(
      ({ start, end }) =>
        (compareAnchors(text, start, place, -1) ?? 1) <= 0 &&
        (end === null || (compareAnchors(text, end, place, -1) ?? 0) > 0),
    )
}
