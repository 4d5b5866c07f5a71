// The change filter sees every field that an incoming change touches, even if no value differs afterwards.

import {
  addWinsSet,
  change,
  decode,
  diff,
  type Edit,
  encode,
  lwwRegister,
  merge,
  openStruct,
  orMap,
  pnCounter,
  replica,
  replicaId,
  struct,
  text,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { incomingOf } from '../../../src/protocol/base/change-filter'

const Board = openStruct({ likes: pnCounter(), notes: text(), tags: addWinsSet<string>() })
const empty = replica(Board, 'server')
const touchedBy = (from: string, delta: Parameters<typeof merge<typeof Board>>[2], before = empty) =>
  incomingOf('eventual', from, Board, before, merge(Board, before, delta), delta)

describe('removing an element that the server has not received yet', () => {
  const [added, add] = change(Board, replica(Board, 'author'), board => board.tags.add('tea'))
  const [removed, removal] = change(Board, replica(Board, 'reader', added), board => board.tags.remove('tea'))

  test('touches the field, sent as one change', () => {
    expect(touchedBy('reader', merge(Board, add, removal))).toMatchObject({
      writers: ['author', 'reader'],
      data: ['tags'],
    })
  })

  test.each([
    ['a full state', decode(Board, encode(Board, removed))],
    ['a difference', diff(Board, removed, empty)],
  ])('touches all fields, sent as %s, since none is named', (_, delta) => {
    expect(touchedBy('reader', delta).data).toEqual(['likes', 'notes', 'tags'])
  })
})

test('an element that its own writer removed touches no field', () => {
  const [added] = change(Board, replica(Board, 'author'), board => board.tags.add('tea'))
  const [removed] = change(Board, added, board => board.tags.remove('tea'))
  expect(touchedBy('author', decode(Board, encode(Board, removed))).data).toEqual([])
})

test('a forwarded value that its own writer overwrote touches no other field', () => {
  const [first] = change(Board, replica(Board, 'author'), board => board.tags.add('tea'))
  const [second] = change(Board, first, board => board.tags.remove('tea'))
  const [third] = change(Board, second, board => board.tags.add('milk'))
  expect(touchedBy('edge', decode(Board, encode(Board, third)))).toMatchObject({ writers: ['author'], data: ['tags'] })
})

test('a row of a counter in a map shows its writer', () => {
  const Votes = openStruct({ tasks: orMap(openStruct({ votes: pnCounter() })), tags: addWinsSet<string>() })
  const [ann] = change(Votes, replica(Votes, 'ann'), edit => edit.tasks.at('a').votes.increment())
  const [bob] = change(Votes, replica(Votes, 'bob', ann), edit => edit.tasks.at('a').votes.increment())
  const before = replica(Votes, 'server')
  const delta = decode(Votes, encode(Votes, bob))
  expect(incomingOf('causal', 'edge', Votes, before, merge(Votes, before, delta), delta).data).toEqual(['tasks'])
})

test('visible changes of other writers touch their own fields', () => {
  const [ann] = change(Board, replica(Board, 'ann'), board => {
    board.tags.add('tea')
    board.notes.insert(0, 'hello')
  })
  const [bob] = change(Board, replica(Board, replicaId('bob', 3), ann), board => board.likes.increment())
  expect(touchedBy('bob', decode(Board, encode(Board, bob)))).toMatchObject({
    writers: ['ann', 'bob'],
    data: ['likes', 'notes', 'tags'],
  })
  expect(touchedBy('bob', decode(Board, encode(Board, bob)), merge(Board, empty, ann)).data).toEqual(['likes'])
})

describe('a change that is forwarded together with a change of the sender', () => {
  const Lists = openStruct({
    carts: orMap(pnCounter()),
    likes: pnCounter(),
    secret: text(),
    title: lwwRegister(''),
    todos: orMap(struct({ title: lwwRegister('') })),
  })
  const start = replica(Lists, 'server')
  test.each<[string, (lists: Edit<typeof Lists>) => void]>([
    ['title', lists => lists.title.set('tea')],
    ['carts', lists => lists.carts.at('tea').increment()],
    ['todos', lists => lists.todos.at('t1').title.set('tea')],
  ])('touches no other field, also when %s was written twice', (field, recipe) => {
    const [once] = change(Lists, replica(Lists, 'ann'), recipe)
    const [twice] = change(Lists, once, recipe)
    const [bob] = change(Lists, replica(Lists, 'bob', twice), lists => lists.likes.increment())
    const whole = decode(Lists, encode(Lists, bob))
    expect(incomingOf('eventual', 'bob', Lists, start, merge(Lists, start, whole), whole).data).toEqual(
      [field, 'likes'].toSorted(),
    )
  })

  test('touches only its field where the sender has made nothing itself', () => {
    const [added] = change(Lists, replica(Lists, 'ann'), lists => lists.todos.at('t1').title.set('tea'))
    const [removed] = change(Lists, added, lists => lists.todos.delete('t1'))
    const whole = decode(Lists, encode(Lists, removed))
    expect(incomingOf('eventual', 'bob', Lists, start, merge(Lists, start, whole), whole).data).toEqual([])
  })
})
