// The helpers for error messages, caching and objects.

import { runInNewContext, runInThisContext } from 'node:vm'
import { expect, test, vi } from 'vitest'
import { InvariantError, kindOf, named, pathText, show } from '../../../src/core/base/error'
import { memoByIdentity, once } from '../../../src/core/base/memo'
import { didYouMean } from '../../../src/core/base/nearest-name'
import { arrayIndex, compactObject, copyFields, indexOfKey } from '../../../src/core/base/objects'
import { checkPeerVersion } from '../../../src/core/base/peer-version'
import { isArrayBuffer, isError, isMapOrSet, isNativePromise, isProgramError } from '../../../src/core/base/realms'
import { setMethods } from '../../../src/core/base/set-methods'

test('show cuts a value after 80 characters, and never throws', () => {
  expect(show('x'.repeat(78))).toBe(`"${'x'.repeat(78)}"`)
  expect(show('x'.repeat(79))).toBe(`"${'x'.repeat(76)}...`)
  expect(show({ big: 1n })).toMatch(/unserializable/)
})

test('pathText cuts the middle of a path after 200 characters', () => {
  const [a, b] = ['a'.repeat(100), 'b'.repeat(99)]
  expect(pathText([a, b])).toBe(`${a}.${b}`)
  expect(pathText([a, `${b}c`])).toBe(`${a}…${b}c`)
})

test('kindOf names the class of a value', () => {
  expect([null, undefined, new Error('x'), new Map()].map(kindOf)).toEqual(['null', 'undefined', 'an Error', 'a Map'])
  for (const value of [new (class {})(), Object.create({})]) expect(kindOf(value)).toMatch(/custom prototype/)
})

test.each([
  [new InvariantError('value', 'bad'), 'stock', 'stock: bad'],
  [new InvariantError('value', 'bad'), '', 'bad'],
  [new InvariantError('argument', 'bad'), 'stock', 'bad'],
  [Object.assign(new Error('bad'), { code: 'value' }), 'stock', 'bad'],
])('named labels only errors about invalid values: %#', (error, label, message) => {
  const write = () => {
    throw error
  }
  expect(() => named(() => label, write)).toThrow(expect.objectContaining({ message }))
})

test('memoByIdentity also caches undefined', () => {
  const [key, compute] = [{}, vi.fn()]
  const cached = memoByIdentity(compute)
  for (const each of [key, key, {}]) cached(each)
  expect(compute).toHaveBeenCalledTimes(2)
})

test('once keeps the first value', () => {
  const get = once(() => ({}))
  expect(get()).toBe(get())
})

test('arrayIndex accepts only canonical indexes', () => {
  expect(['0', '12', '01', '-2', '1.5', '', Symbol()].map(arrayIndex)).toEqual([0, 12, -1, -1, -1, -1, -1])
})

test('peer versions are compared numerically, and the oldest one is accepted', () => {
  for (const version of ['3.9.0', '3.10.0']) expect(() => checkPeerVersion('vue', '3.9.0', version)).not.toThrow()
  for (const version of ['3.8.99', undefined])
    expect(() => checkPeerVersion('vue', '3.9.0', version)).toThrow(/vue 3\.9\.0/)
})

test.each([
  ['crads', ['cards'], 'cards'],
  ['CARD', ['carts', 'cards'], 'cards'],
  ['caards', ['cards'], 'cards'],
  ['xards', ['cards'], 'cards'],
  ['cxyzs', ['cards'], undefined],
  ['xy', ['id'], undefined],
  ['aaaaa', ['aa'], undefined],
  ['cards', ['cards', 'carts'], undefined],
  [1, ['1a'], undefined],
])('the name nearest to %j among %j is %j', (given, names, nearest) => {
  expect(/"(.*)"/.exec(didYouMean(given, names))?.[1]).toBe(nearest)
})

test('built-in objects of any realm are recognized', () => {
  const code = `[new Error(), new TypeError(), new ReferenceError(), Promise.resolve(), new ArrayBuffer(1), new Map(),
    new Set(), { name: 'TypeError', then() {} }]`
  const kinds = Object.entries({ isError, isProgramError, isNativePromise, isArrayBuffer, isMapOrSet })
  for (const values of [runInThisContext(code), runInNewContext(code)] as unknown[][])
    expect(values.map(value => kinds.flatMap(([name, is]) => (is(value) ? name : [])).join())).toEqual([
      'isError',
      'isError,isProgramError',
      'isError,isProgramError',
      'isNativePromise',
      'isArrayBuffer',
      'isMapOrSet',
      'isMapOrSet',
      '',
    ])
})

test.each([[['a', '__proto__', 'toString']], [['917', 'a']], [[...'abcdefghijklmn']], [[]]])(
  'an object with the keys %j and its copy have only those, as ordinary properties',
  (keys: string[]) => {
    const made = compactObject(keys, keys)
    const expected = keys.map(value => [value, { value, writable: true, enumerable: true, configurable: true }])
    for (const object of [made, copyFields(made)])
      expect(Object.entries(Object.getOwnPropertyDescriptors(object))).toEqual(expected)
    expect(copyFields(made)).not.toBe(made)
  },
)

test('indexOfKey reads keys that start with any digit', () => {
  expect(['0', '9', '90', 'a', ''].map(indexOfKey)).toEqual([0, 9, 90, -1, -1])
})

test('the set methods visit the smaller set, or their own among equals, and refuse what is no set', () => {
  const call = (name: string, own: string, other: unknown) => Reflect.get(setMethods, name).call(new Set(own), other)
  const both = (own: string, other: string) => [...call('intersection', own, new Set(other))].join('')
  expect([both('ab', 'cba'), both('ab', 'ba'), both('abc', 'ba')]).toEqual(['ab', 'ab', 'ba'])
  const unlisted = { size: 2, has: (letter: string) => letter === 'a', keys: () => expect.unreachable() }
  expect([call('difference', 'ab', unlisted), call('isDisjointFrom', 'bc', unlisted)]).toEqual([new Set('b'), true])
  expect(() => call('union', 'a', { ...unlisted, size: -1 })).toThrow(RangeError)
  for (const other of [
    { size: 0, has: () => true },
    { size: 0, keys: () => [].values() },
  ])
    expect(() => call('union', 'a', other)).toThrow(TypeError)
})
