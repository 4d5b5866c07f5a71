// Sorted parts, aggregates, tags, joins and differences equal a recomputation with plain arrays.

import fc from 'fast-check'
import { change, changedRows, lwwMap, query, replica, type Sorted, type SortedQuery, view } from 'meldkit'
import { expect, test } from 'vitest'
import { slow } from '../support/depth'

// A row is a number, from which its fields are derived.
const Rows = lwwMap<number>()
type Rows = ReadonlyMap<string, number>
type Pair = readonly [string, number]
const rows = query(Rows)
const dayOf = (n: number) => (n % 11 === 0 ? undefined : n % 23)
const dueOf = (n: number) => (n % 11 === 0 ? [undefined, null, new Date(Number.NaN)][n % 3] : new Date(n % 23))
const tagsOf = (n: number) => (n % 7 === 0 ? [] : [n % 3, n % 5, n % 3])

// With 512 rows, a group of half of them crosses the size at which aggregates stop working in place.
const bases = [0, 3, 40, 90, 512].map(
  size =>
    change(Rows, replica(Rows, 'a'), map => {
      for (let i = 0; i < size; i++) map.set(`${i}`, (i * 37) % 100)
    })[0],
)
const write = fc.tuple(fc.nat(60), fc.option(fc.nat(99), { freq: 4 }))
const step = fc.record({
  back: fc.constantFrom(1, 1, 1, 2, 5),
  writes: fc.oneof({ weight: 4, arbitrary: fc.tuple(write) }, fc.array(write, { maxLength: 30, size: 'max' })),
})
const histories = fc.record({
  base: fc.constantFrom(0, 0, 1, 1, 2, 2, 2, 3, 3, 4),
  steps: fc.array(step, { minLength: 1, maxLength: 10 }),
  a: fc.nat(24),
  b: fc.nat(24),
})
type History = typeof histories extends fc.Arbitrary<infer T> ? T : never

function versionsOf({ base, steps }: History): Rows[] {
  const versions = [bases[base]!]
  for (const { back, writes } of steps) {
    const [next] = change(Rows, versions.at(-back) ?? versions[0]!, map => {
      for (const [key, n] of writes)
        if (n === null) map.delete(`${key}`)
        else map.set(`${key}`, n)
    })
    versions.push(next)
  }
  return versions.map(version => view(Rows, version))
}

const byKey = ([a]: readonly unknown[], [b]: readonly unknown[]) => (`${a}` < `${b}` ? -1 : 1)
const sorted = (all: Pair[], rankOf = (n: number) => dayOf(n) ?? 99) =>
  [...all].sort((a, b) => rankOf(a[1]) - rankOf(b[1]) || byKey(a, b))
const within = (all: Pair[], a: number, b: number) => sorted(all).filter(([, n]) => dayOf(n)! >= a && dayOf(n)! < b)
const daysOf = (all: Pair[]) => all.flatMap(([, n]) => dayOf(n) ?? [])
const total = (all: number[]) => all.reduce((a, b) => a + b, 0)
const summary = (days: number[]) =>
  days.length === 0 ? ',,' : `${[Math.min(...days), Math.max(...days), total(days) / days.length]}`
const groups = (all: Pair[], keysOf: (n: number) => number[], each: (group: Pair[]) => unknown) =>
  new Map(
    [...new Set(all.flatMap(([, n]) => keysOf(n)))].map(key => [
      key,
      each(all.filter(([, n]) => keysOf(n).includes(key))),
    ]),
  )

const byDue = () => rows.sortBy(dueOf, { missing: 'last' })
const between = (a: number, b: number) => byDue().range(new Date(a), new Date(b))
function summarized<Input>(of: Pick<SortedQuery<Input, string, number>, 'min' | 'max' | 'average'>) {
  const first = of.min(dueOf)
  const last = of.max(dayOf)
  const mean = of.average(dayOf)
  return (input: Input) => `${[first(input)?.getTime(), last(input), mean(input)]}`
}

interface Subject {
  readonly make: (a: number, b: number) => (rows: Rows) => unknown
  readonly naive: (all: Pair[], a: number, b: number) => unknown
  /** True if a row can get a new rank and keep its value, which counts as a change. */
  readonly hidesRanks?: boolean
}

