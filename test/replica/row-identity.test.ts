// A concurrent edit of a row stays on that row or is deleted with it. It never appears on another row.

import fc from 'fast-check'
import {
  type AnyCrdt,
  branch,
  change,
  compact,
  decode,
  draft,
  encode,
  facetsOf,
  list,
  lwwRegister,
  merge,
  movableList,
  orMap,
  pnCounter,
  type Replica,
  reconcile,
  replica,
  struct,
  text,
  tree,
  versionOf,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../support/depth'

// biome-ignore lint/suspicious/noExplicitAny: the mutators and values of several types
type Any = any
type Of = Replica<AnyCrdt>

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
const Row = struct({ title: lwwRegister(''), done: lwwRegister(false), seen: lwwRegister(0) })
const row = (title: string, more = {}) => ({ title, done: false, seen: 0, ...more })
const rows = (...titles: string[]) => titles.map(title => row(title))
const filled = (type: AnyCrdt, value: unknown): Of => reconcile(type, replica(type, 'ann'), value)[0]
const json = (value: unknown): Any => JSON.parse(JSON.stringify(value))

/**
 * Bob writes the number of each row into it, counting from 1, while Ann makes `next`. Returns the numbers after both.
 */
function numbersAfter(type: AnyCrdt, start: Of, next: Of, inside = (edit: Any) => edit): number[] {
  const [bob] = change(type, branch(type, start, 'bob'), (edit: Any) => {
    for (let i = 0; i < inside(edit).length; i++)
      inside(edit)
        .at(i)
        .seen.set(i + 1)
  })
  return [...inside(view(type, merge(type, next, bob)))].map(({ seen }) => seen)
}

/**
 * Checks the numbers against those of the model, where 0 is a new row. A row that moves in a `list` loses its number. A
 * new row may continue a removed one that looked the same.
 */
function checkNumbers(got: number[], model: number[], moves: boolean, isAlike: (at: number) => boolean): void {
  const kept = model.filter(Boolean)
  const mayLose = !moves && kept.join() !== kept.toSorted((a, b) => a - b).join()
  expect(got).toHaveLength(model.length)
  got.forEach((number, at) => {
    if (number === model[at] || (!model[at] && !model.includes(number) && isAlike(at))) return
    if (number > 0) throw new Error(`An edit is on another row: got ${got}, expected ${model}`)
    if (!mayLose) throw new Error(`A row has lost an edit: got ${got}, expected ${model}`)
  })
}

// Many rows look the same, and some are empty.
const title = fc.constantFrom('', 'a', 'b', 'c')
const titles = fc.oneof(fc.array(title, { maxLength: 6 }), fc.array(title, { minLength: 40, maxLength: 50 }))
const steps = (kinds: number) => fc.array(fc.tuple(fc.nat(kinds - 1), fc.nat(50), fc.nat(50), title), { maxLength: 5 })

const recipes: ((all: Any[], i: number, j: number, title: string) => unknown)[] = [
  (all, i, _, title) => all[i] && Reflect.set(all[i], 'title', title),
  (all, _i, _j, title) => all.push(row(`new ${title}`)),
  (all, _i, _j, title) => all.unshift(row(`new ${title}`)),
  all => all.pop(),
  all => all.shift(),
  (all, i, _, title) => all.splice(i, 1, row(`new ${title}`)),
  (all, i, j) => all.splice(j, 0, ...all.splice(i, 1)),
  (all, i, j) => all[i] && Object.assign(all, { [i]: all[j], [j]: all[i] }),
  all => all.reverse(),
  all => all.sort((a, b) => a.title.localeCompare(b.title)),
  (all, i) => all.splice(0, all.length, ...all.filter((_, at) => at !== i)),
]

/** This recipe and the later ones assign to indices. */
const firstAssigning = 7

const laws = {
  'a draft keeps edits on their rows': (type: AnyCrdt, moves: boolean) =>
    fc.property(titles, steps(recipes.length), fc.boolean(), (start, edits, isReplaced) => {
      const run = (all: Any[]) => {
        // A recipe that returns a new array must not edit a row.
        for (const [kind, i, j, title] of edits)
          if (!isReplaced || kind > 0) recipes[kind]?.(all, i % all.length || 0, j % all.length || 0, title)
      }
      const model = start.map((title, i) => row(title, { seen: i + 1 }))
      run(model)
      const before = filled(type, rows(...start))
      const [next] = draft(type, before, (all: Any) => {
        const own = isReplaced ? [...all] : all
        run(own)
        return own
      })
      expect(json(view(type, next))).toEqual(rows(...model.map(({ title }) => title)))
      // A new array or an assignment does not prove that a row is new. Over an empty row, it counts as an edit.
      const mayFill = isReplaced || edits.some(([kind]) => kind >= firstAssigning)
      const expected = model.map(({ seen }) => seen)
      const got = numbersAfter(type, before, next)
      checkNumbers(got, expected, moves, at => [model[at]?.title, mayFill && ''].includes(start[got[at]! - 1]))
    }),

  'restoring an old value keeps edits on their rows': (type: AnyCrdt, moves: boolean) =>
    fc.property(titles, steps(4), fc.boolean(), (start, edits, isCompacted) => {
      const old = filled(type, rows(...start))
      const ids = start.map((_, i) => i)
      let [now] = change(type, old, (edit: Any) => {
        for (const [kind, at, to, title] of edits) {
          const [i, j] = [at % ids.length || 0, to % ids.length]
          if (kind === 0 || ids.length === 0) edit.insert(i).title.set(ids.splice(i, 0, -1) && title)
          else if (kind === 1) edit.delete(ids.splice(i, 1) && i)
          else if (kind === 2 || !moves) edit.at(i).title.set(title)
          else edit.move(ids.splice(j, 0, ...ids.splice(i, 1)) && i, j)
        }
      })
      if (isCompacted) [now] = compact(type, now, versionOf(now.seen))
      const [next] = reconcile(type, now, view(type, decode(type, encode(type, old))))
      expect(json(view(type, next))).toEqual(rows(...start))
      const got = numbersAfter(type, now, next)
      // A list that already has the old value is not written, so each row keeps its position.
      const isEqual = JSON.stringify(view(type, now)) === JSON.stringify(view(type, old))
      expect(next === now).toBe(isEqual)
      const expected = start.map((_, i) => (isEqual ? i : ids.indexOf(i)) + 1)
      checkNumbers(got, expected, moves, at => view(type, now)[got[at]! - 1].title === start[at])
    }),
}

describe.each([
  ['list', list as (child: AnyCrdt) => AnyCrdt, false],
  ['movableList', movableList as (child: AnyCrdt) => AnyCrdt, true],
])('%s', (_, listOf, moves) => {
  const type = listOf(Row)
  const shopping = filled(type, rows('milk', 'eggs', 'tea'))

  test.each<[string, (all: Any[]) => unknown, number[]]>([
    ['pops and pushes', all => void [all.pop(), all.push(row('soap'))], [1, 2, 0]],
    ['prints, pops and pushes', all => void [JSON.stringify(all), all.pop(), all.push(row('soap'))], [1, 2, 0]],
    ['shifts and unshifts', all => void [all.shift(), all.unshift(row('soap'))], [0, 2, 3]],
    ['splices a new row in', all => void all.splice(1, 1, row('soap')), [1, 0, 3]],
    ['splices a partial row in', all => void all.splice(1, 1, { title: 'soap' }), [1, 0, 3]],
    ['splices a copy in', all => void all.splice(1, 1, { ...all[1], title: 'ham' }), [1, 2, 3]],
    ['assigns a new row', all => void Reflect.set(all, 1, row('soap')), [1, 0, 3]],
    ['assigns a copy', all => void Reflect.set(all, 1, { ...all[1], title: 'ham' }), [1, 2, 3]],
    ['duplicates a row', all => void all.unshift(all[1]), [0, 1, 2, 3]],
    ['filters and appends', all => [...all.filter(({ title }) => title !== 'tea'), row('soap')], [1, 2, 0]],
    ['renames copies', all => all.map(one => ({ ...one, title: `${one.title}!` })), [1, 2, 3]],
    ['drops a row and ticks copies', all => all.slice(1).map(one => ({ ...one, done: true })), [2, 3]],
    [
      'reverses ticked copies',
      all => all.map(one => ({ ...one, done: true })).reverse(),
      moves ? [3, 2, 1] : [3, 0, 0],
    ],
  ])('a draft that %s', (_, recipe, expected) => {
    expect(numbersAfter(type, shopping, draft(type, shopping, recipe)[0])).toEqual(expected)
  })

  test.each<[string, unknown[], number[]]>([
    ['replaces a row', rows('milk', 'soap', 'tea'), [1, 0, 3]],
    ['shifts and ticks rows', [row('eggs', { done: true }), row('tea', { done: true }), row('soap')], [2, 3, 0]],
    ['patches rows', [{}, { done: true }, { title: 'green tea' }], [1, 2, 3]],
    ['patches and appends', [{}, {}, { done: true }, row('soap')], [1, 2, 3, 0]],
  ])('plain data that %s', (_, next, expected) => {
    expect(numbersAfter(type, shopping, reconcile(type, shopping, next)[0])).toEqual(expected)
  })

  test('an id or a key decides, whatever else rows share', () => {
    for (const [name, options] of [
      ['id', {}],
      ['sku', { key: 'sku' }],
    ] as const) {
      const Items = listOf(struct({ [name]: lwwRegister(''), title: lwwRegister(''), seen: lwwRegister(0) }))
      const item = (id: string, title: string) => ({ [name]: id, title })
      const start = filled(Items, [item('a', 'milk'), item('b', 'eggs')])
      const [next] = reconcile(Items, start, [item('a', 'eggs'), item('c', 'milk')], options)
      expect(numbersAfter(Items, start, next)).toEqual([1, 0])
    }
  })

  test('a draft follows numbers and texts by their slots', () => {
    const Votes = listOf(pnCounter())
    const votes = filled(Votes, [0, 1, 5])
    const [, more] = change(Votes, branch(Votes, votes, 'bob'), (edit: Any) => edit.at(1).increment(100))
    const counted = (recipe: (all: Any) => unknown) => view(Votes, merge(Votes, draft(Votes, votes, recipe)[0], more))
    expect(counted(all => void [all[0]++, all[1]++])).toEqual([1, 102, 5])
    expect(counted(all => void all.splice(1, 1, 7))).toEqual([0, 7, 5])
    expect(counted(all => void Object.assign(all, { 1: all[2], 2: all[1] }))).toEqual([0, 5, moves ? 101 : 1])

    const Lines = listOf(text())
    const lines = filled(Lines, ['milk', 'eggs'])
    const [, typed] = change(Lines, branch(Lines, lines, 'bob'), (edit: Any) => edit.at(1).insert(0, '6 '))
    const written = (recipe: (all: Any) => unknown) => view(Lines, merge(Lines, draft(Lines, lines, recipe)[0], typed))
    expect(written(all => void Reflect.set(all, 1, 'eggs!'))).toEqual(['milk', '6 eggs!'])
    expect(written(all => void [all.pop(), all.push('soap')])).toEqual(['milk', 'soap'])
  })

  test('an old value finds its rows in a list inside a list inside a map', () => {
    const Boards = orMap(listOf(struct({ cards: type })) as never) as AnyCrdt
    const cards = (of: Any) => (of.get ? of.get('a')[0] : of.at('a').at(0)).cards
    const old = filled(Boards, { a: [{ cards: rows('x', 'x', 'x') }] })
    const [now] = change(Boards, old, edit => cards(edit).delete(0))
    const [next] = reconcile(Boards, now, view(Boards, decode(Boards, encode(Boards, old))))
    expect(numbersAfter(Boards, now, next, cards)).toEqual([0, 1, 2])
  })

  test('restoring an old value twice writes once', () => {
    const [now] = change(type, shopping, (edit: Any) => edit.delete(1))
    const [once] = reconcile(type, now, view(type, shopping))
    expect(reconcile(type, once, view(type, shopping))[0]).toBe(once)
  })

  const numRuns = byDepth(100, 500, 3000)
  test.each(Object.entries(laws))('%s', slow, (_, law) => fc.assert(law(type, moves), { numRuns, seed }))

  const facets = facetsOf(type)
  const blind: AnyCrdt = {
    ...type,
    facets: { ...facets, reconcile: (scope, next) => facets.reconcile(scope, json(next), () => undefined) },
  }
  test.each(Object.entries(laws))('a mutant that matches by content and position is caught: %s', slow, (_, law) => {
    const { errorInstance } = fc.check(law(blind, moves), { numRuns: 500, seed, endOnFailure: true })
    expect(String(errorInstance)).toMatch(/another row|lost an edit/)
  })
})

test("under 'keep', a restored row takes a concurrent edit and shows once", () => {
  const type = movableList(Row, { onConflict: 'keep' })
  const start = filled(type, rows('milk', 'eggs'))
  const [now] = change(type, start, (edit: Any) => edit.delete(0))
  expect(numbersAfter(type, start, reconcile(type, now, view(type, start))[0])).toEqual([1, 2])
})

test('a tree follows its nodes by id', () => {
  const type: AnyCrdt = tree(Row)
  const start = filled(
    type,
    rows('milk', 'eggs').map(value => ({ value })),
  )
  const [first, last] = view(type, start).roots.map(({ id }: Any) => id)
  const [, tick] = change(type, branch(type, start, 'bob'), (edit: Any) => edit.at(last).done.set(true))
  const done = (of: Of) => view(type, merge(type, of, tick)).roots.map(({ value }: Any) => value.done)
  const [shorter] = change(type, start, (edit: Any) => edit.delete(first))
  expect(done(reconcile(type, shorter, view(type, start))[0])).toEqual([false, true])
  const replace = ({ roots }: Any) => void [roots.pop(), roots.push({ value: row('soap') })]
  expect(done(draft(type, start, replace)[0])).toEqual([false, false])
})
