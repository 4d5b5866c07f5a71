// Reconcile, undo and `why` of the built-in types, case by case. `undo-rows.test.ts` has the undo of rows.

import {
  type AnyCrdt,
  addWinsSet,
  boundedCounter,
  causalLengthSet,
  enableWinsFlag,
  facetsOf,
  gCounter,
  lwwMap,
  lwwRegister,
  maxRegister,
  minRegister,
  movableList,
  mvRegister,
  orMap,
  pnCounter,
  presence,
  reconcile,
  redo,
  register,
  removeWinsSet,
  replica,
  replicaId,
  resettableCounter,
  struct,
  tree,
  undo,
  view,
} from 'meldkit'
import { plainOf } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { copyState, newRestored } from '../../src/types/record-fields'
import { errorNaming } from '../support/naming'
import { inScope } from './support'
import { pair, User } from './users'

type Someone = User<AnyCrdt>
const shown = (user: Someone) => plainOf(user.view)

describe('reconcile', () => {
  test.each<[AnyCrdt, values: unknown[], refused: unknown[], fact: string]>([
    [enableWinsFlag(), [true, false], [1], 'boolean'],
    [gCounter(), [2, 2], [1], 'pnCounter'],
    [maxRegister(), [1, 2], ['3', Infinity], 'finite'],
    [maxRegister(), [2], [1], 'lwwRegister'],
    [minRegister(), [2, 1], [3], 'lwwRegister'],
    [mvRegister(), [[1]], ['a', [], [1, 2]], 'one value'],
    [addWinsSet(), [[1, 2], [2]], [], ''],
    [lwwMap(), [{ a: 1 }, { a: 2, b: null }], [], ''],
    [presence(), [{ ann: 1 }, {}], [{ bob: 1 }], 'bob'],
    [boundedCounter(), [{ value: 2, rights: { ann: 2 } }], [1.5, { value: '1' }], 'safe integer'],
  ])('takes a $tag to %j, and refuses %j', (type, values, refused, fact) => {
    const ann = new User(type, 'ann')
    expect(values.map(value => shown(ann.set(value)))).toEqual(values)
    for (const value of refused) expect(() => ann.set(value)).toThrow(errorNaming('value', fact))
    const { now } = ann
    expect(ann.set(values.at(-1)).now).toBe(now)
  })

  test.each<[string, AnyCrdt, unknown]>([
    ['drops the key field if the struct lacks it', struct({ n: pnCounter() }), { n: 1 }],
    [
      'keeps the key field if the struct declares it',
      struct({ id: lwwRegister(''), n: pnCounter() }),
      { id: 'k', n: 1 },
    ],
    ['keeps the key field in a plain value', lwwRegister(null), { id: 'k', n: 1 }],
  ])('of a map with an array of records %s', (_, child, row) => {
    const type: AnyCrdt = orMap(child as never)
    const [next] = reconcile(type, replica(type, 'ann'), [{ id: 'k', n: 1 }], { key: 'id' })
    expect(plainOf(view(type, next))).toEqual({ k: row })
  })
})

describe('undo', () => {
  test('goes back and forth through the toggles of an element, but leaves a later toggle of another writer', () => {
    const [ann, bob] = pair<AnyCrdt>(causalLengthSet(), [])
    ann.set(['x']).set([]).set(['x'])
    expect([undo, undo, undo, redo].map(verb => shown(ann.undo(verb)))).toEqual([[], ['x'], [], ['x']])
    bob.hear(ann).set([]).set(['x'])
    expect(shown(ann.hear(bob).undo())).toEqual(['x'])
  })

  test('restores concurrent writes with the same winner', () => {
    const [ann, bob] = pair<AnyCrdt>(lwwRegister(''), 'first')
    ann.set('draft').set('won').hear(bob.set('lost'))
    expect(ann.set('last').undo().view).toBe('won')
  })

  const Counts = orMap(resettableCounter()) as AnyCrdt
  const count = (user: Someone, by: number) => user.edit(map => map.at('k').increment(by))
  const reset = (user: Someone) => user.edit(map => map.at('k').reset())

  test('goes back and forth through counts and resets, and removes the key at the end', () => {
    const ann = count(count(new User(Counts, 'ann'), 1), 2)
    ann.edit(map => [map.at('k').reset(), map.at('k').increment(4)])
    reset(count(ann, 8))
    const steps = [undo, undo, undo, undo, undo, redo, redo, redo, redo, redo]
    expect(steps.map(verb => ann.undo(verb).view.get('k'))).toEqual([12, 4, 3, 1, undefined, 1, 3, 4, 12, 0])
  })

  test('does not subtract counts that another writer has reset', () => {
    const [ann, bob] = pair(Counts, { k: 0 })
    count(reset(bob.hear(count(ann, 1))), 10)
    count(ann.hear(bob), 2)
    expect([undo, undo].map(verb => ann.undo(verb).view.get('k'))).toEqual([10, 10])
  })

  test('of a reset restores the counts of all writers, and earlier counts can still be undone', () => {
    const [ann, bob] = pair(Counts, { k: 100 })
    reset(count(count(ann, 1), 2).hear(count(bob, 10)))
    expect([undo, undo, undo].map(verb => ann.undo(verb).view.get('k'))).toEqual([113, 111, 110])
  })

  test('removes a counted key after each reload has given the writer a new id', () => {
    let ann = count(count(count(new User(Counts, 'ann'), 1), 2), 4)
    const values = ['b', 'c', 'd'].map(id => {
      ann = Object.assign(new User(Counts, id).hear(ann), { history: ann.history }).undo()
      return ann.view.get('k')
    })
    expect(values).toEqual([3, 1, undefined])
  })

  test('for one author leaves the counts of other authors in the same step', () => {
    const type = pnCounter()
    const [ann, bob] = pair(type, 0)
    const { now } = ann.set(1).hear(bob.set(10))
    const restored = { ...newRestored(), author: replicaId('ann') }
    const [undone] = inScope(type, now, scope => facetsOf(type).inverse(scope, type.bottom, now.state, restored))
    expect(view(type, undone)).toBe(10)
  })
})

