// The bound holds in every replica, every delta, and every merge of them.

import fc from 'fast-check'
import {
  type BoundedCounter,
  boundedCounter,
  change,
  DecodeError,
  type Delta,
  diff,
  encode,
  facetsOf,
  fromJson,
  InvariantError,
  merge,
  type Replica,
  replica,
  replicaId,
  type Spending,
  toJson,
  view,
} from 'meldkit'
import { replicaMapOf } from 'meldkit/clocks'
import { laws, lawTests } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { type BoundedOp, boundedFixtureTo } from '../support/arbitraries/counters'
import { byDepth, slow } from '../support/depth'
import { inScope } from './support'

const min = -1
const Stock = boundedCounter(min)
const names = ['alice', 'bob', 'carol']
const seed = Number(process.env.MELDKIT_SEED ?? 20260101)

describe('the laws, with rights that go from replica to replica', slow, () => {
  // Edits contain replica ids, so replicas cannot be renamed. Transfers are not undone.
  const fitting = laws.filter(({ name }) => name !== 'renaming' && name !== 'inverse')
  const fixture = boundedFixtureTo(['west', 'central', 'east'])
  for (const { name, run } of lawTests(fixture, { histories: byDepth(40, 300, 300), seed, laws: fitting }))
    test(name, run)
})

interface Step {
  readonly at: number
  readonly op: BoundedOp
  /** Which of the deltas made so far arrive before the edit, by their number modulo how many there are. */
  readonly delivered: readonly number[]
}

const by = fc.integer({ min: 1, max: 2 })
const to = fc.constantFrom(...names)
// Transfers and deliveries are frequent, so most histories spend transferred rights.
const ops: fc.Arbitrary<BoundedOp> = fc.oneof(
  fc.record({ kind: fc.constantFrom('grant' as const, 'transfer' as const), to, by }),
  fc.record({ kind: fc.constant('decrement' as const), by }),
)
const steps = fc.array(fc.record({ at: fc.nat(2), op: ops, delivered: fc.array(fc.nat(29), { maxLength: 6 }) }), {
  minLength: 6,
  maxLength: 30,
  size: 'max',
})

/** Runs three replicas with reordered, duplicated and lost deltas. Returns all deltas and the result of each edit. */
function run(history: readonly Step[]) {
  const nodes: Replica<BoundedCounter>[] = names.map(name => replica(Stock, name))
  const deltas: Delta<BoundedCounter>[] = []
  const versions: Delta<BoundedCounter>[] = []
  for (const { at, op, delivered } of history) {
    let node = nodes[at]!
    for (const n of delivered) if (deltas.length > 0) node = merge(Stock, node, deltas[n % deltas.length]!)
    const [next, delta] = change(Stock, node, edit => boundedFixtureTo(names).apply(edit, op))
    nodes[at] = next
    versions.push(node, next)
    if (next !== node) deltas.push(delta)
  }
  return { nodes, deltas, versions }
}

function keepsBound(value: Delta<BoundedCounter>): void {
  const shown = view(Stock, value)
  const rights = Object.values(shown.rights)
  expect(shown.value).toBeGreaterThanOrEqual(min)
  expect(rights.reduce((sum, amount) => sum + amount, 0)).toBe(shown.value - min)
  expect(rights.every(amount => amount > 0)).toBe(true)
}

describe('the bound', slow, () => {
  test('holds in every version, in every delta, and wherever some of them are merged in any order', () => {
    fc.assert(
      fc.property(steps, fc.array(fc.nat(29)), (history, picks) => {
        const { deltas, versions } = run(history)
        for (const value of [...versions, ...deltas]) keepsBound(value)
        if (deltas.length === 0) return
        let group = deltas[0]!
        for (const pick of picks) {
          group = merge(Stock, group, deltas[pick % deltas.length]!)
          keepsBound(group)
        }
      }),
      { numRuns: byDepth(60, 300, 5000), seed },
    )
  })

  test('holds where a diff arrives at another replica than the one that it was made for', () => {
    fc.assert(
      fc.property(steps, history => {
        const { nodes } = run(history)
        for (const newer of nodes)
          for (const older of nodes) {
            const delta = diff(Stock, newer, older)
            keepsBound(delta)
            for (const other of nodes) keepsBound(merge(Stock, other, delta))
          }
      }),
      { numRuns: byDepth(30, 150, 2000), seed },
    )
  })

  test('holds when each replica spends all that it believes to hold: a transfer is not spent twice', () => {
    fc.assert(
      fc.property(steps, history => {
        const { nodes, deltas } = run(history)
        const spent = nodes.map((node, i) => {
          const rights = view(Stock, node).rights[names[i]!] ?? 0
          let result: Spending | undefined
          const [next] = change(Stock, node, edit => {
            result = edit.decrement(rights)
          })
          expect(result).toEqual({ kind: 'ok' })
          return next
        })
        const all = [...spent, ...deltas, ...deltas].reduce<Delta<BoundedCounter>>(
          (sum, part) => merge(Stock, sum, part),
          spent[0]!,
        )
        keepsBound(all)
        // The remaining rights were transferred to replicas that had not received them yet.
        const delivered = spent.map(node => merge(Stock, node, all))
        const [last] = change(Stock, delivered[0]!, edit => edit.decrement(view(Stock, all).rights[names[0]!] ?? 0))
        keepsBound(last)
      }),
      { numRuns: byDepth(30, 150, 2000), seed },
    )
  })
})

