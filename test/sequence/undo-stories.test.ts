// Cases of undo that random histories do not cover: map keys, marks, discarded history and cursors.

import {
  type AnyCrdt,
  change,
  compact,
  decode,
  draft,
  type Edit,
  encode,
  list,
  lwwRegister,
  merge,
  orMap,
  type Replica,
  reconcile,
  record,
  redo,
  replica,
  richText,
  text,
  undo,
  undoHistory,
  versionOf,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { cursorOf, indexOf } from '../../src/types/sequences/cursor'
import { textChanges } from '../../src/types/sequences/text/text-changes'
import { subjects } from './undo-subjects'
import { undoWorld } from './undo-world'

class User<T extends AnyCrdt> {
  now: Replica<T>
  history
  constructor(
    readonly type: T,
    id: string,
  ) {
    this.now = replica(type, id)
    this.history = undoHistory(type)
  }
  get view() {
    return view(this.type, this.now)
  }
  keep([next]: readonly [Replica<T>, ...unknown[]]) {
    this.history = record(this.type, this.history, this.now, next)
    this.now = next
    return this
  }
  edit(recipe: (edit: Edit<T>) => unknown) {
    return this.keep(change(this.type, this.now, recipe))
  }
  set(value: unknown) {
    return this.keep(reconcile(this.type, this.now, value as never))
  }
  undo(verb = undo) {
    ;({ replica: this.now, history: this.history } = verb(this.type, this.now, this.history))
    return this
  }
  hear(other: User<T>) {
    this.now = merge(this.type, this.now, decode(this.type, encode(this.type, other.now)))
    return this
  }
  compact() {
    this.now = compact(this.type, this.now, versionOf(this.now.seen))[0]
    return this
  }
}

function pair<T extends AnyCrdt>(type: T, value: unknown): [User<T>, User<T>] {
  const start = new User(type, 'start').set(value)
  return [new User(type, 'ann').hear(start), new User(type, 'bob').hear(start)]
}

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
] as const)('revived rows survive the compactions of history %i', (seed, forgets) => {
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
