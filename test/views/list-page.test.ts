import { deepStrictEqual } from 'node:assert'
import { runInNewContext } from 'node:vm'
import {
  addWinsSet,
  average,
  change,
  changedRows,
  filter,
  groupBy,
  groupByEach,
  join,
  limit,
  lwwMap,
  mapValues,
  max,
  min,
  query,
  range,
  reconcile,
  replica,
  type SortKey,
  type SortOrder,
  sortBy,
  sum,
  view,
} from 'meldkit'
import { describe, expect, test, vi } from 'vitest'

const Numbers = lwwMap<number>()
const numbers = query(Numbers)
const filled = (size: number) =>
  change(Numbers, replica(Numbers, 'a'), map => {
    for (let i = 0; i < size; i++) map.set(`${i}`, i)
  })[0]
const upTo = (size: number) => view(Numbers, filled(size))
const base = filled(2000)
const before = view(Numbers, base)
const withRow = (key: string, n: number) => view(Numbers, change(Numbers, base, map => map.set(key, n))[0])
const same = (n: number) => n
const valuesOf = <T>(list: Iterable<readonly [unknown, T]>) => Array.from(list, ([, value]) => value)
const invalid = new Date(Number.NaN)

describe('sortBy', () => {
  const ordered = (ranks: SortKey[], options?: SortOrder<SortKey>) =>
    valuesOf(sortBy((i: number) => ranks[i], options)(upTo(ranks.length))).map(i => ranks[i])

  test('orders all kinds of ranks, including a date from another realm', () => {
    const foreign: Date = runInNewContext('new Date(5)')
    const ranks = [
      [],
      null,
      false,
      true,
      -Infinity,
      1n,
      1.5,
      new Date(2),
      foreign,
      [6, [1]],
      [6, [1, 0]],
      2 ** 53,
      2n ** 53n + 1n,
      invalid,
      '',
      '1',
      undefined,
    ]
    expect(ordered([...ranks].reverse())).toEqual(ranks)
    expect(ordered(ranks, { descending: true })).toEqual([...ranks].reverse())
  })

  test.each([false, true])('puts missing ranks at one end, by key, with descending: %s', descending => {
    const missing = [undefined, Number.NaN, null, invalid]
    expect(ordered([...missing, 1], { descending, missing: 'last' })).toEqual([1, ...missing])
    expect(ordered([1, ...missing], { descending, missing: 'first' })).toEqual([...missing, 1])
  })

  test('takes a comparison for each key, and passes it no missing rank', () => {
    const compare = [undefined, (a: string, b: string) => a.localeCompare(b, 'en')]
    const ranks = [
      [2, 'z'],
      [1, 'a'],
      [1, 'B'],
      [1, undefined],
    ]
    expect(ordered([...ranks].reverse(), { compare, descending: [true], missing: 'last' })).toEqual(ranks)
  })

  test('copies ranks and bounds', () => {
    const date = new Date(3)
    const early = range(undefined, date)
    const byDate = sortBy((n: number) => {
      date.setTime(n)
      return date
    })
    expect(valuesOf(early(byDate(before)))).toEqual([0, 1, 2])
  })
})

describe('range and limit', () => {
  test('keep their result while other rows change, even if their indexes shift', () => {
    const sorted = sortBy(same)
    const middle = range(500, 1500)
    const shifted = withRow('1999', -1)
    expect(middle(sorted(before))).toBe(middle(sorted(shifted)))
    expect(sorted(before).range(500, 1500).limit(5)).toBe(sorted(shifted).range(500, 1500).limit(5))
    expect(valuesOf(sorted(shifted).limit(Infinity, 1998))).toEqual([1997, 1998])
    expect(middle(sorted(shifted)).indexOf('499')).toBe(-1)
  })

  test('pass only their rows to the next view, and then only the changed ones', () => {
    const amountOf = vi.fn(same)
    const total = numbers.sortBy(same).limit(10).sum(amountOf)
    expect([total(before), total(withRow('50', -1)), amountOf.mock.calls.length]).toEqual([45, 35, 11])
  })

  test('compute only the mapped rows that are read', () => {
    const label = vi.fn((n: number) => `#${n}`)
    const page = limit(10)(mapValues(label)(sortBy(same)(before)))
    expect([page.length, page.at(-1), label.mock.calls.length]).toEqual([10, ['9', '#9'], 1])
    expect([page, page.at(0)].every(Object.isFrozen)).toBe(true)
  })

  test('remember a bounded number of method calls', () => {
    const sorted = sortBy(same)(upTo(3))
    const first = sorted.limit(1)
    for (let i = 0; i < 512; i++) sorted.range(i)
    expect(sorted.limit(1)).not.toBe(first)
  })
})

