// Blanks, rebased changes and lowered stamps, case by case. `settle-law.test.ts` has the random histories.

import fc from 'fast-check'
import {
  type AnyCrdt,
  addWinsSet,
  at,
  boundedCounter,
  change,
  type Delta,
  decode,
  type Edit,
  encode,
  list,
  lwwRegister,
  maxRegister,
  merge,
  movableList,
  mvRegister,
  openStruct,
  orMap,
  pnCounter,
  type Replica,
  record,
  replica,
  resettableCounter,
  richDocument,
  struct,
  text,
  textDelta,
  tree,
  undo,
  undoHistory,
  upcast,
  versionOf,
  view,
  withInitial,
} from 'meldkit'
import { checkLaws, plainOf, rejections, type Subject } from 'meldkit/laws'
import {
  type Crdt,
  childScope,
  type DotFun,
  dotEntry,
  dotFunType,
  dotMapParts,
  emitClear,
  keyScope,
  latticeRegister,
  lexicographicLattice,
  liveEntries,
  maxLattice,
  overwrite,
  partScope,
  productParts,
} from 'meldkit/types'
import { describe, expect, test } from 'vitest'
import { changeInScope } from '../../../src/replica/change'
import { nextChangeOf } from '../../../src/replica/next-change'
import { portableCodec } from '../../../src/replica/portable'
import { deltaOf } from '../../../src/replica/replica'
import { emptyChange, restampDelta } from '../../../src/replica/settle'
import { fixtures } from '../../support/arbitraries'
import { slow } from '../../support/depth'
import { blankDelta, rebaseDelta } from './all-rules'

type Recipe<T extends AnyCrdt> = (edit: Edit<T>) => unknown
/** A recipe in an array is rejected. */
type Step<T extends AnyCrdt> = Recipe<T> | readonly [Recipe<T>] | 'undo'

/** Makes the changes of Ann, and settles them. */
function settle<T extends AnyCrdt>(type: T, steps: readonly Step<T>[], voided = blankDelta<T>) {
  let [was, history] = [replica(type, 'ann'), undoHistory(type)]
  let now: Delta<T> = deltaOf(was)
  const vetoed: number[] = []
  const deltas = steps.map((step, i) => {
    const before = was
    let delta: Delta<T>
    if (step === 'undo') ({ replica: was, delta, history } = undo(type, before, history))
    else {
      ;[was, delta] = change(type, before, typeof step === 'function' ? step : step[0])
      history = record(type, history, before, was)
    }
    const rebased = Array.isArray(step) ? undefined : rebaseDelta(type, delta, before, now)
    if (rebased === undefined && !Array.isArray(step)) vetoed.push(i)
    const settled = decode(type, encode(type, rebased ?? voided(type, delta)))
    now = merge(type, now, settled)
    return settled
  })
  return { now, deltas, vetoed, shown: plainOf(view(type, now)) }
}

const textIn = (type: AnyCrdt, delta: Delta<AnyCrdt>): string => new TextDecoder().decode(encode(type, delta))
const Row = struct({ title: lwwRegister(''), tags: addWinsSet<string>(), note: text() })

