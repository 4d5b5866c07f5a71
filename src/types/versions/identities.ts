/**
 * Finds the layout behind the 28-bit identity that positional bytes have.
 *
 * Release 4cafbd4 stores and announces no layouts, so likely ones are tried. A wrong match has a chance of about 1 in
 * 30,000 for a type that is not among them, and must then still decode.
 */

import { memoByIdentity, once } from '../../core/base/memo'
import { hashKey } from '../../core/collections/key'
import type { AnyCrdt } from '../contract'
import type { Layout } from '../layout'
import { layoutOf, recordOutline } from '../layout'
import { commonShapes, containerTags } from './catalog'

/** Layouts by identity. */
type Table = ReadonlyMap<number, Layout>

function shapeOfLayout([outline, fields, isOpen]: Layout): string {
  if (fields === undefined || isOpen === true) return outline
  const children = fields.map(([name, layout]) => (name === '' ? '' : `${name}:`) + shapeOfLayout(layout))
  return outline.replace(recordOutline, () => (fields.length === 0 ? 'struct1' : `struct1(${children.join(',')})`))
}

function indexOf(layouts: readonly Layout[]): Table {
  return new Map(layouts.map(layout => [hashKey(shapeOfLayout(layout), 0) >>> 4, layout]))
}

function withNestedLayouts(layout: Layout): readonly Layout[] {
  return [layout, ...(layout[1] ?? []).flatMap(([, inner]) => withNestedLayouts(inner))]
}

/** Indexes some layouts and all that are inside them. */
export const knownLayouts: (layouts: readonly Layout[]) => Table = /* @__PURE__ */ memoByIdentity(
  (layouts: readonly Layout[]) => indexOf(layouts.flatMap(withNestedLayouts)),
)

/** Indexes the built-in types without a `struct`, in up to three containers. */
export const commonLayouts: () => Table = /* @__PURE__ */ once(() => {
  const around = (layouts: readonly Layout[]): readonly Layout[] =>
    containerTags.flatMap(tag => layouts.map(([inner, ...rest]): Layout => [`${tag}1(${inner})`, ...rest]))
  const leaves = commonShapes.map((shape): Layout => (shape === recordOutline ? [shape, [], true] : [shape]))
  return indexOf([...leaves, ...around([...leaves, ...around([...leaves, ...around(leaves)])])])
})

/** Enough for any subset of 12 fields, any 3 of 29, or any 2 of 89. */
const guessesMax = 4096

/** Indexes the layouts that a type may have had before fields were added, those with the fewest additions first. */
export const narrowerLayouts: (type: AnyCrdt) => Table = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => {
  const found = new Map([['', layoutOf(type)]])
  // The loop also visits what it adds.
  for (const layout of found.values()) {
    if (found.size > guessesMax) break
    for (const narrower of withoutOne(layout)) found.set(shapeOfLayout(narrower), narrower)
  }
  return indexOf([...found.values()])
})

function withoutOne([outline, fields = [], isOpen]: Layout): readonly Layout[] {
  // It may have been a `struct`.
  if (isOpen === true) return [[outline, fields]]
  return fields.flatMap(([name, inner], at): Layout[] => [
    [outline, fields.filter((_, i) => i !== at)],
    ...withoutOne(inner).map(
      (narrower): Layout => [outline, fields.map((field, i) => (i === at ? [name, narrower] : field))],
    ),
  ])
}
