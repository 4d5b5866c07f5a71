// Filters with operators, several sort properties or `ignoreCase`, beside real stores of release 0.3.
// @module-tag slow

import type { ListQuery, RowsHandle, RowWindow, Store } from 'meldkit/store'
import { beforeAll, describe, expect, test } from 'vitest'
import { type Story, story } from '../protocol/outbox/stories'
import { current, lastRelease, type Release } from '../support/last-release'
import { errorNaming } from '../support/naming'
import type { OpenOptions } from '../support/world/world'

type Issue = { title: string; priority: number; labels: string[] | string; parent?: string | null }

let released: Release
beforeAll(async () => {
  released = await lastRelease()
})

const issues: Readonly<Record<string, Issue>> = {
  a: { title: 'Zebra', priority: 1, labels: ['bug'] },
  b: { title: 'apple', priority: 1, labels: ['bug', 'ui'], parent: null },
  c: { title: 'Mango', priority: 2, labels: 'bug', parent: 'a' },
  d: { title: 'kiwi', priority: 0, labels: [] },
}
const bug = (title: string): Issue => ({ title, priority: 1, labels: ['bug'] })

const withOperator: ListQuery<Issue> = { where: { labels: { $has: 'bug' } }, limit: 5 }
const withTwoPaths: ListQuery<Issue> = { sortBy: ['priority', 'title'], limit: 2 }
const newFilters = [withOperator, withTwoPaths, { sortBy: 'title', ignoreCase: true, limit: 1 }] as const
const newResults = ['a b of 2', 'd a of 4', 'b of 4']
const oldFilter = { sortBy: 'priority', descending: true, limit: 1 } as const

const summary = ({ value }: RowsHandle<RowWindow<unknown>>) => `${value.keys.join(' ')} of ${value.total}`

