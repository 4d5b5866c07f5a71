/**
 * Finds the old line that each line of a new document stands for.
 *
 * Blocks are matched level by level, so an edit stays in its item or cell. Lines that changed their container are
 * matched afterwards.
 */

import { findLastIndex } from '../../core/collections/arrays'
import { longestIncreasing } from '../../types/sequences/arrays'
import type { Line, Span } from '../blocks-lines'
import { commonItems, commonValues, differencesMax } from '../blocks-match'
import { isCell } from '../blocks-tables'
import { linesIn, type Tree } from '../blocks-tree'

/** A line in an external format. `key` is the stored line that it corresponds to. */
export interface FormatLine extends Line {
  key?: Line | undefined
  /** The format leaves this line out. */
  readonly isHidden?: boolean
  /** The inline objects that the format leaves out, by their offset in `text`. */
  readonly hidden?: readonly (readonly [offset: number, span: Span])[]
}

/** The index of an item in an old and in a new list. */
export type Pair = readonly [older: number, newer: number]

/** Adds the pairs that `match` finds between the known ones. */
function refined<T>(pairs: readonly Pair[], older: T[], newer: T[], match: (a: T[], b: T[]) => Pair[]): Pair[] {
  let from = 0
  let to = 0
  const all = [...pairs, [older.length, newer.length] as const].flatMap<Pair>(([i, j]) => {
    const found = from < i && to < j ? match(older.slice(from, i), newer.slice(to, j)) : []
    const moved = found.map(([x, y]): Pair => [from + x, to + y])
    from = i + 1
    to = j + 1
    return [...moved, [i, j]]
  })
  return all.slice(0, -1)
}

/** The properties by which blocks are compared. */
interface Summary {
  readonly type: string
  readonly text: string
  readonly isLeaf: boolean
  readonly lines: readonly Line[]
  words?: Set<string>
}

function summaryOf(tree: Tree): Summary {
  const lines = (linesIn(tree) as FormatLine[]).filter(line => !line.isHidden)
  const text = lines.map(line => line.text).join('\n') || `\0${tree.attrs?.src ?? tree.type}`
  return { type: tree.type, text, isLeaf: !tree.children, lines }
}

/** Only this many levels of a container decide if it is similar, or a deep line would be read once for each level. */
const comparedLevels = 8

function wordsOf(summary: Summary): Set<string> {
  if (summary.words) return summary.words
  const depthOf = (line: Line): number => line.block.parents?.length ?? 0
  const top = summary.lines.reduce((least, line) => Math.min(least, depthOf(line)), Infinity)
  const upper = summary.lines.filter(line => depthOf(line) < top + comparedLevels)
  const text = upper.map(line => line.text).join('\n') || summary.text
  // Chinese and Japanese have no spaces, so each character counts as a word.
  summary.words = new Set(
    text.startsWith('\0data:') ? [text] : text.match(/[\u3040-\u9fff]|[^\s\p{P}\u3040-\u9fff]+/gu),
  )
  return summary.words
}

function isSimilar(a: Summary, b: Summary): boolean {
  if (a.isLeaf !== b.isLeaf) return false
  const older = wordsOf(a)
  const newer = wordsOf(b)
  const needed = Math.max((older.size + newer.size) / 4, 1)
  let count = 0
  if (Math.min(older.size, newer.size) >= needed) for (const word of older) if (newer.has(word)) count++
  return count >= needed
}

/** Pairs similar blocks that share a word which no other block has. */
function byRareWords(older: Summary[], newer: Summary[]): Pair[] {
  const ownersIn = (list: Summary[]): Map<string, number> => {
    const owners = new Map<string, number>()
    list.forEach((block, i) => {
      for (const word of wordsOf(block)) owners.set(word, owners.has(word) ? -1 : i)
    })
    return owners
  }
  const oldOwners = ownersIn(older)
  const newOwners = ownersIn(newer)
  const pairs = older.flatMap<Pair>((block, i) => {
    const rare = [...wordsOf(block)].filter(word => oldOwners.get(word) === i)
    const j = [...new Set(rare.map(word => newOwners.get(word) ?? -1))].find(
      j => j >= 0 && isSimilar(block, newer[j] as Summary),
    )
    return j === undefined ? [] : [[i, j]]
  })
  const inOrder = longestIncreasing(pairs.map(([, j]) => j))
  return pairs.filter((_, k) => inOrder.has(k))
}

/** The search compares the square of its differences, so this bound allows 32 comparisons for each block. */
function bySearch(older: Summary[], newer: Summary[]): Pair[] {
  return commonItems(older, newer, isSimilar, Math.min(8 * Math.sqrt(older.length + newer.length), differencesMax))
}

/**
 * Pairs edited blocks. It skips the parts of a split or joined line, since only a comparison of all parts keeps their
 * text.
 */
function similarPairs(older: Summary[], newer: Summary[]): Pair[] {
  // If the search gives up, rare words cut the lists into parts that are short enough.
  const passes = [bySearch, byRareWords, bySearch]
  const pairs = passes.reduce<Pair[]>((known, match) => refined(known, older, newer, match), [])
  const hasNeighbour = (whole: Summary, list: Summary[], at: number, side: 0 | 1, k: number): boolean =>
    [-1, 1].some(step => {
      const text = pairs[k + step]?.[side] !== at + step && list[at + step]?.text.trim()
      const isLine = whole.isLeaf || !whole.text.includes('\n')
      return !!text && isLine && whole.text.includes(text) && !list[at]?.text.includes(text)
    })
  return pairs.filter(
    ([i, j], k) =>
      !hasNeighbour(older[i] as Summary, newer, j, 1, k) && !hasNeighbour(newer[j] as Summary, older, i, 0, k),
  )
}

