// Rich texts with more spans and marks than one node of their trees holds.
// @module-tag slow

import { change, decode, encode, type Replica, record, replica, richDocument, undo, undoHistory, view } from 'meldkit'
import { expect, test } from 'vitest'
import { seeded } from '../shuffled'

const Page = richDocument({ comment: { overlaps: true } })
type Page = Replica<typeof Page>

function striped(marks: number): Page {
  return change(Page, replica(Page, 'a'), edit => {
    edit.insert(0, 'abcd'.repeat(marks))
    for (let i = 0; i < marks; i++) edit.mark(4 * i, 4 * i + 2, 'bold')
  })[0]
}

const shown = (page: Page): string => JSON.stringify(view(Page, page).spans)

test('spans that are updated equal those of a loaded copy, and each undo shows the version before', () => {
  const random = seeded(3)
  const pages = [striped(60)]
  let history = undoHistory(Page)
  for (let i = 0; i < 16; i++) {
    const before = pages.at(-1)!
    shown(before)
    const [page] = change(Page, before, edit => {
      edit.insert(random(edit.length), 'new')
      for (let left = random(4); left > 0; left--) {
        const from = random(edit.length - 40)
        const to = from + 1 + random(i % 5 === 0 ? 40 : 5)
        const kind = random(5)
        if (kind === 0) edit.delete(from, to - from)
        else if (kind === 1) edit.unmark(from, to, 'bold')
        else edit.mark(from, to, ['bold', 'link', 'comment'][kind - 2]!, random(2))
      }
    })
    expect(shown(page)).toBe(shown(replica(Page, 'b', decode(Page, encode(Page, page)))))
    history = record(Page, history, before, page)
    pages.push(page)
  }
  let page = pages.pop()!
  for (const earlier of pages.toReversed()) {
    ;({ replica: page, history } = undo(Page, page, history))
    expect(shown(page)).toBe(shown(earlier))
  }
})

test('up to 10,000 spans can be cloned, and more still act as a frozen array', () => {
  const page = striped(5000)
  const plain = view(Page, page).spans
  expect(structuredClone(plain)).toHaveLength(10_000)
  const { spans } = view(Page, change(Page, page, edit => edit.insert(edit.length, '!', { italic: true }))[0])
  expect([Array.isArray(spans), spans.length, spans[10_000]]).toEqual([
    true,
    10_001,
    { text: '!', marks: { italic: true } },
  ])
  expect(Object.freeze(spans)).toBe(spans)
  expect(plain.every((span, i) => span === spans[i])).toBe(true)
})
