// Marks whose fields merge, and deleted lines, on plain replicas: with concurrent edits, compaction and malformed
// operations.

import fc from 'fast-check'
import { change, compact, decode, encode, merge, type Replica, replica, richDocument, versionOf, view } from 'meldkit'
import type { Changes } from 'meldkit/edit'
import { expect, test } from 'vitest'
import type { Json } from '../../src/codec/value'
import { richModel } from '../../src/edit/rich-model'
import { opsOf, separator } from '../../src/types/sequences/rich-text/mark-op'
import type { OpenRich } from '../../src/types/sequences/rich-text/rich-edit'
import { after } from '../edit/model-editor'
import { byDepth, slow } from '../support/depth'

const Page = richDocument()
type Page = Replica<typeof Page>
const model = richModel(
  () => true,
  name => name === 'comment',
)(Page)

const repairsOf = (page: Page): Changes => model.repairs?.(page.state, 0, Infinity) ?? []
const shown = (page: Page) => after(after([], model.changes(undefined, page.state)), repairsOf(page))
const compacted = (page: Page): Page => compact(Page, page, versionOf(page.seen))[0]

function edited(page: Page, changes: Changes): Page {
  return change(Page, page, edit => {
    for (const steps of [repairsOf(page), changes]) model.write(edit, steps, () => (edit as OpenRich).scope.read())
  })[0]
}

const attrs = fc.dictionary(
  fc.constantFrom('x', 'y', 'attrs', `a${separator}b`),
  fc.constantFrom<Json>(1, 2, null, {}, { z: 1 }),
  { minKeys: 1, noNullPrototype: true },
)
const shape = fc.record(
  { type: fc.constantFrom('heading', 'bulletList', 'orderedList', 'listItem'), attrs, id: fc.constantFrom('p', 'q') },
  { requiredKeys: ['type'], noNullPrototype: true },
)
const block = fc.option(
  fc.tuple(shape, fc.array(shape, { maxLength: 3 })).map(([own, parents]) => (parents[0] ? { ...own, parents } : own)),
)
const marks = fc.oneof(
  fc.option(attrs).map(textStyle => ({ textStyle })),
  fc.constantFrom<Json>(null, '/a', { href: '/a', title: 'T' }, { href: '/b', title: 'T' }).map(link => ({ link })),
  fc.constantFrom<Json>(null, 'A', 'B', ['A', 'B']).map(comment => ({ comment })),
)
const steps = fc.array(fc.record({ user: fc.nat(1), kind: fc.nat(5), at: fc.nat(), count: fc.nat(4), block, marks }), {
  maxLength: 25,
})

test('each edit shows as it was made, and merging, reloading and compaction agree', slow, () => {
  fc.assert(
    fc.property(steps, all => {
      const first = edited(replica(Page, 'a'), [{ insert: 'one\ntwo\nsix' }])
      const pages = [first, merge(Page, replica(Page, 'b'), first)] as [Page, Page]
      for (const { user, kind, at: position, count, block, marks } of all) {
        const page = pages[user] as Page
        const units = shown(page)
        const at = position % units.length
        const rest = units
          .map(([unit]) => unit)
          .join('')
          .slice(at)
        const end = rest.indexOf('\n')
        const changes: Changes | undefined = [
          [{ retain: at }, { insert: 'x' }],
          [{ retain: at }, { insert: '\n', marks: block ? { block } : {} }],
          [{ retain: at }, { delete: Math.min(count + 1, rest.length - 1) }],
          [{ retain: at + end }, { retain: 1, marks: { block } }],
          [{ retain: at }, { retain: Math.min(count, end), marks }],
        ][kind]
        pages[user] = changes ? edited(page, changes) : merge(Page, page, pages[1 - user] as Page)
        if (changes) expect(after([], model.changes(undefined, pages[user]?.state))).toEqual(after(units, changes))
      }
      const [merged, other] = [merge(Page, ...pages), merge(Page, pages[1], pages[0])]
      for (const page of [
        other,
        compacted(merged),
        merge(Page, replica(Page, 'c'), decode(Page, encode(Page, merged))),
      ]) {
        expect(view(Page, page).spans).toEqual(view(Page, merged).spans)
        expect(shown(page)).toEqual(shown(merged))
      }
    }),
    { numRuns: byDepth(150, 1000, 50_000) },
  )
})

test('compaction drops the marks of deleted lines', () => {
  const full = edited(replica(Page, 'a'), [{ insert: 'line\n'.repeat(50) }])
  const emptied = edited(full, [{ delete: 250 }])
  expect(opsOf(emptied.state[1]).length).toBe(opsOf(full.state[1]).length + 50)
  expect(opsOf(compacted(emptied).state[1]).length).toBe(opsOf(full.state[1]).length)
})

test('malformed notes and patches never stop a reader or an editor', () => {
  const name = fc.array(fc.constantFrom('', 'block', 'parents', 'attrs', 'standIn', '1@a', '__proto__'), {
    minLength: 2,
    maxLength: 5,
  })
  const junk = fc.constantFrom<Json>(
    1,
    'x',
    { toString: 1 },
    { '': 5 },
    { parents: { '': [{ toString: 1 }] } },
    { parents: [null, { type: { toString: 1 }, id: [] }] },
  )
  fc.assert(
    fc.property(fc.array(fc.tuple(name, junk, fc.nat(2))), junk, (ops, whole) => {
      const [page] = change(Page, replica(Page, 'a'), edit => {
        edit.insert(0, 'a\n\nb\n')
        const label = edit.mark(1, 2, 'block', whole)
        for (const [parts, value, form] of ops)
          edit.mark(0, 1 + 2 * form, parts.join(separator), [value, [value], [value, label]][form] as Json)
      })
      expect(
        view(Page, page)
          .spans.map(span => span.text)
          .join(''),
      ).toBe('a\n\nb\n')
      const at = shown(page).findLastIndex(([unit], i, all) => unit === '\n' && i < all.length - 1)
      const next = edited(page, [{ retain: at }, { retain: 1, marks: { block: { type: 'heading' } } }])
      expect(shown(next)[at]?.[1]).toMatchObject({ block: { type: 'heading' } })
    }),
    { numRuns: byDepth(200, 1000, 50_000) },
  )
})
