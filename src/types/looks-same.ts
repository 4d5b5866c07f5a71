/**
 * Tells whether a user could see a difference, for undo.
 */
import type { Champ } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import type { AnyCrdt } from './contract'
import { isStruct } from './shape'

/** Compares two views, without recursion: a tree can be very deep. */
export function looksSame(before: unknown, after: unknown): boolean {
  const pairs = [[before, after]] as { readonly size?: number }[][]
  // A migration can make views such as dates, which differ only in their primitive value.
  const parts = (view: object) =>
    Symbol.iterator in view
      ? [...(view as [])]
      : [typeof view.valueOf === 'function' && view.valueOf() !== view && view.valueOf(), ...Object.entries(view)]
  for (const [a, b] of pairs) {
    if (a === b) continue
    if (!a || !b || typeof a !== 'object' || typeof b !== 'object') return false
    if (typeof a.size === 'number' && a.size !== b.size) return false
    if (Array.isArray(a) && a.length !== (b as []).length) return false
    const [left, right] = [parts(a), parts(b)]
    if (left.length !== right.length) return false
    left.forEach((part, i) => pairs.push([part, right[i]] as object[]))
  }
  return true
}

/** Compares the views of two states. Looks only at the fields and keys that differ. */
export function showsSame(type: AnyCrdt, a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (type.lens === undefined && isStruct(type))
    return type.children.every(([, child], i) => showsSame(child, (a as unknown[])[i], (b as unknown[])[i]))
  if (type.isKeyed !== true) return showsSameWhole(type, a, b)
  const [x, y] = [type.view(a), type.view(b)] as Partial<ReadonlyMap<Scalar, unknown>>[]
  if (typeof x?.has !== 'function') return looksSame(x, y)
  let isSame = true
  eachDifference(a as Champ<Scalar, unknown>, b as Champ<Scalar, unknown>, key => {
    isSame &&= x.has?.(key) === y?.has?.(key) && looksSame(x.get?.(key), y?.get?.(key))
  })
  return isSame
}

/** Compares the whole views of two states, and first the length of a text. */
export function showsSameWhole(type: AnyCrdt, a: unknown, b: unknown): boolean {
  return a === b || (lengthOf(type, a) === lengthOf(type, b) && looksSame(type.view(a), type.view(b)))
}

/** By shape, so that undo does not ship the code of sequences. */
function lengthOf({ tag }: AnyCrdt, state: unknown): number | undefined {
  const text = tag === 'text' ? state : /^rich(Text|Document)/.test(tag) ? (state as unknown[])[0] : undefined
  return (text as { readonly root?: { readonly visible: number } } | undefined)?.root?.visible
}
