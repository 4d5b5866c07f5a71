// Selections equal a recomputation that shares no code with them, whatever their indexes and counts have cached.

import fc from 'fast-check'
import { change, lwwMap, replica, view } from 'meldkit'
import { afterEach, expect, test, vi } from 'vitest'
import * as counts from '../../../src/protocol/selection/count'
import { type Filter, filterOf } from '../../../src/protocol/selection/filter'
import type { ReadRule } from '../../../src/protocol/selection/rights'
import * as indexes from '../../../src/protocol/selection/row-index'
import * as search from '../../../src/protocol/selection/search'
import {
  eachMoved,
  eachRow,
  isAffected,
  prepareFilter,
  type Selection,
  select,
} from '../../../src/protocol/selection/selection'
import { follow, hasWork, newSelector, work } from '../../../src/protocol/selection/selector'
import { shownRowsOf } from '../../../src/protocol/selection/shown-rows'
import { changeBetween, liveRow, type MapInfo, type Version } from '../../../src/protocol/selection/version'
import { behindView } from '../../../src/types/champ-view'
import { byDepth, slow } from '../../support/depth'

type Row = { team: string; owner?: string; up?: string; n?: never; at?: { n?: never } }
type Rows = ReadonlyMap<string, Row>

const type = lwwMap<Row>()
const empty = replica(type, 'server')
const maps = ['issues', 'comments', 'likes', 'bodies']
const { show } = behindView(view(type, empty))!
const infos = new Map<string, MapInfo>(
  maps.map(name => [
    name,
    { name, shownType: type, show, rowIn: (cell, key) => liveRow({ show } as never, cell, key) },
  ]),
)

type Room = Record<string, typeof empty>
const rowsIn = (room: Room, name: string): Rows => view(type, room[name] ?? empty)
const written = (map: typeof empty, rows: Iterable<readonly [string, Row | null]>) =>
  change(type, map, edit => {
    for (const [key, row] of rows) row ? edit.set(key, row) : edit.delete(key)
  })[0]
const versionOf = (room: Room): Version => ({
  field: name => ({ value: rowsIn(room, name) }),
  infoOf: name => infos.get(name)!,
  cellsOf: name => (room[name] ?? empty).state as never,
})

function ruleOf(user: string, field: string): ReadRule {
  const parent = (map: string, by?: string[]) => ({ rule: ruleOf(user, map), by })
  const read = (_: string, row: unknown) => (row as Row).team !== 'C' || (row as Row).owner === user
  if (field === 'comments') return { field, user, read, parent: parent('issues', ['up']) }
  if (field !== 'issues')
    return { field, user, parent: field === 'likes' ? parent('comments', ['up']) : parent('issues') }
  const filters: ReadRule['filters'] = look => {
    const team = [...'ABC'].filter(name => (look('members')!.value as Rows).has(name + user))
    const all = [{ where: { team } }, { where: { owner: user } }, { keys: team.includes('A') ? ['a0', 'b0'] : [] }]
    return user === 'admin' ? undefined : all.map(each => filterOf(field, each))
  }
  return { field, user, filters }
}

function isVisible(room: Room, user: string, map: string, key = ''): boolean {
  const row = rowsIn(room, map).get(key)
  const isIn = (team: string) => rowsIn(room, 'members').has(team + user)
  if (row === undefined) return false
  if (map === 'bodies') return isVisible(room, user, 'issues', key)
  if (map === 'likes') return isVisible(room, user, 'comments', row.up)
  if (map === 'comments') return (row.team !== 'C' || row.owner === user) && isVisible(room, user, 'issues', row.up)
  return user === 'admin' || row.owner === user || isIn(row.team) || (key.endsWith('0') && isIn('A'))
}

const keys = ['a0', 'a1', 'a2', 'a3', 'a4', 'a5', 'a6', 'b0', 'b1', 'b2', 'b3', 'b4']
const ascending: unknown[] = [null, false, true, 0, 1, 2, 3, '', 'a', 'b']
const plain = (value: unknown) => (value instanceof Date ? +value : ascending.includes(value) ? value : null)
const isAmong = (value: unknown, ...all: unknown[]) => all.includes(value)
const conditions: [object, (row: Row) => boolean][] = [
  [{}, () => true],
  [{ team: [] }, () => false],
  [{ team: ['C', 'A', 'C'] }, row => row.team !== 'B'],
  [{ n: [null, 2] }, row => isAmong(row.n, null, 2)],
  [{ at: { n: [1, 'a', true] } }, row => isAmong(row.at?.n, 1, 'a', true)],
  [{ n: { $gt: 0, $lte: new Date(2) } }, row => isAmong(plain(row.n), 1, 2)],
  [{ n: { $gte: 3, $lt: 1 } }, () => false],
  [{ n: { $lt: 'b' } }, row => isAmong(row.n, '', 'a')],
  [{ n: { $gt: '' } }, row => isAmong(row.n, 'a', 'b')],
  [{ n: { $gte: 1 }, team: ['A', 'B'] }, row => isAmong(plain(row.n), 1, 2, 3) && row.team !== 'C'],
]

