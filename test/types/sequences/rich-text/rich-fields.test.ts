// Marks whose fields merge, and deleted lines, on plain replicas: with concurrent edits, compaction and malformed
// operations.

import fc from 'fast-check'
import { change, compact, decode, encode, merge, type Replica, replica, richDocument, versionOf, view } from 'meldkit'
import type { Changes } from 'meldkit/edit'
import { expect, test } from 'vitest'
import type { Json } from '../../../../src/codec/value'
import { richModel } from '../../../../src/edit/rich-model'
import { opsOf, separator } from '../../../../src/types/sequences/rich-text/mark-op'
import type { OpenRich } from '../../../../src/types/sequences/rich-text/rich-edit'
import { after } from '../../../edit/model-editor'
import { byDepth, slow } from '../../../support/depth'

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

const editsConverge = fc.property(steps, all => {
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
  for (const page of [other, compacted(merged), merge(Page, replica(Page, 'c'), decode(Page, encode(Page, merged)))]) {
    expect(view(Page, page).spans).toEqual(view(Page, merged).spans)
    expect(shown(page)).toEqual(shown(merged))
  }
})

test('each edit shows as it was made, and merging, reloading and compaction agree', slow, () => {
  fc.assert(editsConverge, { numRuns: byDepth(150, 1000, 50_000) })
})

test('edits of fields and lines converge in a few histories', () => {
  fc.assert(editsConverge, { numRuns: 12 })
})

const heading = { type: 'heading' }
const format = (at: number, marks: Record<string, Json>): Changes => [{ retain: at }, { retain: 1, marks }]
const insert = (at: number, text: string): Changes => [{ retain: at }, { insert: text }]
const remove = (at: number, count: number): Changes => [{ retain: at }, { delete: count }]

/** Merges two concurrent edits. Each edit gets the higher writer id once. */
function merges(base: Page, one: Changes, other: Changes): Page[] {
  const by = (id: string, changes: Changes) => edited(replica(Page, id, base), changes)
  return [merge(Page, by('b', one), by('c', other)), merge(Page, by('c', one), by('b', other))]
}

test.each([
  ['text typed into a deleted line keeps its own line', remove(3, 3), insert(4, 'X'), 'ab|X#ef|'],
  ['text typed at the start of a deleted line keeps its own line', remove(3, 3), insert(3, 'X'), 'ab|X#ef|'],
  ['text typed into a deleted paragraph stays a paragraph', remove(6, 3), insert(7, 'X'), 'ab|cd#X|'],
  ['text typed after a deleted line stays in its line', remove(3, 3), insert(6, 'X'), 'ab|Xef|'],
  [
    'text typed at the start of a line stays there when a line is inserted',
    insert(3, 'N\n'),
    insert(3, 'X'),
    'ab|N|Xcd#ef|',
  ],
  ['a block type goes to the first half of a split line', insert(7, '\n'), format(8, { block: heading }), 'ab|cd#e#f|'],
  ['a block type skips a new line before it', insert(6, 'N\n'), format(8, { block: heading }), 'ab|cd#N|ef#'],
  ['a block type goes with its deleted line', remove(6, 3), format(8, { block: heading }), 'ab|cd#'],
])('%s', (_, one, other, expected) => {
  // "#" ends a heading, and "|" a paragraph.
  const printed = (page: Page) =>
    shown(page)
      .map(([unit, marks]) => (unit !== '\n' ? unit : 'block' in marks ? '#' : '|'))
      .join('')
  const base = edited(replica(Page, 'a'), [
    { insert: 'ab\ncd' },
    { insert: '\n', marks: { block: heading } },
    { insert: 'ef\nend' },
  ])
  for (const page of merges(base, one, other)) {
    // Both writers then store the repairs, which must not double them.
    const versions = [page, merge(Page, edited(replica(Page, 'd', page), []), edited(page, []))]
    for (const version of versions) expect(printed(version)).toBe(`${expected}end|`)
  }
})

const item = (list: string, attrs = {}) => ({
  type: 'paragraph',
  parents: [{ type: list }, { type: 'listItem', ...attrs }],
})

test.each<[string, base: Json, one: Json, other: Json, merged: Json]>([
  ['textStyle', { x: 1, y: 1 }, { x: 2, y: 1 }, { x: 1 }, { x: 2 }],
  ['link', { href: '/a', title: 'T' }, { href: '/b', title: 'T' }, '/a', '/b'],
  ['comment', 'A', ['A', 'B'], 'C', ['B', 'C']],
  ['block', heading, null, { ...heading, attrs: { x: 1 } }, { type: 'paragraph', attrs: { x: 1 } }],
  [
    'block',
    item('bulletList'),
    item('orderedList'),
    item('bulletList', { attrs: { x: 1 } }),
    item('orderedList', { attrs: { x: 1 } }),
  ],
])('concurrent edits of different fields of the %s %j both apply', (name, base, one, other, merged) => {
  const at = name === 'block' ? 1 : 0
  const start = edited(edited(replica(Page, 'a'), [{ insert: 'a\nb' }]), format(at, { [name]: base }))
  for (const page of merges(start, format(at, { [name]: one }), format(at, { [name]: other })))
    expect(shown(page)[at]?.[1]).toEqual({ [name]: merged })
})

test('compaction drops the marks of deleted lines', () => {
  const full = edited(replica(Page, 'a'), [{ insert: 'line\n'.repeat(50) }])
  const emptied = edited(full, [{ delete: 250 }])
  expect(opsOf(emptied.state[1]).length).toBe(opsOf(full.state[1]).length + 50)
  expect(opsOf(compacted(emptied).state[1]).length).toBe(opsOf(full.state[1]).length)
})

test('malformed notes and patches never stop a reader or an editor', slow, () => {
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
