import { expect, test } from 'vitest'
import { change, decode, encode, merge, replica, richDocument, view } from '../../src/index'

const Page = richDocument()

test('any name travels, and changes tell inserts and changed marks', () => {
  const [a] = change(Page, replica(Page, 'a'), edit => edit.insert(0, 'abc', { constructor: 1, bold: true }))
  const [b] = change(Page, a, edit => {
    edit.unmark(1, 2, 'constructor')
    edit.insert(3, 'd', {})
    edit.delete(0, 1)
  })
  expect(view(Page, decode(Page, encode(Page, b)))).toEqual(view(Page, b))
  expect(Page.changes(Page.bottom, a.state)).toEqual([{ insert: 'abc', marks: { bold: true, constructor: 1 } }])
  expect(Page.changes(a.state, b.state)).toEqual([
    { delete: 1 },
    { retain: 1, marks: { constructor: null } },
    { retain: 1 },
    { insert: 'd' },
  ])
})

test.each(['block', 'embed'])('%s and its removal stay on their characters', name => {
  const [base] = change(Page, replica(Page, 'a'), edit => edit.insert(0, '\n\n', { [name]: 1 }))
  const [b] = change(Page, merge(Page, replica(Page, 'b'), base), edit => {
    for (const at of [2, 1, 0]) edit.insert(at, 'x')
    edit.insert(2, '\n', { [name]: 2 })
  })
  const marked = (of: typeof b) =>
    view(Page, of).spans.flatMap(({ text, marks }) => [...text].map(() => marks[name] ?? 0))
  expect(marked(b)).toEqual([0, 1, 2, 0, 1, 0])
  const [later] = change(Page, base, edit => edit.mark(0, 2, name, 3))
  const [a] = change(Page, later, edit => edit.unmark(0, 2, name))
  expect(marked(merge(Page, a, b))).toEqual([0, 0, 2, 0, 0, 0])
})