test('min, max and average return undefined without values, and keep values that are falsy', () => {
  const none = (n: number) => [null, undefined, Number.NaN][n]
  for (const look of [min(none), max(none), average(none)])
    expect([look(upTo(0)), look(upTo(3))]).toEqual([undefined, undefined])
  for (const rank of [0, '', false, 0n]) expect(max(() => rank)(upTo(2))).toBe(rank)
  expect(average((n: number) => BigInt(n))(upTo(2))).toBe(0.5)
})

test('a sum per group follows many single changes, and recovers from a callback that threw', () => {
  const total = sum((n: number) => {
    if (n < 0) throw new Error('negative')
    return n
  })
  const groups = groupBy((_: number) => 'all')
  let version = filled(100)
  const seen = Array.from({ length: 80 }, (_, i) => {
    version = change(Numbers, version, map => map.set('0', i === 40 ? -1 : i))[0]
    const group = groups(view(Numbers, version)).get('all')!
    if (i === 40) expect(() => total(group)).toThrow('negative')
    else expect(total(group)).toBe(4950 + i)
    return group
  })
  expect([seen[30]!.get('0'), total(seen[30]!), seen[5]!.get('0')]).toEqual([30, 4980, 5])
})

test('groupByEach accepts a set, and no keys', () => {
  const groups = groupByEach((n: number) => [new Set(['a', null]), undefined, null, []][n])(upTo(4))
  expect(new Set(groups.keys())).toEqual(new Set(['a', null]))
})

test('join matches only the plain spelling of a number, and prefers a key of the same type', () => {
  const Ids = addWinsSet<string | number>()
  const ids = [7, '7', '07', null, 2n ** 64n, -0, '']
  const matches = join(
    (n: number) => ids[n],
    (_, id: string | number | undefined) => id,
  )
  const left = sortBy(same)(upTo(ids.length))
  const found = (keys: (string | number)[]) =>
    valuesOf(matches(left, view(Ids, reconcile(Ids, replica(Ids, 'a'), keys)[0])))
  const large = '18446744073709551616'
  expect(found(['7', 'null', large, '0'])).toEqual(['7', '7', undefined, undefined, large, '0', undefined])
  expect(found(['7', 7]).slice(0, 2)).toEqual([7, '7'])
  expect(found([7, 0])).toEqual([7, 7, undefined, undefined, undefined, 0, undefined])
})

describe('changedRows', () => {
  test('reads only the rows that differ, and is frozen', () => {
    const double = vi.fn((n: number) => 2 * n)
    const doubled = mapValues(double)
    const changes = changedRows(doubled(before), doubled(withRow('1', 5)))
    expect([changes, double.mock.calls.length]).toEqual([[{ kind: 'changed', key: '1', before: 2, after: 10 }], 2])
    expect([changes, changes[0]].every(Object.isFrozen)).toBe(true)
  })

  test('compares two pages, results of two views, and a first result', () => {
    const sorted = sortBy(same)(before)
    expect(changedRows(sorted.limit(5), sorted.limit(5, 1)).map(row => row.kind + row.key)).toEqual([
      'removed0',
      'added5',
    ])
    expect(changedRows(before, filter((n: number) => n !== 7)(before))).toEqual([
      { kind: 'removed', key: '7', before: 7 },
    ])
    expect(changedRows(undefined, sorted.limit(1))).toEqual([{ kind: 'added', key: '0', after: 0 }])
  })

  test('reports a row that only got a new rank', () => {
    const blank = numbers
      .sortBy(same)
      .limit(9)
      .mapValues(() => '')
    expect(changedRows(blank(before), blank(withRow('1', 5))).map(row => row.key)).toEqual(['1'])
  })
})

