// Undo of rows in maps, movable lists and trees, with each value of `onConflict`.

import {
  type AnyCrdt,
  addWinsSet,
  type Edit,
  facetsOf,
  gCounter,
  lwwRegister,
  movableList,
  orMap,
  pnCounter,
  redo,
  struct,
  type TreeNode,
  text,
  tree,
  undo,
} from 'meldkit'
import { plainOf } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { newRestored } from '../../src/types/record-fields'
import { slow } from '../support/depth'
import { inScope } from './support'
import { pair, User } from './users'

type Recipe = (edit: Edit<AnyCrdt>) => unknown
type Someone = User<AnyCrdt>
const rules = [undefined, 'keep', 'delete'] as const
const Row = struct({ note: text(), title: lwwRegister(''), votes: pnCounter() })
const row = (title: string, votes: number, note = 'hot') => ({ note, title, votes })

/** Each container holds at most one row. */
const containers = rules.flatMap(onConflict => [
  {
    name: `orMap, ${onConflict}`,
    onConflict,
    type: orMap(Row, { onConflict }) as AnyCrdt,
    add: (edit => [edit.create('k'), edit.at('k')][1]) as Recipe,
    at: (edit => edit.at('k')) as Recipe,
    remove: (edit => edit.delete('k')) as Recipe,
    rows: (user: Someone) => [...user.view.values()],
  },
  {
    name: `movableList, ${onConflict}`,
    onConflict,
    type: movableList(Row, { onConflict }) as AnyCrdt,
    add: (edit => edit.push()) as Recipe,
    at: (edit => edit.at(0)) as Recipe,
    remove: (edit => edit.delete(0)) as Recipe,
    rows: (user: Someone) => [...user.view],
  },
  {
    name: `tree, ${onConflict}`,
    onConflict,
    type: tree(Row, { onConflict }) as AnyCrdt,
    add: (edit => edit.at(edit.create(null))) as Recipe,
    at: (edit => edit.at(edit.children(null)[0])) as Recipe,
    remove: (edit => edit.delete(edit.children(null)[0])) as Recipe,
    rows: (user: Someone) => user.view.roots.map((node: TreeNode<unknown>) => node.value),
  },
])

/** Undoes the step from `before` to `after` outside a history, and counts the reports of kept rows. */
function inverse(user: Someone, before: unknown, after: unknown): number {
  let kept = 0
  const restored = { ...newRestored(), onRowKept: () => void kept++ }
  user.keep(inScope(user.type, user.now, scope => facetsOf(user.type).inverse(scope, before, after, restored)))
  return kept
}

