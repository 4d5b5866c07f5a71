// Kept windows of a large strong map are not counted on a new connection, and their hidden rows still leave.

import { lwwMap, strong } from 'meldkit'
import { snapshotOf } from 'meldkit/inspect'
import { rulesOf, type Store } from 'meldkit/store'
import { afterEach, expect, test, vi } from 'vitest'
import * as paused from '../../../../src/guarantees/strong/handles/paused-windows'
import * as updates from '../../../../src/guarantees/strong/selections/updates'
import { browserIn } from '../../../protocol/outbox/tabs/browser'
import { byDepth, slow } from '../../../support/depth'
import { inWorld, type World } from '../../../support/world/world'
import { summary } from './tracker'

afterEach(() => void vi.restoreAllMocks())

type Issue = { team: string; created: number; title: string }

const schema = {
  issues: strong(lwwMap<Issue>(), { group: 'tracker' }),
  notes: strong(lwwMap<string>(), { group: 'tracker' }),
}
type Tab = Store<typeof schema>

const readRows = () => ({ where: { team: 'ENG' } })
const size = 1500
/** Each screen has the issues below its bound. Together they count more than 4,000 rows. */
const bounds = [1500, 1490, 1480, 1470]

const screen = ({ issues }: Tab, bound: number, limit = 2) =>
  issues.rows({ where: { created: { $lt: bound } }, sortBy: 'created', descending: true, limit })

/** @param hasChildren Then the issues are read together with their notes. */
async function tracker(world: World, hasChildren = false) {
  const rules = rulesOf(schema, { issues: { readRows }, ...(hasChildren && { notes: { parent: { map: 'issues' } } }) })
  const browser = await browserIn(world, schema, { rules })
  const visible = new Set(Array.from({ length: size }, (_, i) => i))
  const issue = (created: number, team = 'ENG') => ({ team, created, title: `<${created}>` })
  await world.wait(browser.room.issues.change(edit => visible.forEach(i => void edit.set(`i${i}`, issue(i)))))
  const selects = vi.spyOn(updates, 'updateOf')
  const tab = () => browser.tab({ onDemand: ['issues', 'notes'], keepRows: '7d' })
  async function visit(store: Tab, bound: number, limit?: number): Promise<string> {
    const stop = screen(store, bound, limit).subscribe(() => {})
    await world.pass(500)
    const shown = summary(screen(store, bound, limit).value)
    stop()
    return shown
  }
  const first = await tab()
  for (const bound of bounds) await visit(first, bound)
  return {
    ...browser,
    first,
    tab,
    visit,
    visible,
    async reload(store: Tab): Promise<Tab> {
      await world.close(store)
      return tab()
    },
    async set(created: number, how: 'ENG' | 'SEC' | 'deleted'): Promise<void> {
      const key = `i${created}`
      visible[how === 'ENG' ? 'add' : 'delete'](created)
      await world.wait(
        browser.room.issues.change(edit => (how === 'deleted' ? edit.delete(key) : edit.set(key, issue(created, how)))),
      )
      await world.pass(500)
    },
    /** Returns the number of windows with rows that the server has counted since the last call. */
    counted: () => selects.mock.calls.splice(0).filter(([, , , { name }]) => /limit [1-9]/.test(name)).length,
    saved: () => [...new Set(browser.diskText().match(/(?<=<)\d+(?=>)/g))].map(Number).sort((a, b) => a - b),
  }
}

test.each([false, true])('a reload counts only the window that is shown (child rows: %s)', hasChildren =>
  inWorld({}, async world => {
    const { first, reload, visit, set, counted, line } = await tracker(world, hasChildren)
    counted()
    const store = await reload(first)
    await set(1499.5, 'ENG')
    await world.pass(60_000)
    expect(counted()).toBe(0)
    expect([await visit(store, 1490), counted()]).toEqual(['current: i1489 i1488 of 1490', 1])
    line.cut()
    expect(await visit(await reload(store), 1500)).toBe('stale: i1499 i1498 of 1500')
  }),
)

test('the inspector does not report a paused window as a running read', slow, () =>
  inWorld({}, async world => {
    const { first, reload } = await tracker(world)
    expect(snapshotOf(await reload(first)).fields[0]).toMatchObject({ name: 'issues', freshness: 'current' })
  }),
)

