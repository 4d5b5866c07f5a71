// Edits of a rich text cost about the same however many marks it has.

import {
  change,
  compact,
  decode,
  encode,
  merge,
  type RichTextEdit,
  replica,
  richDocument,
  versionOf,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { growth, stepsOf } from '../support/steps'

const Page = richDocument()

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
  for (const page of pages) Page.changes(Page.bottom, page.state)
  return pages
})

test.each<[string, (edit: RichTextEdit) => unknown]>([
  ['a letter', edit => edit.insert(202, 'x', edit.marksAt(201))],
  ['Enter', edit => edit.insert(202, '\n', { block: 'item' })],
  ['typing at the deleted end of a link', edit => edit.replace(208, 1, 'x', {})],
  ['a mark', edit => edit.mark(200, 215, 'italic')],
  ['an unmark', edit => edit.unmark(200, 215, 'link')],
])('%s: 16 times the marks take less than twice the steps', (_, recipe) => {
  const [few, many] = sizes.map(([author, reader]) =>
    stepsOf(() => {
      const [next, delta] = change(Page, author, recipe)
      view(Page, next)
      Page.changes(author.state, next.state)
      Page.changes(reader.state, merge(Page, reader, delta).state)
    }),
  )
  expect(many).toBeLessThan(2 * few!)
})

test('reading the spans after a keystroke takes a few steps for each', () => {
  const [page] = sizes[1]!
  const { length } = view(Page, page).spans
  const [next] = change(Page, page, edit => edit.insert(202, 'x'))
  expect(stepsOf(() => view(Page, next).spans)).toBeLessThan(4 * length)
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
