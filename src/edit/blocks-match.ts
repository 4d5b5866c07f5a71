/**
 * Finds what two lists or two texts have in common.
 */

import { replacements } from '../types/sequences/myers'

/** `length` items at `from` in the old sequence are at `to` in the new one. */
export type Run = readonly [from: number, to: number, length: number]

/** Bounds the time of a comparison. With more differences, only the common start and end are found. */
export const differencesMax = 1500

/** Returns the indices of a longest common subsequence. Of equal items, it keeps the later ones. */
export function commonItems<T>(
  older: readonly T[],
  newer: readonly T[],
  isSame: (a: T, b: T) => boolean = Object.is,
  editsMax = differencesMax,
): [from: number, to: number][] {
  const pairs: [number, number][] = []
  let i = older.length
  let j = newer.length
  const isSameAt = (x: number, y: number): boolean => isSame(older[i - 1 - x] as T, newer[j - 1 - y] as T)
  const fromEnd = replacements(i, j, isSameAt, editsMax)
  for (const { at, removed, from, to } of [...fromEnd, { at: i, removed: 0, from: 0, to: 0 }]) {
    while (i > older.length - at) pairs.push([--i, --j])
    i -= removed
    j -= to - from
  }
  return pairs.reverse()
}

/** Returns a longest common subsequence. Values that only one list has do not count against the limit of the search. */
export function commonValues<T>(older: readonly T[], newer: readonly T[]): [from: number, to: number][] {
  const shared = (own: readonly T[], other: Set<T>): number[] =>
    own.map((_, i) => i).filter(i => other.has(own[i] as T))
  const a = shared(older, new Set(newer))
  const b = shared(newer, new Set(older))
  const pairs = commonItems(
    a.map(i => older[i]),
    b.map(j => newer[j]),
  )
  return pairs.map(([i, j]) => [a[i], b[j]] as [number, number])
}

/** Below this many words, the plain search is quick, and better at choosing which spaces to keep. */
const manyWords = 1000

/**
 * Returns the text that an edit kept, in order and in whole surrogate pairs. The last run ends where both texts end.
 *
 * @param caret where the edit ended in the new text. It decides between repeated letters.
 */
export function commonText(older: string, newer: string, caret = newer.length): Run[] {
  const shorter = Math.min(older.length, newer.length)
  const count = (max: number, part: (text: string, from: number, to: number) => string): number => {
    let length = 0
    for (const stride of [512, 16, 1])
      while (length + stride <= max && part(older, length, length + stride) === part(newer, length, length + stride))
        length += stride
    return length
  }
  const isInPair = (at: number): number => Number((older.codePointAt(at - 1) ?? 0) > 0xffff)
  let end = count(shorter, (text, from, to) => text.slice(-to, text.length - from))
  let start = count(shorter - Math.max(Math.min(end, newer.length - caret), 0), (text, from, to) =>
    text.slice(from, to),
  )
  start -= isInPair(start)
  end = Math.min(end, shorter - start)
  end -= isInPair(older.length - end)
  const left = shorter - start - end
  const words = (text: string): RegExpExecArray[] =>
    left > 0 ? [...text.slice(start, text.length - end).matchAll(/[\p{L}\p{N}]+|./gsu)] : []
  const a = words(older)
  const b = words(newer)
  // Unrelated texts share little but spaces. Keeping those would interleave concurrent replacements.
  const isRelated = (shared: number): boolean => 3 * shared > left
  // Counting the shared words often spares a search that is quadratic up to its bound.
  const known = new Set(a.map(word => word[0]))
  const most = b.reduce((sum, word) => sum + (known.has(word[0]) ? word[0].length : 0), 0)
  const search = a.length + b.length < manyWords ? commonItems : commonValues
  const texts = (list: RegExpExecArray[]): string[] => list.map(word => word[0])
  const middle = search(texts(a), isRelated(most) ? texts(b) : []).map(([i, j]): Run => {
    const [x, y] = [a[i], b[j]] as [RegExpExecArray, RegExpExecArray]
    return [start + x.index, start + y.index, x[0].length]
  })
  const kept = isRelated(middle.reduce((sum, run) => sum + run[2], 0)) ? middle : []
  return [[0, 0, start], ...kept, [older.length - end, newer.length - end, end]]
}

/**
 * Returns the range of an old list that remains without the prefix and suffix that it shares with a new list. The new
 * list has `grown` more items.
 */
export function differingRange(
  length: number,
  grown: number,
  isSame: (oldIndex: number, newIndex: number) => boolean,
): [from: number, to: number] {
  let from = 0
  let to = length
  while (from < to && isSame(from, from)) from++
  while (from < Math.min(to, to + grown) && isSame(to - 1, to - 1 + grown)) to--
  return [from, to]
}