describe('a blank', () => {
  const All = openStruct({
    body: richDocument(),
    items: list(Row),
    order: movableList<string>(),
    rows: orMap(Row),
    tree: tree(Row),
    values: list<string>(),
  })
  const write = (edit: Edit<typeof All>, word: string): void => {
    edit.body.insert(0, word, { link: word })
    edit.order.push(word)
    edit.values.push(word)
    const node = edit.tree.at(edit.tree.create(null))
    for (const row of [edit.items.push(), edit.items.at(0), edit.rows.at('a'), node]) {
      row.title.set(word)
      row.tags.add(word)
      row.note.insert(0, word)
    }
  }

  test.each(['first', 'second'])('has none of the content of a %s change', which => {
    const empty = replica(All, 'ann')
    const start = which === 'first' ? empty : change(All, empty, edit => write(edit, 'public'))[0]
    const [, delta] = change(All, start, edit => write(edit, 'secret'))
    expect(textIn(All, delta)).toContain('secret')
    expect(textIn(All, blankDelta(All, delta))).not.toContain('secret')
    expect(nextChangeOf(All, blankDelta(All, delta))).toBeUndefined()
  })

  test('keeps the position of later text, also in past versions and in editor steps', () => {
    const type = text()
    const { now, deltas } = settle(type, [t => t.insert(0, 'ad'), [t => t.insert(1, 'XY')], t => t.insert(2, 'bc')])
    const [first, second] = [deltas[0]!, merge(type, deltas[0]!, deltas[1]!)]
    expect(view(type, now)).toBe('abcd')
    expect(view(type, at(type, now, versionOf(second.seen)))).toBe('ad')
    expect(textDelta(type, replica(type, 'a', first), replica(type, 'b', second))).toEqual([])
    expect(textDelta(type, replica(type, 'b', second), now)).toEqual([{ retain: 1 }, { insert: 'bc' }])
  })

  test('is not needed to keep the position of later text', () => {
    const steps: Step<ReturnType<typeof text>>[] = [
      [t => t.insert(0, 'XX')],
      t => t.insert(1, 'ae'),
      [t => t.insert(2, 'YYY')],
      t => t.insert(3, 'b'),
      t => t.insert(4, 'c'),
      t => t.insert(7, 'd'),
    ]
    expect(settle(text(), steps, emptyChange).shown).toBe('abcde')
  })
})

