// A map has one view for each descriptor, wherever that view is cached.

import { addWinsSet, change, lwwMap, replica, type StandardSchema, view } from 'meldkit'
import { expect, test } from 'vitest'

const Tags = addWinsSet<string>()
const tagged = () => change(Tags, replica(Tags, 'ann'), tags => tags.add('a'))[0]

test('viewing a state leaves it equal and clonable', () => {
  const viewed = tagged()
  expect(view(Tags, viewed)).toBe(view(Tags, viewed))
  expect(viewed.state).toStrictEqual(tagged().state)
  expect(structuredClone(viewed.state)).toEqual(viewed.state)
})

test('a frozen state has a stable view', () => {
  const frozen = tagged()
  Object.freeze(frozen.state)
  expect(view(Tags, frozen)).toBe(view(Tags, frozen))
})

test('two descriptors keep their own views of one state', () => {
  const schema: StandardSchema<number> = {
    '~standard': { version: 1, vendor: 'test', validate: () => ({ issues: [{ message: 'never valid' }] }) },
  }
  const [Any, None] = [lwwMap<number>(), lwwMap({ schema })]
  const [one] = change(Any, replica(Any, 'ann'), map => map.set('a', 1))
  const [all, none] = [view(Any, one), view(None, one)]
  expect([all.size, none.size]).toEqual([1, 0])
  expect(view(Any, one)).toBe(all)
  expect(view(None, one)).toBe(none)
})
