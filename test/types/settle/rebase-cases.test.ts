// Changes after rejected ones, in histories with undos, several rejections and other writers.

import {
  type AnyCrdt,
  addWinsSet,
  boundedCounter,
  causalLengthSet,
  change,
  type Delta,
  type Edit,
  facetsOf,
  growOnlySet,
  list,
  lwwMap,
  lwwRegister,
  merge,
  movableList,
  mvRegister,
  orMap,
  pnCounter,
  presence,
  reconcile,
  record,
  register,
  replica,
  resettableCounter,
  struct,
  type TreeNode,
  text,
  tree,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { plainOf } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { emptyContext, joinContexts } from '../../../src/clocks/causal-context'
import { replicaId } from '../../../src/clocks/replica-id'
import { emptyChange } from '../../../src/replica/settle'
import type { BlockKind } from '../../../src/types/block'
import { makeRow } from '../../../src/types/counter-rows'
import { type DotFun, dotEntry, isLive, liveEntries, removeLive } from '../../../src/types/dot-fun'
import { countsApart, rebaseCounter } from '../../../src/types/settle/counters'
import { rebaseDotStore, withoutRejected } from '../../../src/types/settle/dot-stores'
import type { Rebasing } from '../../../src/types/settle/structure'
import { inferredBlock } from '../../../src/types/settle/undeclared'
import { blankDelta, rebaseDelta } from './all-rules'

type Recipe = (edit: Edit<AnyCrdt>) => unknown
/** A recipe, a next value, `undo`, or `sync`, with which Ann receives all changes so far. */
type Action = Recipe | typeof undo | Readonly<Record<string, unknown>> | readonly unknown[] | string | number

class Step {
  constructor(
    readonly action: Action,
    readonly by: string,
    readonly isRejected: boolean,
  ) {}
}
const rejected = (action: Action, by = 'ann') => new Step(action, by, true)
/** Bob edits the accepted changes so far. Ann receives his change only with `sync`. */
const bob = (action: Action) => new Step(action, 'bob', false)
const sync = (): void => {}

/** Returns the version with only the accepted changes, or undefined if one of them cannot be rebased. */
function settled(
  type: AnyCrdt,
  steps: readonly (Action | Step)[],
  { voided = blankDelta<AnyCrdt>, isForced = false } = {},
) {
  let [ann, history, voids] = [replica(type, 'ann'), undoHistory(type), emptyContext()]
  let [was, now] = [replica(type, 'was'), replica(type, 'now')]
  const others = new Map(['bob', 'cy'].map(id => [id, replica(type, id)]))
  for (const step of steps) {
    const { action, by, isRejected } = step instanceof Step ? step : new Step(step, 'ann', false)
    if (action === sync) {
      ann = merge(type, ann, was)
      continue
    }
    let delta: Delta<AnyCrdt>
    if (action === undo) ({ replica: ann, delta, history } = undo(type, ann, history))
    else {
      const before = by === 'ann' ? ann : merge(type, others.get(by)!, now)
      const made =
        typeof action === 'function' ? change(type, before, action as Recipe) : reconcile(type, before, action)
      if (by === 'ann') [ann, history] = [made[0], record(type, history, before, made[0])]
      else others.set(by, made[0])
      delta = made[1]
    }
    const result = isRejected
      ? voided(type, delta)
      : by === 'ann'
        ? rebaseDelta(type, delta, was, now, { voids, isForced })
        : delta
    if (result === undefined) return undefined
    if (isRejected) voids = joinContexts(voids, delta.seen)
    ;[was, now] = [merge(type, was, delta), merge(type, now, result)]
  }
  return now
}

function outcome(...[type, ...rest]: Parameters<typeof settled>): unknown {
  const now = settled(type, ...rest)
  return now && plainOf(view(type, now))
}

type Case = [title: string, type: AnyCrdt, steps: (Action | Step)[], expected: unknown]
const check = (...[, type, steps, expected]: Case) => expect(outcome(type, steps)).toEqual(expected)
const count =
  (key: unknown, by: number): Recipe =>
  edit =>
    edit.at(key).increment(by)
const inKey =
  (recipe: Recipe): Recipe =>
  edit =>
    recipe(edit.at('k'))
const inItem =
  (recipe: Recipe): Recipe =>
  edit =>
    recipe(edit.at(0))
const push: Recipe = edit => edit.push()

describe('rows of a map', () => {
  test.each<[AnyCrdt, first: unknown, next: unknown, erase: Action, empty: unknown]>([
    [text(), 'a', 'ab', { k: '' }, ''],
    [addWinsSet(), [1], [1, 2], { k: [] }, []],
    [lwwMap(), { a: 1 }, { a: 1, b: 2 }, { k: {} }, {}],
    [resettableCounter(), 1, 2, inKey(edit => edit.reset()), 0],
  ])('only a write to a $tag creates the key of a rejected row again', (child, first, next, erase, empty) => {
    expect(outcome(orMap(child as never), [rejected({ k: first }), erase])).toEqual({})
    expect(outcome(orMap(child as never), [rejected({ k: first }), { k: next }, erase])).toEqual({ k: empty })
  })

  const Row = struct({ count: resettableCounter(), note: text(), tags: addWinsSet(), title: lwwRegister('') })
  const [Kept, Dropped] = [orMap(Row, { onConflict: 'keep' }), orMap(Row, { onConflict: 'delete' })]
  const first = { count: 1, note: 'a', tags: [1], title: 'tea' }
  const empty = { count: 0, note: '', tags: [], title: '' }
  const tag = (n: number) => inKey(row => row.tags.add(n))
  const wipe = inKey(row => [row.count.reset(), row.note.delete(0), row.tags.remove(1)])
  const replace: Recipe = map => [map.delete('k'), tag(3)(map)]

  test.each<Case>([
    ['a deletion clears what a rejected change had removed', orMap(Row), [{ k: first }, rejected(wipe), {}], {}],
    [
      'a replacement clears what a rejected change had removed',
      Kept,
      [{ k: first }, rejected(wipe), replace],
      { k: { ...empty, tags: [3] } },
    ],
    [
      'a new row after an accepted deletion has no old content',
      Kept,
      [{ k: first }, rejected(wipe), {}, tag(3)],
      { k: { ...empty, tags: [3] } },
    ],
    [
      'an edit leaves what a rejected change had removed',
      Kept,
      [{ k: first }, rejected(wipe), tag(3)],
      { k: { ...first, tags: [1, 3] } },
    ],
    [
      'creating a present key again clears nothing',
      orMap(Row),
      [{ k: first }, rejected(wipe), (map => map.create('k')) as Recipe],
      { k: first },
    ],
    [
      'an edit after a rejected deletion adds to the row',
      orMap(Row),
      [{ k: first }, rejected({}), tag(3)],
      { k: { ...first, tags: [1, 3] } },
    ],
    [
      'a write in a row that replaced a deleted one wins',
      Dropped,
      [{ k: first }, rejected({}), { k: { title: 'jam' } }],
      { k: { ...first, title: 'jam' } },
    ],
    [
      'a row that replaced a deleted one still removes its own writes',
      Dropped,
      [
        { k: first },
        rejected({}),
        inKey(({ count, note, tags }) => [
          count.increment(5),
          count.reset(),
          note.insert(0, 'xy'),
          note.delete(0),
          tags.add(2),
          tags.remove(2),
        ]),
      ],
      { k: { ...first, count: 0, note: 'ay' } },
    ],
    [
      'a row that replaced a deleted one keeps the counts of others',
      Dropped,
      [bob({ k: first }), sync, rejected({}), tag(3)],
      { k: { ...first, tags: [1, 3] } },
    ],
    [
      'a row that replaced a deleted one edits it beside a concurrent creation',
      Dropped,
      [bob(tag(2)), { k: first }, rejected({}), tag(3)],
      { k: { ...first, tags: [1, 2, 3] } },
    ],
    [
      'a replacement stays one after the rejected deletion of another writer',
      Kept,
      [{ k: first }, rejected({}, 'cy'), bob(tag(2)), replace],
      { k: { ...empty, tags: [2, 3] } },
    ],
    [
      'a deletion covers the creation that a rejected change had replaced',
      Dropped,
      [{ k: first }, rejected(replace), {}],
      {},
    ],
    [
      'an edit keeps a row that a rejected undo had restored',
      Kept,
      [{ k: first }, {}, rejected(undo), tag(3)],
      { k: { ...first, tags: [1, 3] } },
    ],
    [
      'an edit of such a row is rejected if deletions win',
      Dropped,
      [{ k: first }, {}, rejected(undo), tag(3)],
      undefined,
    ],
    ['an edit of a rejected replacement is rejected', Kept, [{ k: first }, {}, rejected(tag(2)), tag(3)], undefined],
    [
      'an edit of a rejected item in a row is rejected',
      orMap(list(pnCounter())),
      [{ k: [] }, rejected(inKey(push)), inKey(count(0, 1))],
      undefined,
    ],
    [
      'an edit of a rejected item in a whole row is rejected',
      orMap(list(pnCounter()), { onConflict: 'keep' }),
      [rejected({ k: [1] }), inKey(count(0, 1))],
      undefined,
    ],
  ])('%s', check)
})

describe('nodes of a tree', () => {
  const type: AnyCrdt = tree(addWinsSet())
  const [a, b, c, fresh] = ['1@x', '2@x', '3@x', '1@ann'] as const
  const start = [
    bob([
      { id: a, value: ['a'], children: [{ id: b, value: ['b'] }] },
      { id: c, value: ['c'] },
    ]),
    sync,
  ]
  const line = (nodes: readonly TreeNode<Iterable<unknown>>[]): string =>
    nodes
      .map(({ value, children }) => [...value].sort().join('') + (children[0] ? `(${line(children)})` : ''))
      .join(' ')
  const edit =
    (node: string): Recipe =>
    nodes =>
      nodes.at(node).add('!')
  const move =
    (node: string, parent: string | null): Recipe =>
    nodes =>
      nodes.move(node, parent)
  const remove =
    (node: string): Recipe =>
    nodes =>
      nodes.delete(node)
  const create =
    (parent: string | null): Recipe =>
    nodes =>
      nodes.create(parent)
  const restored = [remove(a), rejected(undo)]

  test.each<[string, (Action | Step)[], string | undefined]>([
    ['an edit of a node that a rejected undo restored is rejected', [...restored, edit(a)], undefined],
    ['a move of such a node is rejected', [...restored, move(a, c)], undefined],
    ['an edit below such a node is rejected', [...restored, edit(b)], undefined],
    ['a move into such a node is rejected', [...restored, move(c, b)], undefined],
    ['a move out of such a node is accepted', [...restored, move(b, c)], 'c(b)'],
    ['an edit beside such a node is accepted', [...restored, edit(c)], '!c'],
    ['a move that forms a cycle without a rejected one is rejected', [rejected(move(b, null)), move(a, b)], undefined],
    ['an edit of a node whose move was rejected is accepted', [rejected(move(b, c)), edit(b)], 'a(!b) c'],
    ['a move after a rejected one is accepted', [rejected(move(b, null)), move(b, c)], 'a c(b)'],
    ['a new child of an accepted node is accepted', [rejected(edit(a)), create(c)], 'a(b) c()'],
    [
      'an edit is rejected if only a rejected move saved its node from an own deletion',
      [rejected(move(b, null)), remove(a), edit(b)],
      undefined,
    ],
    [
      'an edit is accepted if that deletion was concurrent',
      [bob(remove(a)), rejected(move(b, null)), sync, edit(b)],
      'c',
    ],
    ['an edit below a concurrently deleted node is accepted', [bob(remove(a)), rejected(edit(c)), edit(b)], 'c'],
    [
      'a move into a rejected node is rejected, even with a deletion',
      [rejected(create(null)), (nodes => [nodes.move(c, fresh), nodes.delete(c)]) as Recipe],
      undefined,
    ],
    [
      'an edit of a rejected node is rejected, even after a concurrent deletion',
      [bob(remove(a)), rejected(create(a)), edit(fresh)],
      undefined,
    ],
  ])('%s', (_, steps, expected) => {
    const now = settled(type, [...start, ...steps])
    expect(now && line(view(type, now).roots)).toBe(expected)
  })

  test('clearing also removes the content that a rejected change had removed', () => {
    const steps: Recipe[] = [nodes => nodes.at(b).remove('b'), nodes => nodes.clear()]
    const { state } = settled(type, [...start, rejected(steps[0]!), steps[1]!])!
    expect(facetsOf(type).why(state)).toEqual({ winners: [], losers: [] })
  })

  test('an edit of a rejected item in a node is rejected, or left out if the rebase is forced', () => {
    const type: AnyCrdt = tree(list(pnCounter()))
    const steps: (Recipe | Step)[] = [
      create(null),
      rejected((nodes => nodes.at(fresh).push()) as Recipe),
      (nodes => [count(0, 1)(nodes.at(fresh)), nodes.create(null)]) as Recipe,
    ]
    expect(outcome(type, steps)).toBeUndefined()
    expect(outcome(type, steps, { isForced: true })).toMatchObject({ roots: [{ value: [] }, { value: [] }] })
  })
})

describe('texts and lists', () => {
  test.each<[string, Recipe, object]>([
    ['typing at the start', row => row.note.insert(0, 'XY'), { note: 'XYabc' }],
    ['typing in the middle', row => row.note.insert(1, 'X'), { note: 'aXbc' }],
    ['typing at the end', row => row.note.insert(3, 'X'), { note: 'abcX' }],
    ['typing inside new text', row => [row.note.insert(2, 'XZ'), row.note.insert(3, 'Y')], { note: 'abXYZc' }],
    ['a deletion', row => row.note.delete(1), { note: 'ac' }],
    ['a count', row => row.count.increment(10), { count: 11 }],
    ['a write', row => row.pick.set(2), { pick: [2] }],
  ])('%s in the copy that a rejected undo made goes to the original item', (_, recipe, expected) => {
    const type = list(struct({ count: pnCounter(), note: text(), pick: mvRegister() }))
    const first = { count: 1, note: 'abc', pick: [1] }
    expect(outcome(type, [[first], rejected([]), rejected(undo), inItem(recipe)])).toEqual([{ ...first, ...expected }])
  })

  const [Counts, Nested] = [list(pnCounter()), list(list(pnCounter()))]
  const both =
    (...recipes: Recipe[]): Recipe =>
    edit =>
      recipes.map(recipe => recipe(edit))

  test.each<Case>([
    [
      'an edit of a copy that differs from the original is rejected',
      Counts,
      [[1], rejected(count(0, 10)), rejected([]), rejected(undo), count(0, 100)],
      undefined,
    ],
    [
      'an edit of a nested item in a copy is rejected',
      Nested,
      [[[1]], rejected([]), rejected(undo), inItem(count(0, 10))],
      undefined,
    ],
    [
      'an edit of a rejected item in a restored one is rejected',
      Nested,
      [[[]], [], undo, rejected(inItem(push)), inItem(count(0, 1))],
      undefined,
    ],
    [
      'a change can edit its own new item',
      Counts,
      [[1], rejected(count(0, 10)), both(push, count(1, 5), count(0, 100))],
      [101, 5],
    ],
    [
      'an edit is concurrent to the rejected deletion of another writer',
      Counts,
      [[1], rejected([], 'cy'), count(0, 100)],
      [101],
    ],
    [
      'that edit is rejected if its total may include a rejected count',
      Counts,
      [[1], rejected(count(0, 10)), rejected([], 'cy'), count(0, 100)],
      undefined,
    ],
    [
      'an edit of a concurrently deleted item is accepted',
      Counts,
      [[1], rejected(count(0, 10)), bob([]), count(0, 100)],
      [],
    ],
    [
      'an undo does not restore text that only a rejected undo had restored',
      text(),
      ['abc', 'ac', rejected(undo), '', undo],
      'ac',
    ],
    [
      'an undo does not wait for the undo of a rejected deletion',
      text(),
      [bob('abc'), sync, rejected('ac', 'cy'), 'ac', sync, undo],
      'abc',
    ],
    [
      'an undo still waits for the undo of an accepted deletion',
      text(),
      [bob('abc'), sync, bob('ac'), rejected('ac!', 'cy'), 'a', sync, undo],
      'ac',
    ],
    [
      'restored text can be deleted and restored again',
      text(),
      ['abc', 'ac', undo, rejected('abc!'), 'ac!', undo],
      'abc',
    ],
    [
      'adding an element after two rejected changes adds it',
      causalLengthSet(),
      [rejected(['x']), rejected([]), ['x']],
      ['x'],
    ],
    [
      'removing an element after two rejected changes removes it',
      causalLengthSet(),
      [['x'], rejected([]), rejected(['x']), []],
      [],
    ],
  ])('%s', check)

  test('a forced rebase keeps an edit of a rejected item out of the list, and the rest of the change in it', () => {
    const steps = [rejected([1]), both(count(0, 10), push, count(1, 5))]
    expect(outcome(Counts, steps, { isForced: true })).toEqual([5])
  })

  test('text keeps its position among rejected words that leave no tombstones', () => {
    const words = ['abcd', rejected('abcdUV'), rejected('aXYbcdUV'), rejected('aXYbcZWdUV')]
    for (let at = 0; at <= 10; at++) {
      const next = `${'aXYbcZWdUV'.slice(0, at)}!${'aXYbcZWdUV'.slice(at)}`
      expect(outcome(text(), [...words, next], { voided: emptyChange })).toBe(next.replace(/[A-Z]/g, ''))
    }
  })

  test.each<[AnyCrdt, unknown[], Recipe]>([
    [list(pnCounter()), [1, 2], count(0, 10)],
    [movableList(pnCounter(), { onConflict: 'keep' }), [1, 2], edit => edit.delete(0)],
    [list(text()), ['a', 'b'], edit => edit.delete(0)],
  ])('a change of a $tag is returned itself if only another item has a rejected edit', (type, value, recipe) => {
    const [start] = reconcile(type, replica(type, 'ann'), value)
    const [was, bad] = change(type, start, edit => edit.delete(1))
    const [next, delta] = change(type, was, recipe)
    const undone = undo(type, next, record(type, undoHistory(type), was, next)).delta
    const now = merge(type, start, blankDelta(type, bad))
    expect(rebaseDelta(type, delta, was, now)).toBe(delta)
    expect(rebaseDelta(type, undone, next, merge(type, now, delta))).toBe(undone)
  })
})

describe('counters', () => {
  const spend =
    (used: number, given: number): Recipe =>
    edit => [edit.decrement(used), edit.transfer('bob', given)]
  const add =
    (by: number): Recipe =>
    edit =>
      edit.increment(by)
  const give =
    (by: number): Recipe =>
    edit => [edit.increment(by), edit.transfer('ann', by)]
  const Seats = boundedCounter()

  test.each<Case>([
    [
      'rejected decrements and transfers return their quota',
      Seats,
      [add(20), spend(1, 2), rejected(spend(3, 4)), spend(2, 1)],
      { value: 17, rights: { ann: 14, bob: 3 } },
    ],
    ['quota from a rejected transfer cannot be spent', Seats, [rejected(give(5), 'cy'), sync, spend(1, 0)], undefined],
    [
      'quota from an accepted transfer can be spent',
      Seats,
      [bob(give(5)), sync, rejected(add(1)), spend(2, 1)],
      { value: 3, rights: { ann: 2, bob: 1 } },
    ],
    [
      'a transfer that the author had not seen does not count',
      Seats,
      [bob(give(1)), sync, bob(give(9)), rejected(add(5)), spend(4, 0)],
      undefined,
    ],
  ])('%s', check)

  const ann = replicaId('ann')
  const rows = (of: Record<string, Parameters<typeof makeRow>>) => ({
    ids: Object.keys(of).map(id => replicaId(id)),
    values: Object.values(of).map(row => makeRow(...row)),
  })
  const own = { seen: emptyContext(), last: { id: ann, counter: 9 } } as unknown as Rebasing

  test('a reset of only rejected counts stays a reset, by repeating the accepted ones', () => {
    const others = { bob: [2, 4, 2, 4], cy: [1, 1, 0, 0] } satisfies Parameters<typeof rows>[0]
    const rebased = rebaseCounter(
      rows({ ann: [0, 0, 5, 30] }),
      rows({ ann: [5, 30, 0, 0], ...others }),
      rows(others),
      own,
    )
    expect(rebased).toMatchObject(rows({ bob: [0, 0, 2, 4] }))
  })

  test('a reset of accepted counts does not repeat earlier resets', () => {
    const [was, now] = [
      rows({ ann: [5, 30, 0, 0], bob: [2, 4, 2, 4] }),
      rows({ ann: [3, 10, 0, 0], bob: [2, 4, 2, 4] }),
    ]
    expect(rebaseCounter(rows({ ann: [0, 0, 5, 30] }), was, now, own)).toMatchObject(rows({ ann: [0, 0, 3, 10] }))
  })

  test('a count of another writer than the rejected ones needs no rebase, but a reset does', () => {
    const [delta, now] = [rows({ ann: [9, 11, 0, 0] }), rows({ ann: [3, 10, 0, 0] })]
    expect(rebaseCounter(delta, rows({ ann: [3, 10, 0, 0], bob: [1, 1, 0, 0] }), now, own)).toBe(delta)
    const apart = (from: typeof delta) => countsApart(from, rows({ bob: [1, 1, 0, 0] }))
    expect([delta, rows({ ann: [0, 0, 3, 10] }), rows({ bob: [2, 2, 0, 0] })].map(apart)).toEqual([true, false, false])
  })
})

describe('dot stores', () => {
  /** `a1x` is the first write of `a`, with the value x. `-a1` is its removal. */
  const store = (entries: string): DotFun<unknown> =>
    [...entries.matchAll(/(-?)(\w)(\d)(\w?)/g)].flatMap(([, minus, id, counter, value]) => {
      const entry = dotEntry(replicaId(id!), Number(counter), 0, value)
      return minus ? removeLive([entry]) : [entry]
    })
  const values = (state: DotFun<unknown>) => liveEntries(state).map(({ value }) => value)
  const Register: AnyCrdt = { ...mvRegister(), isRegister: true }
  const { isRegister: _, ...undeclared } = Register
  const Log: AnyCrdt = { ...undeclared, view: values }
  const Highest: AnyCrdt = { ...undeclared, view: state => values(state).sort().at(-1) }

  test.each<[string, AnyCrdt, was: string, now: string, delta: string, alsoRemoved: string]>([
    ['a store with two entries of one writer keeps them', Highest, '', 'b1x b2y', 'a3z', ''],
    ['a write that hides the returned entries replaces them', Highest, '', 'b1x c1y', 'a3z', 'b1 c1'],
    ['a write that they would hide replaces them', Highest, '', 'b1z', 'a3x', 'b1'],
    ['a write that shows beside them leaves them', Log, '', 'b1x', 'a3z', ''],
    ['a write that removes an entry is an overwrite', Log, 'b1x', 'b1x c1y', 'a3z -b1', 'c1'],
    ['an entry that an earlier write of the author had left stays', Log, 'a1x a2w', 'a1x b1y', '-a1 -a2 a3z', ''],
    ['a write that resolves a conflict with another tab replaces all', Log, 'a1x c1w', 'a1x b1y', '-a1 a3z -c1', 'b1'],
    [
      'replacing all rejected entries is an overwrite beside a concurrent one',
      Log,
      'a2w b1y',
      'a1x b1y',
      '-a2 a3z',
      'a1',
    ],
    ['replacing one of two is an overwrite in a register', Register, 'a2w c1y', 'a1x', '-a2 a3z', 'a1'],
    ['replacing one of two is no overwrite in a log', Log, 'a2w c1y', 'a1x', '-a2 a3z', ''],
    ['a write that had not seen the rejected one is concurrent', Register, 'c1w', 'b1x', 'a3z', ''],
    ['removing one restored copy removes its original', Log, 'a1x a2y', 'b1x c1y', '-a1', 'b1'],
    ['a presence replaces only the slot of its writer', presence(), '', 'a1x b1y', 'a3z', 'a1'],
  ])('%s', (_, type, was, now, delta, alsoRemoved) => {
    const rebased = rebaseDotStore(type, store(delta), store(was), store(now), { id: replicaId('a'), counter: 3 })
    const removed = rebased.filter(entry => !isLive(entry)).map(({ id, counter }) => id + counter)
    expect(removed.filter(dot => !delta.includes(dot)).join(' ')).toBe(alsoRemoved)
  })

  test('removals of rejected entries are left out, since no replica will have those', () => {
    const rest = (delta: DotFun<unknown>) => withoutRejected(delta, store('a1x b1y'), store('b1y'))
    const accepted = store('a3z -b1')
    expect(rest(store('-a1 a3z -b1'))).toEqual(accepted)
    expect(rest(store('-a1'))).toBe(Register.bottom)
    expect(rest(accepted)).toBe(accepted)
  })

  test('a custom rebase can reject a change', () => {
    expect(outcome({ ...Register, rebase: () => undefined }, [rejected([1]), [2]])).toBeUndefined()
    expect(outcome({ ...pnCounter(), rebase: () => undefined }, [rejected(1), 2])).toBeUndefined()
  })
})

describe('undos and deletions', () => {
  const Tags = orMap(addWinsSet())
  const Kept = orMap(addWinsSet(), { onConflict: 'keep' })
  const Counts = list(pnCounter())

  test.each<Case>([
    [
      'the undo of a creation removes a key that a rejected change had filled',
      Tags,
      [{ k: [1] }, rejected({ k: [1, 2] }, 'cy'), sync, undo],
      {},
    ],
    [
      'a deletion clears a row that a concurrent edit had kept',
      Tags,
      [{ k: [1] }, bob({ k: [1, 2, 3] }), {}, sync, rejected({ k: [2] }), {}],
      {},
    ],
    [
      'a removal from such a row clears nothing else',
      Tags,
      [{ k: [1] }, bob({ k: [1, 2, 3, 4] }), {}, sync, rejected({ k: [2, 3] }), { k: [2] }],
      { k: [2, 4] },
    ],
    [
      'the undo of a deletion shows what a rejected change had removed',
      Kept,
      [{ k: [1, 2] }, rejected({ k: [1] }), {}, undo],
      { k: [1, 2] },
    ],
    [
      'an edit of a row that only a rejected creation of another writer shows creates it',
      Tags,
      [rejected({ k: [1] }, 'cy'), sync, { k: [1, 2] }],
      { k: [2] },
    ],
    [
      'a count in a restored item leaves out the rejected one',
      Counts,
      [[1], [], undo, rejected(count(0, 10)), count(0, 100)],
      [101],
    ],
    ['an undo does not restore rejected text', text(), ['ab', rejected('aXYb'), '', undo], 'ab'],
    [
      'an edit of an item stays beside a deletion',
      Counts,
      [[1, 2], rejected(count(0, 10)), (edit => [edit.at(0).increment(100), edit.delete(1)]) as Recipe],
      [101],
    ],
  ])('%s', check)

  test('a deletion of a node also beats the edit that a rejected deletion had removed', () => {
    const type: AnyCrdt = tree(addWinsSet(), { onConflict: 'keep' })
    const node = '1@ann'
    const steps: Recipe[] = [nodes => nodes.create(null), nodes => nodes.at(node).add(1), nodes => nodes.delete(node)]
    const [create, edit, remove] = steps as [Recipe, Recipe, Recipe]
    expect(outcome(type, [create, edit, rejected(remove), rejected(undo), remove])).toMatchObject({ roots: [] })
  })
})

test.each<[AnyCrdt, unknown, BlockKind | undefined]>([
  [mvRegister(), [1], 'dotStore'],
  [register(0), 1, 'lastWrite'],
  [struct({ count: pnCounter() }), {}, 'product'],
  [lwwMap(), {}, 'dotMap'],
  [text(), '', 'sequence'],
  [pnCounter(), 1, 'counter'],
  [pnCounter(), 0, undefined],
  [boundedCounter(), 1, 'boundedCounter'],
  [growOnlySet(), [1], undefined],
  [{ ...struct({ count: pnCounter() }), parts: [] }, {}, undefined],
  [{ ...struct({ count: pnCounter() }), parts: [text()] }, {}, undefined],
])('the building block of a $tag with %j is inferred as %s', (type, value, expected) => {
  const { state } = reconcile(type, replica(type, 'ann'), value)[0]
  expect(inferredBlock(type, state)).toBe(expected)
})
