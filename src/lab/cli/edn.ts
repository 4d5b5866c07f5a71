/**
 * Parses the subset of EDN, Clojure's data notation, that recorded histories use. Tags, characters and ratios are not
 * supported.
 */

import { times } from '../check/collections'

/** Keywords (with their colon) and symbols become strings. Lists and sets become arrays. */
export type Edn = null | boolean | number | string | readonly Edn[] | EdnMap

export interface EdnMap {
  readonly [key: string]: Edn
}

/** Parses one value at `start`. Returns undefined for invalid syntax. */
export function readEdn(text: string, start = 0): readonly [value: Edn, end: number] | undefined {
  const at = skipBlank(text, start)
  // An opening bracket, a string or an atom.
  const token = matchAt(/#?\{|[[(]|"(?:[^"\\]|\\.)*"|[^\s,()[\]{}"]+/suy, text, at)
  if (token === '') return undefined
  const close = closers.get(token)
  if (close === undefined) return [atom(token), at + token.length]
  const items: Edn[] = []
  let end = skipBlank(text, at + token.length)
  while (text[end] !== close) {
    const item = readEdn(text, end)
    if (item === undefined) return undefined
    items.push(item[0])
    end = skipBlank(text, item[1])
  }
  if (token !== '{') return [items, end + 1]
  if (items.length % 2 === 1) return undefined
  return [Object.fromEntries(times(items.length / 2, i => [keyText(items[2 * i]!), items[2 * i + 1]!])), end + 1]
}

const closers = new Map(Object.entries({ '{': '}', '#{': '}', '[': ']', '(': ')' }))
const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' }

export const keyText = (key: Edn): string => (typeof key === 'string' ? key : JSON.stringify(key))

export function endsAt(text: string, end: number): boolean {
  return skipBlank(text, end) === text.length
}

/** Skips whitespace, commas and comments. */
export function skipBlank(text: string, start = 0): number {
  return start + matchAt(/(?:[\s,]+|;.*)*/uy, text, start).length
}

function matchAt(sticky: RegExp, text: string, at: number): string {
  sticky.lastIndex = at
  return sticky.exec(text)?.[0] ?? ''
}

function atom(word: string): Edn {
  if (word[0] === '"') return word.slice(1, -1).replace(/\\(.)/gsu, (_, char: string) => escapes[char] ?? char)
  if (word === 'nil') return null
  if (word === 'true' || word === 'false') return word === 'true'
  return /^[-+]?\d+(\.\d+)?([eE][-+]?\d+)?[NM]?$/.test(word) ? Number(word.replace(/[NM]$/, '')) : word
}
