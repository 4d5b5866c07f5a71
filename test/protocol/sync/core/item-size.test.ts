// The size of states and of their unsplittable items, and the memory that decoding may take.

import { change, type Edit, list, lwwMap, lwwRegister, openStruct, replica, text } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { bytesOf, isLarge, isLong, itemProblem, limitsOf } from '../../../../src/protocol/sync/core/item-size'
import { slow } from '../../../support/depth'

const Doc = openStruct({ map: lwwMap<string>(), notes: text(), rows: list<string>(), title: lwwRegister('') })
const stateOf = (recipe: (doc: Edit<typeof Doc>) => unknown) => change(Doc, replica(Doc, 'ann'), recipe)[0].state
const [short, long] = ['x'.repeat(60), 'x'.repeat(200)]

test.each<[string, (doc: Edit<typeof Doc>) => unknown, RegExp | undefined]>([
  ['short entries of a map', ({ map }) => [...'abc'].map(key => map.set(key, short)), undefined],
  ['short items of a list', ({ rows }) => rows.insert(0, short, short, short), undefined],
  ['a long entry', ({ map }) => [map.set('a', short), map.set('b', long)], /"b" in "map" has 2\d\d bytes.* 100 /],
  ['a long item', ({ rows }) => rows.insert(0, short, short, long, short), /"rows" has 2\d\d bytes/],
  ['a long register', ({ title }) => title.set(long), /"title" has 2\d\d bytes/],
])('with a limit of 100 bytes, only an item that cannot be split is too large: %s', (_, recipe, problem) => {
  expect(itemProblem(Doc, stateOf(recipe), 100)).toEqual(problem && expect.stringMatching(problem))
})

test('an item of exactly the limit fits', () => {
  const state = stateOf(({ title, map }) => [title.set(long), map.set('a', short)])
  const bytes = Number(itemProblem(Doc, state, 100)?.match(/has (\d+) bytes/)?.[1])
  expect([bytes, bytes - 1].map(most => itemProblem(Doc, state, most) === undefined)).toEqual([true, false])
})

test.each([10, 2000])('a state of %i bytes is measured once for each type', length => {
  const state = {}
  const [one, other] = [1, 2].map(times => ({
    ...Doc,
    write: vi.fn((writer: Parameters<typeof Doc.write>[0]) => writer.value('x'.repeat(times * length))),
  }))
  const sizes = [one!, one!, other!].map(type => Math.floor(bytesOf(type, state) / length))
  expect([sizes, one?.write.mock.calls.length]).toEqual([[1, 1, 2], 1])
})

test('a state is large by its entries in maps and lists together, and long also by its memory', slow, () => {
  const state = stateOf(({ map, rows, title }) => [map.set('a', ''), map.set('b', ''), rows.push(''), title.set('a')])
  expect([isLarge(Doc, state, 2), isLarge(Doc, state, 3), isLong(Doc, state)]).toEqual([true, false, false])
  expect(
    isLong(
      Doc,
      stateOf(({ title }) => title.set('x'.repeat(3_000_000))),
    ),
  ).toBe(true)
})

describe('the memory for a message', () => {
  const refusal = (text: RegExp) => expect.objectContaining({ code: 'limit', message: expect.stringMatching(text) })
  function memoryOf(bytes: number, free = Infinity, hasValidators = false) {
    const fits = vi.fn((more: number) => more <= free)
    const limits = limitsOf({ limits: { heap: { fits, hasValidators } as never }, room: { bytes, option: 'bytesMax' } })
    return { memory: limits.memory!, fits }
  }

  test('ends at its limit, with an error that names the field and the option', () => {
    const { memory } = memoryOf(100)
    memory.take(60)
    memory.take(40)
    expect(() => memory.take(1)).toThrow(refusal(/the change .* 100 bytes .*bytesMax/))
    memory.field('notes')
    expect(() => memory.take(1)).toThrow(refusal(/"notes"/))
  })

  test('must fit into the free heap twice, which is not checked for each small piece', () => {
    const { memory, fits } = memoryOf(Infinity, 100_000)
    memory.take(100)
    expect(fits).not.toHaveBeenCalled()
    memory.take(40_000)
    memory.take(100)
    expect(fits).toHaveBeenCalledTimes(1)
    expect(() => memory.take(40_000)).toThrow(refusal(/free memory/))
  })

  test('includes two copies of a long value if validators run', () => {
    expect(() => memoryOf(Infinity, 100_000, true).memory.copy?.(60_000)).toThrow(refusal(/free memory/))
    expect(() => memoryOf(Infinity, 100_000, true).memory.copy?.(40_000)).not.toThrow()
    expect(() => memoryOf(Infinity, 0, true).memory.copy?.(100)).not.toThrow()
    expect(() => memoryOf(Infinity, 0).memory.copy?.(60_000)).not.toThrow()
  })
})
