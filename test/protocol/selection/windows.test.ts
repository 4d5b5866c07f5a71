// Windows between real stores: offline, in tabs, through edge servers, and with other releases and schemas.

import { causal, eventual, lwwMap, lwwRegister, mvMap, orMap, struct } from 'meldkit'
import { open, type RowWindow, rulesOf, type Store, type WindowQuery } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import * as earlierReleases from '../../../src/protocol/partial-sync/earlier-releases'
import { slow } from '../../support/depth'
import { errorNaming } from '../../support/naming'
import type { OpenOptions } from '../../support/world/world'
import { type Story, story } from '../outbox/stories'
import { bytesOf, contains } from '../partial-sync/stories'

type Issue = { created: number; team: string; title: string }

const task = { created: lwwRegister(0) }
const schema = { issues: eventual(lwwMap<Issue>()), tasks: causal(orMap(struct(task), { onConflict: 'keep' })) }
const rules = rulesOf(schema, { issues: { read: ({ row }) => row.team === 'ENG' } })
const issue = (created: number, team = 'ENG'): Issue => ({ created, team, title: `<${created}>` })
const newest = { sortBy: 'created', descending: true, limit: 3 } as const
const onDemand = ['issues', 'tasks']
const summary = ({ value }: { value: RowWindow<unknown> }) => `${value.keys.join(' ')} of ${value.total}`

/** Starts a server on which every second issue is hidden. */
async function tracker(w: Story, count = 20, options: OpenOptions = {}) {
  const server = await w.serve(schema, { rules, authorize: () => ({ user: 'ann', write: true }), ...options })
  server.issues.change(issues => {
    for (let i = 0; i < count; i++) issues.set(`i${i}`, issue(i, i % 2 ? 'SEC' : 'ENG'))
  })
  async function client(more: OpenOptions = {}, line = w.at.line()) {
    const frames: Uint8Array[] = []
    line.onFrame = frame => frames.push(frame.slice())
    const all = { replica: 'ann', onDemand, disk: w.disk(), peers: [line], ...more }
    return { store: await w.open(schema, all), line, frames, disk: all.disk }
  }
  async function watch(store: Store<typeof schema>, query: WindowQuery<Issue> = newest) {
    const rows = store.issues.rows(query)
    rows.subscribe(() => {})
    await w.pass(1000)
    return rows
  }
  async function set(store: Store<typeof schema>, key: string, row?: Issue) {
    store.issues.change(issues => (row ? issues.set(key, row) : issues.delete(key)))
    await w.pass(500)
  }
  return { server, client, watch, set }
}

test(
  'a window follows all changes, and a hidden one sends nothing',
  slow,
  story(true, async w => {
    const { server, client, watch, set } = await tracker(w)
    const { store, frames } = await client()
    const list = await watch(store)
    const before = list.value
    expect([summary(list), store.issues.value.size]).toEqual(['i18 i16 i14 of 10', 3])
    frames.length = 0
    await set(server, 'secret', issue(99, 'SEC'))
    await set(server, 'i2', issue(1))
    expect([frames.length, list.value === before]).toEqual([0, true])
    await set(server, 'i0')
    expect([list.value.total, list.value.keys === before.keys, list.value.value === before.value]).toEqual([
      9,
      true,
      true,
    ])
    await set(server, 'i16', issue(16, 'SEC'))
    await set(server, 'a', issue(14))
    expect([summary(list), store.issues.value.size]).toEqual(['i18 a i14 of 9', 3])
    expect(summary(await watch(store, { where: { created: { $lt: 7 } }, limit: 0 }))).toBe(' of 3')
  }),
)

test(
  'offline, a window shows pending changes and no gap, also after a reload',
  story(true, async w => {
    const { client, watch, set } = await tracker(w)
    const first = await client()
    await watch(first.store, { keys: ['i2'] })
    const before = await watch(first.store)
    first.line.cut()
    await set(first.store, 'i18')
    expect(summary(before)).toBe('i16 i14 of 9')
    await set(first.store, 'mine', issue(50))
    await w.close(first.store)
    const { store, line } = await client({ disk: first.disk }, first.line)
    const lists = []
    for (const limit of [2, 3, 5]) lists.push(await watch(store, { ...newest, limit }))
    expect(lists.map(summary)).toEqual(['mine i16 of 10', 'mine i16 i14 of 10', 'mine i16 i14 of undefined'])
    line.heal()
    await w.pass(10_000)
    expect(summary(lists[2]!)).toBe('mine i16 i14 i12 i10 of 10')
  }),
)

