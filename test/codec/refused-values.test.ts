// The error for a value that cannot be saved names its path, its kind and an alternative.

import {
  addWinsSet,
  change,
  draft,
  InvariantError,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  presence,
  reconcile,
  register,
  replica,
  richText,
  struct,
  view,
} from 'meldkit'
import { checkValue } from 'meldkit/types'
import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'
import { naming } from '../support/naming'

const Any = lwwMap<never>()
const empty = replica(Any, 'alice')
const set = (value: unknown) => change(Any, empty, edit => edit.set('k', value as never))

function messageOf(run: () => unknown): string {
  try {
    run()
  } catch (error) {
    if (error instanceof InvariantError && error.code === 'value') return error.message
    throw error
  }
  throw new Error('nothing was thrown')
}

class Money {
  readonly cents = 1
}
const family: { name: string; children: unknown[] } = { name: 'Ann', children: [] }
family.children.push({ name: 'Ben', parent: family })
const self: unknown[] = []
self.push(self)
const hole = [1, 2, 3]
delete hole[1]
let deep: unknown = 1
for (let i = 0; i < 70; i++) deep = { a: deep }

test.each<[what: string, value: unknown, message: string]>([
  ['undefined', { owner: { phone: undefined } }, 'undefined in `owner.phone`. Leave the field out or use null.'],
  ['undefined as the whole', undefined, 'undefined. Leave the field out or use null.'],
  ['a Map', { of: new Map() }, 'a Map in `of`. Use a plain object, such as Object.fromEntries(map).'],
  ['a Set', [new Set()], 'a Set in `[0]`. Use an array, such as [...set].'],
  ['an invalid date', { at: new Date(Number.NaN) }, 'an invalid Date in `at`. Use a valid Date or null.'],
  ['a bigint', { n: 10n }, 'a bigint in `n`. Use a number or String(value).'],
  ['a symbol', { n: Symbol('x') }, 'a symbol in `n`. Use a string.'],
  ['a function', { save: () => 1 }, 'a function in `save`. Leave it out.'],
  ['an instance of a class', { price: new Money() }, 'a Money in `price`. Use a plain object.'],
  ['a view', { tags: view(Any, empty) }, 'a Map in `tags`. Use a plain object, such as Object.fromEntries(map).'],
  ['an error', { why: new Error('no') }, 'an Error in `why`. Use a plain object.'],
  ['an ArrayBuffer', { icon: new ArrayBuffer(3) }, 'an ArrayBuffer in `icon`. Use new Uint8Array(buffer).'],
  ['a Blob', { icon: new Blob([]) }, 'a Blob in `icon`. Use new Uint8Array(await blob.arrayBuffer()).'],
  [
    'another typed array',
    { icon: new Float32Array(3) },
    'a Float32Array in `icon`. Use new Uint8Array(array.buffer, array.byteOffset, array.byteLength).',
  ],
  ['an instance of no named class', Object.create({ a: 1 }), 'an object with a custom prototype. Use a plain object.'],
  ['NaN', { items: [1, 2, 3, { price: Number.NaN }] }, 'NaN in `items[3].price`. Use a finite number or null.'],
  ['infinity', { max: -1 / 0 }, '-Infinity in `max`. Use a finite number or null.'],
  ['a hole', { items: hole }, 'a hole of a sparse array in `items[1]`. Use null.'],
  ['ill-formed text', { a: '\ud800' }, 'the ill-formed text "\\ud800" in `a`. Use text.toWellFormed().'],
  ['an ill-formed key', { '\ud800': 1 }, 'an ill-formed key in `["\\ud800"]`. Use key.toWellFormed().'],
  [
    'a key that is not an identifier',
    { owner: { 'first name': undefined } },
    'undefined in `owner["first name"]`. Leave the field out or use null.',
  ],
  [
    'a key that looks like a path',
    { 'a.b': { '0': undefined } },
    'undefined in `["a.b"]["0"]`. Leave the field out or use null.',
  ],
  [
    'a key in another script',
    { größe: { 名: undefined } },
    'undefined in `größe.名`. Leave the field out or use null.',
  ],
  ['a cycle', family, 'a cycle in `children[0].parent`. It leads back to the whole value: save an id instead.'],
  ['a cycle further in', { a: { b: self } }, 'a cycle in `a.b[0]`. It leads back to `a.b`: save an id instead.'],
  ['the first of two faults', { b: undefined, a: 1n }, 'a bigint in `a`. Use a number or String(value).'],
])('%s is reported with its path and a remedy', (_, value, message) => {
  expect(messageOf(() => set(value))).toBe(`Cannot save ${message} Nothing was written.`)
})

