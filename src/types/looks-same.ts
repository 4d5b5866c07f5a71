/** Compares views, so that undo can skip steps without a visible effect. */
import type { AnyCrdt } from './contract'

/** Compares two views, without recursion: a tree can be very deep. */
export function looksSame(before: unknown, after: unknown): boolean {
  const pairs = [[before, after]] as { readonly size?: number }[][]
  // Dates differ only in their primitive value. The nested entries keep an object apart from bytes and sets.
  const parts = (view: object) =>
    Symbol.iterator in view
      ? [...(view as [])]
      : [typeof view.valueOf === 'function' && view.valueOf() !== view && view.valueOf(), Object.entries(view)]
  for (const [a, b] of pairs) {
    if (a === b) continue
    if (!a || !b || typeof a !== 'object' || typeof b !== 'object') return false
    if (typeof a.size === 'number' && a.size !== b.size) return false
    if ((Array.isArray(a) && a.length) !== (Array.isArray(b) && b.length)) return false
    const left = parts(a)
    const right = parts(b)
    if (left.length !== right.length) return false
    for (let i = 0; i < left.length; i++) if (left[i] !== right[i]) pairs.push([left[i], right[i]] as object[])
  }
  return true
}

/** Compares the whole views of two states, and first the length of a text. */
export function showsSameWhole(type: AnyCrdt, a: unknown, b: unknown): boolean {
  return a === b || (lengthOf(type, a) === lengthOf(type, b) && looksSame(type.view(a), type.view(b)))
}

/** Reads the length from the state's structure, so that undo does not bundle the code of sequences. */
function lengthOf({ tag }: AnyCrdt, state: unknown): number | undefined {
  const text = /^(text$|rich(Text|Document))/.test(tag) && [state].flat()[0]
  return (text as { readonly root?: { readonly visible: number } } | undefined)?.root?.visible
}
