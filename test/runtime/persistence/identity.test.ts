// The rules for the name, the members and the room of a store.

import { expect, test, vi } from 'vitest'
import {
  checkMembership,
  isEarly,
  keepName,
  membersFor,
  newName,
  storedRoom,
} from '../../../src/runtime/persistence/identity'

function session(texts: object, more = {}) {
  const records = new Map(Object.entries(texts).map(([key, text]) => [key, new TextEncoder().encode(text)]))
  return { records, damaged: [], ...more } as never
}
const plan = (count: number) => ({ agreed: Array(count).fill({ name: 'stock' }) }) as never

test('a generated name depends on two random numbers', () => {
  const nameFrom = (...numbers: number[]) => newName(() => numbers.pop() as number)
  expect(new Set([nameFrom(1, 1), nameFrom(1, 2), nameFrom(2, 1)]).size).toBe(3)
})

test.each([
  ['ann', [], 0],
  ['bob', [], 1],
  ['ann', ['replica'], 1],
])('saving the name ann over %s (damaged: %j) takes %i writes', (replica, damaged, count) => {
  const write = vi.fn(async () => {})
  keepName(session({ replica }, { damaged, write }), 'ann')
  expect(write).toHaveBeenCalledTimes(count)
})

test.each<[number, object, string[]]>([
  [1, {}, ['ann']],
  [0, {}, []],
  [1, { storage: {} }, []],
  [1, { peers: [{}] }, []],
  [1, { engine: {} }, []],
  [1, { members: ['bob'] }, ['bob']],
])('a store with %i strong fields and %j starts with the members %j', (count, options, members) => {
  expect(membersFor(plan(count), options, 'ann')).toEqual(members)
})

test.each<[number, object]>([
  [0, {}],
  [1, { replica: 'ann' }],
  [1, { engine: { strong: {} } }],
  [1, { members: [] }],
  [1, { members: ['ann'] }],
  [1, { peers: [{}] }],
])('unreachable members are refused, but not with %i strong fields and %j', (count, options) => {
  expect(() => checkMembership(plan(1), { members: ['bob'] }, 'ann')).toThrow(/not a member/)
  expect(() => checkMembership(plan(count), { members: ['bob'], ...options }, 'ann')).not.toThrow()
})

test.each([
  [{}, false],
  [{ room: '~' }, true],
  [{ 'eventual/1': '' }, true],
  [{ 'causal/whole/1': '' }, true],
  [{ 'eventual/1': '', room: 'board' }, false],
  [{ 'eventual/1': '', 'eventual/ledger': '' }, false],
])('the records %j are from release 0.1: %s', (texts, expected) => {
  expect(isEarly(session(texts))).toBe(expected)
})

test.each([
  [undefined, 'meldkit', true],
  [undefined, 'board', true],
  [undefined, 'other', false],
  ['board~~1', 'other', true],
  ['board', 'board', false],
])('the storage of board~~1 fits the room %s in the store %s: %s', (own, store, fits) => {
  const read = (room: string) => storedRoom(session({ room }), own, { store })
  expect(read('~')).toBeUndefined()
  if (fits) expect(read('board~~1')).toBe('board~~1')
  else expect(() => read('board~~1')).toThrow(/belongs to the room/)
})
