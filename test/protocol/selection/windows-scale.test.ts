// The cost of windows in large rooms, counted in bytes and tested rows. `npm run bench -- windows.bench` measures time.
// @module-tag long

import { eventual, lwwMap } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import * as cache from '../../../src/protocol/partial-sync/cache'
import * as turns from '../../../src/protocol/partial-sync/turns'
import * as filters from '../../../src/protocol/selection/filter'
import * as indexes from '../../../src/protocol/selection/row-index'
import { memoryBudget } from '../../../src/rooms/memory-budget'
import { contextBehind } from '../../../src/runtime/context'
import { slow } from '../../support/depth'
import { inVirtualTime } from '../../support/virtual-time'
import { slowWorld } from '../../system/slow-lines/rows-support'
import { type Story, story } from '../outbox/stories'
import { bytesOf, contains } from '../partial-sync/stories'

const schema = {
  teams: eventual(lwwMap<string[]>()),
  issues: eventual(lwwMap<{ team: string; created: number; title: string }>()),
  comments: eventual(lwwMap<{ bytes: Uint8Array }>()),
}
const rules = rulesOf<typeof schema, string>(schema, {
  issues: { readRows: ({ user, value }) => ({ where: { team: value.teams.get(user) ?? [] } }) },
  comments: { parent: { map: 'issues' } },
})
const serving = { rules, authorize: (_: unknown, { name }: { name: string }) => ({ user: name, write: true }) }
const newest = { sortBy: 'created', descending: true, limit: 50 } as const

/** Each user reads half of the issues, and 100 of their own. */
async function checkCosts(w: Story, count: number) {
  const server = await w.serve(schema, { ...serving, disk: undefined as never })
  server.transaction('eventual', ({ issues, teams }) => {
    for (const user of ['0', '1', '2']) teams.set(`u${user}`, ['all', user])
    for (let created = 0; created < count; created++) {
      const team = created % 2 ? 'all' : `${Math.floor(created / 200)}`
      issues.set(`i${created}`, { team, created, title: `The title of issue ${created}` })
    }
  })
  const context = contextBehind(server)!
  const budget = memoryBudget({ bytesMax: Infinity, clock: context.clock, keptBytes: () => 0, closeUnused() {} })
  budget.follow(context, () => {})
  const bytesBefore = budget.used()
  async function join(replica: string) {
    const line = w.at.line()
    const frames: Uint8Array[] = []
    line.onFrame = frame => frames.push(frame)
    const rows = (await w.open(schema, { replica, onDemand: ['issues', 'comments'], peers: [line] })).issues.rows(
      newest,
    )
    rows.subscribe(() => {})
    await w.until(() => rows.value.isComplete)
    expect([rows.value.keys[49], rows.value.total]).toEqual([`i${count - 99}`, count / 2 + 100])
    expect(bytesOf(frames)).toBeLessThan(8000)
    return rows
  }
  onTestFinished(() => void vi.restoreAllMocks())
  const slices = vi.spyOn(indexes, 'advanceIndex')
  const first = await join('u0')
  expect(slices.mock.results.map(({ value }) => value).filter(Boolean)).toEqual(Array(count / 1000).fill(1000))
  expect(budget.used() - bytesBefore).toBeGreaterThan(100 * count)

  const tests = vi.spyOn(filters, 'matches')
  for (const step of [
    () => join('u1'),
    () => server.issues.change(issues => issues.set('i1', { team: 'all', created: 0, title: '' })),
    () => join('u2'),
    () => server.teams.change(teams => teams.set('u0', ['all', '0', '3'])),
  ]) {
    tests.mockClear()
    await step()
    await w.pass(1000)
    expect(tests.mock.calls.length).toBeLessThan(1200)
  }
  expect(first.value.total).toBe(count / 2 + 200)
}

test(
  'an index is built in slices, counts as memory, and spares later clients the scan',
  slow,
  story(true, w => checkCosts(w, 6000)),
)

test(
  'the newest 50 of 100,000 rows cost no more',
  { ...slow, timeout: 120_000 },
  story(true, w => checkCosts(w, 100_000)),
)

test(
  'a new combination of large teams is not counted again',
  story(true, async w => {
    const server = await w.serve(schema, serving)
    const users = ['ab', 'cd', 'bc']
    server.transaction('eventual', ({ issues, teams }) => {
      for (const user of users) teams.set(user, [...user])
      for (let at = 0; at < 4400; at++) issues.set(`${at}`, { team: 'abcd'[at % 4]!, created: at, title: '' })
    })
    const tests = vi.spyOn(filters, 'matches')
    onTestFinished(() => tests.mockRestore())
    const results = []
    for (const replica of users) {
      tests.mockClear()
      const { issues } = await w.open(schema, { replica, onDemand: ['issues', 'comments'], peers: [w.at.line()] })
      const rows = issues.rows({ ...newest, limit: 3 })
      rows.subscribe(() => {})
      await w.until(() => rows.value.isComplete)
      results.push(`${rows.value.keys} of ${rows.value.total}`)
    }
    expect(results).toEqual(['4397,4396,4393 of 2200', '4399,4398,4395 of 2200', '4398,4397,4394 of 2200'])
    expect(tests.mock.calls.length).toBeLessThan(50)
  }),
)

