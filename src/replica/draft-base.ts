/**
 * What Immer's `original` and `current` show of a view: the view, with a read-only `Map` or `Set` for each map or set in it.
 *
 * Collections are not copied: they read from the view.
 */

import { lazyArray } from '../core/collections/lazy-array'
import type { AnyCrdt } from '../types/contract'
import { shownType } from '../types/contract'
import { sourceOf, withSource } from '../types/view-source'
import { collectionOver, isKeyedView } from './draft-keyed'
import type { Part } from './draft-part'

type Fields = Readonly<Record<string, unknown>>

/** Immer tells by identity what was touched, so a view has the same base at each look. */
const bases = /* @__PURE__ */ new WeakMap<object, object>()

/** Returns the base of a view, if one was made. */
export function knownBase(view: unknown): object | undefined {
  return bases.get(view as object)
}

/** Returns the base of a part of a draft whose root has the type `root`. O(fields) of structs. */
export function baseOf(root: AnyCrdt, part: Part): unknown {
  return baseOfView(typeOf(root, part), part.view)
}

/** Returns undefined for the parts of a plain value. */
function typeOf(root: AnyCrdt, { parent, key }: Part): AnyCrdt | undefined {
  if (parent === undefined) return root
  const above = typeOf(root, parent)
  const children = above === undefined ? [] : shownType(above).children
  const isRecord = !Array.isArray(parent.view) && !isKeyedView(parent.view)
  return (isRecord ? children.find(([name]) => name === key) : children[0])?.[1]
}

function baseOfView(type: AnyCrdt | undefined, view: unknown): unknown {
  if (typeof view !== 'object' || view === null) return view
  const children = type === undefined ? [] : shownType(type).children
  if (children.length === 0 && !isKeyedView(view)) return view
  const base = bases.get(view) ?? makeBase(children, view)
  bases.set(view, base)
  return base
}

function makeBase(children: AnyCrdt['children'], view: object): object {
  const shown = (item: unknown): unknown => baseOfView(children[0]?.[1], item)
  if (isKeyedView(view)) return Object.freeze(collectionOver(view, shown))
  if (Array.isArray(view))
    return lazyArray({ length: view.length, at: index => shown(view[index]), chunks: visit => visit(view.map(shown)) })
  let base: Record<string, unknown> | undefined
  for (const [name, child] of children) {
    if (!Object.hasOwn(view, name)) continue
    const part = baseOfView(child, (view as Fields)[name])
    if (part === (view as Fields)[name]) continue
    base ??= { ...view }
    base[name] = part
  }
  return base === undefined ? view : Object.freeze(withSource(base, sourceOf(view)))
}
