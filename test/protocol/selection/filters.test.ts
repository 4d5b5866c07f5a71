// The rows that a filter selects, and the limits on the filters that a store keeps.

import { expect, test } from 'vitest'
import { keepRows } from '../../../src/protocol/partial-sync/demand'
import type { RowsSettings } from '../../../src/protocol/partial-sync/fields'
import { filtersIn, receiveFilters } from '../../../src/protocol/partial-sync/sinks'
import { emptyRows, filtersOf, type RowsContext } from '../../../src/protocol/partial-sync/state'
import { endIdle, inheritFilters, keepMsDefault, subscribe } from '../../../src/protocol/partial-sync/subscriptions'
import { filterOf, isCovered, matches } from '../../../src/protocol/selection/filter'
import type { RowFilter } from '../../../src/protocol/selection/query-types'
import { slow } from '../../support/depth'

const cards = (filter: RowFilter) => filterOf('cards', filter)
const names = (count: number) => Array.from({ length: count }, (_, at) => `${at}`)
const newContext = () => ({ rows: emptyRows(), effects: [], moment: { wallMs: 1 } }) as unknown as RowsContext
const settings = { onDemand: ['cards'], keepMs: keepMsDefault } as unknown as RowsSettings

test('a condition selects an object with that value, or the conflicting values of a row if one has it', () => {
  const rows = [{ length: 1 }, [null, { length: 1 }], { length: '1' }, [{}], 'a', null]
  expect(rows.filter(row => matches(cards({ where: { length: 1 } }), 'key', row))).toEqual(rows.slice(0, 2))
})

test.each<[RowFilter, RowFilter[], boolean]>([
  [{ prefix: 'ab' }, [{ prefix: 'a' }], true],
  [{ prefix: 'a' }, [{ prefix: 'ab' }, { keys: ['a'] }], false],
  [{ keys: ['a', 'b'] }, [{ keys: ['a'] }, { prefix: 'b' }], true],
  [{ keys: ['a', 'b'] }, [{ keys: ['a'] }, { prefix: 'c' }], false],
  [{ where: { x: 1, y: 2 } }, [{ where: { x: 1 } }], true],
  [{ where: { x: 1 } }, [{ where: { x: 2 } }, { where: { y: 1 } }], false],
])('%j is covered by %j: %s', (filter, loaded, expected) => {
  expect(isCovered(cards(filter), filtersOf([...loaded.map(cards), filterOf('other', {})]))).toBe(expected)
})

const where = (where: object) => filterOf('cards', { where })

test.each<[object, unknown[]]>([
  [{ $gt: 2 }, [3]],
  [{ $gte: 2 }, [2, 3]],
  [{ $lt: 2 }, [1]],
  [{ $lte: new Date(2) }, [1, 2]],
  [{ $gt: 1, $lt: 3 }, [2]],
  [{ $gt: '1' }, ['2', '3']],
  [{ $lte: '2' }, ['1', '2']],
  [
    [3, '1', null],
    [3, '1', null],
  ],
])('the condition %j selects %j', (x, expected) => {
  expect([1, 2, 3, '1', '2', '3', null].filter(value => matches(where({ x }), 'key', { x: value }))).toEqual(expected)
})

test.each<[object, object, boolean]>([
  [{ x: [1, 2] }, { x: [1, 2, 3] }, true],
  [{ x: [1, 4] }, { x: [1, 2, 3] }, false],
  [{ x: { $gt: 1, $lt: 5 } }, { x: { $gt: 1 } }, true],
  [{ x: { $gt: 1 } }, { x: { $gt: 1, $lt: 5 } }, false],
  [{ x: { $gt: 1 } }, { x: { $gt: 2 } }, false],
  [{ x: { $gt: 1 } }, { x: 2 }, false],
  [{ x: 0 }, { x: { $gt: 1 } }, false],
  [{ x: { y: 1 } }, { x: 1 }, false],
])('the conditions %j imply %j: %s', (narrow, wide, expected) => {
  expect(isCovered(where(narrow), filtersOf([where(wide)]))).toBe(expected)
})

