// Short histories in every order of delivery, so that marks and nested edits arrive before their elements.

import {
  type AnyCrdt,
  change,
  type Delta,
  decode,
  diff,
  type Edit,
  encode,
  list,
  merge,
  orMap,
  pnCounter,
  replica,
  richText,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'

type Recipe = (edit: Edit<AnyCrdt>) => unknown

function deltasOf(type: AnyCrdt, recipes: readonly Recipe[]): Delta<AnyCrdt>[] {
  let version = replica(type, 'a')
  return recipes.map(recipe => {
    const [next, delta] = change(type, version, recipe)
    version = next
    return delta
  })
}

const Note = richText({ bold: {}, note: { overlaps: true } })

test.each<[string, AnyCrdt, Recipe[], unknown]>([
  [
    'marks',
    Note,
    [
      edit => edit.insert(0, 'ab'),
      edit => edit.insert(2, 'cd'),
      edit => [edit.mark(1, 4, 'note'), edit.mark(1, 3, 'bold')],
      edit => edit.removeMark('5@a'),
    ],
    {
      text: 'abcd',
      spans: [
        { text: 'a', marks: {} },
        { text: 'bc', marks: { bold: true } },
        { text: 'd', marks: {} },
      ],
    },
  ],
  [
    'edits of list items',
    list(pnCounter()),
    [
      edit => edit.push(),
      edit => edit.push().increment(),
      edit => [edit.at(0).increment(), edit.at(1).increment()],
      edit => edit.delete(0),
    ],
    [2],
  ],
])('%s converge, and each intermediate version can be reloaded and diffed', slow, (_, type, recipes, expected) => {
  function deliver(before: Delta<AnyCrdt>, rest: readonly Delta<AnyCrdt>[]): void {
    if (rest.length === 0) expect(view(type, before)).toEqual(expected)
    for (const [i, delta] of rest.entries()) {
      const after = merge(type, before, delta)
      const bytes = encode(type, after)
      expect(JSON.stringify(view(type, after))).toBe(JSON.stringify(view(type, decode(type, bytes))))
      expect(encode(type, merge(type, before, diff(type, after, before))).join()).toBe(bytes.join())
      deliver(after, rest.toSpliced(i, 1))
    }
  }
  deliver(replica(type, 'b'), deltasOf(type, recipes))
})

test('removing a key also clears the edits of list items that have not arrived', () => {
  const type: AnyCrdt = orMap(list(pnCounter()))
  const [first, late, edited] = deltasOf(type, [
    edit => edit.at('k').push(),
    edit => edit.at('k').push().increment(),
    edit => edit.at('k').at(1).increment(10),
  ])
  const [removed] = change(type, merge(type, replica(type, 'b', first), edited!), edit => edit.delete('k'))
  expect([...view(type, merge(type, removed, late!)).get('k')]).toEqual([0])
})
