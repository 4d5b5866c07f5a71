// Operators, several sort properties and `ignoreCase` between real stores, on each kind of map.

import { addWinsSet, causal, eventual, list, lwwMap, lwwRegister, mvMap, orMap, strong, struct, text } from 'meldkit'
import { type ListQuery, type RowsHandle, rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { errorNaming } from '../../support/naming'
import type { OpenOptions } from '../../support/world/world'
import { type AnyEdit, type Story, story } from '../outbox/stories'

type Issue = { title: string; priority: number; labels: string[]; steps: number[]; parent?: string | null }

const issues: Readonly<Record<string, Issue>> = {
  a: { title: 'Zebra crossing', priority: 1, labels: ['bug'], steps: [1, 2], parent: 'c' },
  b: { title: 'éclair in the Straße', priority: 2, labels: ['bug', 'ui'], steps: [], parent: null },
  c: { title: 'apple', priority: 1, labels: [], steps: [2] },
  d: { title: 'Eclair in the STRASSE', priority: 2, labels: ['ui'], steps: [3], parent: 'a' },
  // A rule hides it.
  secret: { title: 'Apple strasse', priority: 9, labels: ['bug'], steps: [2] },
}

const queries: readonly (readonly [ListQuery<Issue>, string])[] = [
  [{ where: { labels: { $has: 'bug' } } }, 'a b'],
  [{ where: { steps: { $has: [1, 3] } } }, 'a d'],
  [{ where: { labels: { $has: 'ui', $not: { $has: 'bug' } } } }, 'd'],
  [{ where: { title: { $search: 'strasse ÉCL' } } }, 'b d'],
  [{ where: { title: { $search: '' } }, limit: 0 }, ' of 4'],
  [{ where: { parent: { $isNull: true } } }, 'b c'],
  [{ where: { parent: { $not: 'a' } }, limit: 2 }, 'a b of 3'],
  [{ where: { parent: { $not: ['a', null] } } }, 'a'],
  [{ where: { priority: { $gte: 1, $not: { $gt: 1 } } } }, 'a c'],
]
const orders: typeof queries = [
  [{ sortBy: 'title', limit: 3 }, 'd a c of 4'],
  [{ sortBy: 'title', ignoreCase: true, limit: 2 }, 'c b of 4'],
  [{ sortBy: 'title', ignoreCase: true, descending: true }, 'a b d c of 4'],
  [{ sortBy: ['priority', 'title'], descending: [true, false], limit: 3 }, 'd b a of 4'],
  [{ sortBy: ['priority', 'title'], ignoreCase: true, limit: 1 }, 'c of 4'],
  [
    { where: { labels: { $has: ['bug', 'ui'] } }, sortBy: ['priority', 'parent'], descending: true, limit: 1 },
    'd of 3',
  ],
]

const record = struct({
  ...{ title: text(), priority: lwwRegister(0), labels: addWinsSet<string>(), steps: list<number>() },
  parent: lwwRegister<string | null>(null),
})

const setPlain = (map: AnyEdit, key: string, issue: Issue) => map.set(key, issue)
function setRecord(map: AnyEdit, key: string, { title, priority, labels, steps, parent = null }: Issue) {
  const row = map.at(key)
  row.title.insert(0, title)
  row.priority.set(priority)
  row.parent.set(parent)
  for (const label of labels) row.labels.add(label)
  for (const step of steps) row.steps.push(step)
}

const plain = { issues: eventual(lwwMap<Issue>()) }
type Tracker = Store<typeof plain>
const maps = {
  'eventual plain rows': [plain.issues, setPlain],
  'causal plain rows': [causal(lwwMap()), setPlain],
  'strong plain rows': [strong(lwwMap()), setPlain],
  'eventual structs': [eventual(orMap(record)), setRecord],
  'causal structs': [causal(orMap(record, { onConflict: 'keep' })), setRecord],
  'strong structs': [strong(orMap(record)), setRecord],
  'eventual mvMap': [eventual(mvMap()), setPlain],
} as const
type Kind = keyof typeof maps

type Shown = { value: ReadonlyMap<string, unknown>; isComplete: boolean; keys?: readonly string[]; total?: unknown }

function summary({ value: { value, isComplete, keys, total } }: RowsHandle<Shown>): string {
  if (!isComplete) return 'incomplete'
  return keys ? `${keys.join(' ')} of ${total}` : [...value.keys()].sort().join(' ')
}

async function tracker(w: Story, kind: Kind) {
  const [field, set] = maps[kind]
  const schema = { issues: field } as typeof plain
  const rules = rulesOf(schema, { issues: { read: ({ key }) => key !== 'secret' } })
  const server = await w.serve(schema, { rules, authorize: () => ({ user: 'ann', write: true, strong: true }) })
  async function change({ issues }: Tracker, recipe: (map: AnyEdit) => unknown) {
    if (kind.startsWith('strong')) await w.wait((issues as AnyEdit).change((map: AnyEdit) => void recipe(map)))
    else issues.change(recipe)
    await w.pass(1000)
  }
  const add = (store: Tracker, rows: typeof issues) =>
    change(store, map => Object.entries(rows).map(([key, issue]) => set(map, key, issue)))
  await add(server, issues)
  async function client(more: OpenOptions = { onDemand: ['issues'] }, line = w.at.line()) {
    const all = { replica: 'ann', disk: w.disk(), peers: [line], ...more }
    return { store: await w.open(schema, all), line, disk: all.disk }
  }
  async function watch(store: Tracker, query: ListQuery<Issue>) {
    const rows = store.issues.rows(query)
    rows.subscribe(() => {})
    await w.pass(1000)
    return rows
  }
  return { server, client, watch, add, change }
}

const topBugs: ListQuery<Issue> = {
  where: { labels: { $has: 'bug' }, parent: { $not: 'x' } },
  ...{ sortBy: ['priority', 'title'], descending: [true, false], ignoreCase: true, limit: 2 },
}
const bug = (title: string, priority: number): Issue => ({ title, priority, labels: ['bug'], steps: [] })

describe.each(Object.keys(maps) as Kind[])('%s', kind => {
  const isSortable = !kind.endsWith('mvMap')
  const cases = [...queries, ...(isSortable ? orders : [])]

  test(
    'a filter loads exactly its rows, and no hidden row counts',
    slow,
    story(true, async w => {
      const { client, watch } = await tracker(w, kind)
      for (const [at, [query, expected]] of cases.entries()) {
        const { store } = await client({ replica: `ann${at}`, onDemand: ['issues'] })
        const rows = await watch(store, query)
        expect(summary(rows), JSON.stringify(query)).toBe(expected)
        if (!kind.startsWith('strong')) expect(store.issues.value.size).toBe(rows.value.value.size)
        await w.close(store)
      }
    }),
  )

  test(
    'a store without onDemand computes the same rows',
    kind === 'eventual structs' ? {} : slow,
    story(true, async w => {
      const { client, watch } = await tracker(w, kind)
      const { store } = await client({})
      for (const [query, expected] of cases)
        expect(summary(await watch(store, query)), JSON.stringify(query)).toBe(expected)
    }),
  )

  test.runIf(isSortable)(
    'a window follows changes, and returns after an offline reload',
    slow,
    story(true, async w => {
      const { server, client, watch, add, change } = await tracker(w, kind)
      const first = await client()
      const rows = await watch(first.store, topBugs)
      expect(summary(rows)).toBe('b a of 2')
      await add(server, { e: bug('Fig', 2), f: bug('date', 2), g: { ...bug('Apple', 2), parent: 'x' } })
      expect(summary(rows)).toBe('f b of 4')
      await change(server, map => map.delete('f'))
      expect(summary(rows)).toBe('b e of 3')
      first.line.cut()
      await w.close(first.store)
      const { store } = await client({ onDemand: ['issues'], disk: first.disk }, first.line)
      expect(summary(await watch(store, topBugs))).toBe('b e of 3')
    }),
  )

  test.runIf(isSortable && !kind.startsWith('strong'))(
    'offline, a window shows pending changes and no gap, also after a reload',
    slow,
    story(true, async w => {
      const { server, client, watch, add, change } = await tracker(w, kind)
      await add(server, { e: bug('Fig', 2) })
      const first = await client()
      const before = await watch(first.store, topBugs)
      first.line.cut()
      await change(first.store, map => map.delete('e'))
      await add(first.store, { past: bug('Grape', 2), other: { ...bug('Apple', 3), labels: [] } })
      expect(summary(before)).toBe('b of 3')
      await add(first.store, { mine: bug('DATE', 2) })
      await w.close(first.store)
      const { store, line } = await client({ onDemand: ['issues'], disk: first.disk }, first.line)
      const after = await watch(store, topBugs)
      expect(summary(after)).toBe('mine b of 4')
      line.heal()
      await w.pass(10_000)
      expect(summary(await watch(store, { ...topBugs, limit: 5 }))).toBe('mine b past a of 4')
    }),
  )
})

test(
  'a row of an mvMap matches if one of its values meets all conditions',
  slow,
  story(true, async w => {
    const { server, client, watch, add } = await tracker(w, 'eventual mvMap')
    const { store, line } = await client()
    await w.pass(1000)
    line.cut()
    await add(store, { both: { ...bug('tea', 1), labels: ['own'] } })
    await add(server, { both: bug('milk', 1) })
    line.heal()
    await w.pass(10_000)
    const found = []
    for (const labels of [{ $has: 'own' }, { $not: { $has: 'own' } }])
      for (const $search of ['tea', 'milk'])
        found.push(summary(await watch(store, { where: { labels, title: { $search } } })))
    expect(found).toEqual(['both', '', '', 'both'])
  }),
)

test(
  'equal filters share a handle, an invalid one throws, and ignoreCase also sorts keys',
  slow,
  story(true, async w => {
    const { server, client, watch, add } = await tracker(w, 'eventual plain rows')
    await add(server, { B2: bug('', 0) })
    const { store } = await client()
    const has = ($has: string | string[]) => store.issues.rows({ where: { labels: { $has } } })
    expect(has('bug')).toBe(has(['bug']))
    expect(() => has(undefined as never)).toThrow(errorNaming('argument', 'issues.rows', 'where.labels.$has'))
    expect(summary(await watch(store, { ignoreCase: true, limit: 3 }))).toBe('a b B2 of 5')
  }),
)

describe.each(['eventual plain rows', 'strong plain rows'] as const)('readRows on %s', kind => {
  test.each<[object, string]>([
    [{ where: { labels: { $has: 'bug' } } }, 'values and ranges'],
    [{ where: { title: { $search: '' } } }, 'values and ranges'],
    [{ where: { parent: { $isNull: true } } }, 'values and ranges'],
    [[{}, { where: { at: { team: { $gt: '', $not: 'ops' } } } }], 'values and ranges'],
    [{ ignoreCase: true }, 'ignoreCase'],
  ])(
    'hides all rows if it returns %j, and reports why',
    slow,
    story(true, async (w, filter: object, fact: string) => {
      const schema = { issues: maps[kind][0] } as typeof plain
      const rules = rulesOf(schema, { issues: { readRows: () => filter } })
      const server = await w.serve(schema, { rules, authorize: () => ({ user: 'ann', strong: true }) })
      server.issues.change(map => void Object.entries(issues).map(row => map.set(...row)))
      await w.pass(1000)
      const client = await w.open(schema, { onDemand: ['issues'], peers: [w.at.line()] })
      const [all, rows] = [server.issues.rows({ limit: 0 }), client.issues.rows({ limit: 5 })]
      for (const each of [all, rows]) each.subscribe(() => {})
      await w.pass(1000)
      expect([summary(all), summary(rows)]).toEqual([' of 5', ' of 0'])
      expect(w.errors.splice(0)).toEqual([errorNaming('argument', 'readRows', fact)])
    }),
  )
})
