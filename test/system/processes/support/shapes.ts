// Values that take much more memory than bytes, and the schema of a server that holds them.

import { eventual, list, lwwMap, presence, quorum, register, strong, weak } from 'meldkit'
import { z } from 'zod'

const times = <Item>(length: number, make: (i: number) => Item): Item[] => Array.from({ length }, (_, i) => make(i))
const withKeys = (length: number, key: (i: number) => unknown): object =>
  JSON.parse(`{${times(length, i => `"${key(i)}":1`)}}`)
const letters = (n: number): string => String(n).replace(/\d/g, digit => 'abcdefghij'.charAt(Number(digit)))

/** Each makes its n-th value. */
export const shapes: Readonly<Record<string, (n: number) => unknown>> = {
  'a cart': n => withKeys(1, () => 800 + (n % 200)),
  'a low numeric key': n => withKeys(1, () => n % 5),
  'dense numeric keys': n => withKeys(1 + (n % 20), i => i),
  'sparse numeric keys': () => withKeys(6, i => 1000 * (i + 1)),
  'large numeric keys': n => withKeys(2, i => 3e9 + n + i),
  'an empty object': () => ({}),
  'an empty array': () => [],
  'a pair': n => [n, n + 1],
  'nested arrays': () => [[[[]], []]],
  fractions: n => [n + 0.5, 1e12 + n, 1],
  'a date': n => new Date(1e12 + n),
  'one byte': () => new Uint8Array(1),
  '57 bytes': () => new Uint8Array(57),
  'a short text': n => [...String(n).padStart(24, 'x')].join(''),
  'a short wide text': n => [...String(n).padStart(40, '語')].join(''),
  'a row': n => ({ id: n, title: `row ${n}`, done: false, tags: ['a', 'b'], price: n + 0.5 }),
  'an id as the key': n => withKeys(1, () => `user${n}`),
  'ids as keys': n => withKeys(6, i => `user${n}-${i}`),
  'a long key': n => withKeys(1, () => letters(n).padEnd(300, 'x')),
  'a dictionary': n => withKeys(40, i => letters(40 * n + i)),
}

/** No estimate can distinguish these keys from field names that many objects share. Only the real heap shows them. */
export const unsharedNames = (n: number): unknown => withKeys(8, i => letters(8 * n + i))

export const schema = {
  rows: eventual(lwwMap<never>()),
  last: eventual(register(null as never)),
  seats: strong(lwwMap<never>()),
  stock: strong(register(null as never)),
  queue: strong(list<never>()),
  notes: quorum(lwwMap<never>()),
  here: weak(presence<never>()),
}

/** Zod copies each cart, with a slot for every lower index. */
export const carts = z.array(z.record(z.string(), z.number()))
export const validated = { ...schema, rows: eventual(lwwMap({ schema: carts })) } as never as typeof schema
