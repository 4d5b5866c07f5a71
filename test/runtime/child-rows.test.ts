// Filters in which the handle of other rows stands for their keys.

import { eventual, lwwMap } from 'meldkit'
import { describe, expect, onTestFinished, test } from 'vitest'
import { rowsCode } from '../../src/guarantees/eventual/handle'
import { lazy } from '../../src/runtime/lazy'
import { slow } from '../support/depth'
import { inWorld, type World } from '../support/world/world'
import { filtersOn, type Guarantee, guarantees, newest, nothing, type Tracker, trackerIn } from './lists'

type List = { readonly value: { readonly value: ReadonlyMap<string, unknown>; readonly isComplete: boolean } }

const textsOf = (store: Tracker, list: object) => store.descriptions.rows({ keys: list as never })
const commentsOf = (store: Tracker, list: object, more = {}) =>
  store.comments.rows({ where: { issue: list as never }, ...more })
const summary = ({ value: { value, isComplete } }: List): string =>
  [...value.keys()].sort((a, b) => +a.slice(1) - +b.slice(1)).join(' ') + (isComplete ? '' : '…')
const counts = (store: Tracker) => ['descriptions', 'comments'].map(field => filtersOn(store, field).length)
const mergeMs = 31_000

/** Wraps the body of a test. Afterwards it checks that nothing was reported. */
const inTracker =
  (
    parents: Guarantee,
    children: Guarantee,
    body: (app: Awaited<ReturnType<typeof trackerIn>>, world: World) => Promise<void>,
  ) =>
  () =>
    inWorld({}, async world => {
      await body(await trackerIn(world, parents, children), world)
      expect([...world.errors, ...world.warnings]).toEqual([])
    })

describe.each([
  ...guarantees.map(each => [each, each] as const),
  ['eventual', 'strong'],
  ['strong', 'causal'],
] as const)('the children of a list that is %s, in a map that is %s,', (parents, children) => {
  const story = inTracker.bind(undefined, parents, children)

  test.each([true, false])('follow the list, and those that stay never leave (on demand: %s)', slow, isOnDemand =>
    story(async ({ tab, add, show, line }, world) => {
      const store = await tab(isOnDemand ? {} : { onDemand: [] })
      const list = newest(store)
      const [texts, comments] = [textsOf(store, list), commentsOf(store, list)]
      expect([texts === textsOf(store, newest(store)), texts === textsOf(store, newest(store, 4))]).toEqual([
        true,
        false,
      ])
      await show(texts, comments)
      expect([texts, comments].map(summary)).toEqual(['i7 i8 i9', 'c7 c8 c9'])
      const shown: string[] = []
      texts.subscribe(() => shown.push(summary(texts)))
      let received = ''
      line.onFrame = frame => {
        received += Buffer.from(frame).toString('latin1')
      }
      await add(10)
      expect([texts, comments].map(summary)).toEqual(['i8 i9 i10', 'c8 c9 c10'])
      expect(shown.filter(each => !each.includes('i8 i9') || each.includes('i7 i8 i9 i10'))).toEqual([])
      await world.pass(mergeMs)
      if (children !== 'strong') expect(received.match(/<text \d+>/g)).toEqual(['<text 10>'])
      if (isOnDemand) expect(counts(store)).toEqual([1, 1])
    })(),
  )

  test(
    'have their own conditions, order and children',
    slow,
    story(async ({ tab, add, show }) => {
      const store = await tab()
      const where = { on: { issue: newest(store) as never }, at: { $gte: 8 } }
      const latest = store.comments.rows({ where, sortBy: 'at', descending: true, limit: 2 })
      const third = commentsOf(store, textsOf(store, newest(store)))
      expect(latest.value).toMatchObject({ isComplete: false, total: undefined })
      await show(latest, third)
      expect(latest.value).toMatchObject({ keys: ['c9', 'c8'], total: 2, isComplete: true })
      await add(10)
      expect([latest.value.keys, latest.value.total, summary(third)]).toEqual([['c10', 'c9'], 3, 'c8 c9 c10'])
    }),
  )

  test(
    'leave one filter behind, which ends like any other',
    slow,
    story(async ({ tab, add, show }, world) => {
      const store = await tab()
      const list = newest(store, 40)
      const unsubscribe = await show(textsOf(store, list), commentsOf(store, list))
      let most = 0
      for (let i = 10; i < 35; i++) {
        await add(i)
        most = Math.max(most, ...counts(store))
      }
      expect(most).toBe(children === 'strong' ? 1 : 17)
      unsubscribe()
      await world.pass(1000)
      expect([...counts(store), textsOf(store, list).value.value.size]).toEqual([1, 1, 35])
      await world.pass(31_000)
      expect([...counts(store), filtersOn(store, 'issues').length]).toEqual([0, 0, 0])
    }),
  )

  test.each([0, 1])('are complete after an offline reload, and no tab keeps replaced filters (tab %i)', slow, at =>
    story(async ({ tab, add, show, line, disk }, world) => {
      const tabs = [await tab({ keepRows: '7d' }), await tab({ keepRows: '7d' })]
      const both = (store: Tracker) => [textsOf(store, newest(store)), commentsOf(store, newest(store))]
      await show(...both(tabs[at]!))
      for (let i = 10; i < 16; i++) await add(i)
      await world.pass(mergeMs)
      expect([...disk.records.keys()].filter(key => key.startsWith('filters/'))).toHaveLength(3)
      expect(counts(tabs[1 - at]!)).toEqual([0, 0])
      await add(16)
      await world.close(tabs[at]!)
      await world.pass(2000)
      await world.close(tabs[1 - at]!)
      line.cut()
      const handles = both(await tab({ keepRows: '7d' }))
      await show(...handles)
      expect(handles.map(summary)).toEqual(['i14 i15 i16', 'c14 c15 c16'])
    })(),
  )

  test(
    'do not end the kept children of another list',
    slow,
    story(async ({ tab, show }, world) => {
      const store = await tab({ keepRows: '7d' })
      ;(await show(textsOf(store, newest(store))))()
      await show(textsOf(store, store.issues.rows({ sortBy: 'created', limit: 3 })))
      await world.pass(mergeMs)
      expect([summary(textsOf(store, newest(store))), counts(store)[0]]).toEqual(['i7 i8 i9', 2])
    }),
  )
})

