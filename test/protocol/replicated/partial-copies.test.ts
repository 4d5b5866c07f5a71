// The changes that a client without history cannot simply merge.

import { change, type Edit, list, merge, record, replica, text, undo, undoHistory } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { isPlainEdit, needsReset } from '../../../src/protocol/replicated/partial-copies'

const Notes = list(text())
const [start] = change(Notes, replica(Notes, 'author'), notes => notes.push().insert(0, 'hi'))

/** Returns the versions after a writer has deleted the first note, and after it has undone that. */
function deleteAndUndo(writer: string) {
  const before = replica(Notes, writer, start)
  const [deleted] = change(Notes, before, notes => notes.delete(0, 1))
  const { replica: undone, delta } = undo(Notes, deleted, record(Notes, undoHistory(Notes), before, deleted))
  return { deleted, undone, delta }
}

test.each<[string, boolean, (notes: Edit<typeof Notes>) => unknown]>([
  ['an insertion', true, notes => notes.push()],
  ['a deletion', true, notes => notes.delete(0, 1)],
  ['an insertion with its deletion', false, notes => [notes.push(), notes.delete(1, 1)]],
  ['an edit of an item, which may be deleted', false, notes => notes.at(0)?.insert(0, 'a')],
])('%s can be sent as it is: %s', (_, isPlain, recipe) => {
  const [, { state, seen }] = change(Notes, start, recipe)
  expect(isPlainEdit(state, seen)).toBe(isPlain)
})

describe('an undone deletion', () => {
  const [ann, bob] = [deleteAndUndo('ann'), deleteAndUndo('bob')]

  test('cannot be sent as it is', () => {
    expect(isPlainEdit(ann.delta.state, ann.delta.seen)).toBe(false)
  })

  test('resets only a client that has seen one of two concurrent undos', () => {
    const both = merge(Notes, ann.undone, bob.undone)
    const clients = [start, merge(Notes, ann.undone, bob.deleted), both]
    expect(clients.map(({ seen }) => needsReset(both, seen))).toEqual([false, true, false])
  })

  test('resets no client when an unrelated change follows', () => {
    const [later, delta] = change(Notes, ann.undone, notes => notes.push())
    expect(needsReset(later, ann.undone.seen, delta)).toBe(false)
  })
})