describe('a later change', () => {
  test('takes effect if it repeats the writes of a rejected transaction', () => {
    const type = openStruct({ title: lwwRegister(''), tags: addWinsSet<string>() })
    const plan: Recipe<typeof type> = ({ title, tags }) => [title.set('Plan'), tags.add('urgent')]
    expect(settle(type, [[plan], plan]).shown).toEqual({ title: 'Plan', tags: ['urgent'] })
  })

  test('is returned itself if the rejection does not concern it', () => {
    const type = openStruct({ count: pnCounter(), rows: orMap(Row), note: text() })
    const [start] = change(type, replica(type, 'ann'), edit => edit.rows.at('a').title.set('tea'))
    const [was, bad] = change(type, start, edit => [edit.rows.at('b').title.set('bad'), edit.note.insert(0, 'bad')])
    const [, good] = change(type, was, edit => [
      edit.count.increment(),
      edit.rows.delete('a'),
      edit.note.insert(1, 'a'),
    ])
    expect(rebaseDelta(type, good, was, merge(type, start, blankDelta(type, bad)))).toBe(good)
  })

  test('cannot spend rights that a rejected change created, but keeps its other rights', () => {
    const { shown, vetoed } = settle(boundedCounter(), [
      seats => seats.increment(2),
      [seats => seats.increment(10)],
      seats => seats.decrement(5),
      seats => seats.transfer('bob', 1),
    ])
    expect([shown, vetoed]).toEqual([{ value: 2, rights: { ann: 1, bob: 1 } }, [2]])
  })

  test('does not lower a maximum that a rejected deletion had removed', () => {
    const steps: Step<ReturnType<typeof orMap<ReturnType<typeof maxRegister>>>>[] = [
      map => map.at('a').raise(9),
      [map => map.delete('a')],
      map => map.at('a').raise(5),
    ]
    expect(settle(orMap(maxRegister()), steps).shown).toEqual({ a: 9 })
  })

  test('replaces a whole row, including what a rejected change had removed from it', () => {
    const { shown } = settle(orMap(Row), [
      map => [map.at('a').tags.add('old'), map.at('a').note.insert(0, 'old')],
      [map => map.at('a').tags.remove('old')],
      map => [map.delete('a'), map.at('a').title.set('new')],
    ])
    expect(shown).toEqual({ a: { title: 'new', tags: [], note: '' } })
  })

  test('deletes a row without the concurrent edits that have arrived since', () => {
    const type = orMap(struct({ tags: addWinsSet<string>(), note: text(), count: resettableCounter() }))
    const fill = (word: string) => (map: Edit<typeof type>) => {
      const { tags, note, count } = map.at('a')
      return [tags.add(word), note.insert(0, word), count.increment(word.length)]
    }
    const [start] = change(type, replica(type, 'ann'), fill('old'))
    const [, late] = change(type, replica(type, 'bob', start), fill('late'))
    const [was, bad] = change(type, start, map => {
      const { tags, note, count } = map.at('a')
      return [tags.remove('old'), note.delete(0, 2), count.reset()]
    })
    const [, good] = change(type, was, map => map.delete('a'))
    const now = merge(type, merge(type, start, late), blankDelta(type, bad))
    const rebased = rebaseDelta(type, good, merge(type, was, late), now)!
    expect(plainOf(view(type, merge(type, now, rebased)))).toEqual({ a: { tags: ['late'], note: 'late', count: 4 } })
  })

  test('does not restore rejected text by undoing its deletion', () => {
    const type = text()
    const { shown, deltas } = settle(type, [
      t => t.insert(0, 'a'),
      [t => t.insert(1, 'secret')],
      t => t.clear(),
      'undo',
    ])
    expect(shown).toBe('a')
    expect(textIn(type, deltas[3]!)).not.toContain('secret')
  })

  test('edits an item that an undo has restored', () => {
    const { shown } = settle(list(struct({ count: pnCounter(), note: text() })), [
      items => items.push().note.insert(0, 'ac'),
      items => items.delete(0),
      'undo',
      [items => [items.at(0).count.increment(10), items.at(0).note.insert(1, 'XY')]],
      items => [items.at(0).count.increment(1), items.at(0).note.insert(2, 'b')],
    ])
    expect(shown).toEqual([{ count: 1, note: 'abc' }])
  })

  test('is corrected in fields of another schema version, and under an upcast', () => {
    const fields = { count: upcast(pnCounter(), String), note: text() }
    const New = openStruct({ ...fields, rows: orMap(struct({ title: lwwRegister(''), ...fields })) })
    const Old = openStruct({ rows: orMap(struct({ title: lwwRegister('') })) })
    const [older, newer] = [portableCodec(Old), portableCodec(New)]
    const write = (word: string) => (edit: Edit<typeof New>) => {
      for (const { count, note } of [edit, edit.rows.at('a')])
        [count.increment(word.length), note.insert(note.length, word)]
    }
    const [was, bad] = change(New, replica(New, 'ann'), write('secret'))
    const [, good] = change(New, was, write('ok'), { now: 9e11 })
    const down = (delta: Delta<typeof New>) => older.decode(newer.encode(delta))
    const now = replica(Old, 'server', blankDelta(Old, down(bad)))
    const rebased = rebaseDelta(Old, restampDelta(Old, down(good), 5, 5), down(was), now)!
    const shown = { count: '2', note: 'ok' }
    expect(plainOf(view(New, newer.decode(older.encode(merge(Old, now, rebased)))))).toEqual({
      ...shown,
      rows: { a: { ...shown, title: '' } },
    })
  })
})

describe('initial content', () => {
  const fields = { note: text(), rows: orMap(Row), items: list(Row) }
  const Plain = openStruct({ ...fields, count: pnCounter(), more: text() })
  const type = openStruct({
    note: withInitial(fields.note, 'ad'),
    rows: withInitial(fields.rows, { a: { title: 'tea' } }),
    items: withInitial(fields.items, [{ note: 'ad' }]),
    count: withInitial(pnCounter(), 5),
    more: text(),
  })
  const bad: Recipe<typeof type> = ({ note, rows, items, count, more }) => {
    for (const each of [note, items.at(0).note]) each.insert(1, 'XY')
    return [note.delete(0, 1), rows.delete('a'), count.increment(10), more.insert(0, 'X')]
  }
  const good: Recipe<typeof type> = ({ note, rows, items, count }) => {
    return [note.insert(1, 'bc'), items.at(0).note.insert(2, 'bc'), rows.at('a').tags.add('hot'), count.increment(1)]
  }
  const start = replica(type, 'ann')
  const [was, rejected] = change(type, start, bad)

  test('stays whole in a blank', () => {
    const blank = blankDelta(type, rejected)
    expect(blank.seen).toEqual(rejected.seen)
    expect(plainOf(view(type, merge(type, start, blank)))).toEqual(plainOf(view(type, start)))
    expect(encode(type, blankDelta(type, blank))).toEqual(encode(type, blank))
  })

  test.each([
    ['a blank', blankDelta],
    ['an empty change', emptyChange],
  ])('is edited by the change after %s', (_, voided) => {
    expect(settle(type, [[bad], good], voided).shown).toEqual({
      note: 'abcd',
      rows: { a: { title: 'tea', tags: ['hot'], note: '' } },
      items: [{ title: '', tags: [], note: 'abcd' }],
      count: 6,
      more: '',
    })
  })

  test('is dropped with its field by a version that does not declare it', () => {
    const blank = blankDelta(Plain, rejected)
    const [, next] = change(type, was, good)
    const [, other] = change(type, was, edit => edit.more.insert(1, 'a'))
    const now = replica(Plain, 'server', blank)
    expect(blank.seen.ids).toEqual(['ann'])
    expect(plainOf(view(type, now))).toEqual(plainOf(view(type, start)))
    expect(rebaseDelta(Plain, next, was, now)).toBeUndefined()
    expect(rebaseDelta(Plain, other, was, now)).toBe(other)
  })
})