const subjects: Record<string, Subject> = {
  'dates with gaps': { make: byDue, naive: all => sorted(all) },
  'a direction per key, from a prefix': {
    make: a =>
      rows
        .sortBy(n => [n % 3, dueOf(n)], { descending: [false, true], missing: 'first' })
        .range([1, new Date(a)], 1, { inclusive: true }),
    naive: (all, a) => sorted(all, n => -dayOf(n)! || 0).filter(([, n]) => n % 3 === 1 && dayOf(n)! <= a),
  },
  'a descending range': {
    make: (a, b) => rows.sortBy(n => BigInt(n), { descending: true }).range(4 * a, b),
    naive: (all, a, b) => sorted(all, n => -n).filter(([, n]) => n <= 4 * a && n > b),
  },
  range: { make: between, naive: within },
  limit: { make: (a, b) => byDue().limit(3 * a, b), naive: (all, a, b) => sorted(all).slice(b, b + 3 * a) },
  'the methods of a result': {
    make(a, b) {
      const all = byDue()
      return input => all(input).range(new Date(a), new Date(50)).limit(b)
    },
    naive: (all, a, b) => within(all, a, 50).slice(0, b),
  },
  'range, filter and limit': {
    make: (a, b) =>
      between(a, 50)
        .filter(n => n > 30)
        .limit(b),
    naive: (all, a, b) =>
      within(all, a, 50)
        .filter(([, n]) => n > 30)
        .slice(0, b),
  },
  'another order of a page': {
    make: a =>
      byDue()
        .limit(a)
        .sortBy(n => n),
    naive: (all, a) => sorted(sorted(all).slice(0, a), n => n),
  },
  'a page joined by numeric ids': {
    hidesRanks: true,
    make: a =>
      byDue()
        .limit(a)
        .join(
          all => all,
          n => (n % 2 ? n : BigInt(n)),
          (_, match) => match,
        ),
    naive: (all, a) =>
      sorted(all)
        .slice(0, a)
        .map(([key, n]) => [key, all.find(([id]) => id === `${n}`)?.[1]]),
  },
  'a join to groups with numeric keys': {
    make: () =>
      rows.join(
        rows.groupBy(
          n => n,
          group => group.count(),
        ),
        (_, key) => key,
        (_, size) => size ?? 0,
      ),
    naive: all => new Map(all.map(([key]) => [key, all.filter(([, n]) => n === +key).length])),
  },
  'a page of each group of mapped, sorted rows': {
    hidesRanks: true,
    make: a =>
      byDue()
        .mapValues(n => n % 2)
        .groupBy(
          n => n,
          group => group.limit(a),
        ),
    naive: (all, a) =>
      groups(
        sorted(all),
        n => [n % 2],
        group => group.slice(0, a).map(([key, n]) => [key, n % 2]),
      ),
  },
  tags: { make: () => rows.groupByEach(tagsOf), naive: all => groups(all, tagsOf, group => new Map(group)) },
  'min, max and average': { make: () => summarized(rows), naive: all => summary(daysOf(all)) },
  'aggregates of a range': {
    make: (a, b) => summarized(between(a, b)),
    naive: (all, a, b) => summary(daysOf(within(all, a, b))),
  },
  'aggregates per tag': {
    make: () => rows.groupByEach(tagsOf, summarized),
    naive: all => groups(all, tagsOf, group => summary(daysOf(group))),
  },
  'aggregates of two halves': {
    make: () => rows.groupBy(n => n % 2, summarized),
    naive: all =>
      groups(
        all,
        n => [n % 2],
        group => summary(daysOf(group)),
      ),
  },
}

/** Lists keep their order, and maps are ordered by key. */
function textOf(result: unknown): string {
  if (typeof result !== 'object') return `${result}`
  const entries = [...(result as Rows)]
  return `(${('length' in result! ? entries : entries.sort(byKey)).map(([key, row]) => `${key}:${textOf(row)}`)})`
}

function naiveChanges(before: Rows, after: Rows): string[] {
  return [...new Set([...before.keys(), ...after.keys()])].sort().flatMap(key => {
    const kind = before.has(key) ? (after.has(key) ? 'changed' : 'removed') : 'added'
    const texts = [textOf(before.get(key)), textOf(after.get(key))]
    return kind === 'changed' && texts[0] === texts[1] ? [] : `${[kind, key, texts]}`
  })
}

function brokenLaws(
  { make, naive, hidesRanks }: Subject,
  history: History,
  diff = changedRows<string, number>,
): string[] {
  const broken = new Set<string>()
  const law = (name: string, holds: boolean) => holds || broken.add(name)
  const { a, b } = history
  const versions = versionsOf(history)
  const look = make(a, b)
  const results = versions.map(version => look(version) as Rows)
  const expected = versions.map(version => textOf(naive([...version], a, b)))
  // Lazy rows are read late, and sometimes from the newest version to the oldest.
  for (const i of a % 2 ? versions.keys() : [...versions.keys()].reverse()) {
    const result = results[i]!
    law('equal to recomputing', textOf(result) === expected[i])
    law('same input, same result', look(versions[i]!) === result)
    if (typeof result !== 'object') continue
    if ('indexOf' in result)
      law(
        'indexes',
        [...result].every(([key], at) => (result as never as Sorted<string, number>).indexOf(key) === at),
      )
    if (hidesRanks) continue
    if (expected[i] === expected[i - 1] && versions.indexOf(versions[i]!) === i)
      law('same rows, same result', result === results[i - 1])
    const other = results[(i + b) % results.length]!
    const changes = diff(other, result).map(row => [row.kind, row.key, textOf(row.before), textOf(row.after)])
    law('differences', `${changes}` === `${naiveChanges(new Map(other), new Map(result))}`)
  }
  return [...broken]
}

test.each(Object.entries(subjects))('the laws hold for %s', slow, (_, subject) => {
  fc.assert(fc.property(histories, history => void expect(brokenLaws(subject, history)).toEqual([])))
})

test('rounding and the order of a fold do not depend on earlier versions', slow, () => {
  const make = () => [
    rows.groupByEach(tagsOf, group => group.average(n => (-1.7) ** n)),
    rows.groupBy(
      n => n % 2,
      group => group.fold({ zero: '', of: (_, key) => key, plus: (a, b) => `(${a}+${b})` }),
    ),
  ]
  fc.assert(
    fc.property(histories, history => {
      const looks = make()
      for (const version of versionsOf(history))
        expect(looks.map(look => textOf(look(version)))).toEqual(make().map(look => textOf(look(version))))
    }),
  )
})

test.each<[string, string, Subject, typeof changedRows<string, number>]>([
  [
    'a range that includes its end',
    'equal to recomputing',
    { naive: within, make: (a, b) => between(a, b + 1) },
    changedRows,
  ],
  [
    'a range that starts again',
    'same rows, same result',
    { naive: within, make: (a, b) => input => between(a, b)(input) },
    changedRows,
  ],
  ['a lost removal', 'differences', subjects.limit!, (a, b) => changedRows(a, b).filter(row => row.kind !== 'removed')],
])('the laws catch %s', (_, law, mutant, diff) => {
  expect(fc.sample(histories, 200).some(history => brokenLaws(mutant, history, diff).includes(law))).toBe(true)
})
