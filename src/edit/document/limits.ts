/**
 * The limits of an import. They are checked before anything is written. See docs/editors/importing.md.
 */

import { isPlainObject } from '../../codec/value'
import { invariant } from '../../core/base/error'
import type { Tree } from '../blocks-tree'

const split = 'Split the document.'

/** Each limit, with what it counts and what to do beyond it. */
const limits = {
  length: [64_000_000, 'characters', 'Split the document, or store its images elsewhere.'],
  inputLines: [1_000_000, 'lines of input', split],
  lines: [500_000, 'lines and table cells', split],
  elements: [1_000_000, 'elements', split],
  reopened: [10_000, 'copies of unclosed formatting elements', 'Close tags such as <b> and <a>.'],
  attributes: [16_000_000, 'characters in one image, link or block', 'Store the file elsewhere, and use its URL.'],
  repeated: [4_000_000, 'characters in repeated links and attributes', 'Shorten those that many lines share.'],
  containers: [250_000, 'levels of nesting, summed over all lines', 'Use fewer levels.'],
  grid: [5_000_000, 'table positions (rows times columns)', 'Use smaller tables.'],
  // markdown-it 14 ends a table silently after 65,536.
  omitted: [65_000, 'omitted cells in Markdown tables', 'Give each row all its cells.'],
  gaps: [1000, 'gaps between merged table cells', 'Give each row all its cells.'],
} as const

/** Attributes up to this size cost little beside their line or span, so they do not count as repeated. */
const smallSize = 100

/** Adds to a count, and throws once it is beyond its limit. */
export type Counter = (amount: number) => void

/** Throws if a count is beyond its limit. `extra` raises a limit that grows with the input. */
export function checkLimit(name: string, limit: keyof typeof limits, count: number, extra = 0): void {
  const [max, what, remedy] = limits[limit]
  invariant(count <= max + extra, 'argument', () => {
    const figure = `${max + extra}`.replace(/\B(?=(\d{3})+$)/g, ',')
    return `${name}: the content exceeds the limit of ${figure} ${what}. ${remedy}`
  })
}

export function counterOf(name: string, limit: keyof typeof limits, extra = 0): Counter {
  let count = 0
  return amount => {
    count += amount
    checkLimit(name, limit, count, extra)
  }
}

/** Refuses most oversized sources before they are parsed, which would take seconds and a gigabyte. */
export function checkSource(name: string, source: string, isMarkdown: boolean): void {
  const checkMatches = (limit: keyof typeof limits, text: string, pattern: RegExp): void => {
    const [max] = limits[limit]
    let count = 0
    while (text.length > max && count <= max && pattern.test(text)) count++
    checkLimit(name, limit, count)
  }
  checkLimit(name, 'length', source.length)
  checkMatches('inputLines', source, /\r\n?|\n/g)
  const markup = isMarkdown ? source.replace(/^(```|~~~).*?(^\1|(?!.))/gms, '') : source
  checkMatches('elements', markup, /<[a-z]/gi)
  // A paragraph in an item in a cell is one line, so each kind is counted apart.
  for (const tags of [/<(p|h[1-6r])[\s>]/gi, /<li[\s>]/gi, /<t[dh][\s>]/gi]) checkMatches('lines', markup, tags)
  if (!isMarkdown) return
  checkMatches('elements', markup, /\*[^*\n]+\*|\b_[^_\n]+_|~[^~\n]+~|\]\(/g)
  for (const starts of [/^[ >]*([-*+]|#+|\d+[.)]) /gm, /\|(?! *$)/gm]) checkMatches('lines', markup, starts)
}

/** Counts each use of attributes that the input may have only once. */
export function repeatCounter(name: string, inputLength: number): Counter {
  const count = counterOf(name, 'repeated', Math.min(16 * inputLength, limits.length[0]))
  return size => count(Math.max(size - smallSize, 0))
}

/** Throws if new content is nested more deeply than editors show it. */
export function checkDepth(name: string, depth: number, max = 100): void {
  invariant(depth <= max, 'argument', () => `${name}: the content is nested too deeply. Use at most 100 levels.`)
}

/** Returns the characters of a JSON value's strings and keys, plus one for each value. */
export function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length + 1
  let size = 1
  if (Array.isArray(value)) for (const item of value) size += sizeOf(item)
  else if (isPlainObject(value)) for (const key in value as object) size += key.length + sizeOf(Object(value)[key])
  return size
}

/** Throws if blocks are too large to store. Each line stores all its containers, and each span all its marks. */
export function checkContent(name: string, trees: readonly Tree[], inputLength: number): void {
  const countLines = counterOf(name, 'lines')
  const countContainers = counterOf(name, 'containers', 4 * inputLength)
  const countRepeated = repeatCounter(name, inputLength)
  const countValue = (size: number): void => {
    checkLimit(name, 'attributes', size)
    countRepeated(size)
  }
  const visit = ({ type, attrs, children = [], lines = [] }: Tree, depth: number, outer: number): void => {
    checkDepth(name, depth)
    countLines(lines.length)
    countContainers(lines.length * depth)
    const size = outer + Math.max(type.length + sizeOf(attrs) - smallSize, 0)
    for (const child of children) visit(child, depth + 1, size)
    for (const { spans } of lines) {
      countValue(size)
      for (const { marks } of spans) countValue(sizeOf(marks))
    }
  }
  for (const tree of trees) visit(tree, 0, 0)
}