type Query = { condition: number; prefix?: string; keys?: string[]; sortBy?: string; descending?: boolean }

function listOf(rows: Rows, query: Query): string[] {
  const { condition, prefix = '', sortBy, descending } = query
  const rank = (key: string, row = rows.get(key)!) =>
    sortBy ? ascending.indexOf(plain(sortBy === 'n' ? row.n : row.at?.n)) : keys.indexOf(key)
  return (query.keys ?? keys)
    .filter(key => rows.has(key) && key.startsWith(prefix) && conditions[condition]![1](rows.get(key)!))
    .sort((a, b) => (rank(a) - rank(b)) * (descending ? -1 : 1))
}

const one = fc.constantFrom
const some = <T>(of: fc.Arbitrary<T>, minLength: number, maxLength: number) =>
  fc.array(of, { minLength, maxLength, size: 'max' })
const optional = { requiredKeys: [] as never[], noNullPrototype: true }
const anyKey = one(...keys)
const n = one(...ascending, new Date(2), {})
const anyRow = fc.option(
  fc
    .tuple(
      one(...'ABC'),
      fc.record({ owner: one('ann', 'bob'), up: anyKey, n, at: fc.record({ n }, optional) }, optional),
    )
    .map(([team, rest]) => ({ team, ...rest }) as Row),
)
const anyMap = one('issues', ...maps)
const anyEdit = fc.oneof(
  { weight: 5, arbitrary: fc.tuple(anyMap, anyKey, anyRow) },
  fc.tuple(one('members'), one('Aann', 'Bann', 'Cann', 'Abob', 'Bbob'), one({ team: '' }, null)),
)
const anyQuery = fc
  .tuple(
    fc.oneof(one(0), fc.nat(conditions.length - 1)),
    fc.record({ sortBy: one('n', 'at.n'), descending: fc.boolean() }, optional),
    one({}, {}, {}, { prefix: 'a' }, { keys: keys.slice(2, 9) }),
  )
  .map(([condition, order, rest]): Query => ({ condition, ...order, ...rest }))
const anyStep = fc.record({
  edits: some(anyEdit, 0, 6),
  /** The limit of each query, for those that a client wants from now on. */
  limits: fc.option(some(fc.option(fc.nat(4)), 1, 2), { freq: 2 }),
  behind: fc.nat(5),
  reconnecting: fc.nat(12),
  isRestore: fc.nat(12).map(at => at === 5),
  slices: fc.nat(6),
  pending: some(fc.tuple(anyKey, anyRow), 0, 3),
})
const anyTuning = fc.record({
  fewRows: one(0, 0, 3, 99),
  sliceRows: one(1, 4, 99),
  spareRows: fc.nat(2),
  clientPathsMax: fc.nat(4),
})

interface Client {
  readonly user: string
  rule: ReadRule
  wanted: readonly (readonly [Query, Filter])[]
  readonly held: Map<string, unknown>
  last?: { version: Version; selection: Selection }
}

/** With pending changes and the rows of other filters, a client shows the start of the true list. */
function checkShown(query: Query, filter: Filter, { held }: Client, visible: Rows, pending: [string, Row | null][]) {
  const confirmed = written(
    empty,
    [...visible].filter(([key]) => held.has(key)),
  )
  const known = pending.filter(([key]) => held.has(key) || !visible.has(key))
  const shownRows = shownRowsOf(filter)
  for (const edits of [[], known]) {
    const all = listOf(view(type, written(empty, [...visible, ...edits])), query)
    const shown = view(type, written(confirmed, edits))
    const got = shownRows({ shown, confirmed: () => view(type, confirmed), cut: filter.cut, isComplete: true })
    expect(`${got.keys} of ${got.total}`).toBe(`${all.slice(0, got.value.size)} of ${all.length}`)
    expect(Math.abs(got.value.size - Math.min(filter.limit!, all.length))).toBeLessThanOrEqual(edits.length)
  }
}

