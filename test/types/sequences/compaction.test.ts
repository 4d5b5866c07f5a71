// The compaction of trees and movable lists, and the positions that a movable list hides until then.

import {
  type AnyCrdt,
  change,
  compact,
  decode,
  type Edit,
  encode,
  facetsOf,
  list,
  lwwRegister,
  merge,
  movableList,
  pnCounter,
  replica,
  text,
  tree,
  versionOf,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { lengthOf, slotsOf } from '../../../src/types/sequences/list/movable-state'
import { pair, User } from '../users'

type Recipe = (edit: Edit<AnyCrdt>) => unknown

describe('a compaction of a tree', () => {
  const [a, b, c] = ['1@x', '2@x', '3@x'] as const
  const start = [{ id: a, children: [{ id: b }] }, { id: c }]
  const names: Record<string, string> = { [a]: 'a', [b]: 'b', [c]: 'c' }
  const move =
    (node: string, parent: string | null): Recipe =>
    edit =>
      edit.move(node, parent)
  const remove =
    (node: string): Recipe =>
    edit =>
      edit.delete(node)

  /** Compacts the changes that `stable` has seen, and returns the node of each move and write that is left. */
  function left({ type, now }: User<AnyCrdt>, stable = now): string {
    const [compacted] = compact(type, now, versionOf(stable.seen))
    expect(JSON.stringify(view(type, decode(type, encode(type, compacted))))).toBe(JSON.stringify(view(type, now)))
    const { winners, losers } = facetsOf(type).why(compacted.state)
    return [...winners, ...losers]
      .map(({ key }) => names[key as string])
      .sort()
      .join('')
  }

  test.each<[string, stable: Recipe[], unstable: Recipe[], left: string]>([
    ['drops all but the last move of a node', [move(b, c), move(b, null)], [], 'abc'],
    ['keeps the last stable move before an unstable one', [move(b, c)], [move(b, null)], 'abbc'],
    ['drops a deleted subtree', [remove(a)], [], 'c'],
    ['drops a deleted subtree beside an unstable move', [remove(b)], [move(c, a)], 'acc'],
    ['keeps a subtree whose deletion is unstable', [], [remove(a)], 'aabc'],
  ])('%s', (_, stable, unstable, expected) => {
    const [ann] = pair<AnyCrdt>(tree(), start)
    for (const recipe of stable) ann.edit(recipe)
    const horizon = ann.now
    for (const recipe of unstable) ann.edit(recipe)
    expect(left(ann, horizon)).toBe(expected)
  })

  test.each([
    ['out of it', move(b, null), 'abbc'],
    ['into it', move(c, b), 'abcc'],
  ])('keeps a deleted subtree while a move %s is unstable', (_, recipe, expected) => {
    const [ann, bob] = pair<AnyCrdt>(tree(), start)
    const horizon = ann.edit(remove(a)).now
    expect(left(ann.hear(bob.edit(recipe)), horizon)).toBe(expected)
  })

  test.each([
    ['keep', 'abbbc'],
    ['delete', 'abbc'],
  ] as const)(
    'with one of two deletions unstable keeps those that an edit could overrule under %s',
    (onConflict, expected) => {
      const [ann, bob] = pair<AnyCrdt>(tree(lwwRegister(null), { onConflict }), start)
      bob.hear(ann.edit(move(c, a)))
      const horizon = ann.edit(remove(b)).now
      expect(left(ann.hear(bob.edit(remove(b))), horizon)).toBe(expected)
    },
  )

  test.each<[string, AnyCrdt, string]>([
    ['a register', tree(lwwRegister('')), 'c'],
    ['a text under onConflict', tree(text(), { onConflict: 'delete' }), 'c'],
    ['no text without onConflict', tree(text()), 'bc'],
  ])('clears %s in a deleted node', (_, type, expected) => {
    const [ann] = pair(type, start)
    expect(left(ann.edit(edit => edit.at(b).set('x')).edit(remove(a)))).toBe(expected)
  })

  test('leaves nothing of a tree whose nodes are all deleted, which already counts as empty', () => {
    const type: AnyCrdt = tree(lwwRegister(''))
    const [ann] = pair(type, [{ id: a, value: 'x' }])
    expect([type.alive(ann.now.state), type.alive(ann.edit(remove(a)).now.state)]).toEqual([true, false])
    expect(ann.compact().now.state).toEqual(type.bottom)
  })
})

describe('a movable list', () => {
  const type = movableList(lwwRegister(''), { onConflict: 'delete' }) as AnyCrdt
  const letters = (user: User<AnyCrdt>): string => user.view.join('')
  const hidden = ({ now }: User<AnyCrdt>) => slotsOf(now.state).root.visible - lengthOf(now.state)

  /** Ann has received the winning moves of Bob, and has hidden positions at the start, inside and at the end. */
  function conflicted(): User<AnyCrdt> {
    const [ann, bob] = pair(type, [...'abcdefg'])
    ann.edit(rows => [rows.move(2, 0), rows.move(4, 6), rows.delete(3)])
    return ann.hear(bob.edit(rows => [rows.move(2, 5), rows.move(3, 1)]))
  }

  test('counts only visible rows in its indices, also after loading', () => {
    const live = conflicted()
    for (const user of [live, new User(type, 'cy').hear(live)]) {
      const model = [...letters(user)]
      expect([model.join(''), hidden(user)]).toEqual(['aebfcg', 3])
      user.edit(rows => {
        for (const [from, to] of [
          [4, 0],
          [2, 5],
          [5, 3],
          [1, 4],
        ] as const) {
          rows.move(from, to)
          model.splice(to, 0, ...model.splice(from, 1))
          rows.delete(from)
          rows.insert(to).set(`${from}`)
          model.splice(from, 1)
          model.splice(to, 0, `${from}`)
          expect(rows.length).toBe(model.length)
        }
      })
      expect(letters(user)).toBe(model.join(''))
    }
  })

  test('keeps its length while a hidden position waits for its neighbour', () => {
    const [ann, bob] = pair(type, [...'ab'])
    const [first, early] = change(type, bob.edit(rows => rows.push().set('c')).now, rows => rows.move(0, 2))
    const [, deletion] = change(type, first, rows => rows.delete(2))
    const waiting = merge(type, merge(type, ann.now, early), deletion)
    expect([lengthOf(waiting.state), lengthOf(merge(type, waiting, bob.now).state)]).toEqual([1, 2])
  })

  test('drops lost positions and deleted rows once they are stable', () => {
    const ann = conflicted()
    const start = pair(type, [...'abcdefg'])[0].now
    expect(hidden(ann.keep(compact(type, ann.now, versionOf(start.seen))))).toBe(3)
    expect([letters(ann.compact()), hidden(ann), facetsOf(type).why(ann.now.state).losers]).toEqual(['aebfcg', 0, []])
    expect(ann.now.state[1].size).toBe(6)
  })

  test('is reconciled with moves, which keep concurrent edits', () => {
    const [ann, bob] = pair(type, [...'abcd'])
    expect(letters(ann.set([...'dac']).hear(bob.set([...'abcD'])))).toBe('Dac')
    expect(() => ann.set('abc')).toThrow(expect.objectContaining({ code: 'value' }))
  })
})

test('a list of counters refuses an index outside it', () => {
  const type = list(pnCounter())
  const [one] = change(type, replica(type, 'ann'), rows => rows.push())
  for (const recipe of [rows => rows.at(1), rows => rows.insert(2)] as Recipe[])
    expect(() => change(type, one, recipe)).toThrow(expect.objectContaining({ code: 'argument' }))
})
