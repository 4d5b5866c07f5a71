/** Compares the views of two states, and skips the parts that the states share. Undo loads this on demand. */
import type { Champ } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import type { AnyCrdt } from './contract'
import { looksSame, showsSameWhole } from './looks-same'
import { isStruct } from './shape'

/** Compares the views of two states. Looks only at the fields, keys and elements that differ. */
export function showsSame(type: AnyCrdt, a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (type.lens === undefined && isStruct(type))
    return type.children.every(([, child], i) => showsSame(child, (a as unknown[])[i], (b as unknown[])[i]))
  const tag = type.lens === undefined && type.isUpcast !== true ? type.tag : undefined
  const child = type.children[0]?.[1]
  if (tag === 'list')
    return sameElements(
      [(a as ListState).root],
      [(b as ListState).root],
      child ? (x, y) => showsSame(child, x, y) : looksSame,
    )
  if (type.isKeyed !== true) return showsSameWhole(type, a, b)
  const [x, y] = [type.view(a), type.view(b)] as Partial<ReadonlyMap<Scalar, unknown>>[]
  if (typeof x?.has !== 'function') return looksSame(x, y)
  let isSame = true
  eachDifference(a as Champ<Scalar, Row>, b as Champ<Scalar, Row>, (key, ours, theirs) => {
    const isShown = x.has?.(key)
    if (!isSame || isShown !== y?.has?.(key)) isSame = false
    else if (isShown && child && tag === 'orMap') isSame = showsSame(child, ours?.[1], theirs?.[1])
    else isSame = looksSame(x.get?.(key), y?.get?.(key))
  })
  return isSame
}

/** A row of an `orMap`: the writes that decide if it is present, and its child. */
type Row = readonly unknown[]

/** The shape of a list's state, so that undo does not ship the code of sequences. */
interface ListState {
  readonly root: Part
}

/** A node of a list's tree, or a span of elements. */
type Part =
  | { readonly visible: number; readonly kids: readonly Part[]; readonly spans: readonly Part[] }
  | { readonly isLive: boolean; readonly content: readonly unknown[] }

function sizeOf(part: Part): number {
  return 'kids' in part ? part.visible : part.isLive ? part.content.length : 0
}

function inside(part: Part): readonly Part[] {
  return 'kids' in part ? part.kids.concat(part.spans) : [part]
}

/** Descends both trees by levels, and leaves out the parts that they share at the same index. */
function sameElements(a: readonly Part[], b: readonly Part[], same: (a: unknown, b: unknown) => boolean): boolean {
  const x = unshared(a, b)
  const y = unshared(b, a)
  const total = (parts: readonly Part[]): number => parts.reduce((sum, part) => sum + sizeOf(part), 0)
  if (total(x) !== total(y)) return false
  if (x.concat(y).some(part => 'kids' in part)) return sameElements(x.flatMap(inside), y.flatMap(inside), same)
  const [ours, theirs] = [x, y].map(spans => spans.flatMap(span => ('kids' in span ? [] : span.content)))
  return (ours as unknown[]).every((element, i) => element === theirs?.[i] || same(element, theirs?.[i]))
}

/** Returns the parts that show something and that `others` does not have at the same index. */
function unshared(parts: readonly Part[], others: readonly Part[]): readonly Part[] {
  const indices = new Map<Part, number>()
  let index = 0
  for (const part of others) {
    indices.set(part, index)
    index += sizeOf(part)
  }
  index = 0
  return parts.filter(part => {
    const start = index
    index += sizeOf(part)
    return index > start && indices.get(part) !== start
  })
}