describe.each(containers)('$name', ({ type, onConflict, add, at, remove, rows }) => {
  const write =
    (target: Recipe, title: string, votes: number): Recipe =>
    edit => {
      const fields = target(edit) as Edit<typeof Row>
      fields.title.set(title)
      fields.votes.increment(votes)
      if (target === add) fields.note.insert(0, 'hot')
    }
  const [create, rename] = [write(add, 'tea', 1), write(at, 'jam', 10)]
  const [tea, jam] = [[row('tea', 1)], [row('jam', 11)]]
  function users(): [Someone, Someone] {
    const ann = new User(type, 'ann').edit(create)
    return [ann, new User(type, 'bob').hear(ann)]
  }

  /** Ann has received the deletion of Bob. Neither can undo the creation. */
  function bothDeleted(): [Someone, Someone] {
    const [creator, bob] = users()
    return [new User(type, 'al').hear(creator).edit(remove).hear(bob.edit(remove)), bob]
  }

  test.each([false, true])(
    'a creation, an edit and a deletion are undone and redone (compacting: %s)',
    slow,
    compacts => {
      const ann = users()[0].edit(rename).edit(remove)
      const shown = [undo, undo, undo, redo, redo, redo, undo].map(verb =>
        rows((compacts ? ann.compact() : ann).undo(verb)),
      )
      expect(shown).toEqual([jam, tea, [], tea, jam, [], jam])
    },
  )

  test.each([false, true])('an edit and a deletion in one step are undone together (compacting: %s)', compacts => {
    const ann = users()[0].edit(edit => [rename(edit), remove(edit)])
    expect(rows((compacts ? ann.compact() : ann).undo())).toEqual(tea)
  })

  test('a row that one step has created and deleted never appears', () => {
    const ann = new User(type, 'ann').edit(edit => [create(edit), remove(edit)])
    expect(rows(ann.undo())).toEqual([])
  })

  test('undoing a creation keeps the whole row, and reports it, only while another writer has built on it', () => {
    const [ann, bob] = users()
    const created = ann.now.state
    expect([inverse(ann.hear(bob.edit(rename)), type.bottom, created), rows(ann)]).toEqual([1, jam])
    expect([inverse(ann.hear(bob.edit(remove)), type.bottom, created), rows(ann)]).toEqual([0, []])
    const [alone] = users()
    expect([inverse(alone, type.bottom, alone.now.state), rows(alone)]).toEqual([0, []])
  })

  test('undoing a creation before an edit arrives counts as a deletion', () => {
    const [ann, bob] = users()
    const byDefault = type.tag === 'orMap' ? [row('jam', 10, '')] : []
    expect(rows(ann.undo().hear(bob.edit(rename)))).toEqual(onConflict === 'keep' ? jam : onConflict ? [] : byDefault)
  })

  test('undoing an edit does not restore a row that another writer has deleted', () => {
    const [ann, bob] = users()
    ann.hear(bob.edit(rename)).edit(remove)
    expect(rows(bob.hear(ann).undo())).toEqual([])
    expect(rows(ann.hear(bob).undo())).toEqual(onConflict || type.tag === 'tree' ? tea : jam)
  })

  test('a row that two writers have deleted and restored has its content once', () => {
    const [ann, bob] = bothDeleted()
    expect(rows(bob.hear(ann.undo()).undo())).toEqual(tea)
  })

  test('redoing a deletion keeps a row that another writer has edited since', () => {
    const [ann, bob] = users()
    bob.hear(ann.edit(remove).undo()).edit(rename)
    expect(rows(ann.hear(bob).undo(redo))).toEqual(jam)
  })

  test.runIf(onConflict)('undoing a deletion shows a concurrent edit in the whole row', () => {
    const [ann, bob] = users()
    expect(rows(ann.edit(remove).hear(bob.edit(rename)).undo())).toEqual(jam)
  })

  test.runIf(onConflict)('a row that two writers have deleted is hidden again by the redo of either', () => {
    const [ann, bob] = bothDeleted()
    expect(rows(ann.undo())).toEqual([])
    expect(rows(ann.hear(bob.undo()))).toEqual(tea)
    expect(rows(ann.undo(redo))).toEqual([])
  })
})

