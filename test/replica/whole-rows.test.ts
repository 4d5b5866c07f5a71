// Rows under `onConflict`, and the undo of rows in every container.

import {
  type AnyCrdt,
  change,
  compact,
  decode,
  draft,
  type Edit,
  encode,
  eventual,
  gCounter,
  list,
  lwwRegister,
  merge,
  movableList,
  orMap,
  pnCounter,
  type Replica,
  reconcile,
  record,
  register,
  replica,
  struct,
  sum,
  toJson,
  tree,
  undo,
  undoHistory,
  versionOf,
  view,
  why,
} from 'meldkit'
import { evolve, renamed } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import { describe, expect, test } from 'vitest'
import { removesOnly } from '../../src/codec/size-writer'
import { treeWith } from '../../src/types/sequences/tree/tree'
import { positionBetween } from '../../src/types/sequences/tree/tree-position'
import { replay } from '../../src/types/sequences/tree/tree-shape'
import { withVersions } from '../protocol/schema-versions/support'
import { slow } from '../support/depth'
import { containers, Row, type Rows, undoReloaded, write } from './row-histories'

type Any = Replica<AnyCrdt>
const keep = { onConflict: 'keep' } as const
const milk = 'milk 109 m m'
const edited = 'milk 229 m,x xm'

function verbsOf<T extends AnyCrdt>(type: T) {
  type R = Replica<T>
  return {
    edit: (of: R, recipe: (edit: Edit<T>) => unknown) => change(type, of, recipe)[0],
    fork: (of: R, id: string) => merge(type, replica(type, id), of),
    both: (a: R, b: R) => merge(type, a, b),
    undone: (now: R, before: R, after: R) => undo(type, now, record(type, undoHistory(type), before, after)).replica,
    compacted: (of: R) => compact(type, of, versionOf(of.seen))[0],
  }
}

/** Alice has created the row "milk", and Bob has received it. */
function story(rows: Rows) {
  const verbs = verbsOf(rows.type)
  const empty = replica(rows.type, 'alice')
  const alice = verbs.edit(empty, edit => {
    const row = rows.insert(edit as never, 0, 'milk')
    row.title.set('milk')
    write(row, 'm')
  })
  return {
    ...verbs,
    type: rows.type,
    empty,
    alice,
    bob: verbs.fork(alice, 'bob'),
    deletes: (of: Any) => verbs.edit(of, edit => rows.delete(edit as never, 0, 'milk')),
    writes: (of: Any) => verbs.edit(of, edit => write(rows.at(edit as never, 0, 'milk'), 'x')),
    shown: (of: Any) =>
      rows
        .rows(of)
        .map(row => `${row.title} ${row.likes} ${[...row.tags].sort()} ${row.note}`)
        .join(),
  }
}