test('a result equals a replicated map with the same rows', () => {
  deepStrictEqual(filter((n: number) => n < 3)(before), upTo(3))
})

test('views work on inputs and results that were frozen deeply', () => {
  const frozen = <T>(value: T, seen = new Set<unknown>()): T => {
    if (typeof value !== 'object' || value === null || seen.has(value)) return value
    seen.add(value)
    for (const key of Reflect.ownKeys(value)) frozen(Reflect.get(value, key), seen)
    return Object.freeze(value)
  }
  const sorted = sortBy(same)
  const input = frozen(upTo(3))
  expect(frozen(sorted(input)).limit(2)).toBe(sorted(input).limit(2))
})

test.each<[RegExp, () => unknown]>([
  [/sortBy: cannot order .* in the row "0"/, () => sortBy(() => [{}] as never)(upTo(1))],
  [/max: cannot order/, () => max(() => Symbol() as never)(upTo(1))],
  [/range: cannot order/, () => sortBy(same)(upTo(1)).range({} as never)],
  [/missing is "end"/, () => sortBy(same, { missing: 'end' as never })],
  [/compare is "asc"/, () => sortBy(same, { compare: 'asc' as never })],
  [/not a boolean/, () => sortBy(same, { descending: ['asc'] as never })],
  [/several directions/, () => sortBy(same, { descending: [true], compare: (a, b) => a - b })],
  [/the count is -1/, () => limit(-1)],
  [/the offset is 0.5/, () => limit(1, 0.5)],
  [/Apply sortBy first/, () => limit(1)(before as never)],
  [/average: got "1"/, () => average(() => '1' as never)(upTo(1))],
  [/use groupByEach/, () => groupBy(() => ['a'] as never)(upTo(1))],
  [/Return an array or a set/, () => groupByEach(() => 'bug' as never)(upTo(1))],
  [/returned the key undefined/, () => groupByEach(() => [undefined] as never)(upTo(1))],
  [/got Map/, () => changedRows(before, new Map())],
])('bad input throws %s', (message, call) => {
  expect(call).toThrow(message)
})

