// Edits of a rich text cost about the same however many marks it has.
// @module-tag slow

import {
  change,
  compact,
  decode,
  encode,
  merge,
  type RichTextEdit,
  record,
  redo,
  replica,
  richDocument,
  undo,
  undoHistory,
  versionOf,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { growth, stepsOf } from '../../../support/steps'

const Page = richDocument({ comment: { overlaps: true } })

function pasted(lines: number) {
  const [start] = change(Page, replica(Page, 'a'), edit => edit.insert(0, '\n'))
  return change(Page, start, edit => {
    for (let at = 0; at < 10 * lines; at += 10) {
      edit.insert(at, 'bold ', { bold: true })
      edit.insert(at + 5, 'link', { link: 'x' })
      edit.insert(at + 9, '\n', { block: 'item' })
    }
  })[0]
}

const sizes = [50, 800].map(lines => {
  const author = pasted(lines)
  const pages = [author, merge(Page, replica(Page, 'b'), decode(Page, encode(Page, author)))] as const
  for (const page of pages) view(Page, page).spans
  return pages
})

test.each<[string, (edit: RichTextEdit) => unknown]>([
  ['a letter', edit => edit.insert(202, 'x', edit.marksAt(201))],
  ['Enter', edit => edit.insert(202, '\n', { block: 'item' })],
  ['typing at the deleted end of a link', edit => edit.replace(208, 1, 'x', {})],
  ['a mark', edit => edit.mark(200, 215, 'italic')],
  ['an unmark', edit => edit.unmark(200, 215, 'link')],
  ['a comment and its removal', edit => edit.removeMark(edit.mark(200, 215, 'comment')!)],
])('%s: 16 times the marks take less than twice the steps', (_, recipe) => {
  const [few, many] = sizes.map(([author, reader]) => {
    const [next, delta] = change(Page, author, recipe)
    const edited = stepsOf(() => {
      const [next, delta] = change(Page, author, recipe)
      view(Page, next)
      Page.changes(author.state, next.state)
      Page.changes(reader.state, merge(Page, reader, delta).state)
    })
    const read = stepsOf(() => [view(Page, next).spans[0], view(Page, merge(Page, reader, delta)).spans[0]])
    const takeBack = () => {
      const undone = undo(Page, next, record(Page, undoHistory(Page), author, next))
      redo(Page, undone.replica, undone.history)
    }
    // The first search for hidden marks goes through all of them.
    takeBack()
    return { edited, read, undone: stepsOf(takeBack) }
  })
  expect(many!.edited).toBeLessThan(2 * few!.edited)
  expect(many!.undone).toBeLessThan(2 * few!.undone)
  // The tree of spans has one level more.
  expect(many!.read).toBeLessThan(2.5 * few!.read)
})

test('a paste of formatted lines is not quadratic', () => {
  expect(growth(pasted, 150)).toBeLessThan(2.4)
})

test('loading and compacting are not quadratic', () => {
  const [few, many] = sizes.map(([page]) =>
    stepsOf(() => [view(Page, decode(Page, encode(Page, page))).spans, compact(Page, page, versionOf(page.seen))]),
  )
  expect(many).toBeLessThan(24 * few!)
})