test('a copy of a state has its value, also in parts that only grow', () => {
  const type = struct({
    best: maxRegister(),
    name: register(''),
    tags: addWinsSet(),
    views: gCounter(),
    blank: pnCounter(),
  })
  const ann = new User<AnyCrdt>(type, 'ann').set({ best: 3, name: 'tea', tags: [1], views: 2 })
  const [copy] = inScope(type, replica(type, 'bob'), scope => copyState(scope as never, type, ann.now.state, facetsOf))
  expect(plainOf(view(type, copy))).toEqual(shown(ann))
})

describe('why', () => {
  /** Lists the writes as `key:value`, or as `key:writer` if they have no value. */
  function why({ type, now }: Someone) {
    const { winners, losers } = facetsOf(type).why(now.state)
    const labels = (writes: typeof winners) =>
      writes
        .map(({ key, value, dot }) => `${key ?? ''}:${value === undefined ? dot.split('@')[1] : value}`)
        .sort()
        .join(' ')
    return [labels(winners), labels(losers)]
  }

  test.each<[AnyCrdt, unknown, unknown, string[]]>([
    [maxRegister(), 1, 2, [':2', ':1']],
    [minRegister(), 1, 2, [':1', ':2']],
    [lwwMap(), { k: 1 }, { k: 2 }, ['k:2', 'k:1']],
    [removeWinsSet(), ['k'], ['k'], ['k:true k:true', '']],
  ])('names the winner of concurrent writes to a $tag', (type, first, second, expected) => {
    expect(why(new User(type, 'ann').set(first).hear(new User(type, 'bob').set(second)))).toEqual(expected)
  })

  test('lists the lost moves and writes of a movable list, and the content of a deleted row as lost', () => {
    const [ann, bob] = pair<AnyCrdt>(movableList(lwwRegister(''), { onConflict: 'delete' }), ['a', 'b'])
    for (const user of [ann, bob]) user.edit(rows => [rows.at(0).set(user === ann ? 'x' : 'y'), rows.move(0, 1)])
    const writes = () => why(ann).map(line => line.replace(/\S+:/g, '').split(' ').sort().join(' '))
    ann.hear(bob)
    expect(writes()).toEqual(['b bob start y', 'ann x'])
    ann.edit(rows => rows.delete(0))
    expect(writes()).toEqual(['bob deleted y', 'ann b start x'])
  })

  test('finds the rows of a movable list by index and by id, but not after their deletion', () => {
    const child = pnCounter()
    const type = movableList(child, { onConflict: 'delete' })
    const { part, elements, explainRow } = facetsOf(type)
    const ann = new User(type, 'ann').set([1, 2])
    const { state } = ann.now
    const counted = (found?: readonly [AnyCrdt, unknown]) => found?.[0].view(found[1])
    expect([-1, 0, 1, 2].map(index => counted(part!(state, index)))).toEqual([undefined, 1, 2, undefined])
    const id = elements!.idAt(state, 1)
    const later = [ann.edit(rows => rows.move(1, 0)).now, ann.edit(rows => rows.delete(0)).now]
    expect(later.map(({ state }) => counted(elements!.find(state, id)))).toEqual([2, undefined])
    const above = { absent: 'deleted', winners: [], losers: [] } as const
    const explained = [explainRow!(state, 5, above), explainRow!(state, 'x', above), explainRow!(state, 5, undefined)]
    expect(explained).toEqual([[child, child.bottom], undefined, undefined])
  })

  test('lists the moves and writes of a tree, and names the deletion above an absent node', () => {
    const child = lwwRegister('')
    const type: AnyCrdt = tree(child, { onConflict: 'keep' })
    const [a, b] = ['1@x', '2@x']
    const [ann, bob] = pair(type, [{ id: a }, { id: b }])
    ann.edit(nodes => [nodes.move(b, a), nodes.at(b).set('x')]).hear(bob.edit(nodes => nodes.at(b).set('y')))
    expect(why(ann)).toEqual([`${a}:null ${b}:${a} ${b}:y`, `${b}:null ${b}:x`])
    const { part, explainRow } = facetsOf(type)
    expect([b, '9@x', 1].map(step => part!(ann.now.state, step)?.[0])).toEqual([child, undefined, undefined])
    const { state } = ann.edit(nodes => nodes.delete(a)).now
    const [below, top, unknown, invalid] = [b, a, '9@x', 1].map(step => explainRow!(state, step, undefined)?.[2])
    expect(below).toMatchObject({ absent: 'deleted', winners: [{ key: a, value: false }] })
    expect([below!.losers.length, top!.losers.map(({ value }) => value)]).toEqual([4, [null]])
    expect([unknown, invalid, part!(state, b)]).toEqual([
      { absent: 'unknown', winners: [], losers: [] },
      undefined,
      undefined,
    ])
  })
})