describe.each(Object.entries(containers))('%s', (_, make) => {
  describe.each(['keep', 'delete', undefined] as const)('onConflict %s', onConflict => {
    const { empty, alice, bob, deletes, writes, shown, both, undone, compacted } = story(make({ onConflict }))

    test('undoing a creation keeps a row that another has edited', () => {
      expect(shown(undone(both(alice, writes(bob)), empty, alice))).toBe(edited)
    })

    test('a row that two users delete and restore appears once', () => {
      const [a, b] = [deletes(alice), deletes(bob)]
      expect(shown(undone(both(b, undone(both(a, b), alice, a)), bob, b))).toBe(milk)
    })

    test('undoing a deletion works after a compaction', () => {
      const gone = deletes(alice)
      expect(shown(undone(compacted(gone), alice, gone))).toBe(milk)
    })
  })

  describe.each(['keep', 'delete'] as const)('onConflict %s', onConflict => {
    const { type, alice, bob, deletes, writes, shown, both, compacted, edit } = story(make({ onConflict }))
    const outcome = onConflict === 'keep' ? edited : ''

    test('applies to existing data, and a program without the option shows the same', () => {
      const old = story(make())
      const load = (id: string) => replica(type, id, decode(type, encode(old.type, old.alice)))
      const met = both(deletes(load('a')), writes(load('b')))
      expect(shown(met)).toBe(outcome)
      expect(old.shown(replica(old.type, 'c', decode(old.type, encode(type, met))))).toBe(outcome)
    })

    test('applies to clear and reconcile', () => {
      expect(
        shown(
          both(
            edit(alice, rows => rows.clear()),
            writes(bob),
          ),
        ),
      ).toBe(outcome)
      expect(shown(both(reconcile(type, alice, [])[0], writes(bob)))).toBe(outcome)
    })

    test('compaction frees the content, and a later edit shows no part of the row', () => {
      const long = edit(alice, rows =>
        make()
          .at(rows as never, 0, 'milk')
          .note.insert(0, 'milk'),
      )
      const after = compacted(deletes(long))
      expect(JSON.stringify(toJson(type, after).state).replace('[["milk",', '')).not.toContain('milk')
      expect(shown(both(after, writes(bob)))).toBe('')
    })
  })

  test('the rule outlasts a migration of the rows', () => {
    const rows = make(keep)
    const type = evolve(rows.type, { name: renamed('title') } as never) as AnyCrdt
    const { alice, bob, both, shown } = story(rows)
    const [gone] = change(type, alice, edit => rows.delete(edit as never, 0, 'milk'))
    const [more] = change(type, bob, edit => write(rows.at(edit as never, 0, 'milk'), 'x'))
    expect(shown(both(gone, more))).toBe(edited)
  })

  test('a deleted row waits for offline clients until its time is over', () => {
    const { type, alice, deletes } = story(make(keep))
    const { state, seen, stamp } = deletes(alice)
    const isKept = (keepsAfter: number) =>
      type.compact(state, { ...seen, isOpen: true, keepsAfter } as typeof seen) === state
    expect([isKept(stamp - 1), isKept(stamp)]).toEqual([true, false])
  })

  test('a full store still accepts a deletion', () => {
    const rows = make(keep)
    const [, { state }] = change(rows.type, story(rows).alice, edit => rows.delete(edit as never, 0, 'milk'))
    expect(removesOnly(writer => rows.type.write(writer, state))).toBe(true)
  })

  test('marks cost no bytes per typed character', slow, () => {
    const [marked, plain] = [make(keep), make()].map(rows => {
      let { alice, edit } = story(rows)
      for (let i = 1; i < 200; i++) alice = edit(alice, all => rows.at(all as never, 0, 'milk').note.insert(i, 'a'))
      return encode(rows.type, alice).length
    })
    expect(marked! - plain!).toBeLessThan(16)
  })

  test.each([null, 'keep', { onConflict: 'merge' }, { onconflict: 'keep' }])('refuses the options %j', options => {
    expect(() => make(options as never)).toThrow(/expected a row type and \{ onConflict/)
  })
})

test.each(['keep', 'delete'] as const)('a list follows onConflict %s', onConflict => {
  const type: AnyCrdt = list(Row, { onConflict })
  const { alice, bob, deletes, writes, shown, both } = story({
    ...containers.movableList(),
    type,
    rows: of => view(type, of),
  })
  expect(shown(both(deletes(alice), writes(bob)))).toBe(onConflict === 'keep' ? edited : '')
  expect(shown(verbsOf(type).undone(both(alice, writes(bob)), replica(type, 'alice'), alice))).toBe(edited)
})

describe('a map', () => {
  const { type, alice, bob, deletes, writes, shown, both, edit } = story(containers.orMap(keep))

  test('starts a deleted key blank, also against a second deletion of the old row', () => {
    const gone = deletes(alice)
    expect(edit(gone, rows => expect(rows.at('milk').note.length).toBe(0))).toBe(gone)
    expect(shown(both(writes(gone), deletes(bob)))).toBe(' 120 x x')
    expect(shown(edit(gone, rows => rows.create('milk')))).toBe(' 0  ')
  })

  test('explains a deleted row by its deletion', () => {
    const { winners, losers } = why(type, deletes(bob))
    expect(winners).toEqual([{ dot: '1@bob', key: 'milk', value: 'deleted' }])
    expect(losers).toContainEqual(expect.objectContaining({ value: 'milk' }))
    expect(why(type, deletes(bob), ['milk'])).toMatchObject({ absent: 'deleted', winners: [{ dot: '1@bob' }] })
  })

  test('keeps rows through drafts, and lazy views follow', () => {
    const Items = orMap(Row, keep)
    const start = (id: string) => replica(Items, id, decode(Items, encode(type, alice)))
    const [gone] = draft(Items, start('a'), rows => void rows.delete('milk'))
    const [liked] = draft(Items, start('b'), rows => void rows.get('milk')!.likes++)
    const likes = sum((row: { likes: number }) => row.likes)
    expect([start('a'), gone, merge(Items, gone, liked)].map(of => likes(view(Items, of)))).toEqual([109, 0, 110])
  })

  test('without the option, an undo does not write into a row that another has deleted', () => {
    const { alice, edit, fork, deletes, both, undone, shown } = story(containers.orMap())
    const less = edit(alice, rows => rows.at('milk').tags.remove('m'))
    expect(shown(undone(both(less, deletes(fork(less, 'bob'))), alice, less))).toBe('')
  })

  test('restores and removes a grow-only counter with its row', () => {
    const Pages = orMap(struct({ views: gCounter() }))
    const { edit, undone } = verbsOf(Pages)
    const empty = replica(Pages, 'a')
    const one = edit(empty, pages => pages.at('p').views.increment(3))
    const gone = edit(one, pages => pages.delete('p'))
    expect(view(Pages, undone(gone, one, gone)).get('p')).toEqual({ views: 3 })
    expect(view(Pages, undoReloaded(Pages, one, empty, one, 'b')).size).toBe(0)
  })
})

describe('a tree', () => {
  function outline(Outline = tree(lwwRegister(''))) {
    const verbs = verbsOf(Outline)
    const start = verbs.edit(replica(Outline, 'z'), nodes => nodes.at(nodes.create(null)).set('a'))
    const made = verbs.edit(start, nodes => nodes.at(nodes.create(null)).set('b'))
    const [a = '', b = ''] = view(Outline, made).roots.map(node => node.id)
    type Nodes = ReturnType<typeof Outline.view>['roots']
    const text = (nodes: Nodes): string => nodes.map(node => `${node.value}(${text(node.children)})`).join('')
    return {
      ...verbs,
      start,
      made,
      a,
      b,
      other: verbs.fork(made, 'other'),
      shown: (of: typeof made) => text(view(Outline, of).roots),
    }
  }

  test('keeps a node whose move arrives after the undo of its creation', () => {
    const { start, made, other, a, b, edit, both, undone, shown } = outline()
    expect(
      shown(
        both(
          undone(made, start, made),
          edit(other, nodes => nodes.move(b, a)),
        ),
      ),
    ).toBe('a(b())')
  })

  test('lets a concurrent move count once the winning one is undone', () => {
    const { made, other, a, b, edit, both, undone, shown } = outline()
    const moved = edit(made, nodes => nodes.move(b, null, 0))
    expect(
      shown(
        undone(
          both(
            moved,
            edit(other, nodes => nodes.move(b, a)),
          ),
          made,
          moved,
        ),
      ),
    ).toBe('a(b())')
  })

  test('replays its log once to undo many creations or deletions', () => {
    let replays = 0
    const Counted = treeWith(null, {
      between: positionBetween,
      replay(...args) {
        replays++
        return replay(...args)
      },
    })
    const { edit, undone } = verbsOf(Counted)
    const empty = replica(Counted, 'a')
    const full = edit(empty, nodes => Array.from({ length: 100 }, () => nodes.create(null)))
    const gone = edit(full, nodes => nodes.children(null).map(nodes.delete))
    replays = 0
    const sizes = [undone(gone, full, gone), undone(full, empty, full)].map(of => view(Counted, of).roots.length)
    expect(sizes).toEqual([100, 0])
    expect(replays).toBeLessThan(5)
  })

  test('keeps all ancestors of a concurrent child', () => {
    const { made, a, b, edit, fork, both, shown } = outline(tree(lwwRegister(''), keep))
    const nested = edit(made, nodes => nodes.move(b, a))
    const met = both(
      edit(nested, nodes => nodes.delete(a)),
      edit(fork(nested, 'other'), nodes => nodes.create(b)),
    )
    expect(shown(met)).toBe('a(b(()))')
    expect(shown(edit(met, nodes => nodes.delete(a)))).toBe('')
  })
})

test('a movable list restores a replaced range before its replacement, around remote insertions', () => {
  const Plan = movableList<string>()
  const { edit, fork, both, undone } = verbsOf(Plan)
  const start = edit(replica(Plan, 'a'), plan => plan.push('a', 'c'))
  const replaced = edit(start, plan => {
    plan.clear()
    plan.push('x')
  })
  const others = both(
    edit(fork(start, 'b'), plan => plan.insert(1, 'b')),
    edit(fork(replaced, 'c'), plan => plan.push('d')),
  )
  expect(view(Plan, undone(both(replaced, others), start, replaced)).join('')).toBe('abcd')
})

test('an undo from decoded states leaves an untouched register alone', () => {
  const Pair = struct({ name: register(''), likes: pnCounter() })
  const { edit } = verbsOf(Pair)
  const named = edit(replica(Pair, 'a'), pair => pair.name.set('tea'))
  const liked = edit(named, pair => pair.likes.increment())
  const back = undoReloaded(Pair, liked, named, liked, 'b')
  expect(why(Pair, back)).toEqual(why(Pair, named))
})

test(
  'stores keep a row with fields that its deleter does not know, after the option is added',
  slow,
  withVersions(async ({ start, stop, pass }) => {
    const storage = memoryStorage()
    const first = await start({ items: eventual(orMap(Row)) }, 'phone', { storage })
    const server = await start({ items: eventual(orMap(struct({ title: lwwRegister('') }), keep)) }, 'server')
    first.items.change(items => write(items.at('1'), 'm'))
    await pass(2000)
    await stop(first)
    server.items.change(items => items.delete('1'))
    const phone = await start({ items: eventual(orMap(Row, keep)) }, 'phone', { storage })
    phone.items.change(items => items.at('1').likes.increment())
    await pass(5000)
    expect(phone.items.value.get('1')).toMatchObject({ likes: 110, note: 'm' })
    expect(server.items.value.has('1')).toBe(true)
  }),
)