test('equal conditions have one id, in any order and form', () => {
  const one = where({ a: [2, 1, 2], b: [true], c: { $lt: new Date(5), $gt: 1 }, d: { y: 1, x: 1 } })
  expect(where({ d: { x: 1, y: 1 }, c: { $gt: 1, $lt: 5 }, b: true, a: [1, 2] }).id).toBe(one.id)
})

const nested = (depth: number): object => ({ x: depth > 1 ? nested(depth - 1) : 1 })

test.each<[object, string]>([
  [{ x: {} }, 'where.x'],
  [{ x: { y: undefined } }, 'where.x.y'],
  [{ x: [1, {}] }, 'each value of where.x'],
  [{ x: '\ud800' }, 'where.x'],
  [{ '\ud800': 1 }, 'names'],
  [{ x: { $gt: 1, y: 1 } }, '"y"'],
  [{ x: { $gt: Number.NaN } }, 'where.x.$gt'],
  [{ x: { $lt: true } }, 'where.x.$lt'],
  [nested(17), '16'],
])('an invalid condition is refused with its path (%#)', (given, path) => {
  expect(() => where(given)).toThrow(
    expect.objectContaining({ code: 'argument', message: expect.stringContaining(path) }),
  )
  expect(where(nested(16)).where).toHaveLength(1)
})

test('a filter expires only after its last subscriber has left', () => {
  const [context, filter] = [newContext(), cards({})]
  const sizes = [2, -1, -1].map(count => {
    subscribe(context, settings, filter, count)
    endIdle(context, settings, filter.id)
    return context.rows.own.size
  })
  expect(sizes).toEqual([1, 1, 0])
  expect(context.effects).toMatchObject([
    { kind: 'cancel' },
    { kind: 'cancel' },
    { kind: 'timer', afterMs: 30_000 },
    { kind: 'cancel' },
  ])
})

test('of the unused filters without keys, the 100 most recent ones stay', () => {
  const context = newContext()
  const all = [cards({}), cards({ keys: ['a'] }), ...names(101).map(prefix => cards({ prefix }))]
  const own = all.map((filter, at) => [filter.id, { filter, subscribers: at === 0 ? 1 : 0, usedMs: 1 }] as const)
  inheritFilters(context, settings, new Map(own))
  expect(context.rows.own.size).toBe(103)
  subscribe(context, settings, all[2]!, -1)
  expect(all.filter(({ id }) => !context.rows.own.has(id))).toEqual([all[3]])
})

test('the last 1,000 written rows stay for an undo', () => {
  const context = newContext()
  for (const keys of [['old'], names(1000)]) keepRows(context, { name: 'cards', of: 'causal', at: 0 } as never, keys)
  expect([...context.rows.written.values()].flatMap(({ keys = [] }) => [...keys])).toEqual(names(1000))
})

test('filter 1,001 of an earlier release waits until it fits, and only 4 MiB of filters disconnect it', slow, () => {
  const context = newContext()
  const change = (added: RowFilter[], removed: RowFilter[] = []) => {
    receiveFilters(context, 'ann', { kind: 'filters', added: added.map(cards), removed: removed.map(cards) })
    const sink = { ...context.rows.sinks.get('ann'), want: { onDemand: ['cards'] } }
    return filtersIn(sink as never, { name: 'cards' } as never).at(-1)?.prefix
  }
  change([{ keys: ['a'] }, ...names(1000).map(prefix => ({ prefix }))])
  expect(change([{ prefix: 'new' }])).toBe('999')
  expect(change([], [{ prefix: '0' }])).toBe('new')
  expect(context.effects).toEqual([])
  change([{ keys: ['a'.repeat(4 << 20)] }])
  expect(context.effects).toMatchObject([{ kind: 'disconnect', peer: 'ann' }])
})