describe.each(['eventual', 'strong'] as const)('offline, children in a map that is %s', children => {
  test(
    'stay complete when a row leaves, have few filters, and end in time',
    slow,
    inTracker('eventual', children, async ({ tab, show, line }, world) => {
      const store = await tab()
      const comments = commentsOf(store, newest(store))
      const unsubscribe = await show(comments)
      line.cut()
      store.issues.change(issues => issues.delete('i9'))
      await world.pass(100)
      expect(summary(comments)).toBe('c7 c8')
      for (let i = 10; i < 50; i++) {
        store.issues.change(issues => issues.set(`i${i}`, { created: i, status: 'open' }))
        await world.pass(10)
        if (i === 10) expect(summary(comments)).toBe('c7 c8…')
        expect(counts(store)[1]).toBeLessThan(10)
      }
      unsubscribe()
      await world.pass(mergeMs + 31_000)
      expect(counts(store)).toEqual([0, 0])
    }),
  )
})

test(
  'strong children load while their list changes faster than the server answers',
  slow,
  inTracker('eventual', 'strong', async ({ tab, show, line }, world) => {
    const store = await tab()
    const list = newest(store, 100)
    await show(list)
    line.latencyMs = 100
    const texts = textsOf(store, list)
    texts.subscribe(nothing)
    for (let i = 10; i < 50; i++) {
      store.issues.change(issues => issues.set(`i${i}`, { created: i, status: 'open' }))
      await world.pass(30)
    }
    expect(texts.value.value.size).toBe(10)
  }),
)

test(
  'the list can be in another store',
  inTracker('eventual', 'eventual', async ({ tab }, world) => {
    const store = await tab({ onDemand: [] })
    const other = await world.open({ issues: eventual(lwwMap<number>()) })
    const shown: string[] = []
    const texts = textsOf(store, other.issues.rows({}))
    texts.subscribe(() => shown.push(summary(texts)))
    other.issues.change(issues => issues.set('i1', 1))
    await world.pass(1)
    expect(shown).toEqual(['i1'])
  }),
)

test(
  'handles that were made before the code for rows has loaded work as list and as children',
  inTracker('strong', 'eventual', async ({ tab, show, add }) => {
    const store = await tab({ onDemand: [] })
    const loaded = { ...rowsCode }
    onTestFinished(() => void Object.assign(rowsCode, loaded))
    Object.assign(
      rowsCode,
      lazy('rows', async () => loaded.get()),
    )
    const comments = commentsOf(store, textsOf(store, newest(store)))
    expect(summary(comments)).toBe('…')
    await show(comments)
    await add(10)
    expect(summary(comments)).toBe('c8 c9 c10')
  }),
)

test(
  'a misplaced handle throws',
  inTracker('eventual', 'eventual', async ({ tab }) => {
    const store = await tab()
    const list = newest(store)
    const cycle: Record<string, unknown> = {}
    Object.assign(cycle, { a: cycle, b: cycle, c: cycle })
    for (const [filter, message] of [
      [{ keys: store.issues }, 'keys must be a handle that rows() has returned'],
      [{ where: { issue: store } }, 'where.issue must be a handle that rows() has returned'],
      [{ keys: list.value }, 'keys must be strings'],
      [{ keys: list, where: { issue: list } }, 'one handle, got one in keys and where.issue'],
      [{ where: { issue: { $not: list } } }, 'a handle cannot be in where.issue.$not'],
      [{ where: { issue: ['i1', list] } }, 'a handle cannot be in where.issue.[]'],
      [{ where: list }, 'a handle cannot be in where.'],
      [{ prefix: list }, 'a handle cannot be in prefix'],
      [{ keys: list, limit: -1 }, 'limit must be'],
      [list, 'a filter has only keys'],
      [{ where: cycle }, 'at most 16 levels'],
    ] as const)
      expect(() => store.comments.rows(filter as never)).toThrow(message)
  }),
)
