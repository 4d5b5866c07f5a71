// Undo in containers of rows: reverting a rejected change, reporting rows that stay, and rows that were copied.

import {
  type AnyCrdt,
  type Edit,
  facetsOf,
  list,
  lwwRegister,
  movableList,
  pnCounter,
  replicaId,
  struct,
  tree,
  view,
} from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { newRestored } from '../../../src/types/record-fields'
import { inScope } from '../support'
import { pair, User } from '../users'

type Recipe = (edit: Edit<AnyCrdt>) => unknown

const Row = struct({ title: lwwRegister(''), note: lwwRegister(''), votes: pnCounter() })
const inList = {
  add: (edit: Edit<AnyCrdt>) => edit.push(),
  first: (edit: Edit<AnyCrdt>) => edit.at(0),
  remove: (edit: Edit<AnyCrdt>) => edit.delete(0),
  rows: (value: Iterable<unknown>) => [...value],
}
const inTree = {
  add: (edit: Edit<AnyCrdt>) => edit.at(edit.create(null)),
  first: (edit: Edit<AnyCrdt>) => edit.at('1@ann'),
  remove: (edit: Edit<AnyCrdt>) => edit.delete('1@ann'),
  rows: ({ roots }: { roots: { value: unknown }[] }) => roots.map(({ value }) => value),
}

describe.each([
  { name: 'list', type: list(Row) as AnyCrdt, ...inList },
  { name: 'movableList', type: movableList(Row) as AnyCrdt, ...inList },
  { name: 'tree', type: tree(Row) as AnyCrdt, ...inTree },
])('the insertion of a row into a $name', ({ type, add, first, remove, rows }) => {
  const annotate: Recipe = edit => first(edit).note.set('hot')
  const row = (title: string) => ({ title, note: 'hot', votes: 0 })

  test.each<[string, boolean, Recipe[], unknown[], number | undefined]>([
    ['is undone without a report if it is untouched', false, [], [], 0],
    ['is reported as kept if another writer has edited it', false, [annotate], [row('tea')], 1],
    ['is not reported if another writer has edited and deleted it', false, [annotate, remove], [], 0],
    ['leaves nothing if it is rejected', true, [], [], 0],
    ['leaves only the edit of another writer if it is rejected', true, [annotate], [row('')], undefined],
  ])('%s', (_, isRejected, recipes, expected, reports) => {
    const ann = new User(type, 'ann').edit(edit => add(edit).title.set('tea'))
    const bob = new User(type, 'bob').hear(ann)
    for (const recipe of recipes) bob.edit(recipe)
    const { state } = ann.now
    const onRowKept = vi.fn()
    const restored = { ...newRestored(), onRowKept, ...(isRejected && { author: replicaId('ann') }) }
    const [undone] = inScope(type, ann.hear(bob).now, scope =>
      facetsOf(type).inverse(scope, type.bottom, state, restored),
    )
    expect(rows(view(type, undone) as never)).toEqual(expected)
    if (reports !== undefined) expect(onRowKept).toHaveBeenCalledTimes(reports)
  })
})

describe.each<AnyCrdt>([list(Row), movableList(Row)])(
  'in a $tag, a row that another writer has deleted and restored',
  type => {
    const edited: Recipe = edit => [edit.at(0).title.set('jam'), edit.at(0).votes.increment(2)]
    const restoredBy = (bob: User<AnyCrdt>) => bob.edit(edit => edit.delete(0)).undo()

    test('is edited back, with its counters', () => {
      const [ann, bob] = pair(type, [{ title: 'tea', votes: 1 }])
      ann.hear(restoredBy(bob.hear(ann.edit(edited))))
      expect([...ann.undo().view]).toEqual([{ title: 'tea', note: '', votes: 1 }])
    })

    test('keeps the later edit of that writer', () => {
      const [ann, bob] = pair(type, [{ title: 'tea' }])
      ann.hear(restoredBy(bob.hear(ann.edit(edited))).edit(edit => edit.at(0).title.set('ham')))
      expect(ann.undo().view[0].title).toBe('ham')
    })

    test('outlasts the undo of its insertion once it is edited', () => {
      const [ann, bob] = pair(type, [])
      ann.hear(restoredBy(bob.hear(ann.set([{ title: 'tea' }]))).edit(edited))
      expect([...ann.undo().view]).toEqual([{ title: 'jam', note: '', votes: 2 }])
    })
  },
)

describe('in a movable list of values', () => {
  const type: AnyCrdt = movableList()

  test('a move is undone after another writer has deleted and restored the element', () => {
    const [ann, bob] = pair(type, [...'abc'])
    bob
      .hear(ann.edit(edit => edit.move(0, 2)))
      .edit(edit => edit.delete(2))
      .undo()
    expect(ann.hear(bob).undo().view).toEqual([...'abc'])
  })

  test('the undo of a deletion does nothing if another undo has restored the element', () => {
    const [ann, bob] = pair(type, [...'abc'])
    ann.edit(edit => edit.delete(0))
    bob
      .edit(edit => edit.delete(0))
      .undo()
      .edit(edit => [edit.set(0, 'A'), edit.move(0, 2)])
    expect(ann.hear(bob).undo().view).toEqual([...'bcA'])
  })

  test('two moves of one element are undone in turn', () => {
    const [ann] = pair(type, [...'abc'])
    ann.edit(edit => edit.move(0, 1)).edit(edit => edit.move(1, 2))
    expect([ann.undo().view.join(''), ann.undo().view.join('')]).toEqual(['bac', 'abc'])
  })
})
