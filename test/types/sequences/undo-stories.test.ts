// Cases of undo that random histories do not cover: map keys, marks, moves, discarded history and cursors.

import {
  type AnyCrdt,
  decode,
  draft,
  type Edit,
  encode,
  list,
  lwwRegister,
  merge,
  movableList,
  orMap,
  redo,
  replica,
  richText,
  type TreeNode,
  text,
  tree,
  undo,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { cursorOf, indexOf } from '../../../src/types/sequences/cursor'
import { textChanges } from '../../../src/types/sequences/text/text-changes'
import { slow } from '../../support/depth'
import { pair, User } from '../users'
import { subjects } from './undo-subjects'
import { undoWorld } from './undo-world'

describe.each<[string, AnyCrdt, (letters: string) => unknown]>([
  ['text', text(), letters => letters],
  ['list', list(), letters => [...letters]],
  ['list of registers', list(lwwRegister('')), letters => [...letters]],
])('%s', (_, type, of) => {
  test('a replaced word returns in front of what was appended', () => {
    const [ann, bob] = pair(type, of('a cat.'))
    bob.hear(ann.set(of('a dog.'))).set(of('a dog mix.'))
    expect(ann.hear(bob).undo().view).toEqual(of('a cat mix.'))
  })

  test('a key restored by two writers appears once, keeps a late insertion, and can be removed again', () => {
    const Notes = orMap(type as never) as AnyCrdt
    const [ann, bob] = pair(Notes, { key: of('abd') })
    const cy = new User(Notes, 'cy').hear(ann).set({ key: of('abcd') })
    ann.keep(draft(Notes, ann.now, notes => void notes.delete('key'))).undo()
    expect(ann.hear(bob.set({}).undo()).hear(cy).view.get('key')).toEqual(of('abcd'))
    expect(bob.hear(ann.set({})).view.size).toBe(0)
    expect(bob.hear(ann.undo()).view.get('key')).toEqual(of('abcd'))
  })

  test('the removal of a key leaves an earlier deletion of revived elements undoable', () => {
    const [ann] = pair(orMap(type as never) as AnyCrdt, { key: of('ab') })
    ann.set({ key: of('a') }).undo()
    ann.set({ key: of('a') }).set({})
    expect(ann.undo().undo().view.get('key')).toEqual(of('ab'))
  })

  test('a replica without history gets the content, and waits for the second undo', () => {
    const [ann, bob] = pair(type, of('abcd'))
    ann.set(of('ad')).hear(bob.set(of('abd')))
    let bare = replica(type, 'cy', decode(type, encode(type, ann.now, { history: false })))
    for (const [user, letters] of [
      [ann, 'abd'],
      [bob, 'abcd'],
    ] as const) {
      bare = merge(type, bare, undo(type, user.now, user.history).delta)
      expect(view(type, bare)).toEqual(of(letters))
    }
  })

  test('dropped elements return as copies between their neighbours', () => {
    const [ann] = pair(type, of('abef'))
    ann.set(of('abcdef')).set(of('')).compact()
    expect(indexOf(ann.now.state, { side: 'after', dot: '1@ann' })).toBeUndefined()
    expect(ann.undo().view).toEqual(of('abcdef'))
    expect(ann.undo().view).toEqual(of('abef'))
    expect(ann.undo(redo).view).toEqual(of('abcdef'))
  })

  test('text typed after tombstones survives their compaction', () => {
    const [ann, bob] = pair(type, of('abcd'))
    bob.hear(ann.set(of('a'))).compact()
    expect(bob.hear(ann.set(of('ax'))).view).toEqual(of('ax'))
  })
})

test('cursors and text changes follow revived letters', () => {
  const [ann] = pair(text(), 'green tea')
  const full = ann.now.state
  const less = ann.set('tea').now.state
  const back = ann.undo().now.state
  expect(indexOf(back, cursorOf(full, 3, 'after'))).toBe(3)
  expect(textChanges(less, back)).toEqual([{ insert: 'green ' }])
  expect(textChanges(full, back)).toEqual([])
})

test('revived text that is deleted again is left out with the history', () => {
  const [ann] = pair(text(), 'secret')
  ann.set('').undo().set('')
  const holds = (history: boolean) => Buffer.from(encode(ann.type, ann.now, { history })).includes('secret')
  expect([holds(true), holds(false)]).toEqual([true, false])
})

test('an edit of a row is undone after another writer has deleted and revived the row', () => {
  const [ann, bob] = pair(list(lwwRegister('')), ['tea'])
  bob
    .hear(ann.edit(rows => rows.at(0).set('jam')))
    .set([])
    .undo()
  expect(ann.hear(bob).undo().view).toEqual(['tea'])
})

test.each([
  [30, 'history'],
  [78, 'tombstones'],
] as const)('revived rows survive the compactions of history %i', slow, (seed, forgets) => {
  expect(() => undoWorld(subjects['list of records'], seed, forgets)).not.toThrow()
})

describe('marks', () => {
  const Note = richText()
  const linked = (value: string) => (note: Edit<typeof Note>) => note.mark(0, 3, 'link', value)
  const marksOf = (user: User<typeof Note>) => user.view.spans.map(({ marks }) => marks)

  test('a concurrent mark that had won is not overruled by the undo', () => {
    const [ann, bob] = pair(Note, 'tea')
    expect(
      marksOf(
        ann
          .edit(linked('a'))
          .undo()
          .hear(bob.edit(linked('b'))),
      ),
    ).toEqual([{ link: 'b' }])
  })

  test.each([true, false])('two marks on top of each other are undone in either order: %s', isAnnFirst => {
    const [ann, bob] = pair(Note, 'tea')
    ann.hear(bob.hear(ann.edit(linked('a'))).edit(linked('b')))
    const [first, second] = isAnnFirst ? [ann, bob] : [bob, ann]
    expect(marksOf(first.undo())).toEqual([{ link: isAnnFirst ? 'b' : 'a' }])
    expect(marksOf(second.hear(first).undo())).toEqual([{}])
  })

  test('a mark is undone on deleted letters too', () => {
    const [ann, bob] = pair(Note, 'tea')
    ann.hear(bob.hear(ann.edit(linked('a'))).set('')).undo()
    expect(bob.hear(ann).undo().view.spans).toEqual([{ text: 'tea', marks: {} }])
  })

  test('a mark that a compaction has dropped returns', () => {
    const [ann] = pair(Note, 'tea')
    ann.edit(linked('a')).edit(linked('b')).compact()
    expect(marksOf(ann.undo())).toEqual([{ link: 'a' }])
    expect(marksOf(ann.compact().undo())).toEqual([{}])
  })

  test('a letter that is copied with its row stays outside the comment on the letter that it replaced', () => {
    const [ann] = pair(list(richText({ comment: { overlaps: true } })), [])
    ann.edit(rows => rows.push().insert(0, 'ab', { comment: 'x' })).edit(rows => rows.at(0).replace(1, 1, 'c'))
    const { spans } = ann.view[0]!
    expect(ann.undo().undo().undo(redo).undo(redo).view[0]!.spans).toEqual(spans)
  })

  test('a comment that was copied with its row survives the redo of a deletion in it', () => {
    const [ann] = pair(list(richText({ comment: { overlaps: true } })), [])
    ann.edit(rows => rows.push().insert(0, 'ab', { comment: 'x' })).edit(rows => rows.at(0).delete(0))
    const { spans } = ann.view[0]!
    expect(ann.set([]).undo().undo().undo().undo(redo).undo(redo).view[0]!.spans).toEqual(spans)
  })

  test('a writer with a lower id undoes a mark that returned with its key', () => {
    const [ann, bob] = pair(orMap(Note), { key: 'tea' })
    ann.history = bob.edit(notes => linked('a')(notes.at('key'))).set({}).history
    expect(ann.hear(bob).undo().undo().view.get('key')?.spans).toEqual([{ text: 'tea', marks: {} }])
  })

  test('a replaced bold word returns in front of what was appended', () => {
    const [ann, bob] = pair(Note, 'cat.')
    ann.edit(note => note.mark(0, 3, 'bold')).edit(note => note.replace(0, 3, 'dog'))
    expect(ann.hear(bob.hear(ann).edit(note => note.insert(3, 's'))).undo().view.spans[0]).toEqual({
      text: 'cats',
      marks: { bold: true },
    })
  })
})

describe('trees', () => {
  const Outline = tree(text())
  type Recipe = (edit: Edit<typeof Outline>) => unknown
  const [a, b, c, d] = ['1@x', '2@x', '3@x', '4@x'] as const
  const users = () =>
    pair(Outline, [
      { id: a, value: 'a', children: [{ id: b, value: 'b' }] },
      { id: c, value: 'c' },
      { id: d, value: 'd' },
    ])
  const line = (nodes: readonly TreeNode<string>[]): string =>
    nodes.map(({ value, children }) => (children[0] ? `${value}(${line(children)})` : value)).join(' ')
  const create: Recipe = edit => edit.at(edit.create(null)).set('n')

  test.each<[string, Recipe]>([
    ['moving two neighbours', edit => [edit.move(d, b), edit.move(c, b)]],
    ['swapping a parent and its child', edit => [edit.move(b, null), edit.move(a, b)]],
    ['editing and deleting a subtree', edit => [edit.at(b).set('b!'), edit.delete(a)]],
    ['moving a child out of a deleted node', edit => [edit.move(b, d), edit.delete(a)]],
    ['wrapping a node in new ones', edit => edit.move(c, edit.create(edit.create(null)))],
  ])('%s is undone and redone, also after a compaction', (_, recipe) => {
    for (const ann of [users()[0].edit(recipe), users()[0].edit(recipe).compact()]) {
      const edited = line(ann.view.roots)
      expect([undo, redo, undo].map(verb => line(ann.undo(verb).view.roots))).toEqual(['a(b) c d', edited, 'a(b) c d'])
    }
  })

  test.each<[string, Recipe, Recipe, string]>([
    ['a move, if that would form a cycle', edit => edit.move(b, null), edit => edit.move(a, b), 'c d b(a)'],
    ['a move, if the old parent is deleted', edit => edit.move(b, null), edit => edit.delete(a), 'c d b'],
    ['a creation, if the node was edited', create, edit => edit.at('1@ann').set('n!'), 'a(b) c d n!'],
    ['a creation, if the node was moved', create, edit => edit.move('1@ann', c), 'a(b) c(n) d'],
  ])('an undo keeps %s', (_, first, second, expected) => {
    const [ann, bob] = users()
    bob.hear(ann.edit(first)).edit(second)
    expect(line(ann.hear(bob).undo().view.roots)).toBe(expected)
  })

  test('undoing a move applies the concurrent move that it had overridden', () => {
    const [ann, bob] = users()
    bob.edit(edit => edit.move(b, d)).hear(ann.edit(edit => edit.move(b, c)))
    expect([line(bob.view.roots), line(bob.undo().view.roots)]).toEqual(['a c d(b)', 'a c(b) d'])
  })

  test('a node that two writers deleted returns once both undo', () => {
    const [ann, bob] = users()
    ann.edit(edit => edit.delete(c)).hear(bob.edit(edit => edit.delete(c)))
    expect(line(ann.undo().view.roots)).toBe('a(b) d')
    expect(line(bob.hear(ann).undo().view.roots)).toBe('a(b) c d')
    expect(line(ann.undo(redo).hear(bob).view.roots)).toBe('a(b) d')
  })

  test.each<[string, Recipe, string]>([
    ['edited', edit => edit.at(b).set('b!'), 'a(b!) c d'],
    ['moved into', edit => edit.move(c, b), 'a(b(c)) d'],
  ])('a redo does not delete a subtree that another writer has %s', (_, recipe, expected) => {
    const [ann, bob] = users()
    bob.hear(ann.edit(edit => edit.delete(a)).undo()).edit(recipe)
    expect(line(ann.hear(bob).undo(redo).view.roots)).toBe(expected)
  })
})

describe.each<AnyCrdt>([list(text()), movableList(text())])('the rows of a $tag', type => {
  test('return in order after a compaction has dropped them', () => {
    const [ann] = pair(type, ['a', 'e'])
    ann
      .set([...'abcde'])
      .edit(edit => edit.delete(1, 3))
      .compact()
    expect([undo, undo, redo].map(verb => ann.undo(verb).view.join(''))).toEqual(['abcde', 'ae', 'abcde'])
  })

  test('return after their nearest remaining neighbour if their tombstone was dropped', () => {
    const [ann, bob] = pair(type, [...'abde'])
    ann.edit(edit => edit.insert(2).set('c')).edit(edit => edit.delete(2))
    bob.hear(ann).edit(edit => edit.delete(1, 2))
    expect(ann.hear(bob).compact().undo().view.join('')).toBe('ace')
  })

  test('are edited back and removed after another writer has deleted and restored them', () => {
    const [ann, bob] = pair(type, ['a'])
    ann.edit(edit => [edit.at(0).set('a!'), edit.push().set('b')])
    bob
      .hear(ann)
      .edit(edit => edit.delete(0, 2))
      .undo()
    expect([...ann.hear(bob).undo().view]).toEqual(['a'])
  })
})
