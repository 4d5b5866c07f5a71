// Detects that the undo of a change would restore an earlier change that a server has rejected.

import {
  type AnyCrdt,
  change,
  contextsDisjoint,
  type Edit,
  lwwMap,
  lwwRegister,
  merge,
  orMap,
  pnCounter,
  reconcile,
  record,
  register,
  replica,
  struct,
  text,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { mayHideVoid, undoRevealsVoid } from '../../src/replica/undo-after-void'
import { blankDelta, rebaseDelta } from '../types/settle/all-rules'

const Doc = struct({
  title: lwwRegister(''),
  plain: register(0),
  likes: pnCounter(),
  note: text(),
  prices: lwwMap<number>(),
  rows: orMap(struct({ name: lwwRegister(''), likes: pnCounter() })),
})
type Recipe = (doc: Edit<typeof Doc>) => unknown

/** Ann makes a change that is rejected, and then another one. */
function afterRejection(rejected: Recipe, next: Recipe) {
  const rows = { a: { name: 'tea', likes: 1 }, b: { name: 'jam', likes: 1 } }
  const content = { title: 'old', note: 'hello', prices: { a: 1, b: 1 }, rows }
  const [base] = reconcile(Doc, replica(Doc, 'bob'), content)
  const [was, voided] = change(Doc, replica(Doc, 'ann', base), rejected)
  const [wasAfter, delta] = change(Doc, was, next)
  const now = merge(Doc, base, blankDelta(Doc, voided))
  const rebased = rebaseDelta(Doc, delta, was, now)!
  const isAffected = rebased !== delta || !contextsDisjoint(delta.ahead, voided.seen)
  const nowAfter = merge(Doc, now, rebased)
  return {
    undone: () =>
      view(Doc, undo(Doc, replica(Doc, 'later', nowAfter), record(Doc, undoHistory(Doc), was, wasAfter)).replica),
    reveals: undoRevealsVoid(Doc as AnyCrdt, delta, [was, wasAfter], [now, nowAfter], isAffected),
    mayHide: mayHideVoid(Doc, delta.state, was.state, now.state),
  }
}

const rename =
  (key: string): Recipe =>
  doc =>
    doc.rows.at(key).name.set('bad')
const price =
  (key: string, value: number): Recipe =>
  doc =>
    doc.prices.set(key, value)
const like: Recipe = doc => doc.likes.increment()
const write: Recipe = doc => doc.note.insert(5, ' bad')

test.each<[string, Recipe, Recipe]>([
  ['overwrites a rejected value', doc => doc.title.set('bad'), doc => [doc.title.set('new'), like(doc)]],
  ['overwrites a rejected entry', price('a', 2), price('a', 3)],
  ['deletes a rejected entry', price('new', 2), doc => doc.prices.delete('new')],
  ['deletes a row with a rejected edit', rename('a'), doc => doc.rows.delete('a')],
  ['deletes a row with a rejected count', doc => doc.rows.at('a').likes.increment(), doc => doc.rows.delete('a')],
  ['follows a rejected deletion of its entry', doc => doc.prices.delete('a'), price('a', 3)],
])('a change that %s cannot be undone', (_, rejected, next) => {
  expect(afterRejection(rejected, next)).toMatchObject({ reveals: true, mayHide: true })
})

test.each<[string, Recipe, Recipe, boolean]>([
  ['writes another field', price('a', 2), doc => doc.title.set('new'), false],
  ['counts on', like, like, false],
  ['types beside rejected text', write, doc => doc.note.insert(0, 'oh '), false],
  ['writes a register that keeps only its winner', like, doc => doc.plain.set(1), true],
  ['overwrites another entry', price('a', 2), price('b', 3), true],
  ['deletes another row', rename('a'), doc => doc.rows.delete('b'), true],
  ['deletes other text', write, doc => doc.note.delete(0, 2), true],
])('a change that %s can be undone', (_, rejected, next, mayHide) => {
  expect(afterRejection(rejected, next)).toMatchObject({ reveals: false, mayHide })
})

test('the undo of a deletion restores only the text that was not rejected', () => {
  const { reveals, undone } = afterRejection(write, doc => doc.note.delete(3, 5))
  expect([reveals, undone().note]).toEqual([false, 'hello'])
})
