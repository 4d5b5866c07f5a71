// Initial content on plain replicas: reading, history, invalid content and forgeries.

import {
  type AnyCrdt,
  at,
  boundedCounter,
  causal,
  change,
  cursorAt,
  draft,
  enableWinsFlag,
  fromJson,
  indexOfCursor,
  list,
  lwwRegister,
  merge,
  movableList,
  orMap,
  presence,
  reconcile,
  replica,
  strong,
  struct,
  text,
  textDelta,
  toJson,
  tree,
  upcast,
  versionOf,
  view,
  why,
  withInitial,
} from 'meldkit'
import { added, evolve, retyped } from 'meldkit/schema'
import { open } from 'meldkit/store'
import { expect, test } from 'vitest'
import { seeding } from '../../../src/schema/initial/seeding'
import { Row, templates } from './support'

const Doc = struct(templates)
const fresh = replica(Doc, 'a')

test('reading writes nothing', () => {
  expect(view(Doc, fresh)).toBe(view(Doc, fresh))
  expect(reconcile(Doc, fresh, { note: 'Agenda: ', tags: ['new', 'open'] })[0]).toBe(fresh)
  expect(why(Doc, fresh, ['rows', 'milk', 'title']).winners).toMatchObject([{ value: 'Milk' }])
})

test('cursors, node ids and differences hold across the first edit', () => {
  const cursor = cursorAt(Doc, fresh, 6, { path: ['note'] })
  const [edited] = draft(Doc, fresh, doc => {
    doc.note = `# ${doc.note}`
  })
  expect(indexOfCursor(Doc, edited, cursor, ['note'])).toBe(8)
  expect(textDelta(Doc, fresh, edited, ['note'])).toEqual([{ insert: '# ' }])
  const [cut] = change(Doc, fresh, doc => doc.outline.delete(view(Doc, fresh).outline.roots[0]!.id))
  expect(view(Doc, cut).outline.roots.map(node => node.value)).toEqual(['two'])
})

test('history starts with the content', () => {
  const { note } = templates
  const [cleared] = change(note, replica(note, 'a'), edit => edit.clear())
  expect(view(note, at(note, cleared, versionOf(fresh.seen)))).toBe('Agenda: ')
})

test.each([
  ['note', 'Agenda', 'Pay me'],
  ['body', 'Title', 'Other'],
  ['steps', 'two', 'six'],
  ['lines', 'two', 'six'],
  ['cards', 'two', 'six'],
  ['rows', 'Milk', 'Beer'],
  ['tags', 'open', 'paid'],
  ['outline', 'below', 'above'],
] as const)('forged initial content is detected: %s', (name, real, other) => {
  const type: AnyCrdt = templates[name]
  const forged = fromJson(
    type,
    JSON.parse(JSON.stringify(toJson(type, seeding.seeds(type)[0]!.delta)).replace(real, other)),
  )
  expect(seeding.forgery(type, forged, merge(type, replica(type, 'server'), forged))).toMatch(/forged/)
})

test('invalid content is an error that names the field', async () => {
  // @ts-expect-error
  const note = withInitial(text(), 7)
  // @ts-expect-error
  const rows = withInitial(orMap(Row), { milk: { titel: '' } })
  await expect(open({ note: causal(note) })).rejects.toThrow(/^note: Initial content: Expected a string, got 7/)
  await expect(open({ rows: strong(rows) })).rejects.toThrow(/^rows: Initial content: At milk: .*"titel"/)
  expect(() => replica(struct({ page: struct({ note }) }), 'a')).toThrow(/^page.note: Initial content/)
  // @ts-expect-error
  expect(() => withInitial(Row, { titel: '' })).toThrow(/"titel"/)
})

test('a type that cannot have initial content throws', () => {
  for (const container of [orMap, list, movableList, tree] as ((child: never) => unknown)[])
    for (const child of [templates.note, templates.page])
      expect(() => container(child as never)).toThrow(/elements cannot have initial content/)
  expect(() => withInitial(lwwRegister(''), 'a')).toThrow(/Write lwwRegister\(value\)/)
  expect(() => withInitial(upcast(text(), String), 'a')).toThrow(/upcast/)
  expect(() => withInitial(evolve(Row, { note: added(text()) }), {})).toThrow(/evolve/)
  expect(() => evolve(Row, { title: retyped('title', templates.note) })).toThrow(/original type/)
  for (const type of [presence(), boundedCounter()] as AnyCrdt[])
    expect(() => replica(withInitial(type, {}), 'a')).toThrow(/does not support it/)
})

test('nested, omitted and empty fields get their content, and a cleared one stays empty', () => {
  const Page = withInitial(struct({ inner: struct({ on: enableWinsFlag() }), omitted: text(), empty: text() }), {
    inner: { on: true },
    empty: '',
  })
  expect(view(Page, replica(Page, 'a'))).toEqual({ inner: { on: true }, omitted: '', empty: '' })
  const [edited] = change(Page, replica(Page, 'a'), ({ inner, empty }) => [inner.on.disable(), empty.insert(0, 'a')])
  expect(view(Page, edited)).toEqual({ inner: { on: false }, omitted: '', empty: 'a' })
  expect(edited.seen.ids).toHaveLength(2)
})

test('real initial content is accepted, also after edits and without its data, but not with another history', () => {
  const type: AnyCrdt = templates.note
  const { delta } = seeding.seeds(type)[0]!
  const [edited] = change(type, replica(type, 'a'), note => note.delete(0, 2))
  const versions = [delta, edited, { ...delta, state: type.bottom }, { ...delta, chains: fresh.chains }]
  const problems = versions.map(version => seeding.forgery(type, delta, version as never))
  expect(problems).toEqual([undefined, undefined, undefined, expect.stringContaining('this data')])
  expect(seeding.forgery(type, replica(type, 'b'), replica(type, 'b'))).toBeUndefined()
})

test('the writer of initial content depends on its path and its content, and not on empty fields', () => {
  const writerOf = (type: AnyCrdt) => seeding.seeds(type)[0]?.delta.seen.ids[0]
  const rows = (more: object, title = 'a') =>
    withInitial(list(struct({ title: text(), ...more })), [{ title }] as never)
  const writers = [
    { rows: rows({}) },
    { rows: rows({ extra: text() }) },
    { rows: rows({}, 'b') },
    { other: rows({}) },
  ].map(fields => writerOf(struct({ page: struct(fields as Record<string, AnyCrdt>) })))
  expect(writers.map(writer => writer === writers[0])).toEqual([true, true, false, false])
})