describe('a custom type', () => {
  const renamed = <T extends AnyCrdt>(type: T): T => ({ ...type, tag: 'example.renamed' })

  test('that spreads built-in ones follows their rules', () => {
    const fields = { count: renamed(pnCounter()), note: renamed(text()), pick: renamed(mvRegister<number>()) }
    const type = renamed(orMap(renamed(struct(fields))))
    const write = (n: number) => (map: Edit<typeof type>) => {
      const { count, note, pick } = map.at('a')
      return [count.increment(n), note.insert(note.length, `${n}`), pick.set(n)]
    }
    const { shown } = settle(type, [write(1), [write(2)], [map => map.delete('a')], write(4)])
    expect(shown).toEqual({ a: { count: 5, note: '14', pick: [4] } })
  })

  test('that is made of a product and a dot map follows the rules of their parts', () => {
    const [note, counter] = [text(), pnCounter()]
    const counts = dotMapParts(counter, () => true)
    const parts = productParts([note, counts as AnyCrdt])
    const type: AnyCrdt = {
      ...parts,
      ...{ tag: 'example.pair', version: 1, kind: 'causal', children: [] },
      view: state => [note.view(state[0]), counter.view(state[1].slots[1] ?? counter.bottom)],
      edit: scope => (word: string) => {
        const letters = note.edit(partScope(scope, parts.bottom, 0) as never)
        letters.insert(letters.length, word)
        counter.edit(keyScope(partScope(scope, parts.bottom, 1) as never, counter, 0)).increment(word.length)
      },
    }
    expect(settle(type, [add => add('a'), [add => add('bad')], add => add('b')]).shown).toEqual(['ab', 2])
  })

  test('that collects entries in a dot store keeps them after a rejected clear', () => {
    const type: Crdt<DotFun<string>, unknown, (word?: string) => void> = dotFunType({
      tag: 'example.log',
      view: state => liveEntries(state).map(entry => entry.value),
      edit: scope => (word?: string) =>
        word ? scope.emit([dotEntry(scope.writer, scope.take(), 0, word)]) : emitClear(scope, type),
      stamped: false,
      writeValue: (writer, word) => writer.value(word),
      readValue: reader => reader.value() as string,
    })
    expect(settle(type, [log => log('a'), [log => log()], log => log('b'), log => log('c')]).shown).toEqual([...'abc'])
    // The last clear sees only a rejected copy of one entry.
    const [a, b, clear] = ['a', 'b', undefined].map(word => (log: Edit<typeof type>) => log(word))
    expect(settle(type, [a!, a!, b!, [clear!], [a!], clear!]).shown).toEqual([...'ab'])
  })

  test('that declares a register replaces what a rejected clear had removed', () => {
    const type: Crdt<DotFun<string>, unknown, (word?: string) => void> = {
      ...dotFunType({
        tag: 'example.opinions',
        view: state => liveEntries(state).map(entry => entry.value),
        edit: scope => (word?: string) => (word ? overwrite(scope, word, 0) : emitClear(scope, type)),
        stamped: false,
        writeValue: (writer, word) => writer.value(word),
        readValue: reader => reader.value() as string,
      }),
      isRegister: true,
    }
    expect(settle(type, [write => write('a'), [write => write()], write => write('b')]).shown).toEqual(['b'])
  })

  /** A container with a state of its own form. */
  function box(child: AnyCrdt): AnyCrdt {
    const bottom = { held: child.bottom }
    const wrap = (held: unknown) => (held === child.bottom ? bottom : { held })
    return {
      ...{ tag: 'example.box', version: 1, kind: 'lattice', children: [['', child]], bottom },
      join(a, b, ...rest) {
        const held = child.join(a.held, b.held, rest[0], rest[1], null)
        return held === a.held ? a : wrap(held)
      },
      view: state => child.view(state.held),
      edit: scope => child.edit(childScope(scope, state => state.held, wrap)),
      clear: () => bottom,
      alive: state => state !== bottom,
      compact: state => state,
      since: (newer, older, gap) => wrap(child.since(newer.held, older.held, gap)),
      write: (writer, state) => child.write(writer, state.held),
      read: reader => wrap(child.read(reader)),
      blank: (delta, blankOf) => wrap(blankOf(child, delta.held)),
      rebase(delta, was, now, rebaseOf) {
        const held = rebaseOf(child, delta.held, was.held, now.held)
        return held === delta.held ? delta : held && wrap(held)
      },
    }
  }

  const boxed: Subject<AnyCrdt, number> = {
    name: 'box',
    type: box(struct({ count: pnCounter(), note: text() })),
    edits: fc.integer({ min: 1, max: 3 }),
    apply: ({ count, note }, n) => [count.increment(n), note.insert(note.length, `${n}`)],
  }
  const brokenBy = (members: Partial<AnyCrdt>): number =>
    checkLaws({ ...boxed, type: { ...boxed.type, ...members } }, { laws: [rejections], histories: 5 }).issues.length

  test('that delegates to its child obeys the law of rejections', slow, () => {
    expect(brokenBy({})).toBe(0)
  })

  test('breaks that law if its blank keeps content, or if it does not rebase', slow, () => {
    const mutants: Partial<AnyCrdt>[] = [{ blank: d => d }, { rebase: d => d }]
    expect(mutants.map(brokenBy)).toEqual([1, 1])
  })
})

