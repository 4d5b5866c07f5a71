// Short, fixed cases of the random histories in `undo.test.ts`.

import { expect, test } from 'vitest'
import { plainOf } from '../../src/codec/plain'
import {
  type AnyCrdt,
  causalLengthSet,
  dot,
  list,
  lwwMap,
  mvRegister,
  orMap,
  reconcile,
  record,
  redo,
  register,
  replica,
  undo,
  undoHistory,
  view,
} from '../../src/index'
import { noneRestored, noteRestored, restoredAs } from '../../src/replica/restored'
import { Board, Likes, Tags, Title } from './support'

const counts = [{ a: 1 }, { a: 3, b: 1 }, { b: -1 }, { a: 2 }]

test.each<[string, AnyCrdt, unknown[]]>([
  ['a counter', Likes, [2, 0, -1]],
  ['a register', register(''), ['a', 'b']],
  ['a multi-value register', mvRegister(), [[1], [2]]],
  ['a causal-length set', causalLengthSet(), [[1], [], [1, 2]]],
  ['a map of values', lwwMap(), counts],
  ['a map of counters', orMap(Likes), counts],
  ['a map with onConflict keep', orMap(Likes, { onConflict: 'keep' }), counts],
  ['a map with onConflict delete', orMap(Likes, { onConflict: 'delete' }), counts],
  ['a map of maps', orMap(orMap(Tags)), [{ a: {} }, { a: { b: ['x'] } }, {}]],
  ['a map of records', Board, [{ todos: { a: { title: 'x' } } }, { todos: { a: { done: true } } }, { todos: {} }]],
  ['a list of registers', list(Title), [['a'], ['b', 'c'], []]],
])('undo and redo step through every value of %s, twice', (_, type, values) => {
  let user = { replica: replica(type, 'a'), history: undoHistory(type) }
  const shown = () => plainOf(view(type, user.replica))
  const views = [shown()]
  for (const value of values) {
    const [next] = reconcile(type, user.replica, value)
    user = { replica: next, history: record(type, user.history, user.replica, next) }
    views.push(shown())
  }
  for (const step of [undo, redo, undo, redo])
    for (const expected of views.reverse().slice(1)) {
      user = step(type, user.replica, user.history)
      expect(shown()).toEqual(expected)
    }
})

test('a restored write is found for one more generation, and then evicted', () => {
  const [from, to] = [dot('a', 1), dot('a', 2)]
  const first = noteRestored(noneRestored(), from, to, 'undo')
  const noteAtSize = (dots: typeof first, size: number) =>
    noteRestored({ ...dots, young: { ...dots.young, size } }, dot('b', 1), dot('b', 2), 'undo')
  const second = noteAtSize(first, 2 ** 14)
  expect(restoredAs(noteAtSize(second, 2 ** 14 - 1), from)).toBe(to)
  expect(restoredAs(noteAtSize(second, 2 ** 14), from)).toBe(from)
})