test(
  'a new membership builds no index at once for a client that holds few rows',
  slow,
  story(true, async w => {
    const server = await w.serve(schema, serving)
    server.issues.change(issues => {
      for (let created = 0; created < 2000; created++) issues.set(`i${created}`, { team: 'all', created, title: '' })
    })
    const { issues } = await w.open(schema, { replica: 'ann', onDemand: ['issues', 'comments'], peers: [w.at.line()] })
    issues.rows({ keys: ['i7'] }).subscribe(() => {})
    await w.pass(1000)
    const slices = vi.spyOn(indexes, 'advanceIndex')
    onTestFinished(() => slices.mockRestore())
    server.teams.change(teams => teams.set('ann', ['all']))
    await w.pass(1000)
    expect([issues.value.size, slices.mock.results.map(({ value }) => value)]).toEqual([1, [1000, 1000]])
  }),
)

test.each([
  ['joins', 'ab', 'abc', 100],
  ['leaves', 'abc', 'ab', 0],
  ['changes', 'ab', 'ac', 100],
])(
  'a client that %s a team while it is away receives only the rows that it lacks',
  slow,
  story(true, async (w, _: string, before: string, after: string, added: number) => {
    const server = await w.serve(schema, serving)
    server.transaction('eventual', ({ issues, teams }) => {
      teams.set('ann', [...before])
      for (let at = 0; at < 500; at++) issues.set(`${at}`, { team: 'aaabc'[at % 5]!, created: at, title: '' })
    })
    const options = { replica: 'ann', disk: w.disk(), peers: [w.at.line()] }
    const first = await w.open(schema, options)
    await w.pass(1000)
    await w.close(first)
    server.teams.change(teams => teams.set('ann', [...after]))
    server.issues.change(issues => issues.set('0', { team: 'a', created: 0, title: 'edited' }))
    const patches = vi.spyOn(cache, 'applyPatch')
    onTestFinished(() => patches.mockRestore())
    const { issues } = await w.open(schema, options)
    await w.pass(1000)
    const maps = patches.mock.calls.flatMap(([, { portions }]) => portions.flatMap(({ state }) => state))
    expect(maps.reduce((sum, { size }) => sum + size, 0)).toBe(added + 1)
    const readable = [...server.issues.value].filter(([, { team }]) => after.includes(team))
    expect(Object.fromEntries(issues.value)).toEqual(Object.fromEntries(readable))
  }),
)

test(
  'a row that was kept for a rejected change stays if its membership has returned',
  slow,
  story(true, async w => {
    const server = await w.serve(schema, { ...serving, canApply: () => false })
    server.teams.change(teams => teams.set('ann', ['a']))
    server.issues.change(issues => issues.set('1', { team: 'a', created: 1, title: 'old' }))
    const line = Object.assign(w.at.line(), { latencyMs: 400 })
    const { issues, teams } = await w.open(schema, { replica: 'ann', peers: [line], onRejected() {} })
    await w.pass(10_000)
    server.teams.change(edit => edit.delete('ann'))
    await w.pass(300)
    issues.change(edit => edit.set('1', { team: 'a', created: 1, title: 'new' }))
    await w.pass(300)
    expect(teams.value.size).toBe(0)
    line.cut()
    server.teams.change(edit => edit.set('ann', ['a']))
    line.heal()
    await w.pass(20_000)
    expect(issues.value.get('1')?.title).toBe('old')
  }),
)

test(
  'a client whose first rows wait for an index sees whole transactions',
  slow,
  story(true, async w => {
    const server = await w.serve(schema, serving)
    const add = (from: number, to: number) =>
      server.transaction('eventual', ({ issues, teams }) => {
        teams.set('ann', ['a', `${to}`])
        for (let at = from; at < to; at++) issues.set(`${at}`, { team: 'a', created: at, title: '' })
      })
    add(0, 1100)
    const work = vi.spyOn(turns, 'scheduleWork').mockReturnValue()
    onTestFinished(() => work.mockRestore())
    const line = Object.assign(w.at.line(), { capacity: { up: 20_000, down: 20_000, hiddenBytes: 0 } })
    const { issues, teams } = await w.open(schema, { replica: 'ann', peers: [line] })
    const seen = new Set<string>()
    teams.subscribe(() => seen.add(`${teams.value.get('ann')?.[1]} ${issues.value.size}`))
    await w.pass(1000)
    work.mockRestore()
    add(1100, 1101)
    await w.pass(20_000)
    expect([...seen]).toEqual(['1100 1100', '1101 1101'])
  }),
)

test(
  'a load that continues after a lost membership has no hidden row, child or cut',
  slow,
  inVirtualTime(async time => {
    const w = await slowWorld(time, schema, serving)
    w.server.transaction('eventual', ({ issues, teams, comments }) => {
      teams.set('ann', ['public', 'private'])
      for (let created = 0; created < 400; created++) {
        const team = created % 2 ? 'public' : 'private'
        issues.set(`i${created}`, { team, created, title: `${1000 + created} ${team}` })
        comments.set(`i${created}`, { bytes: Uint8Array.from([...w.noise(1000), ...Buffer.from(` ${team}`)]) })
      }
    })
    const { store, line } = await w.client('ann', 10_000, { onDemand: ['issues'] })
    const rows = store.issues.rows({ sortBy: 'title', limit: 3 })
    rows.subscribe(() => {})
    await time.pass(20_000)
    line.cut()
    const frames: Uint8Array[] = []
    line.onFrame = frame => frames.push(frame.slice())
    w.server.teams.change(teams => teams.set('ann', ['public']))
    await time.pass(30_000)
    expect([' public', ' private'].map(word => contains(frames, word))).toEqual([true, false])
    expect(bytesOf(frames)).toBeLessThan(170_000)
    expect([rows.value.keys, rows.value.total, store.comments.value.size]).toEqual([['i1', 'i3', 'i5'], 200, 200])
    await w.end()
  }),
)
