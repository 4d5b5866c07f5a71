// The helpers for error messages, caching and objects.

import { expect, test, vi } from 'vitest'
import { InvariantError, kindOf, named, pathText, show } from '../../../src/core/base/error'
import { memoByIdentity, once } from '../../../src/core/base/memo'
import { arrayIndex } from '../../../src/core/base/objects'
import { checkPeerVersion } from '../../../src/core/base/peer-version'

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