test(
  'raising the limit sends only the added rows, and leaves no shorter windows behind',
  slow,
  story(true, async w => {
    const { server, client, set } = await tracker(w, 600)
    const { store, frames } = await client()
    await w.pass(1000)
    let unsubscribe = () => {}
    for (let limit = 10; limit <= 200; limit += 10) {
      frames.length = 0
      unsubscribe()
      const rows = store.issues.rows({ ...newest, limit })
      unsubscribe = rows.subscribe(() => {})
      expect(rows.value.keys).toHaveLength(limit - 10)
      await w.pass(300)
      expect([rows.value.keys.length, rows.value.total]).toEqual([limit, 300])
      expect(bytesOf(frames)).toBeLessThan(700)
    }
    frames.length = 0
    await set(server, 'i0')
    expect(bytesOf(frames)).toBeLessThan(300)
  }),
)

test(
  'the subscriptions of one render get one patch',
  story(true, async w => {
    const { store, frames } = await (await tracker(w)).client()
    await w.pass(1000)
    frames.length = 0
    for (let created = 0; created < 20; created++) store.issues.rows({ where: { created } }).subscribe(() => {})
    await w.pass(300)
    expect([store.issues.value.size, frames.filter(frame => contains([frame], 'created')).length]).toEqual([10, 1])
  }),
)

test(
  'a deleted row that keeps its content is not in a window, and does not count',
  story(true, async w => {
    const { server, client } = await tracker(w)
    server.tasks.change(tasks => [1, 2, 3, 4, 5].map(at => tasks.at(`t${at}`).created.set(at)))
    server.tasks.change(tasks => tasks.delete('t5'))
    const { store } = await client()
    const list = store.tasks.rows({ ...newest, limit: 2 })
    list.subscribe(() => {})
    await w.pass(1000)
    store.tasks.change(tasks => tasks.delete('t4'))
    expect(summary(list)).toBe('t3 of 3')
    await w.pass(1000)
    expect(summary(list)).toBe('t3 t2 of 3')
  }),
)

test.each([
  ['passes on the total', {}, 'new i19 i18 of 21', 3],
  ['with rules loads all matches, and counts itself', { rules }, 'new i18 i16 of 11', 21],
])(
  'an edge that loads on demand %s',
  slow,
  story(true, async (w, _: string, options: object, expected: string, held: number) => {
    const { server, client, watch, set } = await tracker(w, 20, { authorize: () => ({ write: true, forward: true }) })
    const near = w.address()
    const authorize = () => ({ user: 'ann', write: true })
    const edge = await client({ replica: 'edge', authorize, peers: [near, w.at.line()], ...options })
    const list = await watch((await client({}, near.line())).store)
    await set(server, 'new', issue(50))
    expect([summary(list), edge.store.issues.value.size]).toEqual([expected, held])
  }),
)

test.each<[string, WindowQuery<Issue>[], WindowQuery<Issue>]>([
  ['Too many filters', Array.from({ length: 999 }, (_, at) => ({ prefix: `x${at}` })), { prefix: 'i2' }],
  ['can add up to 50,000', [{ prefix: 'x', limit: 49_997 }], { prefix: 'i2', limit: 1 }],
  ['can take 4 MiB', [{ keys: ['x'.repeat(3 << 20)] }], { keys: ['i2', 'y'.repeat(1 << 20)] }],
])(
  'a filter fails alone with "%s", and loads once it fits',
  slow,
  story(true, async (w, cause: string, earlier: WindowQuery<Issue>[], last: WindowQuery<Issue>) => {
    const { server, client, watch, set } = await tracker(w)
    const errors: unknown[] = []
    const { store } = await client({ onError: error => errors.push(error) })
    const list = await watch(store)
    const [unsubscribe] = earlier.map(query => store.issues.rows(query).subscribe(() => {}))
    const refused = await watch(store, last)
    await set(store, 'mine', issue(50))
    await w.pass(5000)
    expect([refused.value.isComplete, refused.value.reason]).toEqual([false, expect.stringContaining(cause)])
    expect(errors.map(String)).toEqual([expect.stringContaining(cause)])
    expect([summary(list), server.issues.value.has('mine')]).toEqual(['mine i18 i16 of 11', true])
    unsubscribe!()
    await w.pass(5000)
    expect([refused.value.isComplete, refused.value.reason, refused.value.value.size]).toEqual([true, undefined, 1])
  }),
)

test(
  'a filter that does not fit on an edge fails alone on its client',
  slow,
  story(true, async w => {
    const { client, watch } = await tracker(w, 20, { authorize: () => ({ write: true, forward: true }) })
    const near = w.address()
    await client({ replica: 'edge', authorize: () => ({ write: true }), peers: [near, w.at.line()] })
    const bob = await client({ replica: 'bob' }, near.line())
    await watch(bob.store, { prefix: 'x', limit: 49_990 })
    const { store } = await client({ onError() {} }, near.line())
    store.issues.rows({ limit: 30 }).subscribe(() => {})
    expect(summary(await watch(store))).toBe('i19 i18 i17 of 20')
    expect(store.issues.rows({ limit: 30 }).value.reason).toContain('50,000')
    await w.close(bob.store)
    await w.pass(1000)
    expect(store.issues.rows({ limit: 30 }).value.total).toBe(20)
  }),
)

