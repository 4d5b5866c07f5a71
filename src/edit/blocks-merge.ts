/** Merges changes of blocks and marks. */

import { isPlainObject, type Json, valuesEqual } from '../codec/value'
import { type Block, compact, filtered, type Parent, readShape, type Shape, type Values } from './blocks'
import { commonItems } from './blocks-match'
import { isCell } from './blocks-tables'

/** Carries a change from `was` to `now` over to the stored attributes, which may be more than the editor shows. */
function mergedAttrs(stored?: Values, was: Values = {}, now?: Values): Values {
  return { ...filtered(stored, name => !Object.hasOwn(was, name)), ...now }
}

function mergedShape(stored: Shape, was: Shape, now: Shape): Shape {
  // Spans that `squared` cut are not unknown attributes.
  const shown = isCell(was.type) ? { ...was.attrs, colspan: 1, rowspan: 1 } : was.attrs
  const attrs = mergedAttrs(was.type === now.type || was.type === stored.type ? stored.attrs : {}, shown, now.attrs)
  return compact<Shape>({ type: was.type === now.type && stored.type !== 'tableRow' ? stored.type : now.type, attrs })
}

/** Returns the marks that differ between `was` and `now`, with null for removed ones. */
export function changedMarks(stored: Values, was: Values, now: Values): Values {
  const changed: Record<string, Json> = {}
  for (const name of Object.keys({ ...was, ...now })) {
    const values = [stored[name], was[name], now[name]]
    if (valuesEqual(was[name], now[name])) continue
    changed[name] = now[name] ?? null
    if (!values.every(Boolean) || !isPlainObject(stored[name]) || Array.isArray(now[name])) continue
    const [a, b, c] = values.map(value =>
      name === 'link' && typeof value === 'string' ? { href: value } : isPlainObject(value) ? (value as Values) : {},
    )
    if (name !== 'embed') changed[name] = mergedAttrs(a, b, c)
    else if (b?.type === c?.type)
      changed[name] = { ...c, ...mergedShape(readShape(a) as Shape, b as Shape, c as Shape) }
  }
  return changed
}

/** Maps the depths of one block's parents to those of another's. */
export function sameParents({ parents: a = [] }: Block, { parents: b = [] }: Block): Map<number, number> {
  const kinds = (parents: readonly Parent[]): unknown[] => parents.map(({ type }) => isCell(type) || type).reverse()
  // Reversed, so that the outermost parents match first.
  return new Map(commonItems(kinds(a), kinds(b)).map(([i, j]) => [a.length - 1 - i, b.length - 1 - j]))
}

/**
 * Returns the block to store for a line that showed as `was` and shows as `now`. Hidden parents and attributes stay.
 *
 * @param ids the ids for the parents of `now`.
 */
export function mergedBlock(stored: Block, was: Block, now: Block, ids: readonly string[] = []): Block {
  const [shownAt, keptAt] = [sameParents(stored, was), sameParents(was, now)]
  const { parents: wanted = [], opens = 0 } = now
  const parents: Parent[] = []
  const opening: boolean[] = []
  let depth = 0
  const add = (shape: Shape): void => {
    opening.push(!ids[depth] && depth >= wanted.length - opens)
    parents.push(compact<Parent>({ ...shape, id: ids[depth++] }))
  }
  stored.parents?.forEach((parent, i, all) => {
    const shown = shownAt.get(i) ?? -1
    const kept = keptAt.get(shown)
    if (shown < 0) {
      opening.push(i >= all.length - (stored.opens ?? 0))
      parents.push(parent)
    } else if (kept !== undefined) {
      wanted.slice(depth, kept).forEach(add)
      add(mergedShape(parent, was.parents?.[shown] as Shape, wanted[kept] as Shape))
    }
  })
  wanted.slice(depth).forEach(add)
  const shape = mergedShape(stored, was, now)
  return compact<Block>({
    ...shape,
    parents,
    opens: parents.length - [...opening, true].indexOf(true),
    separate: (shape.type === now.type ? now : stored).separate,
  })
}
