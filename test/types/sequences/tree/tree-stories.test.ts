// Trees case by case: undo beside other writers, `onConflict`, refused edits and late moves.

import {
  type AnyCrdt,
  type Edit,
  lwwRegister,
  pnCounter,
  redo,
  replicaId,
  type TreeNode,
  text,
  tree,
  undo,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { Op } from '../../../../src/types/sequences/tree/tree-moves'
import {
  comparePositions,
  makeStep,
  positionAfter,
  positionBetween,
} from '../../../../src/types/sequences/tree/tree-position'
import { type MoveLog, opsOf, parentIn, placedBy, replay } from '../../../../src/types/sequences/tree/tree-shape'
import { errorNaming, naming } from '../../../support/naming'
import { pair, User } from '../../users'

type Recipe = (edit: Edit<AnyCrdt>) => unknown

const Outline: AnyCrdt = tree(lwwRegister(''))
const [a, b, c, d, e] = ['1@x', '2@x', '3@x', '4@x', '5@x'] as const
const nodes = [
  { id: a, value: 'a', children: [{ id: b, value: 'b', children: [{ id: e, value: 'e' }] }] },
  { id: c, value: 'c' },
  { id: d, value: 'd' },
]
const start = 'a(b(e)) c d'
const origins = new Map<AnyCrdt, User<AnyCrdt>>()

function userOf(id: string, type = Outline): User<AnyCrdt> {
  if (!origins.has(type)) origins.set(type, new User(type, 'start').set(nodes))
  return new User(type, id).hear(origins.get(type)!)
}
const line = (all: readonly TreeNode<string>[]): string =>
  all.map(({ value, children }) => (children[0] ? `${value}(${line(children)})` : value)).join(' ')
const shown = (user: User<AnyCrdt>) => line(user.view.roots)
const move =
  (node: string, parent: string | null, index?: number): Recipe =>
  edit =>
    edit.move(node, parent, index)
const remove =
  (node: string): Recipe =>
  edit =>
    edit.delete(node)
const rename =
  (node: string, value: string): Recipe =>
  edit =>
    edit.at(node).set(value)

describe('undo', () => {
  test.each<[string, AnyCrdt, Recipe[]]>([
    ['moving a node into a subtree and deleting that', Outline, [move(c, e), rename(e, 'E'), remove(a)]],
    ['editing a text and deleting its subtree', tree(text()), [rename(e, 'e!'), remove(a)]],
    ['deleting a child and then its parent', Outline, [remove(b), remove(a)]],
    ['reversing a branch', Outline, [move(e, null), move(b, e), move(a, b)]],
    ['reversing the roots', Outline, [move(c, null, 0), move(d, null, 0)]],
  ])('after a compaction reverts %s', (_, type, recipes) => {
    const ann = userOf('ann', type).edit(edit => recipes.map(recipe => recipe(edit)))
    const edited = shown(ann)
    expect([undo, redo, undo].map(verb => shown(ann.compact().undo(verb)))).toEqual([start, edited, start])
  })

  test('of a deletion puts a node after a left neighbour that was restored meanwhile', () => {
    const al = userOf('al').edit(edit => edit.at(edit.create(null)).set('n'))
    const ann = userOf('ann').hear(al).edit(remove('1@al')).edit(move(d, a))
    expect(shown(ann.undo().undo())).toBe(`${start} n`)
  })

  test.each<[string, Recipe[], string]>([
    ['ignores a deletion', [remove(e)], start],
    ['applies the later of two moves', [move(e, null), move(e, c)], 'a(b) c(e) d'],
    ['ignores a move into a deleted node', [move(e, c), remove(c)], 'a(b(e)) d'],
  ])('of a move that has won %s', (_, recipes, expected) => {
    const ann = userOf('ann')
    for (const recipe of recipes) ann.edit(recipe)
    const bob = userOf('bob').edit(rename(d, 'x')).edit(rename(d, 'd')).edit(move(e, d))
    expect(shown(bob.hear(ann))).toContain('d(e)')
    expect(shown(bob.undo())).toBe(expected)
  })

  test.each([
    ['a deleted node', a, 'A(b(e)) c d'],
    ['a child of a deleted node', b, 'A(e) c d'],
  ])('hides %s again that `reconcile` has restored', (_, id, restored) => {
    const ann = userOf('ann').edit(remove(a))
    const children = id === a ? nodes[0]!.children : [{ id: e }]
    expect(shown(ann.set([{ id, value: 'A', children }, { id: c }, { id: d }]))).toBe(restored)
    expect([shown(ann.undo()), shown(ann.undo())]).toEqual(['c d', start])
  })

  test.each([
    ['parent', '1@ann', 'N'],
    ['child', '2@ann', 'n(N)'],
  ])('of two creations keeps what an edit of the %s needs', (_, node, expected) => {
    const ann = userOf('ann').edit(edit => {
      const parent = edit.create(null)
      edit.at(edit.create(parent)).set('m')
      edit.at(parent).set('n')
    })
    expect(shown(ann.hear(userOf('bob').hear(ann).edit(rename(node, 'N'))).undo())).toBe(`${start} ${expected}`)
  })

  test.each<[string, Recipe, string]>([
    ['keeps a subtree with an edited grandchild', rename(e, 'E'), 'a(b(E)) c d'],
    ['keeps a subtree that was moved', move(a, d), 'c d(a(b(e)))'],
    ['deletes a subtree that has only lost a node', move(e, d), 'c d(e)'],
  ])('the redo of a deletion %s', (_, recipe, expected) => {
    const ann = userOf('ann').edit(remove(a)).undo()
    expect(shown(ann.hear(userOf('bob').hear(ann).edit(recipe)).undo(redo))).toBe(expected)
  })

  test('the redo of one of two deletions outlasts the undo of the other, but not a later move', () => {
    const bob = userOf('bob').edit(remove(c))
    const [ann, al] = [userOf('ann'), userOf('al')]
    ann.edit(remove(c)).hear(bob).undo().undo(redo)
    al.edit(remove(c)).hear(bob).undo()
    expect(shown(ann.hear(bob.undo()))).toBe('a(b(e)) d')
    expect(shown(al.hear(bob.edit(move(c, d))).undo(redo))).toBe('a(b(e)) d(c)')
  })

  test('of an edit and a move leaves a node deleted that a compaction has dropped', () => {
    const ann = userOf('ann').edit(edit => [move(c, d)(edit), rename(c, 'C')(edit)])
    expect(
      shown(
        ann
          .hear(userOf('bob').hear(ann).edit(remove(c)))
          .compact()
          .undo(),
      ),
    ).toBe('a(b(e)) d')
  })
})

describe("under onConflict: 'keep'", () => {
  const type: AnyCrdt = tree(lwwRegister(''), { onConflict: 'keep' })

  test.each<[string, Recipe, string]>([
    ['an edit of a grandchild', rename(e, 'E'), 'a(b(E))'],
    ['a move into a grandchild', move(c, e), 'a(b(e(c)))'],
    ['a new child without a value', edit => edit.create(e), 'a(b(e()))'],
  ])('%s keeps a subtree from being cleared, until it is deleted again', (_, recipe, expected) => {
    const ann = userOf('ann', type).edit(edit => edit.clear())
    expect(shown(ann.hear(userOf('bob', type).edit(recipe)))).toBe(expected)
    expect(shown(ann.edit(remove(a)))).toBe('')
    expect(shown(ann.undo())).toBe(expected)
  })
})

describe('an edit', () => {
  test.each<[string, Recipe, string]>([
    ['children', edit => edit.children('9@x'), '9@x'],
    ['move', move(c, '9@x'), '9@x'],
    ['move', move(c, null, 3), '0 to 2'],
    ['move', move(e, null, 4), '0 to 3'],
    ['delete', edit => edit.delete(7), '7'],
  ])('%s is refused (case %#)', (method, recipe, fact) => {
    expect(() => userOf('ann').edit(recipe)).toThrow(errorNaming('argument', method, fact))
  })

  test('needs a child type for values, and that type must be causal', () => {
    const [ann] = pair<AnyCrdt>(tree(), [{ id: a }])
    expect(() => ann.edit(edit => edit.at(a))).toThrow(errorNaming('argument', 'tree(child)', a))
    expect(() => tree({ ...pnCounter(), kind: 'lattice' } as never)).toThrow(errorNaming('argument', 'tree'))
  })

  test('by `reconcile` ignores `parent`, except in a new root', () => {
    const ann = userOf('ann').set([{ id: e, parent: b, children: [{ parent: a, value: 'n' }] }])
    expect(shown(ann)).toBe('e(n)')
    for (const id of [undefined, '9@x', c])
      expect(() =>
        ann.set([
          { id: e, children: [{}] },
          { id, parent: e },
        ]),
      ).toThrow(naming('[1]', 'parent'))
  })

  test('that adds and removes many siblings keeps the rest in order', () => {
    const [ann] = pair(
      Outline,
      [...'abcdefghijklm'].map(value => ({ value })),
    )
    const before: readonly TreeNode<string>[] = ann.view.roots
    const added = [...'uvwxyz'].map(value => ({ value }))
    expect(shown(ann.set([before[1], ...added, before[12], before[4]]))).toBe('b u v w x y z m e')
    expect(ann.view.roots[0]).toBe(before[1])
  })

  test('that changes no visible node keeps the value of the tree', () => {
    const ann = userOf('ann').edit(remove(a))
    const before = ann.view
    expect(ann.hear(userOf('bob').edit(rename(e, 'E'))).view).toBe(before)
    expect(ann.compact().view).toBe(before)
  })
})

describe('the log of moves', () => {
  // In this order: q goes below r, r below s, s below p, and p below q, which would form a cycle.
  const ops = ['qr', 'rs', 'sp', 'pq', 'rt'].map(
    ([node, parent], i): Op => ({
      id: replicaId('a'),
      counter: i + 1,
      stamp: i,
      node: node!,
      parent: parent!,
      position: [],
    }),
  )
  const parents = (log: MoveLog | null) => [...'pqrs'].map(node => parentIn(placedBy(log), node) || '-').join('')

  test('gives the same tree in every order of arrival', () => {
    const results = new Set<string>()
    function deliver(log: MoveLog | null, rest: readonly Op[]): void {
      if (rest.length === 0) results.add(`${parents(log)} ${opsOf(log).length}`)
      for (const [i, op] of rest.entries()) deliver(replay(log, [], [op]), rest.toSpliced(i, 1))
    }
    deliver(null, ops)
    expect([...results]).toEqual(['-rtp 5'])
  })

  test('applies a skipped move once a move of its cycle is removed', () => {
    const log = replay(null, [], ops)
    expect(ops.map(op => parents(replay(log, [op], [])))).toEqual(['q-tp', 'qrtp', 'qrt-', '-rtp', '-rsp'])
    expect(replay(log, ops, [])).toBeNull()
  })
})

describe('a position', () => {
  const [ann, bob, cy] = [replicaId('ann'), replicaId('bob'), replicaId('cy')]
  const path = (length: number) => Array.from({ length }, (_, i) => makeStep(bob, i + 1, false, i + 1))

  test.each([
    [6, cy, 7],
    [7, cy, 7],
    [8, cy, 7],
    [7, ann, 8],
  ])('after one of %i steps, by %s, has %i steps', (length, id, expected) => {
    const made = positionBetween(path(length), undefined, id, 50)
    expect([made.length, Math.sign(comparePositions(made, path(length)))]).toEqual([expected, 1])
  })

  test.each([
    [11, 12],
    [12, 1],
  ])('that an undo puts directly after one of %i steps has %i steps', (length, expected) => {
    expect(positionAfter(path(length), undefined, bob, 50)).toHaveLength(expected)
  })

  test('that an undo puts directly after another stays before the next one', () => {
    const next = [...path(1), makeStep(ann, 1, false, 1)]
    const made = positionAfter(path(1), next, cy, 1)
    expect([path(1), next].map(other => Math.sign(comparePositions(made, other)))).toEqual([1, -1])
  })
})