describe('lowering stamps', () => {
  const [now, future] = [1_700_000_000_000, 1_900_000_000_000]
  const lowered = <T extends AnyCrdt>(type: T, delta: Delta<T>) => restampDelta(type, delta, now * 1024, now * 1024)

  test.each(fixtures)('equals making the change at the right time: $name', slow, ({ type, edits, apply }) => {
    const made = fc.property(fc.array(edits, { maxLength: 4 }), fc.array(edits, { maxLength: 3 }), (base, ops) => {
      const make = (from: Replica<AnyCrdt>, all: readonly unknown[], time: number) =>
        change(type, from, edit => all.forEach(op => apply(edit, op)), { now: time })
      const [start] = make(replica(type, 'ann'), base, 1)
      const [[, right], [, ahead]] = [make(start, ops, now), make(start, ops, future)]
      if (ahead.seen.ids.length === 0) return
      const delta = lowered(type, ahead)
      expect(encode(type, { ...delta, chains: right.chains })).toEqual(encode(type, right))
      expect(delta.chains.values[0]).toEqual(
        ahead.chains.values[0]!.with(-1, { ...ahead.chains.values[0]!.at(-1)!, stamp: right.stamp }),
      )
      expect(decode(type, encode(type, delta), { stampMax: right.stamp }).stamp).toBe(delta.stamp)
    })
    fc.assert(made, { numRuns: 10 })
  })

  test('finds a stamp that a custom type keeps in a value', () => {
    const type = latticeRegister(lexicographicLattice(maxLattice, maxLattice))
    const write = changeInScope(type, replica(type, 'ann'), scope => scope.emit([scope.stamp, 7]), { now: future })
    expect(view(type, lowered(type, write[1]))).toEqual([now * 1024, 7])
  })
})
