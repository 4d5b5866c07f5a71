/**
 * The base of a view is what Immer's `original` and `current` see. It is the view with each map or set wrapped in a
 * read-only `Map` or `Set`, without copying its entries.
 */

import { isObject, mapFields } from '../core/base/objects'
import { sourceOf, withSource } from '../types/view-source'
import { isKeyedView, keyedPart } from './draft-keyed'
import { readOnly } from './draft-part'

/** Immer detects changes by identity, so a view must always have the same base. */
const bases = /* @__PURE__ */ new WeakMap<object, object>()

/** Returns the base of a view, if one was made. */
export function knownBase(view: unknown): object | undefined {
  return bases.get(view as object)
}

/** Returns the base of a view: the view itself if it holds no map or set. */
export function baseOf(view: unknown): unknown {
  if (!isObject(view)) return view
  const base = bases.get(view) ?? makeBase(view)
  bases.set(view, base)
  return base
}

function makeBase(view: object): object {
  if (isKeyedView(view)) return Object.freeze(keyedPart(view, readOnly(view.get && baseOf)).draft)
  const source = sourceOf(view)
  // Other objects are plain values.
  if (source === undefined && !Array.isArray(view)) return view
  if (Object.values(view).every(item => baseOf(item) === item)) return view
  return Object.freeze(Array.isArray(view) ? view.map(baseOf) : withSource(mapFields(view, baseOf), source))
}
