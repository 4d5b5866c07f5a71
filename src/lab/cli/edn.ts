/** Parses EDN, Clojure's data notation, and the extensions that Clojure's printer writes. */

import { compare, times } from '../check/collections'
import { valueText } from '../check/model'

/**
 * Keywords (with their colon), symbols, characters, ratios and unsafe integers become strings. Lists and sets become
 * arrays. Tags are dropped, so a record is a map.
 */
export type Edn = null | boolean | number | string | readonly Edn[] | EdnMap

export interface EdnMap {
  readonly [key: string]: Edn
}

/** Deeper values would overflow the stack. */
const depthMax = 200

/** An opening bracket, a string or regular expression, a character, or an atom. */
const tokens = /#?\{|[[(]|#?"[^"\\]*(?:\\.[^"\\]*)*"|\\\S\w*|[^\s,;()[\]{}"]+/suy
/** Whitespace, a comment, a tag, or the mark of a discarded value. */
const blanks = /[\s,]+|;[^\n]*|#[a-z][^\s,;()[\]{}"]*|#:[\w.-]+|#_/iy
const closers = new Map(Object.entries({ '{': '}', '#{': '}', '[': ']', '(': ')' }))
const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', b: '\b', f: '\f' }

/** Parses one value at `start`. Returns undefined for invalid syntax. */
export function readEdn(text: string, start = 0, depth = 0): readonly [value: Edn, end: number] | undefined {
  if (depth > depthMax) return undefined
  const at = skipBlank(text, start, depth)
  const token = matchAt(tokens, text, at)
  if (token === '' || token.startsWith('#_')) return undefined
  const close = closers.get(token)
  if (close === undefined) return [atom(token), at + token.length]
  const items: Edn[] = []
  let end = skipBlank(text, at + token.length, depth)
  while (text[end] !== close) {
    // A discarded value that was not skipped is invalid. Trying it again at each depth would take exponential time.
    const item = text.startsWith('#_', end) ? undefined : readEdn(text, end, depth + 1)
    if (item === undefined) return undefined
    items.push(item[0])
    end = skipBlank(text, item[1], depth)
  }
  if (token !== '{') return [token === '#{' ? sorted(items) : items, end + 1]
  if (items.length % 2 === 1) return undefined
  return [Object.fromEntries(times(items.length / 2, i => [keyText(items[2 * i]!), items[2 * i + 1]!])), end + 1]
}

/** Skips whitespace, commas, comments, tags and discarded values. */
export function skipBlank(text: string, start = 0, depth = 0): number {
  for (let at = start; ; ) {
    const blank = matchAt(blanks, text, at)
    const end = blank === '#_' ? readEdn(text, at + 2, depth + 1)?.[1] : at + blank.length
    if (end === undefined || end === at) return at
    at = end
  }
}

export const keyText = (key: Edn): string => (typeof key === 'string' ? key : JSON.stringify(key))

/** Equal sets must become equal arrays. */
function sorted(items: readonly Edn[]): readonly Edn[] {
  const pairs = items.map(item => [valueText(item), item] as const)
  return pairs.sort(([a], [b]) => a.length - b.length || compare(a, b)).map(([, item]) => item)
}

function matchAt(sticky: RegExp, text: string, at: number): string {
  sticky.lastIndex = at
  return sticky.exec(text)?.[0] ?? ''
}

function atom(word: string): Edn {
  if (word[0] === '"') return word.slice(1, -1).replace(/\\(?:u([\da-fA-F]{4})|(.))/gsu, unescaped)
  if (word === 'nil') return null
  if (word === 'true' || word === 'false') return word === 'true'
  if (!/^[-+]?\d+(\.\d+)?([eE][-+]?\d+)?[NM]?$/.test(word)) return word
  const digits = word.replace(/^\+|[NM]$/g, '')
  // Rounding would make different 64-bit values equal.
  return /^-?\d+$/.test(digits) && !Number.isSafeInteger(Number(digits)) ? `${digits}N` : Number(digits)
}

function unescaped(_: string, code: string | undefined, char: string): string {
  return code === undefined ? (escapes[char] ?? char) : String.fromCharCode(Number.parseInt(code, 16))
}
