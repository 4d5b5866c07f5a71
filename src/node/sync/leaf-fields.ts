/**
 * Lists the leaf fields of a type: the fields of nested structs that are not structs themselves.
 */
import { memoByIdentity } from '../../core/base/memo'
import type { AnyCrdt } from '../../types/contract'
import { isStruct } from '../../types/shape'

/** One field of a datum, or the datum itself if it is no record. */
export interface Place {
  /** The fields that lead to it. */
  readonly names: readonly string[]
  readonly type: AnyCrdt
  get(whole: unknown): unknown
  /** The whole with this part in its place. */
  put(whole: unknown, part: unknown): unknown
}

/** The places of a datum, in the order in which it writes them. */
export const placesOf: (type: AnyCrdt) => readonly Place[] = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => {
  if (!isStruct(type)) return [{ names: [], type, get: whole => whole, put: (_, part) => part }] as const
  return type.children.flatMap(([name, child], i) =>
    placesOf(child).map(place => ({
      names: [name, ...place.names],
      type: place.type,
      get: (whole: unknown) => place.get((whole as readonly unknown[])[i]),
      put: (whole: unknown, part: unknown) =>
        withPart(type, whole as readonly unknown[], i, place.put((whole as readonly unknown[])[i], part)),
    })),
  )
})

/** A record's state with one part in place of another; bottom, one object, when nothing is left. */
function withPart(type: AnyCrdt, whole: readonly unknown[], i: number, part: unknown): readonly unknown[] {
  if (whole[i] === part) return whole
  const next = whole.slice()
  next[i] = part
  return next.every((of, j) => of === type.children[j]?.[1].bottom) ? (type.bottom as readonly unknown[]) : next
}
