// The memory limits of a field and of a store, at their exact boundaries.

import { change, type Edit, lwwMap, openStruct, replica } from 'meldkit'
import { expect, test } from 'vitest'
import { heapSize } from '../../../src/core/base/heap-size'
import { sizeOfVersion, sizeProblem } from '../../../src/protocol/replicated/memory-limits'
import { heldLimits, type StoreLimits } from '../../../src/protocol/state/node-state'

const type = openStruct({ large: lwwMap<string>(), small: lwwMap<string>() })
const [filled] = change(type, replica(type, 'ann'), ({ large }) => large.set('a', 'x'.repeat(5000)))

function edited(recipe: (edit: Edit<typeof type>) => unknown) {
  const before = replica(type, 'bob', filled)
  const [after, delta] = change(type, before, recipe)
  const problem = (limits: StoreLimits, elsewhere = 0) =>
    sizeProblem(heldLimits(limits), { type, before, after, delta, elsewhere })
  return { after, problem }
}

test('a field may fill its limit exactly', () => {
  const { after, problem } = edited(({ large }) => large.set('b', 'more'))
  const bytes = heapSize(after.state[0])
  expect(problem({ fieldBytesMax: bytes })).toBeUndefined()
  expect(problem({ fieldBytesMax: bytes - 1 })).toMatch(/"large".*limits\.fieldBytesMax/)
})

test('the limit of a store counts the history and all other data', () => {
  const { after, problem } = edited(({ small }) => small.set('b', 'more'))
  const storeBytesMax = sizeOfVersion(after) + 100
  expect(problem({ storeBytesMax }, 100)).toBeUndefined()
  expect(problem({ storeBytesMax }, 101)).toContain('limits.storeBytesMax')
})

test('a field over its limit blocks neither other fields nor removals', () => {
  expect(edited(({ small }) => small.set('b', '')).problem({ fieldBytesMax: 3000 })).toBeUndefined()
  expect(edited(({ large }) => large.delete('a')).problem({ fieldBytesMax: 1 })).toBeUndefined()
})

test('a new writer counts against writersMax', () => {
  const { problem } = edited(({ small }) => small.set('b', ''))
  expect(problem({ writersMax: 2 })).toBeUndefined()
  expect(problem({ writersMax: 1 })).toContain('limits.writersMax')
})

test('a store over writersMax still accepts its known writers', () => {
  const [after, delta] = change(type, filled, ({ small }) => small.set('b', ''))
  expect(
    sizeProblem(heldLimits({ writersMax: 0 }), { type, before: filled, after, delta, elsewhere: 0 }),
  ).toBeUndefined()
})