test(
  'an earlier release gets only the conditions that it knows, and the client finishes',
  story(true, async w => {
    const spy = vi.spyOn(earlierReleases, 'knowsWindows').mockReturnValue(false)
    onTestFinished(() => spy.mockRestore())
    const { store, frames } = await (await tracker(w)).client()
    const list = store.issues.rows({ ...newest, prefix: 'i1', where: { team: 'ENG', created: { $lt: 18 } } })
    list.subscribe(() => {})
    await w.pass(1000)
    expect([summary(list), store.issues.value.size, contains(frames, '$lt')]).toEqual(['i16 i14 i12 of 4', 5, false])
  }),
)

test.each(['rows/eventual/position', 'windows/eventual/rows'])(
  'a saved window is incomplete if %s no longer fits, as after a rollback',
  story(true, async (w, record: string) => {
    const { server, client, watch, set } = await tracker(w)
    const { store, disk, line } = await client()
    await watch(store)
    const older = disk.records.get(record)!
    await set(server, 'new', issue(50))
    await w.close(store)
    line.cut()
    expect(contains([disk.records.get('rows/eventual/filters') ?? new Uint8Array()], 'created')).toBe(false)
    ;(disk.records as Map<string, Uint8Array>).set(record, older)
    expect(summary(await watch((await client({ disk }, line)).store))).toBe('new i18 i16 of undefined')
  }),
)

test(
  'a server that lacks a property sends all rows instead of wrong ones',
  story(true, async w => {
    await tracker(w)
    const newer = { ...schema, tasks: causal(orMap(struct({ ...task, rank: lwwRegister(0) }), { onConflict: 'keep' })) }
    const bob = await w.open(newer, { replica: 'bob', peers: [w.at.line()] })
    bob.tasks.change(tasks => [1, 2, 3, 4].map(at => tasks.at(`t${at}`).rank.set(-at)))
    const { tasks } = await w.open(newer, { replica: 'ann', onDemand, peers: [w.at.line()] })
    for (const list of [tasks.rows({ sortBy: 'rank', limit: 1 }), tasks.rows({ where: { rank: [-4] }, limit: 1 })]) {
      const unsubscribe = list.subscribe(() => {})
      await w.pass(40_000)
      expect([list.value.keys, list.value.isComplete]).toEqual([['t4'], true])
      unsubscribe()
    }
  }),
)

test(
  'an index finds conflicting values, and strings that a validator shows as dates',
  slow,
  story(true, async w => {
    const dated = z.object({ due: z.coerce.date() })
    const stored = { drafts: eventual(mvMap<{ n: number }>()), plans: eventual(lwwMap<{ due: string }>()) }
    const server = await w.serve({ ...stored, plans: eventual(lwwMap({ schema: dated })) })
    const bob = await w.open(stored, { replica: 'bob', peers: [w.at.line()] })
    server.drafts.change(drafts => drafts.set('0', { n: 7 }))
    bob.transaction('eventual', ({ drafts, plans }) => {
      for (let n = 0; n < 1100; n++) drafts.set(`${n}`, { n })
      for (let n = 0; n < 1100; n++) plans.set(`${n}`, { due: `${2000 + n}` })
    })
    await w.pass(2000)
    const { drafts, plans } = await w.open(stored, { onDemand: ['drafts', 'plans'], peers: [w.at.line()] })
    const lists = [drafts.rows({ where: { n: 7 }, limit: 9 }), plans.rows({ where: { due: '2007' }, limit: 9 })]
    for (const list of lists) list.subscribe(() => {})
    await w.pass(2000)
    expect(lists.map(summary)).toEqual(['0 7 of 2', '7 of 1'])
  }),
)

test('without onDemand, a window is computed locally, and an mvMap refuses sortBy', async () => {
  const store = await open({ ...schema, drafts: eventual(mvMap<Issue>()) })
  store.issues.change(issues => [1, 2, 3, 4].map(at => issues.set(`i${at}`, issue(at))))
  expect(summary(store.issues.rows(newest))).toBe('i4 i3 i2 of 4')
  expect(store.issues.rows({ where: { team: ['b', 'a'] } })).toBe(store.issues.rows({ where: { team: ['a', 'b'] } }))
  expect(() => store.drafts.rows(newest as never)).toThrow(errorNaming('argument', 'drafts.rows', 'sortBy', 'mvMap'))
  await store.close()
})