describe('a key of a map', () => {
  const shown = (user: Someone) => plainOf(user.view)

  test.each(rules)('that two writers created keeps the content of the other one (%s)', onConflict => {
    const [ann, bob] = pair<AnyCrdt>(orMap(addWinsSet(), { onConflict }), {})
    ann.set({ k: [1] }).hear(bob.set({ k: [2] }))
    expect(shown(ann.undo())).toEqual({ k: [2] })
    expect(shown(bob.hear(ann).undo())).toEqual({})
  })

  test('that two writers created as a record keeps only the fields of the other one', () => {
    const [ann, bob] = pair<AnyCrdt>(orMap(Row), {})
    ann.set({ k: { title: 'tea' } }).hear(bob.set({ k: { votes: 1 } }))
    expect(shown(ann.undo())).toEqual({ k: row('', 1, '') })
  })

  test('that a step has created again still goes with the undo of its first creation', () => {
    const [ann] = pair<AnyCrdt>(orMap(Row), {})
    ann.set({ k: row('tea', 1) }).edit(map => [map.create('k'), map.at('k').title.set('jam')])
    expect([undo, undo].map(verb => shown(ann.undo(verb)))).toEqual([{ k: row('tea', 1) }, {}])
  })

  test('of a hidden row is not restored by undoing the deletion of a row inside it', () => {
    const options = { onConflict: 'delete' } as const
    const [ann, bob] = pair<AnyCrdt>(orMap(orMap(pnCounter(), options), options), { outer: { inner: 1 } })
    bob.hear(ann.set({ outer: {} })).set({})
    expect(shown(ann.hear(bob).undo())).toEqual({})
    expect(shown(bob.hear(ann).undo())).toEqual({ outer: { inner: 1 } })
  })

  test.each(rules)('that holds no record loses the content of an undone creation (%s)', onConflict => {
    const [ann, bob] = pair<AnyCrdt>(orMap(addWinsSet(), { onConflict }), {})
    bob.hear(ann.set({ k: [1] })).set({ k: [1, 2] })
    expect(shown(ann.hear(bob).undo())).toEqual({ k: [2] })
  })

  test.each(rules)('that was deleted and created again goes back through both rows (%s)', onConflict => {
    const [ann] = pair<AnyCrdt>(orMap(Row, { onConflict }), {})
    const [tea, jam] = [{ k: row('tea', 1) }, { k: row('jam', 2, '') }]
    ann.set(tea).set({}).set(jam)
    expect([undo, undo, undo, redo, redo, redo].map(verb => shown(ann.undo(verb)))).toEqual([{}, tea, {}, tea, {}, jam])
  })

  test.each(rules)('that one step has replaced gets its old row back (%s)', onConflict => {
    const [ann] = pair<AnyCrdt>(orMap(Row, { onConflict }), {})
    ann.set({ k: row('tea', 1) }).edit(map => [map.delete('k'), map.create('k'), map.at('k').votes.increment(5)])
    expect([undo, undo].map(verb => shown(ann.undo(verb)))).toEqual([{ k: row('tea', 1) }, {}])
  })

  test('that a concurrent edit has kept gets its other fields back', () => {
    const [ann, bob] = pair<AnyCrdt>(orMap(Row), { k: row('tea', 1) })
    ann.set({}).hear(bob.edit(map => map.at('k').votes.increment(10)))
    expect(shown(ann.undo())).toEqual({ k: row('tea', 11) })
  })

  test.each(rules.slice(1))('that another writer has created again keeps the new row (%s)', onConflict => {
    const [ann, bob] = pair<AnyCrdt>(orMap(Row, { onConflict }), { k: row('tea', 1) })
    bob.hear(ann.set({})).set({ k: row('jam', 2, '') })
    expect(shown(ann.hear(bob).undo())).toEqual({ k: row('jam', 2, '') })
  })

  test.each(rules)(
    'with a grow-only counter is removed by undo, unless another writer has counted (%s)',
    onConflict => {
      const type = orMap(struct({ views: gCounter(), title: lwwRegister('') }), { onConflict })
      const first = { k: { views: 1, title: 'tea' } }
      const [ann, bob] = pair<AnyCrdt>(type, {})
      expect(
        shown(
          ann
            .set(first)
            .edit(map => map.at('k').title.set('jam'))
            .undo()
            .undo(),
        ),
      ).toEqual({})
      expect(shown(ann.undo(redo))).toEqual(first)
      bob.hear(ann).edit(map => map.at('k').views.increment())
      expect(shown(ann.hear(bob).undo())).toEqual({ k: { views: 2, title: 'tea' } })
    },
  )
})

describe.each(rules.slice(0, 2))('the order of a movable list, %s', onConflict => {
  const type = movableList(lwwRegister(''), { onConflict }) as AnyCrdt
  const letters = (user: Someone): string => user.view.join('')

  test.each<[string, Recipe]>([
    ['a reversal', edit => [edit.move(3, 0), edit.move(3, 1), edit.move(3, 2)]],
    ['a move and a deletion', edit => [edit.move(1, 3), edit.delete(0, 2)]],
    ['clearing', edit => edit.clear()],
  ])('returns after %s and a compaction', (_, recipe) => {
    const ann = pair(type, [...'abcd'])[0].edit(recipe)
    const edited = letters(ann)
    expect([undo, redo, undo].map(verb => letters(ann.compact().undo(verb)))).toEqual(['abcd', edited, 'abcd'])
  })

  test('keeps the later move of another writer when an insertion or a move is undone', () => {
    const [ann, bob] = pair(type, [...'abc'])
    ann.edit(edit => [edit.move(0, 1), edit.push().set('d')])
    bob.hear(ann).edit(edit => [edit.move(1, 2), edit.move(3, 0)])
    expect(letters(ann.hear(bob).undo())).toBe('dbca')
  })

  test('applies a concurrent move once the move that had won is undone', () => {
    const [ann, bob] = pair(type, [...'abc'])
    bob.edit(edit => edit.move(0, 1)).hear(ann.edit(edit => edit.move(0, 2)))
    expect([letters(bob), letters(bob.undo())]).toEqual(['bac', 'bca'])
  })

  test('keeps the later move of another writer when only a move is undone', () => {
    const [ann, bob] = pair(type, [...'abc'])
    bob.hear(ann.edit(edit => edit.move(0, 1))).edit(edit => edit.move(1, 2))
    expect(letters(ann.hear(bob).undo())).toBe('bca')
  })

  test('stays when an edit is undone after a move', () => {
    const [ann, bob] = pair(type, [...'abc'])
    bob.hear(ann.edit(edit => edit.at(0).set('A'))).edit(edit => edit.move(0, 2))
    expect(letters(ann.hear(bob).undo())).toBe('bca')
  })

  test('has a row once if an earlier value restores it while another writer edits it', () => {
    const [ann, bob] = pair(type, [...'abc'])
    const earlier = ann.view
    expect(letters(ann.edit(edit => edit.delete(1)).set(earlier))).toBe('abc')
    expect(letters(ann.hear(bob.edit(edit => edit.at(1).set('B'))))).toBe(onConflict === 'keep' ? 'aBc' : 'abc')
  })
})