test('a value that is too deep or too large gets a message of bounded length', slow, () => {
  expect(messageOf(() => set(deep))).toMatch(/^Cannot save more than 64 levels of nesting in `a\.a\./)
  let wide: unknown = 1
  for (let i = 0; i < 60; i++) wide = [wide, wide]
  expect(messageOf(() => set(wide))).toMatch(/^Cannot save more than 1048576 arrays and records/)
  expect(messageOf(() => set({ ['x'.repeat(9999)]: undefined })).length).toBeLessThan(400)
})

test('a repeated object is not a cycle, and the error holds the refused value', () => {
  const shared = { a: 1 }
  expect(view(Any, set([shared, shared])[0]).get('k')).toEqual([shared, shared])
  const wrong = new Map()
  expect(() => set({ a: wrong })).toThrow(expect.objectContaining({ code: 'value', detail: wrong }))
})

describe('wherever a value enters', () => {
  const bad = { owner: { phone: undefined } } as never
  const errorText = /`owner\.phone`/

  test('edits', () => {
    const edited = <T extends Parameters<typeof change>[0]>(type: T, recipe: (edit: never) => unknown) =>
      messageOf(() => change(type, replica(type, 'alice'), recipe as never))
    expect(edited(lwwRegister(null), (edit: { set(v: unknown): void }) => edit.set(bad))).toMatch(errorText)
    expect(edited(register(null), (edit: { set(v: unknown): void }) => edit.set(bad))).toMatch(errorText)
    expect(edited(presence(), (edit: { set(v: unknown): void }) => edit.set(bad))).toMatch(errorText)
    for (const type of [list(), movableList()])
      expect(edited(type, (edit: { push(v: unknown): void }) => edit.push(bad))).toMatch(errorText)
    expect(
      edited(richText({ link: {} }), (edit: ReturnType<ReturnType<typeof richText>['edit']>) => {
        edit.insert(0, 'tea')
        edit.mark(0, 3, 'link', bad)
      }),
    ).toMatch(errorText)
  })

  test('initial values', () => {
    expect(messageOf(() => register(bad))).toMatch(errorText)
    expect(messageOf(() => lwwRegister(bad))).toMatch(errorText)
  })

  test('reconcile and draft also report the path', () => {
    const Shop = struct({ rows: list<never>(), plan: movableList<never>(), 'first name': lwwRegister('') })
    const shop = replica(Shop, 'alice')
    expect(messageOf(() => reconcile(Shop, shop, { rows: [1, bad] }))).toMatch(/^At rows\[1\]: .*`owner\.phone`/)
    expect(messageOf(() => reconcile(Shop, shop, { plan: [1, bad] }))).toMatch(/^At plan\[1\]: .*`owner\.phone`/)
    expect(messageOf(() => reconcile(Shop, shop, { 'first name': 1n }))).toMatch(/^At \["first name"\]: .*a bigint/)
    expect(messageOf(() => draft(Shop, shop, shop => void shop.rows.push(bad)))).toMatch(/^At rows\[0\]: /)
  })

  test('sets report the type of an invalid element', () => {
    const Tags = addWinsSet<never>()
    const add = (element: unknown) =>
      messageOf(() => change(Tags, replica(Tags, 'a'), tags => tags.add(element as never)))
    expect(add(new Map())).toContain('got a Map')
    expect(add(7n)).toContain('got a bigint')
    expect(add(new Date(0))).toContain('got a Date')
  })
})

test.each<[string, (inner: unknown) => unknown]>([
  ['[0][0]', inner => [inner]],
  ['a.a', a => ({ a })],
])('a value may be as deep as its limit, and no deeper at %s', (path, wrap) => {
  expect(checkValue(wrap(wrap(1)), 2)).toEqual(wrap(wrap(1)))
  expect(messageOf(() => checkValue(wrap(wrap(wrap(1))), 2))).toMatch(naming('2 levels', `\`${path}\``))
})

test('the path of a fault skips the valid parts before it', () => {
  const shared = { a: 1 }
  const value = [new Date(0), new Uint8Array(1), shared, shared, 1n]
  expect(messageOf(() => checkValue(value))).toMatch(naming('a bigint', '`[4]`'))
})

test('a value that is invalid only when first read is refused', () => {
  const values = [1n, 1]
  const value = Object.defineProperty({}, 'a', { enumerable: true, get: () => values.shift() })
  expect(messageOf(() => checkValue(value))).toContain('changes while it is read')
})