describe.each(['eventual', 'causal', 'strong'] as const)('on a map that is %s', guarantee => {
  const isStrong = guarantee === 'strong'
  const schemaOf = (release: Release) => ({ issues: release[guarantee as 'eventual'](release.lwwMap<Issue>()) })
  type Tracker = Store<ReturnType<typeof schemaOf>>

  async function tracker(w: Story, release: Release) {
    const options = { disk: w.disk(), authorize: () => ({ write: true, strong: true }) }
    const serve = (release: Release) => w.serve(schemaOf(release), { ...options, release })
    const client = (release: Release, more: OpenOptions) =>
      w.open(schemaOf(release), { release, onDemand: ['issues'], ...more })
    async function set(store: Tracker, rows: typeof issues) {
      await w.wait(Promise.resolve(store.issues.change(map => void Object.entries(rows).map(row => map.set(...row)))))
      await w.pass(2000)
    }
    async function watch(store: Tracker, ...filters: readonly ListQuery<Issue>[]) {
      const all = filters.map(filter => store.issues.rows(filter))
      for (const rows of all) rows.subscribe(() => {})
      await w.pass(2000)
      return all
    }
    const server = await serve(release)
    await set(server, issues)
    return { server, serve, client, set, watch }
  }

  test(
    'a server of 0.3 fails only the new filters, which load after its upgrade',
    story(true, async w => {
      const { server, serve, client, set, watch } = await tracker(w, released)
      const store = await client(current, { disk: w.disk(), peers: [w.at.line()] })
      const all = await watch(store, ...newFilters, oldFilter)
      const [added, old] = [all.slice(0, -1), all.at(-1)!]
      for (const { value } of added) expect(value).toMatchObject({ isComplete: false, reason: expect.any(String) })
      expect(w.errors.splice(0)).toEqual(isStrong ? [] : added.map(() => errorNaming('argument', 'issues', 'Update')))
      expect(summary(old)).toBe('c of 4')
      await set(store, { d: { ...issues.d!, priority: 3 } })
      expect(summary(old)).toBe('d of 4')
      await set(server, issues)
      await w.close(server)
      await serve(current)
      await w.pass(60_000)
      expect(all.map(summary)).toEqual([...newResults, 'c of 4'])
      expect(all.filter(({ value }) => value.reason !== undefined)).toEqual([])
    }),
  )

  test(
    'after a rollback of the server, a client with new filters keeps syncing',
    story(true, async w => {
      const { server, serve, client, set, watch } = await tracker(w, current)
      const store = await client(current, { disk: w.disk(), peers: [w.at.line()] })
      const [old] = await watch(store, oldFilter, ...newFilters)
      await w.close(server)
      const older = await serve(released)
      await w.pass(60_000)
      await set(older, { e: { ...bug('fig'), priority: 3 } })
      expect(summary(old!)).toBe('e of 5')
      expect(store.issues.rows(withOperator).value.reason).toEqual(expect.any(String))
      expect(w.errors.splice(0)).toEqual(isStrong ? [] : newFilters.map(() => errorNaming('argument', 'Update')))
    }),
  )

  test.each(['old', 'new'])(
    'a tab of 0.3 syncs beside a tab with new filters, if the %s one holds the storage',
    story(true, async (w, holder: string) => {
      const { server, client, set, watch } = await tracker(w, current)
      const [disk, channel, lines] = [w.disk(), w.channel(), [w.at.line(), w.at.line()]]
      const tab = (name: string, at: number) =>
        client(name === 'old' ? released : current, { name, disk, peers: [channel, lines[at]!] })
      const tabs = [await tab(holder, 0), await tab(holder === 'old' ? 'new' : 'old', 1)]
      const [older, newer] = (holder === 'old' ? tabs : tabs.reverse()) as [Tracker, Tracker]
      const [[old], added] = [await watch(older, { limit: 9 }), await watch(newer, ...newFilters)]
      expect(added.map(summary)).toEqual(newResults)
      await set(older, { e: bug('fig') })
      await set(newer, { f: bug('grape') })
      await set(server, { g: bug('lime') })
      expect([summary(old!), summary(added[0]!)]).toEqual(['a b c d e f g of 7', 'a b e f g of 5'])
      if (isStrong) return
      // They meet again without a server.
      for (const line of lines) line.cut()
      channel.cut('new')
      await set(newer, { h: bug('pear') })
      channel.heal('new')
      await w.pass(10_000)
      expect(summary(old!)).toBe('a b c d e f g h of 8')
      for (const line of lines) line.heal()
      await w.pass(30_000)
      expect([server.issues.value.has('h'), summary(added[0]!)]).toEqual([true, 'a b e f g of 6'])
    }),
  )

  test(
    'a storage with new filters opens in 0.3 with its rows, and in this release again',
    story(true, async w => {
      const { server, client, set, watch } = await tracker(w, current)
      const line = w.at.line()
      const device = { disk: w.disk(), peers: [line] }
      const first = await client(current, device)
      await watch(first, ...newFilters, { keys: ['c'] }, oldFilter)
      line.cut()
      if (!isStrong) await set(first, { mine: { ...bug('melon'), labels: [] } })
      await w.close(first)

      const older = await client(released, device)
      const [plain, old] = await watch(older, { keys: ['c'] }, oldFilter)
      expect([plain!.value.value.get('c'), older.status().damaged]).toEqual([issues.c, []])
      if (!isStrong) expect([...older.issues.value.keys()].sort()).toEqual(['a', 'b', 'c', 'd', 'mine'])
      line.heal()
      await w.pass(30_000)
      expect(summary(old!)).toBe(isStrong ? 'c of 4' : 'c of 5')
      await w.close(older)

      await set(server, { e: bug('fig') })
      expect((await watch(await client(current, device), withOperator)).map(summary)).toEqual(['a b e of 3'])
    }),
  )

  test(
    'the filters that 0.3 has saved are complete offline, and select the same rows',
    story(true, async w => {
      const { client, watch } = await tracker(w, released)
      const line = w.at.line()
      const device = { disk: w.disk(), peers: [line] }
      const filters: ListQuery<Issue>[] = [
        { where: { labels: 'bug' }, limit: 5 },
        { where: { parent: null }, limit: 5 },
        { where: { priority: { $gte: 1 } }, sortBy: 'title', limit: 2 },
      ]
      const expected = ['c of 1', 'b of 1', 'c a of 3']
      const older = await client(released, device)
      expect((await watch(older, ...filters)).map(summary)).toEqual(expected)
      line.cut()
      await w.close(older)
      expect((await watch(await client(current, device), ...filters)).map(summary)).toEqual(expected)
    }),
  )
})
