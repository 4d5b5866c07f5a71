// The rules and the encoding of the marks that determine if a row is present.

import { expect, test } from 'vitest'
import { jsonReader } from '../../src/codec/json'
import { addWinsSet, dot, dotEntry, lwwMap, pnCounter, rangeContext, replicaId, struct } from '../../src/index'
import { conflictRule, hasProperties, isExpired, isPresent, type Mark, marksType } from '../../src/types/row-marks'
import { errorNaming } from '../support/naming'

const mark = (counter: number, kind?: Mark['value']): Mark => dotEntry(replicaId('a'), counter, 0, kind)
const deletion = (...covered: number[]): Mark => ({
  ...mark(5, 'deleted'),
  covers: covered.map(counter => dot('a', counter)),
  time: 100,
})
const seen = rangeContext('a', 1, 5)

test.each([
  ['a creation', true, [mark(1)]],
  ['a deleted creation', false, [mark(1), deletion(1)]],
  ['an earlier creation that the deletion missed', true, [mark(1), mark(2), deletion(2)]],
  ['a concurrent edit under keep', true, [mark(1), mark(2, 'kept'), deletion(1)]],
  ['a concurrent edit under delete', false, [mark(1), mark(2, 'edited'), deletion(1)]],
  ['an edit that the deletion saw', false, [mark(1), mark(2, 'kept'), deletion(1, 2)]],
  ['an edit but no creation', false, [mark(2, 'kept'), deletion(1)]],
])('a row with %s is present: %s', (_, expected, marks) => expect(isPresent([marks])).toBe(expected))

test('a deleted row expires once its marks are stable and old enough', () => {
  const row = [[mark(1), deletion(1)]]
  expect(isExpired(row, { ...seen, isOpen: true, keepsAfter: 100 })).toBe(true)
  expect(isExpired(row, { ...seen, isOpen: true, keepsAfter: 99 })).toBe(false)
  expect(isExpired(row, rangeContext('a', 1, 4))).toBe(false)
})

test('a row without a deletion expires only if its creation can no longer arrive', () => {
  expect(isExpired([[mark(2, 'kept')]], seen)).toBe(true)
  expect(isExpired([[mark(2, 'kept')]], { ...seen, isOpen: true })).toBe(false)
  expect(isExpired([[mark(1), mark(2, 'kept')]], seen)).toBe(false)
  expect(isExpired([[]], seen)).toBe(false)
})

function read(...payload: unknown[]): unknown {
  const reader = jsonReader([true, [['5@a', ...payload]]], { stampMax: 100 })
  reader.expect(seen, false)
  return marksType().read(reader)
}
const dots = (...counters: number[]) => counters.map(counter => ['a', counter])

test('valid marks are decoded', () => {
  expect(read(1, 100, dots(1, 2))).toEqual([deletion(1, 2)])
  expect(read(3)).toEqual([mark(5, 'kept')])
})

test.each([
  ['only creations in the extended form', [0], 'non-canonical'],
  ['an unknown kind', [4], 'malformed'],
  ['a deletion from the future', [1, 101, []], 'limit'],
  ['a covered counter of 0', [1, 0, dots(0)], 'malformed'],
  ['a dot that is covered twice', [1, 0, dots(1, 1)], 'malformed'],
  ['descending covered dots', [1, 0, dots(2, 1)], 'malformed'],
])('decoding refuses %s', (_, payload, code) => {
  expect(() => read(...payload)).toThrow(expect.objectContaining({ code }))
})

test('the option of a container is checked', () => {
  const ruleOf = (options: unknown) => conflictRule('orMap', {}, options as never)
  const valid = [undefined, {}, { onConflict: undefined }, { onConflict: 'keep' }, { onConflict: 'delete' }]
  expect(valid.map(ruleOf)).toEqual([undefined, undefined, undefined, 'keep', 'delete'])
  for (const options of [null, 1, { onConflict: 'merge' }, { conflict: 'keep' }])
    expect(() => ruleOf(options)).toThrow(errorNaming('argument', 'orMap'))
  expect(() => conflictRule('list', undefined, {})).toThrow(errorNaming('argument', 'list'))
})

test('structs, maps and sets have properties', () => {
  const types = [struct({}), lwwMap(), addWinsSet(), pnCounter(), undefined]
  expect(types.map(hasProperties)).toEqual([true, true, true, false, false])
})
