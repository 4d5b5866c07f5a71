// Tokens identify what a change wrote. In a counter, a token is one digit in balanced base 5, so a doubled or negative
// amount shows.

import { createHash } from 'node:crypto'

/** Supplies an edit with tokens and random choices, and records what the oracle cannot see in the values. */
export interface Recorder {
  /** Returns a seeded number from 0 to `count` - 1. */
  readonly below: (count: number) => number
  /** Calls `use` with one of the items, if there are any. */
  readonly some: <Item>(items: readonly Item[], use: (item: Item, at: number) => unknown) => void
  readonly token: () => string
  /** Returns the random text that makes a value large. It is empty for most edits. */
  readonly padding: () => string
  /** Returns the signed amount of an unused digit. */
  readonly weight: (digits: Digits) => number
  /** Records that the edit writes an existing token again. */
  readonly again: (token: string) => string
  /** Records that the edit changes, moves or deletes this element. */
  readonly touch: (token: string) => void
  /** Records that the new tokens belong to this element. */
  readonly inside: (token: string) => void
  /** Records that the edit moves an element into another. */
  readonly place: (token: string, parent: string) => void
  /** Records the key that the edit overwrites. */
  readonly slot: (key: string) => string
  /** Calls `use` with the key and the title of a card that any store has created, if there is one. */
  readonly anyRow: (use: (key: string, title: string) => unknown) => void
}

/** Odd digits are decrements. A bounded counter increments its `high` digits, and spends its `low` ones. */
export type Digits = 'any' | 'even' | 'high' | 'low'

export const tokenLength = 7
export const initialToken = '<ok000>'

export const tokenOf = (number: number, isBad: boolean): string =>
  `<${isBad ? 'no' : 'ok'}${String(number).padStart(3, '0')}>`

/** Returns a text that hardly compresses, and that depends only on the arguments. */
export const paddingOf = (key: string, length: number): string =>
  length === 0
    ? ''
    : createHash('shake128', { outputLength: length }).update(`${key} ${length}`).digest('base64').slice(0, length)

export const withoutPadding = (text: string): string =>
  text.replace(/[A-Za-z\d+/]{100,}/g, ({ length }) => `…${length} characters`)

/** The rules forbid these tokens. */
export const isBad = (token: string): boolean => token.startsWith('<no')

export const isDigit = (token: string): boolean => token.startsWith('digit')

export const tokenPattern = /<(?:ok|no)\d{3}>/g

/** The key of a row names its title in other brackets, so that a leak of either shows. */
export const keyFor = (prefix: string, title: string): string => `${prefix}[${title.slice(1, -1)}]`
export const titleOf = (key: string): string => `<${key.slice(-6, -1)}>`
export const contentPattern = /<(?:ok|no)\d{3}>|[ab]\[(?:ok|no)\d{3}\]/g

/** The token that the deletion of a reused key touches. */
export const deletion = 'row'

/** A value as text. The rights of a bounded counter and the ids of a tree are part of it. */
export const valueText = (value: unknown): string =>
  JSON.stringify(value, (_, part) => (part instanceof Map || part instanceof Set ? [...part].sort() : part))

/** Cuts a text into tokens. A damaged text yields tokens that nobody wrote. */
export const tokensIn = (text: string): string[] => text.match(/.{1,7}/gs) ?? []

const digitsCount = 20
const allDigits = Array.from({ length: digitsCount }, (_, digit) => digit)

export const digitsOf: Readonly<Record<Digits, readonly number[]>> = {
  any: allDigits,
  even: allDigits.filter(digit => digit % 2 === 0),
  high: allDigits.slice(digitsCount / 2),
  low: allDigits.slice(0, digitsCount / 2),
}

const signOf = (digit: number, isBounded: boolean): number =>
  (isBounded ? digit < digitsCount / 2 : digit % 2 === 1) ? -1 : 1

export const weightOf = (digit: number, isBounded: boolean): number => signOf(digit, isBounded) * 5 ** digit

export function digitsIn(value: number, layout?: 'bounded'): string[] {
  const tokens: string[] = []
  for (let [digit, rest] = [0, value]; rest !== 0; digit++) {
    const amount = ((((rest + 2) % 5) + 5) % 5) - 2
    const count = amount * signOf(digit, layout === 'bounded')
    for (let i = 0; i < Math.abs(count); i++) tokens.push(`${count < 0 ? '-' : ''}digit ${digit}`)
    rest = (rest - amount) / 5
  }
  return tokens
}

/** How often a value shows each token. */
export type Counts = ReadonlyMap<string, number>

export function countsOf(tokens: readonly string[]): Counts {
  const counts = new Map<string, number>()
  for (const token of tokens) {
    const [name, amount] = token.startsWith('-digit') ? [token.slice(1), -1] : [token, 1]
    counts.set(name, (counts.get(name) ?? 0) + amount)
  }
  return counts
}
