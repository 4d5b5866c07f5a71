// Counts the steps that bulk writes and the key sort save.
// @module-tag slow

import { expect, test } from 'vitest'
import { champOf, sortedEntries } from '../../src/core/collections/champ'
import { eachSorted } from '../../src/core/collections/champ-build'
import { change, lwwMap, replica } from '../../src/index'
import { stepsOf } from '../support/steps'

const Numbers = lwwMap<number>()
const keys = Array.from({ length: 3000 }, (_, i) => `key${i}`)

test('writes in a row take far fewer steps than writes with a read between them', () => {
  const steps = (isRead: boolean): number =>
    stepsOf(() =>
      change(Numbers, replica(Numbers, 'alice'), map =>
        keys.forEach(key => map.set(key, isRead && map.has('') ? 0 : 1)),
      ),
    )
  expect(steps(false) / steps(true)).toBeLessThan(0.75)
})

test('ordering the keys of a map for its bytes takes fewer steps than comparing them', () => {
  const map = champOf(keys.map(key => [key, [key]]))
  expect(stepsOf(() => eachSorted(map, () => undefined)) / stepsOf(() => sortedEntries(map))).toBeLessThan(0.9)
})
