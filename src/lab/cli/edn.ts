/**
 * Parses the subset of EDN, Clojure's data notation, that recorded histories use. Tags, characters and ratios are not
 * supported.
 */

/** Keywords (with their colon) and symbols become strings. Lists and sets become arrays. */
export type Edn = null | boolean | number | string | readonly Edn[] | EdnMap

export interface EdnMap {
  readonly [key: string]: Edn
}

/** Parses one value at `start`. Returns undefined for invalid syntax. */
export function readEdn(text: string, start = 0): { readonly value: Edn; readonly end: number } | undefined {
  const at = skipBlank(text, start)
  const open = text[at]
  if (open === '{') return readMap(text, at + 1)
  if (open === '[') return readItems(text, at + 1, ']')
  if (open === '(') return readItems(text, at + 1, ')')
  if (text.startsWith('#{', at)) return readItems(text, at + 2, '}')
  if (open === '"') return readString(text, at)
  return readAtom(text, at)
}

export function endsAt(text: string, end: number): boolean {
  return skipBlank(text, end) === text.length
}

/** Skips whitespace, commas and comments. */
export function skipBlank(text: string, start = 0): number {
  const blank = /(?:[\s,]+|;.*)*/uy
  blank.lastIndex = start
  blank.exec(text)
  return blank.lastIndex
}

function readItems(text: string, start: number, close: string): { value: readonly Edn[]; end: number } | undefined {
  const value: Edn[] = []
  let at = skipBlank(text, start)
  while (text[at] !== close) {
    const item = readEdn(text, at)
    if (item === undefined) return undefined
    value.push(item.value)
    at = skipBlank(text, item.end)
  }
  return { value, end: at + 1 }
}

function readMap(text: string, start: number): { value: EdnMap; end: number } | undefined {
  const items = readItems(text, start, '}')
  if (items === undefined || items.value.length % 2 === 1) return undefined
  const entries: [string, Edn][] = []
  for (let i = 0; i < items.value.length; i += 2) {
    const key = items.value[i]!
    entries.push([typeof key === 'string' ? key : JSON.stringify(key), items.value[i + 1]!])
  }
  return { value: Object.fromEntries(entries), end: items.end }
}

function readString(text: string, start: number): { value: string; end: number } | undefined {
  const found = /"((?:[^"\\]|\\.)*)"/suy
  found.lastIndex = start
  const match = found.exec(text)
  if (match === null) return undefined
  const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' }
  const value = match[1]!.replace(/\\(.)/gsu, (_, letter: string) => escapes[letter] ?? letter)
  return { value, end: found.lastIndex }
}

function readAtom(text: string, start: number): { value: Edn; end: number } | undefined {
  const found = /[^\s,()[\]{}"]+/uy
  found.lastIndex = start
  const word = found.exec(text)?.[0]
  if (word === undefined) return undefined
  return { value: atom(word), end: found.lastIndex }
}

function atom(word: string): Edn {
  if (word === 'nil') return null
  if (word === 'true' || word === 'false') return word === 'true'
  return /^[-+]?\d+(\.\d+)?([eE][-+]?\d+)?[NM]?$/.test(word) ? Number(word.replace(/[NM]$/, '')) : word
}
