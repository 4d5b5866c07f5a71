// Versions, cursors and drafts on handles.

import {
  addWinsSet,
  causal,
  eventual,
  list,
  lwwRegister,
  orMap,
  pnCounter,
  richText,
  struct,
  text,
  tree,
} from 'meldkit'
import { editing } from 'meldkit/edit'
import { expect, test } from 'vitest'
import { withVersions } from '../protocol/schema-versions/support'

const row = { title: text(), likes: pnCounter() }
const schema = {
  note: causal(text()),
  page: causal(richText()),
  outline: causal(tree(lwwRegister(''))),
  board: eventual(struct({ rows: orMap(struct(row)), tags: addWinsSet<string>(), order: list<number>() })),
}

test(
  'the offsets of edits and cursors refer to the given version',
  withVersions(async ({ start }) => {
    const store = await start(schema, 'a')
    const page = editing(store.page)
    page.reconcile('tea milk')
    const shown = page.version
    store.note.change(edit => edit.set('elsewhere'))
    expect(editing(store.page).version).toBe(shown)
    page.change(edit => edit.insert(0, 'hot '))
    page.edit([{ retain: 3, marks: { link: '/tea' } }, { insert: ' and' }], { version: shown })
    expect(page.changesSince(shown)).toEqual([
      { insert: 'hot ' },
      { retain: 3, marks: { link: '/tea' } },
      { insert: ' and' },
    ])
    expect(page.indexOfCursor(page.cursorAt(5, { version: shown }))).toBe(13)
    expect(page.indexOfCursor(page.cursorAt(1), { version: shown })).toBeUndefined()
    expect([shown.value.text, Object.keys(shown)]).toEqual(['tea milk', ['value', 'save']])
  }),
)

test(
  'drafts and reconcile merge like edits by hand',
  withVersions(async ({ start, pass }) => {
    const [a, b] = [editing((await start(schema, 'a')).board), editing((await start(schema, 'b')).board)]
    a.reconcile({ rows: [{ id: '1', title: 'tea' }], order: [1, 2, 3] }, { key: 'id' })
    await pass(600)
    const [before, cursor] = [a.version, a.cursorAt(3, { path: ['order'] })]
    for (const board of [a, b]) board.draft(({ rows }) => void rows.get('1')!.likes++)
    b.draft(({ tags, order }) => {
      tags.add('hot')
      order.splice(1, 1)
    })
    b.edit([{ delete: 1 }], { path: ['rows', '1', 'title'] })
    await pass(600)
    expect(a.differencesSince(before)).toEqual([
      { kind: 'splice', path: ['order'], index: 1, before: [2], after: [] },
      { kind: 'set', path: ['rows', '1', 'likes'], before: 0, after: 2 },
      { kind: 'set', path: ['rows', '1', 'title'], before: 'tea', after: 'ea' },
      { kind: 'set', path: ['tags', 'hot'], before: undefined, after: 'hot' },
    ])
    expect(a.indexOfCursor(cursor, { path: ['order'] })).toBe(2)
  }),
)

test(
  'a version of a tree is compared and restored',
  withVersions(async ({ start }) => {
    const outline = editing((await start(schema, 'a')).outline)
    outline.change(edit => edit.at(edit.create(null)).set('one'))
    const before = outline.version
    outline.change(edit => edit.at(edit.create(before.value.roots[0]!.id)).set('below'))
    expect(outline.differencesSince(before)).toContainEqual(
      expect.objectContaining({ kind: 'splice', path: ['roots'] }),
    )
    outline.reconcile(before.value)
    expect(outline.differencesSince(before)).toEqual([])
  }),
)

test(
  'a saved version holds one field, and opens in a later schema',
  withVersions(async ({ start, pass }) => {
    const store = await start({ rows: causal(orMap(struct(row))), note: schema.note }, 'a')
    store.note.change(edit => edit.set('secret'))
    store.rows.change(rows => rows.at('1').title.set('tea'))
    const bytes = editing(store.rows).version.save()
    expect(new TextDecoder().decode(bytes)).not.toContain('secret')
    store.rows.change(rows => rows.at('1').title.set('teas'))
    const rows = editing((await start({ rows: causal(orMap(struct({ ...row, by: lwwRegister('') }))) }, 'b')).rows)
    await pass(600)
    const saved = await rows.loadVersion(bytes)
    expect(rows.changesSince(saved, { path: ['1', 'title'] })).toEqual([{ retain: 3 }, { insert: 's' }])
    rows.reconcile(saved.value)
    expect(rows.value.get('1')).toEqual({ title: 'tea', likes: 0, by: '' })
    await expect(editing(store.note).loadVersion(bytes)).rejects.toThrow('another field')
    await expect(rows.loadVersion(bytes.subarray(0, 20))).rejects.toThrow()
  }),
)

test(
  'bad input and missing permissions change nothing',
  withVersions(async ({ start, pass }) => {
    await start(schema, 'server', { authorize: () => ({ write: ['note', 'board'] }) })
    const store = await start(schema, 'a')
    await pass(600)
    const [note, board, { value }] = [editing(store.note), editing(store.board), store]
    expect(() => editing(store.page).reconcile('x')).toThrow('this field is read-only')
    expect(() => note.changesSince(board.version)).toThrow('note: expected a version of this field')
    expect(() => note.edit([{ insert: 'x', marks: { bold: true } }])).toThrow('cannot hold the marks')
    expect(() => note.cursorAt(1)).toThrow('from 0 to 0')
    expect(() => board.cursorAt(0)).toThrow('a text or a list')
    expect(() => board.reconcile({ order: [1], tags: 7 })).toThrow(/board.*tags/)
    expect(store.value).toBe(value)
  }),
)
