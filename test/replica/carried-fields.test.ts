// Undo, reconcile and draft in an old program keep the fields that only a newer one declares.

import {
  type AnyCausalCrdt,
  type AnyCrdt,
  addWinsSet,
  at,
  change,
  compact,
  cursorAt,
  type Delta,
  draft,
  encode,
  growOnlySet,
  indexOfCursor,
  list,
  lwwRegister,
  merge,
  movableList,
  mvRegister,
  orMap,
  overhead,
  pnCounter,
  type Replica,
  reconcile,
  record,
  redo,
  register,
  replica,
  richText,
  struct,
  text,
  textDelta,
  tree,
  undo,
  undoHistory,
  upcast,
  view,
  why,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { versionOf } from '../../src/clocks/causal-context'
import { plainOf } from '../../src/codec/plain'
import { portableCodec } from '../../src/replica/portable'
import { slow } from '../support/depth'

/** Two versions of a type, and a replica of each that holds `value`. */
function versions<O extends AnyCrdt, N extends AnyCrdt>(Old: O, New: N, value: unknown) {
  const [older, newer] = [portableCodec(Old), portableCodec(New)]
  const down = (delta: Delta<N>) => older.decode(newer.encode(delta))
  const up = (delta: Delta<O>) => newer.decode(older.encode(delta))
  const [fresh] = reconcile(New, replica(New, 'new'), value)
  const shown = (delta: Delta<O>) => plainOf(view(New, up(delta)))
  return { Old, New, fresh, old: merge(Old, replica(Old, 'old'), down(fresh)), down, up, shown }
}

const undone = <T extends AnyCrdt>(type: T, before: Replica<T>, after: Replica<T>, now = after) =>
  undo(type, now, record(type, undoHistory(type), before, after))

const known = { title: lwwRegister(''), tags: addWinsSet<string>() }
const OldRow = struct(known)
const NewRow = struct({
  ...known,
  likes: pnCounter(),
  more: struct({ note: text(), due: lwwRegister<string | null>('never') }),
})
const row = (title: string, likes: number) => ({ title, tags: [], likes, more: { note: `note ${likes}`, due: null } })

const containers: [string, (row: AnyCausalCrdt) => AnyCrdt, (rows: unknown[]) => unknown][] = [
  ['orMap', orMap, rows => ({ ...rows })],
  ['list', list, rows => rows],
  ['movableList', movableList, rows => rows],
  ['tree', tree, rows => rows.map(value => ({ value }))],
  ['list of maps of lists', of => list(orMap(list(of))), rows => rows.map(each => ({ key: [each] }))],
]

describe.each(containers)('%s', (_, wrap, holding) => {
  const { Old, New, old, fresh, down, shown } = versions(
    wrap(OldRow),
    wrap(NewRow),
    holding([row('a', 1), row('a', 2)]),
  )

  test('undo and redo of a removal include unknown fields', slow, () => {
    const [removed] = reconcile(Old, old, holding([]))
    const back = undone(Old, old, removed)
    const gone = redo(Old, back.replica, back.history)
    expect(shown(back.replica)).toEqual(shown(old))
    expect(shown(gone.replica)).toEqual(shown(removed))
    expect(shown(undo(Old, gone.replica, gone.history).replica)).toEqual(shown(old))
  })

  test('reconcile with a view transfers them', slow, () => {
    const other = down(reconcile(New, fresh, holding([row('a', 5), row('a', 2), row('a', 7)]))[0])
    for (const from of [old, replica(Old, 'empty')])
      expect(shown(reconcile(Old, from, view(Old, other))[0])).toEqual(shown(other))
  })

  test('an equal view or plain copy changes nothing', () => {
    expect(reconcile(Old, old, view(Old, down(fresh)))[0]).toBe(old)
    expect(reconcile(Old, old, plainOf(view(Old, old)))[0]).toBe(old)
  })

  test('overhead counts them and compaction keeps them', () => {
    expect(overhead(Old, old)).toMatchObject({ total: encode(Old, old).length, entries: overhead(New, fresh).entries })
    expect(shown(compact(Old, old, versionOf(old.seen))[0])).toEqual(shown(old))
  })
})

describe.each([
  ['list', list],
  ['movableList', movableList as unknown as typeof list],
])('rows of a %s keep their unknown fields', (_, wrap) => {
  const rows = [row('a', 1), row('b', 2), row('c', 3), row('d', 4)]
  const { Old, old, shown } = versions(wrap(OldRow), wrap(NewRow), rows)

  test.each([{}, { key: 'title' }])('when plain copies are reordered or removed, with %o', options => {
    for (const next of [rows.toReversed(), rows.slice(1)])
      expect(
        shown(
          reconcile(
            Old,
            old,
            next.map(({ title }) => ({ title, tags: [] })),
            options,
          )[0],
        ),
      ).toEqual(next)
  })

  test('when a draft edits and moves them', () => {
    const [moved] = draft(Old, old, all => {
      for (const each of all.reverse()) each.title = 'x'
    })
    expect(shown(moved)).toEqual([4, 3, 2, 1].map(likes => row('x', likes)))
  })

  test('when a draft moves them to another list in a map', () => {
    const { Old, old, shown } = versions(orMap(wrap(OldRow)), orMap(wrap(NewRow)), { todo: rows, done: [] })
    const [moved] = draft(Old, old, board => {
      const taken = board.get('todo')?.splice(0, 2) ?? []
      for (const each of taken.slice(1)) each.title = 'x'
      board.set('done', taken)
    })
    expect(shown(moved)).toEqual({ todo: rows.slice(2), done: [row('a', 1), row('x', 2)] })
  })

  test('when one of two rows that look equal is removed during an edit of the other', () => {
    const { Old, New, old, fresh, down, shown } = versions(wrap(struct({})), wrap(struct({ n: pnCounter() })), [
      { n: 1 },
      { n: 2 },
    ])
    const [removed] = draft(Old, old, all => void all.shift())
    const [edited] = change(New, fresh, all => all.at(1).n.increment(10))
    expect(shown(merge(Old, removed, down(edited)))).toEqual([{ n: 12 }])
  })
})

test('unknown lattices are restored with a list row, and do not block the redo', () => {
  const New = list(struct({ ...known, seen: growOnlySet(), mode: register<string | null>('auto') }))
  const { Old, old, shown } = versions(list(OldRow), New, [{ title: 'a', seen: [1], mode: null }])
  const back = undone(Old, old, change(Old, old, rows => rows.clear())[0])
  expect(shown(back.replica)).toEqual(shown(old))
  expect(shown(redo(Old, back.replica, back.history).replica)).toEqual([])
})

test('undoing the creation of a tree node keeps it if another replica wrote an unknown field', () => {
  const { Old, New, old, fresh, up, down } = versions(tree(OldRow), tree(NewRow), [])
  const [made] = change(Old, old, nodes => nodes.create(null))
  const [liked] = change(New, merge(New, fresh, up(made)), nodes => nodes.at('1@old').likes.increment())
  expect(view(Old, undone(Old, old, made, merge(Old, made, down(liked))).replica).roots).toHaveLength(1)
})

test('a restored mark that did not grow still does not', () => {
  const New = orMap(struct({ body: richText({ cite: { grows: 'none' } }) }))
  const cited = { text: 'ab', marks: { cite: true } }
  const { Old, old, fresh, up } = versions(orMap(struct({})), New, { k: { body: [cited] } })
  const back = undone(Old, old, change(Old, old, rows => rows.clear())[0]).replica
  const [typed] = change(New, merge(New, fresh, up(back)), rows => rows.at('k').body.insert(2, 'c'))
  expect(view(New, typed).get('k')?.body.spans).toEqual([cited, { text: 'c', marks: {} }])
})

test('reconcile transfers siblings, and an unwritten register keeps its default', () => {
  const New = struct({ mode: lwwRegister('auto'), seat: mvRegister<number>() })
  const { Old, old, down, shown } = versions(struct({}), New, { mode: 'on', seat: [1] })
  const both = merge(Old, old, down(reconcile(New, replica(New, 'other'), { seat: [2] })[0]))
  expect(shown(reconcile(Old, old, view(Old, both))[0])).toEqual({ mode: 'on', seat: [1, 2] })
  expect(shown(reconcile(Old, old, view(Old, replica(Old, 'empty')))[0])).toEqual({ mode: 'auto', seat: [] })
})

test('reconcile transfers them through an upcast', () => {
  const { Old, old, shown } = versions(
    upcast(OldRow, value => ({ ...value })),
    NewRow,
    row('', 3),
  )
  expect(shown(reconcile(Old, replica(Old, 'empty'), view(Old, old))[0])).toEqual(row('', 3))
})

test('views, reasons, history and cursors show only declared fields', () => {
  const { Old, old } = versions(struct({ body: text() }), struct({ body: text(), a: pnCounter() }), { body: 'x', a: 1 })
  const [later] = change(Old, old, note => note.body.insert(0, 'y'))
  expect(view(Old, old)).toStrictEqual({ body: 'x' })
  expect(Reflect.ownKeys(view(Old, old))).toEqual(['body'])
  expect(why(Old, old)).toEqual(why(Old, old, ['body']))
  expect(view(Old, at(Old, later, versionOf(old.seen)))).toEqual({ body: 'x' })
  expect(textDelta(Old, old, later, ['body'])).toEqual([{ insert: 'y' }])
  expect(indexOfCursor(Old, later, cursorAt(Old, old, 1, { path: ['body'] }), ['body'])).toBe(2)
})
