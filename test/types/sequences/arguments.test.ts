// Invalid arguments of edits and of `reconcile`: each error has a code, and names the valid range or form.

import {
  type AnyCrdt,
  change,
  type Edit,
  list,
  movableList,
  reconcile,
  replica,
  richDocument,
  richText,
  text,
  tree,
} from 'meldkit'
import { describe, expect, test } from 'vitest'

const error = (code: string, cause: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(cause) })
const holding = <T extends AnyCrdt>(type: T, value: unknown) => reconcile(type, replica(type, 'a'), value as never)[0]

function rejectsEdits<T extends AnyCrdt>(
  type: T,
  value: unknown,
  cases: [cause: string, recipe: (edit: Edit<T>) => unknown][],
): void {
  const start = holding(type, value)
  test.each(cases)('%s (case %#)', (cause, recipe) => {
    expect(() => change(type, start, recipe)).toThrow(error('argument', cause))
  })
}

const Note = richText({ bold: {}, note: { overlaps: true } })

describe('a text', () => {
  rejectsEdits(text(), 'abc', [
    ['index from 0 to 3', edit => edit.insert(4, 'x')],
    ['index from 0 to 3', edit => edit.insert(-1, 'x')],
    ['index from 0 to 3', edit => edit.insert(0.5, 'x')],
    ['a string', edit => edit.insert(0, 5 as never)],
    ['count from 0 to 2', edit => edit.delete(1, 3)],
    ['count from 0 to 2', edit => edit.delete(1, -1)],
    ['count from 0 to 2', edit => edit.delete(1, 0.5)],
  ])
})

describe('a rich text', () => {
  rejectsEdits(Note, 'abc', [
    ['replace: expected a string', edit => edit.replace(0, 1, 5 as never)],
    ['set: expected a string', edit => edit.set(5 as never)],
    ['a plain object', edit => edit.insert(0, 'x', [] as never)],
    ['marks bold, note', edit => edit.insert(0, '', { size: 1 } as never)],
    ['use unmark', edit => edit.mark(0, 1, 'bold', null)],
    ['use removeMark', edit => edit.unmark(0, 1, 'note')],
    ['range from 0 to 3', edit => edit.mark(2, 1, 'bold')],
    ['range from 0 to 3', edit => edit.unmark(0, 4, 'bold')],
  ])

  test('a replacement with unknown marks deletes nothing, even if the recipe catches the error', () => {
    const start = holding(Note, 'abc')
    const [next] = change(Note, start, edit => {
      expect(() => edit.replace(0, 1, 'x', { size: 1 } as never)).toThrow(error('argument', 'size'))
    })
    expect(next).toBe(start)
  })
})

describe.each<[string, (child?: never) => AnyCrdt]>([
  ['a list', list as never],
  ['a movable list', movableList as never],
])('%s', (_, make) => {
  rejectsEdits(
    make(),
    [1, 2, 3],
    [
      ['index from 0 to 3', edit => edit.insert(4, 1)],
      ['index from 0 to 2', edit => edit.set(3, 1)],
      ['index from 0 to 3', edit => edit.delete(-1)],
      ['count from 0 to 2', edit => edit.delete(1, 3)],
    ],
  )
  rejectsEdits(
    make(text() as never),
    ['a'],
    [
      ['index from 0 to 1', edit => edit.insert(2)],
      ['index from 0 to 0', edit => edit.at(1)],
      ['the list is empty', edit => [edit.clear(), edit.at(0)]],
    ],
  )
})

describe('a tree with the roots 1@a and 2@a', () => {
  rejectsEdits(
    tree(),
    [{}, {}],
    [
      ['index from 0 to 2', edit => edit.create(null, 3)],
      ['index from 0 to 1', edit => edit.move('1@a', null, 2)],
      ['index from 0 to 0', edit => edit.move('1@a', '2@a', 1)],
      ['outside the subtree', edit => edit.move('1@a', '1@a')],
      ['a node with a value', edit => edit.at('1@a')],
      ['the id of a node', edit => edit.delete(1 as never)],
      ['a node that exists', edit => edit.create('9@a')],
      ['a node that exists', edit => edit.children('9@a')],
      ['a node that exists', edit => edit.at('9@a')],
      ['a node that exists', edit => edit.move('9@a', null)],
      ['a node that exists', edit => edit.move('1@a', '9@a')],
    ],
  )
})

test.each<[string, unknown, AnyCrdt]>([
  ['an array', 'a', list()],
  ['an array', 'a', list(text())],
  ['an array', 'a', movableList()],
  ['an array of spans', 5, Note],
  ['spans { text, marks }', [{ text: 5 }], Note],
  ['spans { text, marks }', [{ text: 'a', marks: [] }], Note],
  ['only the marks bold, note', [{ text: 'a', marks: { size: 1 } }], Note],
  ['values by id', [{ text: 'a', marks: { note: 1 } }], Note],
  ['one value for the note', [1, 2].map(id => ({ text: 'a', marks: { note: { id } } })), Note],
  ['to equal the text', { text: 'a', spans: [{ text: 'b' }] }, richDocument()],
  ['an array of root nodes', {}, tree()],
  ['extra', { roots: [], extra: 1 }, tree()],
  ['a node {', [5], tree()],
  ['only id, parent', [{ title: 'a' }], tree()],
  ['an array of children', [{ children: 5 }], tree()],
  ['no child type', [{ value: 1 }], tree()],
  ['the id of a node', [{ id: 'x' }], tree()],
  ['each node once', [{ id: '1@b', children: [{ id: '1@b' }] }], tree()],
  ['no parent for a new root', [{ id: '2@b', parent: '1@b' }], tree()],
])('reconcile reports "%s" for %j', (cause, value, type) => {
  expect(() => holding(type, value)).toThrow(error('value', cause))
})