const law = fc.property(
  anyMap,
  some(anyQuery, 2, 2),
  some(anyEdit, 0, 80),
  some(anyStep, 10, 20),
  anyTuning,
  (map, queries, start, steps, tuning) => {
    const selector = { ...newSelector(), ...tuning }
    const clients = ['ann', 'ann', 'bob', 'admin'].map(
      (user): Client => ({ user, rule: ruleOf(user, map), wanted: [], held: new Map() }),
    )
    const edited = (room: Room, edits: typeof start): Room =>
      edits.reduce(
        (all, [name, key, row]) => Object.assign(all, { [name]: written(all[name] ?? empty, [[key, row]]) }),
        { ...room },
      )
    const past = [edited({}, start)]
    for (const { edits, limits, behind, reconnecting, isRestore, slices, pending } of steps) {
      const room = isRestore ? past[past.length >> 1]! : edited(past.at(-1)!, edits)
      const version = versionOf(room)
      past.push(room)
      follow(selector, version)
      for (let left = slices; left > 0 && hasWork(selector); left--) work(selector, version)
      for (const [at, client] of clients.entries()) {
        if (at === behind) continue
        if (at === reconnecting) client.rule = ruleOf(client.user, map)
        client.wanted =
          limits?.map((limit, i) => {
            const { condition, ...rest } = queries[i]!
            return [
              queries[i]!,
              filterOf(map, { ...rest, where: conditions[condition]![0], ...(limit !== null && { limit }) }),
            ]
          }) ?? client.wanted
        const { user, rule, held, last } = client
        // One client never waits, so that work is also done at once.
        const served = client.wanted.filter(
          ([, each]) =>
            at === 1 || last?.selection.wanted.includes(each) || prepareFilter(selector, version, rule, each),
        )
        const wanted = served.map(([, filter]) => filter)
        const step = changeBetween(last?.version ?? version, version)
        const isSkipped =
          last &&
          `${wanted.map(({ id }) => id)}` === `${last.selection.wanted.map(({ id }) => id)}` &&
          !isAffected(step, last.selection)
        const selection = isSkipped ? last.selection : select(selector, step, rule, wanted, last?.selection)
        if (!last) eachRow(selector, version, selection, (cell, key) => held.set(key, cell))
        else if (!isSkipped)
          eachMoved(selector, step, last.selection, selection, (key, was, now) => {
            expect(was).toBe(held.get(key))
            now ? held.set(key, now) : held.delete(key)
          })
        client.last = { version, selection }
        const visible = new Map([...rowsIn(room, map)].filter(([key]) => isVisible(room, user, map, key)))
        const right = new Set(served.flatMap(([query, { limit }]) => listOf(visible, query).slice(0, limit)))
        const listed: string[] = []
        if (at === reconnecting) eachRow(selector, version, selection, (_, key) => listed.push(key))
        expect(`${[...held.keys()].sort()} ${listed.sort()}`).toBe(
          `${[...right].sort()} ${at === reconnecting ? [...right].sort() : ''}`,
        )
        expect([...held].every(([key, cell]) => show.value(cell, key) === visible.get(key))).toBe(true)
        for (const [i, filter] of selection.filters.entries())
          if (filter.limit !== undefined) checkShown(served[i]![0], filter, client, visible, pending)
      }
    }
  },
)

afterEach(() => void vi.restoreAllMocks())

test('selections equal recomputation', { ...slow, timeout: 600_000 }, () => {
  fc.assert(law, { numRuns: byDepth(30, 200, 4000), endOnFailure: true })
})

test('selections equal recomputation in a few histories', () =>
  fc.assert(law, { numRuns: 3, seed: 1, endOnFailure: true }))

const nothing = { size: 0, each() {} }

test.each([
  ['an index proposes no rows', () => vi.spyOn(indexes, 'lookUp').mockReturnValue(nothing)],
  ['an outdated index is used', () => vi.spyOn(indexes, 'tryToUpdate').mockReturnValue(true)],
  ['the counts of large groups are not added', () => vi.spyOn(counts, 'sumOf').mockImplementation((_, all) => all[0]!)],
  ['new rights move no rows', () => vi.spyOn(search, 'hiddenOrRevealed').mockReturnValue(nothing)],
  ['a window is not counted again when its spare rows run out', () => vi.spyOn(counts, 'fills').mockReturnValue(true)],
])('the law fails if %s', (_, mutate) => {
  mutate()
  expect(fc.check(law, { numRuns: 200, seed: 1, endOnFailure: true }).failed).toBe(true)
})