test('a running window stays current until its connection ends, and is not counted on the next one', slow, () =>
  inWorld({}, async world => {
    const { first, visit, set, counted, line } = await tracker(world)
    await set(1499.5, 'ENG')
    expect(summary(screen(first, 1500).value)).toBe('current: i1499.5 i1499 of 1501')
    counted()
    line.cut()
    await set(1499.7, 'ENG')
    line.heal()
    await world.pass(60_000)
    expect([summary(screen(first, 1500).value), counted()]).toEqual(['stale: i1499.5 i1499 of 1501', 0])
    expect(await visit(first, 1500)).toBe('current: i1499.7 i1499.5 of 1502')
  }),
)

test.each([
  ['SEC', 'before'],
  ['SEC', 'after'],
  ['deleted', 'after'],
] as const)('a row that becomes %s %s a reload leaves the disk, and only its window is counted', slow, (how, when) =>
  inWorld({}, async world => {
    const { first, tab, set, counted, saved } = await tracker(world)
    await world.close(first)
    counted()
    if (when === 'before') await set(1488, how)
    await tab()
    if (when === 'after') await set(1488, how)
    await world.pass(500)
    expect([saved(), counted()]).toEqual([[1468, 1469, 1478, 1479, 1487, 1489, 1498, 1499], 1])
  }),
)

test('a paused window stands in for shorter ones, except for one with newer rows', slow, () =>
  inWorld({}, async world => {
    const { first, reload, visit, set, counted, line } = await tracker(world)
    for (const limit of [3, 4]) await visit(first, 1500, limit)
    counted()
    const store = await reload(first)
    expect([summary(screen(store, 1500, 3).value), counted()]).toEqual(['stale: i1499 i1498 i1497 of 1500', 0])
    await set(1499.5, 'ENG')
    await visit(store, 1500, 2)
    await world.pass(60_000)
    line.cut()
    expect(await visit(await reload(store), 1500, 2)).toBe('stale: i1499.5 i1499 of 1501')
  }),
)

/** Tabs come and go, the line breaks, and rows are hidden. Returns the first wrong result. */
async function faultOf(world: World, seed: number): Promise<string | undefined> {
  const { first, tab, visit, set, visible, saved, line } = await tracker(world, seed % 2 === 0)
  let state = seed
  const pick = <T>(among: readonly T[]): T => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    return among[(state >>> 16) % among.length] as T
  }
  const tabs = [first]
  const actions = [
    () => visit(pick(tabs), pick(bounds), pick([0, 2, 4])),
    () => set(pick(bounds) - pick([0.5, 1, 2, 3]), pick(['ENG', 'SEC', 'deleted'] as const)),
    async () => tabs.length < 3 && tabs.push(await tab()),
    async () => {
      await world.close(tabs.splice(tabs.indexOf(pick(tabs)), 1)[0] as Tab)
      if (tabs.length === 0) tabs.push(await tab())
    },
    () => line[pick(['cut', 'heal'] as const)](),
  ]
  for (let round = 0; round < 4; round++) {
    for (let step = 0; step < 10; step++) await pick(actions)()
    line.heal()
    await world.pass(90_000)
    const hidden = saved().filter(created => !visible.has(created))
    if (hidden.length > 0) return `round ${round}: the disk has ${hidden}`
    const bound = pick(bounds)
    const rows = [...visible].filter(created => created < bound).sort((a, b) => b - a)
    const shown = await visit(pick(tabs), bound)
    if (shown !== `current: i${rows[0]} i${rows[1]} of ${rows.length}`) return `round ${round}: ${shown}`
  }
  return undefined
}

const seeds = Array.from({ length: byDepth(6, 20, 100) }, (_, at) => at + 1)

test.each(seeds)('no hidden row stays, and a shown window is right (seed %i)', slow, seed =>
  inWorld({}, async world => expect(await faultOf(world, seed)).toBeUndefined()),
)

test('that search finds a pause that ignores its check', slow, async () => {
  vi.spyOn(paused, 'mustResume').mockReturnValue(false)
  const faults: (string | undefined)[] = []
  for (const seed of seeds.slice(0, 3)) await inWorld({}, async world => void faults.push(await faultOf(world, seed)))
  expect(faults.join()).toContain('the disk has')
})
