// The map does what a Map does, and earlier versions stay as they are.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { type OrderedMap, orderedMap } from '../../../src/core/collections/ordered-map'

const step = fc.tuple(fc.constantFrom('set', 'set', 'own', 'delete'), fc.integer({ min: 0, max: 40 }), fc.nat(9))

test('it is like a Map, in the order in which names were added', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 120 }), steps => {
      const right = new Map<string, number>()
      let map: OrderedMap<number> = orderedMap()
      const versions: (readonly [OrderedMap<number>, string])[] = []
      const owner = {}
      for (const [what, number, value] of steps) {
        const name = `n${number}`
        // A builder changes what it made itself in place: only the last version of it counts.
        if (what === 'own') {
          map = map.with(name, value, owner)
          versions.length = 0
        } else {
          versions.push([map, JSON.stringify([...map])])
          map = what === 'set' ? map.with(name, value) : map.without(name)
        }
        if (what === 'delete') right.delete(name)
        else right.set(name, value)
        expect([map.size, map.has(name), map.get(name)]).toEqual([right.size, right.has(name), right.get(name)])
      }
      expect([...map]).toEqual([...right])
      expect([[...map.keys()], [...map.values()]]).toEqual([[...right.keys()], [...right.values()]])
      const visited: unknown[] = []
      map.forEach((value, name) => visited.push([name, value]))
      expect(visited).toEqual([...right])
      for (const [version, text] of versions) expect(JSON.stringify([...version])).toBe(text)
    }),
    { numRuns: 100, seed: 18 },
  )
})

test('removing an absent name changes nothing', () => {
  const map = orderedMap<number>().with('ann', 1)
  expect(map.without('bob')).toBe(map)
})