describe('undo of a value', () => {
  test.each<AnyCrdt>([lwwRegister(''), register('')])(
    'goes back through the writes of a $tag, but not past a later one',
    type => {
      const [ann, bob] = pair(type, 'a')
      ann.set('b').set('c')
      expect([undo, undo, redo].map(verb => ann.undo(verb).view)).toEqual(['b', 'a', 'b'])
      expect(ann.hear(bob.hear(ann).set('later')).undo().view).toBe('later')
    },
  )

  test('does not repeat a write beside the later one of another writer', () => {
    const [ann, bob] = pair<AnyCrdt>(orMap(mvRegister()), { k: [1] })
    bob.hear(ann.set({})).set({ k: [2] })
    expect(shown(ann.hear(bob).undo())).toEqual({ k: [2] })
  })

  test('subtracts only the counts after a reset that has cut a step in two', () => {
    const type = resettableCounter()
    const [ann, bob] = pair(type, 0)
    bob.hear(ann.set(1)).edit(count => [count.reset(), count.increment(10)])
    const { state } = ann.set(3).now
    const { now } = ann.hear(bob)
    const [undone] = inScope(type, now, scope => facetsOf(type).inverse(scope, type.bottom, state, newRestored()))
    expect([view(type, now), view(type, undone)]).toEqual([12, 10])
  })

  test('keeps the earlier counts of its writer and of other replicas', () => {
    const [ann, bob] = pair<AnyCrdt>(orMap(pnCounter()), { k: 100 })
    ann
      .set({ k: 101 })
      .set({ k: 103 })
      .hear(bob.set({ k: 110 }))
    expect([undo, undo, redo].map(verb => ann.undo(verb).view.get('k'))).toEqual([111, 110, 111])
  })
})

describe('a row of a map', () => {
  const child = lwwRegister('')
  const valuesOf = (writes: readonly { value?: unknown }[]) => writes.flatMap(({ value }) => value ?? [])

  test.each<[AnyCrdt, deleted: unknown[]]>([
    [orMap(child, { onConflict: 'delete' }), ['deleted']],
    [lwwMap(), []],
  ])('is found in a $tag only while it shows, and its absence is explained', (type, deleted) => {
    const { part, explainRow, why } = facetsOf(type)
    const { state } = new User(type, 'ann').set({ gone: 'a', kept: 'b' }).set({ kept: 'b' }).now
    expect(['kept', 'gone', 'new'].map(key => part!(state, key) !== undefined)).toEqual([true, false, false])
    expect(['gone', 'new', 1].map(key => explainRow!(state, key, undefined)?.[2]?.absent)).toEqual([
      'deleted',
      'unknown',
      undefined,
    ])
    expect(valuesOf(why(state).winners).sort()).toEqual(['b', ...deleted])
  })

  test.each<[string, unknown]>([
    ['string key', [{ id: 1 }]],
    ['different keys', [{ id: 'k' }, { id: 'k' }]],
  ])('from an array of records needs %s', (fact, records) => {
    const type: AnyCrdt = lwwMap()
    expect(() => reconcile(type, replica(type, 'ann'), records, { key: 'id' })).toThrow(errorNaming('value', fact))
  })
})