function byPosition(older: Summary[], newer: Summary[]): Pair[] {
  const isAlike = ({ type }: Summary, i: number): boolean => type === newer[i]?.type || isCell(type)
  return older.length === newer.length && older.every(isAlike) ? older.map((_, i) => [i, i]) : []
}

/** Pairs equal blocks, then similar ones between those, then the rest by position. */
function pairsOf(older: Summary[], newer: Summary[]): Pair[] {
  const texts = (list: Summary[]): string[] => list.map(({ text, isLeaf }) => `${isLeaf}${text}`)
  // The cells of a row keep their columns.
  const equal = isCell(older[0]?.type) && older.length === newer.length ? [] : commonValues(texts(older), texts(newer))
  const passes = isCell(older[0]?.type) ? [byPosition, similarPairs] : [similarPairs, byPosition]
  return passes.reduce<Pair[]>((pairs, match) => refined(pairs, older, newer, match), equal)
}

/** Gives new lines the keys of the old lines that they match. */
export function matchLines(older: FormatLine[], newer: FormatLine[]): Pair[] {
  const summaries = (lines: Line[]): Summary[] => lines.map(line => summaryOf({ ...line.block, lines: [line] }))
  const pairs = pairsOf(summaries(older), summaries(newer))
  for (const [i, j] of pairs) (newer[j] as FormatLine).key = older[i]?.key
  return pairs
}

/** Returns true for a block that the format leaves out. */
export function isHidden(tree: Tree): boolean {
  return !!(tree.lines?.[0] as FormatLine | undefined)?.isHidden
}

/** Returns the blocks that are not hidden. */
export function visible(trees: readonly Tree[] = []): Tree[] {
  return trees.filter(tree => !isHidden(tree))
}

/** Returns the new blocks with the hidden ones of `older` among them. Sets the keys of their lines. */
function matchSiblings(older: readonly Tree[], all: readonly Tree[]): Tree[] {
  const shown = older.flatMap((tree, i) => (isHidden(tree) ? [] : i))
  const newer = visible(all)
  const before = visible(older)
  // Two only children of one type always match, so their text is not read again at each level.
  const isOnly = before.length === 1 && newer.length === 1 && before[0]?.type === newer[0]?.type
  const pairs: Pair[] = isOnly ? [[0, 0]] : pairsOf(before.map(summaryOf), newer.map(summaryOf))
  const result: Tree[] = []
  let from = 0
  let to = 0
  for (const [k, j] of [...pairs, [shown.length, newer.length] as const]) {
    const i = shown[k] ?? older.length
    const a = older[i]
    const b = newer[j]
    // Hidden blocks stay before the next old block. Between replaced ones, they keep their index.
    const gap = older.slice(from, i)
    const last = findLastIndex(gap, tree => !isHidden(tree))
    for (const tree of gap.slice(0, last + 1))
      if (isHidden(tree)) result.push(tree)
      else if (to < j) result.push(newer[to++] as Tree)
    for (const tree of newer.slice(to, j).concat(gap.slice(last + 1))) result.push(tree)
    if (!a || !b) break
    if (a.lines?.length === 1 && b.lines?.length === 1) (b.lines[0] as FormatLine).key = a.lines[0]?.key as Line
    else if (a.lines && b.lines) matchLines(a.lines as FormatLine[], b.lines as FormatLine[])
    result.push(a.children && b.children ? { ...b, children: matchSiblings(a.children, b.children) } : b)
    from = i + 1
    to = j + 1
  }
  return result
}

/** Returns the new document with the hidden blocks of the old one. Sets the keys of its lines. */
export function matched(older: readonly Tree[], newer: readonly Tree[]): Tree[] {
  const trees = matchSiblings(older, newer)
  const [a, b] = [older, trees].map(list => (list.flatMap(linesIn) as FormatLine[]).filter(line => !line.isHidden)) as [
    FormatLine[],
    FormatLine[],
  ]
  refined(commonKeys(a, b), a, b, matchLines)
  // A hidden block whose container was removed follows the line before it, if that still exists.
  const kept = new Set(trees.flatMap(linesIn).map(line => line.key))
  const followers = new Map<unknown, Tree[]>()
  let after: Tree[] = []
  for (const tree of leavesIn(older)) {
    if (!isHidden(tree)) {
      after = []
      followers.set(tree.lines?.at(-1)?.key, after)
    } else if (!kept.has(tree.lines?.[0]?.key)) after.push(tree)
  }
  const withFollowers = (tree: Tree): Tree[] =>
    tree.children
      ? [{ ...tree, children: tree.children.flatMap(withFollowers) }]
      : [tree, ...(followers.get(tree.lines?.at(-1)?.key) ?? [])]
  return trees.flatMap(withFollowers)
}

function leavesIn(trees: readonly Tree[], leaves: Tree[] = []): Tree[] {
  for (const tree of trees)
    if (tree.children) leavesIn(tree.children, leaves)
    else leaves.push(tree)
  return leaves
}

/** Pairs the lines that have the same key. */
export function commonKeys(older: readonly Line[], newer: readonly Line[]): Pair[] {
  return commonValues(
    older.map(line => line.key),
    newer.map(line => line.key),
  )
}