describe('on a few rows', () => {
  const version = (rows: Record<string, number>, from = replica(Numbers, 'a')) => reconcile(Numbers, from, rows)[0]
  const first = version({ a: 1, b: 2, c: 3, d: 4 })
  const few = view(Numbers, first)
  const later = (rows: Record<string, number>) => view(Numbers, version(rows, first))
  const keysOf = (list: Iterable<readonly [string, unknown]>) => Array.from(list, ([key]) => key).join('')

  test('a range excludes its end unless it is inclusive, and each bound is optional', () => {
    const sorted = sortBy(same)(few)
    const parts = [sorted.range(2, 3), sorted.range(2, 3, { inclusive: true }), sorted.range(3), sorted.range(3, 1)]
    expect(parts.map(keysOf)).toEqual(['b', 'bc', 'cd', ''])
    expect(keysOf(sortBy(same, { descending: true })(few).range(undefined, 2))).toBe('dc')
  })

  test('a bound matches all ranks that it is a prefix of, and its dates are copied', () => {
    const date = new Date(1)
    const odd = range([date], [date], { inclusive: true })
    date.setTime(0)
    const sorted = sortBy((n: number) => [new Date(n % 2), n])(few)
    expect([odd(sorted), sorted.range(0, 0, { inclusive: true })].map(keysOf)).toEqual(['ac', 'bd'])
  })

  test('a comparison for one item receives that item as it is', () => {
    const compare = [(a: { n: number }, b: { n: number }) => b.n - a.n]
    expect(keysOf(sortBy((n: number) => [{ n }] as never, { compare })(few))).toBe('dcba')
  })

  test('a page is new only if it gains, loses or changes a row', () => {
    const page = numbers.sortBy(same).range(2, 4)
    const isKept = (rows: Record<string, number>) => page(few) === page(later(rows))
    const versions = [{ b: 2, c: 3 }, { b: 2 }, { b: 2, c: 3, e: 3 }, { b: 2, e: 3 }, { b: 2, c: 3.5 }]
    expect(versions.map(rows => isKept(rows as Record<string, number>))).toEqual([true, false, false, false, false])
  })

  test('the 512 pages that were used last are remembered', () => {
    const sorted = sortBy(same)(few)
    const [one, two] = [sorted.limit(1), sorted.limit(2)]
    for (let i = 0; i < 510; i++) sorted.range(i)
    expect(sorted.limit(1)).toBe(one)
    sorted.limit(3)
    expect([sorted.limit(1) === one, sorted.limit(2) === two]).toEqual([true, false])
  })

  test('a filter of sorted rows follows removals and new ranks, and keeps its result for other changes', () => {
    const large = numbers.sortBy(same).filter(n => n > 1)
    expect(large(few)).toBe(large(later({ a: 0, b: 2, c: 3, d: 4 })))
    expect(keysOf(large(later({ b: 5, c: 3, d: 0 })))).toBe('cb')
    const blank = numbers.sortBy(same).mapValues(() => '')
    expect([few, later({ a: 9, b: 2, c: 3, d: 4 })].map(rows => keysOf(blank(rows)))).toEqual(['abcd', 'bcda'])
  })

  test('the groups of sorted rows keep their order through changes', () => {
    const groups = numbers.sortBy(n => -n).groupBy(n => n % 2)
    const odd = (rows: typeof few) => keysOf(groups(rows).get(1)!)
    expect([few, later({ a: 7, b: 5, c: 3 })].map(odd)).toEqual(['ca', 'abc'])
  })

  test('a query counts sorted rows, pages and groups', () => {
    const counts = [numbers.sortBy(same).limit(3).count(), numbers.filter(n => n > 2).count(), numbers.count()]
    expect(counts.map(count => count(few))).toEqual([3, 2, 4])
    const sizes = numbers.groupBy(
      n => n > 1,
      group => group.count(),
    )
    expect([true, false].map(key => sizes(few).get(key))).toEqual([3, 1])
  })

  test('min and max return the value itself, also a date', () => {
    const dateOf = (n: number) => new Date(n)
    expect([min(same), max(same), min(dateOf), max(dateOf)].map(look => look(few))).toEqual([
      1,
      4,
      dateOf(1),
      dateOf(4),
    ])
  })

  test('several aggregates of one group each keep their own result', () => {
    const groups = groupBy((_: number) => 'all')
    const looks = [max((n: number) => new Date(n)), sum(same), max(same)]
    const [old, next] = [few, later({ a: 1, b: 9 })].map(rows => groups(rows).get('all')!)
    const results = looks.map(look => look(old!))
    expect([results, looks.map(look => look(next!))]).toEqual([
      [new Date(4), 10, 4],
      [new Date(9), 10, 9],
    ])
    expect(looks.map((look, i) => look(old!) === results[i])).toEqual([true, true, true])
  })

  test('changedRows compares the results of two views row by row', () => {
    const other = numbers.filter(n => n > 1).mapValues(n => Math.min(n, 3))
    expect(changedRows(later({ a: 1, c: 3, d: 4 }), other(few))).toEqual([
      { kind: 'removed', key: 'a', before: 1 },
      { kind: 'added', key: 'b', after: 2 },
      { kind: 'changed', key: 'd', before: 4, after: 3 },
    ])
    expect(changedRows(sortBy(same)(few), sortBy((n: number) => -n)(few))).toEqual([])
  })
})
