// A change that follows a rejected one is corrected, so that it has its intended effect without the rejected change.

import {
  type AnyCrdt,
  addWinsSet,
  boundedCounter,
  causalLengthSet,
  change,
  type Edit,
  facetsOf,
  list,
  lwwMap,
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
  text,
  tree,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { rangeContext } from '../../../src/clocks/causal-context'
import { replicaId } from '../../../src/clocks/replica-id'
import { changeInScope } from '../../../src/replica/change'
import { makeRow } from '../../../src/types/counter-rows'
import { lengthOf } from '../../../src/types/sequences/list/movable-state'
import { blankOf } from '../../../src/types/settle/blank'
import { rebaseCounter } from '../../../src/types/settle/counters'
import { rebasesAlone, refills, removesMissing } from '../../../src/types/settle/dot-stores'
import {
  hasPlainWrites,
  hasSameKeys,
  onlyAdds,
  replacesVoidWrite,
  withLastWrites,
} from '../../../src/types/settle/harmless-undo'
import { hasTotals, rebasing } from '../../../src/types/settle/rebase'
import { joinDeltas, type Rebasing } from '../../../src/types/settle/structure'
import { sequences } from './all-rules'

type Recipe = (edit: Edit<AnyCrdt>) => unknown
const id = replicaId('a')

/** One writer makes a change for each step: a recipe, a next value, or `undo`. The last but one is rejected. */
function history(type: AnyCrdt, ...steps: unknown[]) {
  let version = replica(type, id)
  let previous = version
  function run(step: unknown) {
    if (typeof step !== 'function') return reconcile(type, version, step)
    if (step !== undo) return change(type, version, step as Recipe)
    const undone = undo(type, version, record(type, undoHistory(type), previous, version))
    return [undone.replica, undone.delta] as const
  }
  const changes = steps.map(step => {
    const [next, delta] = run(step)
    ;[previous, version] = [version, next]
    return { state: next.state, delta }
  })
  const [first, second, third] = changes.slice(-3)
  const { seen, state: delta } = third!.delta
  const [before, was, rejected] = [first!.state, second!.state, second!.delta.state]
  const now = joinDeltas(type, before, blankOf(type, rejected, sequences))
  const last = { id, counter: seen.values[0]!.at(-1)! }
  /** Returns the state after the last change, or undefined if that must be rejected too. */
  function merged({ onto = now, isForced = false } = {}) {
    const rebased = rebasing({ seen, last, followsOwnVoid: true, sequences }, isForced)(type, delta, was, onto)
    return rebased && joinDeltas(type, onto, rebased)
  }
  function outcome(...options: Parameters<typeof merged>): unknown {
    const state = merged(...options)
    return state && plain(type.view(state))
  }
  return { before, was, now, rejected, delta, merged, outcome }
}

function plain(value: unknown): unknown {
  const replacer = (_: string, part: Map<string, unknown>) =>
    Object(part).has ? (Object(part).get ? Object.fromEntries(part) : [...part]) : part
  return JSON.parse(JSON.stringify(value, replacer))
}

const Counts = orMap(pnCounter())
const KeptCounts = orMap(pnCounter(), { onConflict: 'keep' })

test.each<[string, AnyCrdt, first: unknown, rejected: unknown, next: unknown, expected: unknown]>([
  ['a count leaves out the rejected amount', pnCounter(), 1, 11, 111, 101],
  ['a write replaces the value that came back', mvRegister(), [1], [2], [3], [3]],
  ['typing stays in place', text(), 'ad', 'abd', 'abcd', 'acd'],
  ['typing after a rejected first word stays', text(), '', 'a', 'ab', 'b'],
  [
    'typing in a list item stays in place',
    list(text()),
    ['ad'],
    (edit => edit.at(0).insert(1, 'b')) as Recipe,
    (edit => edit.at(0).insert(2, 'c')) as Recipe,
    ['acd'],
  ],
  ['adding a present element again keeps it', causalLengthSet(), ['x'], [], ['x'], ['x']],
  ['removing a rejected element does not add it', causalLengthSet(), [], ['x'], [], []],
  ['a count creates its key again', Counts, {}, { k: 1 }, { k: 11 }, { k: 10 }],
  ['an edit of a rejected row is rejected', KeptCounts, {}, { k: 1 }, { k: 11 }, undefined],
  ['a row that replaced a deleted one edits it', KeptCounts, { k: 1 }, {}, { k: 10 }, { k: 11 }],
  ['a deletion covers the edit that came back', KeptCounts, { k: 1 }, { k: 2 }, {}, {}],
  ['a deletion clears the text that came back', orMap(text()), { k: 'ab' }, { k: 'a' }, {}, {}],
  ['a deletion clears the elements that came back', orMap(addWinsSet()), { k: [1, 2] }, { k: [1] }, {}, {}],
  [
    'a move replaces the position that came back',
    movableList(),
    [1, 2, 3],
    [2, 3, 1],
    (edit => edit.move(2, 1)) as Recipe,
    [2, 1, 3],
  ],
])('%s', (_, type, first, rejected, next, expected) => {
  expect(history(type, first, rejected, next).outcome()).toEqual(expected)
})

test.each([
  [
    { note: 'b', tags: [2], count: 10 },
    { note: 'ab', tags: [1, 2], count: 11 },
  ],
  [
    { note: '', tags: [], count: 0 },
    { note: 'a', tags: [1], count: 1 },
  ],
])('after a rejected deletion, creating the row again as %j adds to its content', (next, expected) => {
  const type = orMap(struct({ note: text(), tags: addWinsSet(), count: pnCounter() }), { onConflict: 'delete' })
  expect(history(type, { k: { note: 'a', tags: [1], count: 1 } }, {}, { k: next }).outcome()).toEqual({ k: expected })
})

test('leaving removes the presence that a rejected update had replaced', () => {
  const steps: Recipe[] = [edit => edit.set(1), edit => edit.set(2), edit => edit.leave()]
  expect(history(presence(), ...steps).outcome()).toEqual({})
})

test('deleting a tree node removes the protection that a rejected edit had replaced', () => {
  const steps: Recipe[] = [
    edit => edit.at(edit.create(null)).increment(),
    edit => edit.at('1@a').increment(),
    edit => edit.delete('1@a'),
  ]
  expect(history(tree(pnCounter(), { onConflict: 'keep' }), ...steps).outcome()).toEqual({ roots: [] })
})

test('a move deletes the slot that a rejected move had left, so the list keeps its length', () => {
  const type = movableList()
  const move: Recipe = edit => edit.move(0, 2)
  const back: Recipe = edit => edit.move(2, 1)
  expect(lengthOf(history(type, [1, 2, 3], move, back).merged())).toBe(3)
})

test('an edit of an item that an accepted undo restored is rebased', () => {
  const count: Recipe = edit => edit.at(0).increment(10)
  expect(history(list(pnCounter()), [1], [], undo, count, count).outcome()).toEqual([11])
})

test('an edit of an item that a rejected undo restored is rejected', () => {
  const count: Recipe = edit => edit.at(0).increment(10)
  expect(history(list(pnCounter()), [1], [], undo, count).outcome()).toBeUndefined()
})

test.each<[string, AnyCrdt, (edit: Edit<AnyCrdt>) => Edit<AnyCrdt>, unknown, unknown]>([
  ['list', list(pnCounter()), edit => edit.push(), 0, [10]],
  ['movable list', movableList(pnCounter()), edit => edit.push(), 0, [10]],
  ['tree', tree(pnCounter()), edit => edit.at(edit.create(null)), '1@a', { roots: [{ value: 10 }] }],
])('reverting a rejected row of a %s keeps only the count of another writer', (_, type, add, key, expected) => {
  const [added] = change(type, replica(type, id), edit => add(edit).increment())
  const [edited] = change(type, replica(type, 'b', added), edit => edit.at(key).increment(10))
  const [reverted] = changeInScope(
    type,
    merge(type, added, edited),
    scope => facetsOf(type).inverse(scope, type.bottom, added.state, { author: id, find: dot => dot, note() {} }),
    {},
  )
  expect([plain(view(type, reverted))]).toMatchObject([expected])
})

test.each([
  ['aXYb', 'aX!Yb', 'a!b'],
  ['XYab', 'X!Yab', '!ab'],
  ['abXY', 'abXY!', 'ab!'],
])('if %s leaves no tombstones, %s becomes %s', (rejected, next, expected) => {
  const { before, outcome } = history(text(), 'ab', rejected, next)
  expect(outcome({ onto: before })).toBe(expected)
})

test.each<AnyCrdt>([list(pnCounter()), movableList(pnCounter())])('an edit in a $tag needs an accepted item', type => {
  const count =
    (index: number): Recipe =>
    edit =>
      edit.at(index).increment(100)
  const rejected: Recipe = edit => [edit.at(0).increment(10), edit.push()]
  expect([0, 1].map(index => history(type, [1], rejected, count(index)).outcome())).toEqual([[101], undefined])
})

test.each<[string, Recipe, roots: number | undefined]>([
  ['edit it', edit => edit.at('2@a').increment(), undefined],
  ['move it', edit => edit.move('2@a', '1@a'), undefined],
  ['give it a child', edit => edit.create('2@a'), undefined],
  ['delete it', edit => edit.delete('2@a'), 1],
  ['give it a sibling', edit => edit.create(null), 2],
  ['clear the tree', edit => edit.clear(), 0],
])('after a rejected node, a change that tries to %s', (_, next, roots) => {
  const create: Recipe = edit => edit.create(null)
  expect(Object(history(tree(pnCounter()), create, create, next).outcome()).roots?.length).toBe(roots)
})

test('a bounded counter spends only the quota of accepted changes', () => {
  const add: Recipe = edit => edit.increment(5)
  const spending = (recipe: Recipe) => history(boundedCounter(), add, add, recipe)
  expect(spending(edit => edit.decrement(5)).outcome()).toMatchObject({ value: 0 })
  expect(spending(edit => edit.decrement(6)).outcome()).toBeUndefined()
  expect(spending(edit => edit.decrement(6)).outcome({ isForced: true })).toMatchObject({ value: 5 })
  expect(spending(edit => edit.transfer('b', 5)).outcome()).toMatchObject({ value: 5 })
  expect(spending(edit => edit.transfer('b', 6)).outcome()).toBeUndefined()
})

/** The last dot and the total of a writer, and the dot and total that a reset has cleared. */
type Row = Parameters<typeof makeRow>

test.each<[string, delta: Row, was: Row, now: Row, expected: Row | undefined]>([
  ['a reset of all counts', [0, 0, 5, 30], [5, 30, 0, 0], [3, 10, 0, 0], [0, 0, 3, 10]],
  ['a reset of exactly the accepted counts', [0, 0, 3, 10], [5, 30, 0, 0], [3, 10, 0, 0], [0, 0, 3, 10]],
  ['a reset of counts that have not arrived', [0, 0, 6, 34], [5, 30, 0, 0], [3, 10, 0, 0], [0, 0, 6, 14]],
  ['a reset of its own count', [9, 34, 9, 34], [5, 30, 0, 0], [3, 10, 0, 0], [9, 14, 9, 14]],
  ['a repeated reset', [0, 0, 2, 4], [5, 30, 2, 4], [3, 10, 2, 4], [0, 0, 2, 4]],
  ['an older reset, if no amount was rejected', [0, 0, 2, 4], [5, 10, 0, 0], [3, 10, 0, 0], [0, 0, 2, 4]],
  ['an older reset that may include a rejected amount', [0, 0, 2, 4], [5, 30, 0, 0], [3, 10, 0, 0], undefined],
  ['a count after a rejected reset', [9, 11, 0, 0], [3, 10, 3, 10], [3, 10, 0, 0], [9, 11, 0, 0]],
  ['a total that overflows', [9, Number.MAX_SAFE_INTEGER, 0, 0], [5, 0, 0, 0], [3, 1, 0, 0], undefined],
])('rebasing a counter row: %s', (_, delta, was, now, expected) => {
  const state = (row: Row) => ({ ids: [id], values: [makeRow(...row)] })
  const rebased = rebaseCounter(state(delta), state(was), state(now), { seen: rangeContext(id, 9, 9) } as Rebasing)
  expect(rebased?.values).toEqual(expected && [makeRow(...expected)])
})

describe('shortcuts of a rebase', () => {
  const [Tags, Settings] = [addWinsSet(), lwwMap()]
  const count: Recipe = edit => edit.at(0).increment()
  const reset: Recipe = edit => edit.reset()
  const append: Recipe = edit => edit.at(0).insert(1, '!')

  test.each<[string, AnyCrdt, unknown[], string]>([
    ['adding another element', Tags, [[], [1], [1, 2]], 'onlyAdds rebasesAlone hasSameKeys'],
    ['removing another element', Tags, [[2], [1, 2], [1]], 'rebasesAlone hasSameKeys'],
    ['removing the rejected element', Tags, [[], [1], []], 'rebasesAlone'],
    ['adding the removed element', Tags, [[1], [], [1]], 'refills'],
    ['overwriting a rejected overwrite', Settings, [{ k: 1 }, { k: 2 }, { k: 3 }], ''],
    ['counting', pnCounter(), [0, 1, 2], 'onlyAdds hasTotals'],
    ['resetting', resettableCounter(), [0, 1, reset], 'hasTotals'],
    ['counting in a map', Counts, [{ k: 1 }, { k: 2 }, { k: 3 }], 'onlyAdds hasTotals'],
    ['counting in a list', list(pnCounter()), [[1], count, count], 'hasTotals'],
    ['typing in a list', list(text()), [['a'], append, append], ''],
    ['restoring an item', list(pnCounter()), [[1], [], undo], 'hasTotals'],
    ['restoring text', text(), ['ab', 'a', undo], ''],
    ['typing', text(), ['a', 'ab', 'abc'], 'onlyAdds'],
    ['typing the first word', text(), ['', '', 'a'], 'onlyAdds rebasesAlone'],
    ['deleting text', text(), ['a', 'ab', 'b'], ''],
    ['setting a plain register', struct({ k: register(0) }), [{ k: 1 }, { k: 2 }, { k: 3 }], 'hasPlainWrites'],
  ])('%s', (_, type, steps, expected) => {
    const { delta, was, now, rejected } = history(type, ...steps)
    const results = {
      onlyAdds: onlyAdds(type, delta, was, now),
      rebasesAlone: rebasesAlone(type, delta, rejected),
      hasSameKeys: hasSameKeys(type, delta, was, now),
      refills: refills(type, delta, rejected),
      hasTotals: hasTotals(type, delta),
      hasPlainWrites: hasPlainWrites(type, delta),
    }
    expect(
      Object.entries(results)
        .flatMap(([name, holds]) => (holds ? name : []))
        .join(' '),
    ).toBe(expected)
  })

  test('a write to a plain register is flagged only if the previous write was rejected', () => {
    const type = struct({ k: register(0) })
    const { delta, rejected } = history(type, { k: 1 }, { k: 2 }, { k: 3 })
    const last = withLastWrites(type, type.bottom, rejected)
    expect([1, 2].map(dot => replacesVoidWrite(type, delta, last, rangeContext(id, dot, dot)))).toEqual([false, true])
  })

  test.each<[string, AnyCrdt, unknown[], boolean]>([
    ['can conflict with a multi-value write', mvRegister(), [[1], [2], [3]], true],
    ['loses against a later timestamp', Settings, [{ k: 1 }, { k: 2 }, { k: 3 }], false],
    ['is harmless beside an equal element', Tags, [[1], [], [1]], false],
  ])('a missing entry that a rejected change replaced %s', (_, type, steps, expected) => {
    const { delta, rejected, now } = history(type, ...steps)
    expect(removesMissing(type, delta, [rejected, type.bottom], rangeContext(id, 1, 1))).toBe(expected)
    expect(removesMissing(type, delta, [rejected, now], rangeContext(id, 1, 1))).toBe(false)
  })
})