describe('scenarios', () => {
  const [west] = change(Stock, replica(Stock, 'west'), stock => {
    stock.increment(10)
    stock.transfer('east', 4)
  })
  const east = merge(Stock, replica(Stock, 'east'), west)

  test('a decrement beyond the quota returns the quota and writes nothing', () => {
    let result: Spending | undefined
    const [same] = change(Stock, east, stock => {
      result = stock.decrement(5)
    })
    expect(result).toEqual({ kind: 'short', rights: 4 })
    expect(same).toBe(east)
    change(Stock, east, stock => {
      expect(stock.transfer('west', 5)).toEqual({ kind: 'short', rights: 4 })
      expect(stock.transfer('east', 5)).toEqual({ kind: 'short', rights: 4 })
      expect(stock.transfer('east', 4)).toEqual({ kind: 'ok' })
      expect(stock.decrement(0)).toEqual({ kind: 'ok' })
    })
  })

  test('a decrement includes the transfer that it depends on', () => {
    const [, sale] = change(Stock, east, stock => stock.decrement(4))
    expect(view(Stock, merge(Stock, replica(Stock, 'north'), sale))).toEqual({ value: 5, rights: { west: 6 } })
    const [, own] = change(Stock, west, stock => stock.decrement(6))
    expect(toJson(Stock, own).state).toEqual([['west', 3, 10, 6, [['east', 4]]]])
  })

  test('returned rights can be spent, although each row alone has too few', () => {
    const [back] = change(Stock, east, stock => stock.transfer('west', 4))
    const [, sale] = change(Stock, merge(Stock, west, back), stock => stock.decrement(10))
    expect(view(Stock, sale)).toEqual({ value: min, rights: {} })
  })

  test('the view is frozen, and the same object as long as the state is the same', () => {
    expect(view(Stock, east)).toBe(view(Stock, east))
    expect(Object.isFrozen(view(Stock, east)) && Object.isFrozen(view(Stock, east).rights)).toBe(true)
    expect(view(Stock, replica(Stock, 'x'))).toEqual({ value: min, rights: {} })
  })

  test('reconcile writes the difference if the rights suffice', () => {
    const { reconcile } = facetsOf(Stock)
    const to = (value: unknown) => inScope(Stock, east, scope => reconcile(scope, value, () => undefined))[0]
    expect(view(Stock, to(12))).toEqual({ value: 12, rights: { east: 7, west: 6 } })
    expect(view(Stock, to({ value: 5 }))).toEqual({ value: 5, rights: { west: 6 } })
    expect(to(9)).toBe(east)
    expect(() => to(4)).toThrow(InvariantError)
  })

  test('an undo of an increment takes back what is unused of it', () => {
    const [more] = change(Stock, east, stock => stock.increment(3))
    const [spent] = change(Stock, more, stock => stock.decrement(5))
    const undone = inScope(Stock, spent, scope =>
      facetsOf(Stock).inverse(scope, east.state, more.state, { find: dot => dot, note: () => undefined }),
    )[0]
    expect(view(Stock, undone)).toEqual({ value: 5, rights: { west: 6 } })
    const restored = inScope(Stock, spent, scope =>
      facetsOf(Stock).inverse(scope, more.state, spent.state, { find: dot => dot, note: () => undefined }),
    )[0]
    expect(view(Stock, restored)).toEqual(view(Stock, more))
  })

  test('a state in which more was spent than there was is refused', () => {
    const json = toJson(Stock, west)
    for (const state of [
      [['west', 2, 3, 0, [['east', 4]]]],
      [['west', 2, 10, 11, []]],
      [['west', 0, 10, 0, []]],
      [['west', 2, 0, 0, []]],
      [['west', 2, 10, 0, [['west', 4]]]],
      [['west', 2, 10, 0, [['east', 0]]]],
    ])
      expect(() => fromJson(Stock, { ...json, state } as never)).toThrow(DecodeError)
  })

  test('bad input changes nothing', () => {
    const bytes = encode(Stock, east)
    for (const by of [-1, 0.5, Number.NaN, 2 ** 53])
      for (const edit of ['increment', 'decrement'] as const)
        expect(() => change(Stock, east, stock => stock[edit](by))).toThrow(InvariantError)
    expect(() => change(Stock, west, stock => stock.increment(2 ** 53 - 1))).toThrow('safe integer')
    expect(() => change(Stock, east, stock => stock.transfer('a@b', 1))).toThrow('Replica id')
    expect(() => boundedCounter(0.5)).toThrow(InvariantError)
    expect(encode(Stock, east)).toEqual(bytes)
  })
})

describe('rows', () => {
  const [west] = change(Stock, replica(Stock, 'west'), stock => stock.increment(10))
  const withRows = (state: unknown[]) => fromJson(Stock, { ...toJson(Stock, west), state } as never)

  test('two transfers to one replica add up, and a counter that is back at its bound can be read', () => {
    const [given] = change(Stock, west, stock => [stock.transfer('east', 4), stock.transfer('east', 1)])
    expect(view(Stock, given).rights).toEqual({ east: 5, west: 5 })
    expect(view(Stock, withRows([['west', 1, 10, 10, []]]))).toEqual({ value: min, rights: {} })
  })

  test('an equal copy adds nothing to a merge or a diff', () => {
    const copy = withRows([['west', 1, 10, 0, []]])
    expect(merge(Stock, west, copy).state).toBe(west.state)
    expect(diff(Stock, west, copy).state).toBe(Stock.bottom)
  })

  test('hundreds of writers have the value and the rights of a few', () => {
    const row = { at: 1, granted: 3, used: 1, given: Stock.bottom as never }
    const ids = Array.from({ length: 260 }, (_, i) => `w${100 + i}`)
    const { value, rights } = Stock.view(replicaMapOf(ids.map(id => [replicaId(id), row] as const)))
    expect([value, Object.keys(rights).length, rights.w100]).toEqual([min + 520, 260, 2])
  })
})