describe.each(rules.slice(0, 2))('the shape of a tree, %s', onConflict => {
  const type = tree(lwwRegister(''), { onConflict }) as AnyCrdt
  const [a, b, c, d, e] = ['1@x', '2@x', '3@x', '4@x', '5@x'] as const
  const users = () =>
    pair(type, [
      { id: a, value: 'a', children: [{ id: b, value: 'b', children: [{ id: e, value: 'e' }] }] },
      { id: c, value: 'c' },
      { id: d, value: 'd' },
    ])
  const line = (nodes: readonly TreeNode<string>[]): string =>
    nodes.map(({ value, children }) => (children[0] ? `${value}(${line(children)})` : value)).join(' ')
  const shown = (user: Someone) => line(user.view.roots)
  const start = 'a(b(e)) c d'

  test.each<[string, Recipe]>([
    ['clearing', edit => edit.clear()],
    ['deleting a child and then its parent', edit => [edit.delete(b), edit.delete(a)]],
    ['moving a node into a subtree and deleting that', edit => [edit.move(c, e), edit.at(e).set('E'), edit.delete(a)]],
    ['moving and deleting a node', edit => [edit.move(c, a), edit.delete(c)]],
    ['reversing a branch', edit => [edit.move(e, null), edit.move(b, e), edit.move(a, b)]],
    ['reversing the roots', edit => [edit.move(c, null, 0), edit.move(d, null, 0)]],
  ])('returns after %s', slow, (_, recipe) => {
    for (const compacts of [false, true]) {
      const ann = users()[0].edit(recipe)
      const edited = shown(ann)
      expect([undo, redo, undo].map(verb => shown((compacts ? ann.compact() : ann).undo(verb)))).toEqual([
        start,
        edited,
        start,
      ])
    }
  })

  test('keeps the order of neighbours that return in separate steps', () => {
    const [ann] = users()
    ann
      .edit(edit => edit.move(c, a))
      .compact()
      .edit(edit => edit.delete(d))
      .undo()
      .undo()
    expect([shown(ann), shown(ann.undo(redo).undo(redo))]).toEqual([start, 'a(b(e) c)'])
  })

  test('goes back through several moves and a deletion of one node', () => {
    const [ann] = users()
    ann
      .edit(edit => edit.move(c, a))
      .edit(edit => edit.move(c, d))
      .edit(edit => edit.delete(c))
      .compact()
    expect([undo, undo, undo].map(verb => shown(ann.undo(verb)))).toEqual(['a(b(e)) d(c)', 'a(b(e) c) d', start])
  })

  test.each<[string, Recipe, Recipe, string]>([
    ['a later move', edit => edit.move(c, a), edit => edit.move(c, d), 'a(b(e)) d(c)'],
    ['a later deletion', edit => edit.move(c, a), edit => edit.delete(c), 'a(b(e)) d'],
    ['the deletion of the parent', edit => edit.delete(b), edit => edit.delete(a), 'c d'],
    [
      'a move into a new node',
      edit => edit.at(edit.create(c)).set('n'),
      edit => edit.move(d, '1@ann'),
      'a(b(e)) c(n(d))',
    ],
  ])('keeps what another writer did: %s', (_, first, second, expected) => {
    for (const compacts of [false, true]) {
      const [ann, bob] = users()
      ann.hear(bob.hear(ann.edit(first)).edit(second))
      expect(shown((compacts ? ann.compact() : ann).undo())).toBe(expected)
    }
  })

  test.runIf(!onConflict)('keeps a new node that another writer moves while its creation is undone', () => {
    for (const id of ['al', 'cy']) {
      const [ann] = users()
      const other = new User(type, id).hear(ann.edit(edit => edit.at(edit.create(null)).set('n')))
      ann
        .edit(edit => edit.at(d).set('D'))
        .undo()
        .undo()
      expect(shown(ann.hear(other.edit(edit => edit.move('1@ann', c))))).toBe('a(b(e)) c(n) d')
    }
  })
})
