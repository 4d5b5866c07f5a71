// An lwwMap applies many writes at once. The result must be that of single writes, byte for byte.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { change, encode, type LwwMapEdit, lwwMap, merge, orMap, pnCounter, replica, struct } from '../../src/index'
import { slow } from '../support/depth'

const Numbers = lwwMap<number>()
/** Its scope joins each write with the state, as for any other type. */
const Joined: typeof Numbers = {
  ...Numbers,
  edit: scope => Numbers.edit({ ...scope, emit: delta => scope.emit(delta) }),
}
const docOf = (map: typeof Numbers) => struct({ count: pnCounter(), inner: orMap(map), left: map, right: map })

const interruptions = ['delete', 'clear', 'size', 'count', 'right', 'inner'] as const
/** Runs of writes over few keys, each ended by something else. */
const recipes = fc.array(
  fc.tuple(fc.array(fc.nat(80), { maxLength: 90, size: 'max' }), fc.constantFrom(...interruptions)),
  { maxLength: 3 },
)
type Recipe = typeof recipes extends fc.Arbitrary<infer Value> ? Value : never

function history(map: typeof Numbers, [first, second, third, last]: readonly Recipe[]): unknown[] {
  const Doc = docOf(map)
  const seen: unknown[] = []
  const run = (from: ReturnType<typeof replica<typeof Doc>>, recipe: Recipe = []) => {
    const done = change(Doc, from, doc => {
      const left: LwwMapEdit<number> = doc.left
      for (const [keys, end] of recipe) {
        keys.forEach((key, i) => left.set(`k${key}`, i))
        if (end === 'delete') left.delete(`k${keys[0]}`)
        else if (end === 'clear') left.clear()
        else if (end === 'size') seen.push(left.size, doc.left.get('k1'))
        else if (end === 'count') doc.count.increment()
        else (end === 'right' ? doc.right : doc.inner.at('row')).set('k1', keys.length)
      }
    })
    seen.push(...done.map(version => encode(Doc, version).join()))
    return done
  }
  const [alice] = run(replica(Doc, 'alice'), first)
  // Without Alice's first change, her second one leaves tombstones. Carol's writes are concurrent.
  const [, early] = run(alice, second)
  const [carol] = run(replica(Doc, 'carol'), third)
  const [bob] = run(merge(Doc, merge(Doc, replica(Doc, 'bob'), early), carol), last)
  return [...seen, encode(Doc, merge(Doc, bob, alice)).join()]
}

test('deferred writes give the states and deltas of writes that are joined one by one', slow, () => {
  fc.assert(
    fc.property(fc.tuple(recipes, recipes, recipes, recipes), all => {
      expect(history(Numbers, all)).toEqual(history(Joined, all))
    }),
    { numRuns: 25 },
  )
})

test('a write after the change is refused', () => {
  let kept: LwwMapEdit<number> | undefined
  change(Numbers, replica(Numbers, 'alice'), map => {
    kept = map
    map.set('tea', 1)
  })
  expect(() => kept?.set('jam', 2)).toThrow(/after its change ended/)
})

test('many writes over old ones and a tombstone give the states and deltas of single writes', () => {
  const keys = (length: number) => Array.from({ length }, (_, key) => key)
  const all: Recipe[] = [[[keys(32), 'count']], [[keys(2), 'count']], [], [[[...keys(33), 1], 'count']]]
  expect(history(Numbers, all)).toEqual(history(Joined, all))
})
