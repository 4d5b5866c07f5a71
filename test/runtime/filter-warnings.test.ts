// The warnings about a filter that changes on each render, and about a value that is compared with a list.

import { addWinsSet, eventual, list, lwwMap, lwwRegister, orMap, struct } from 'meldkit'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { slow } from '../support/depth'
import { inWorld } from '../support/world/world'
import { guarantees, newest, nothing, trackerIn } from './lists'

interface Handle {
  readonly value: { readonly isComplete: boolean }
  subscribe(listener: () => void): () => void
}

/** Renders as React does: in a microtask after each change, and it subscribes to the handles of the last render. */
function component(handlesOf: () => readonly Handle[]) {
  const ends = new Map<Handle, () => void>()
  const state = { renders: 0, render }
  function render(): void {
    state.renders++
    const handles = handlesOf()
    for (const [handle, end] of ends) if (!handles.includes(handle) && ends.delete(handle)) end()
    for (const handle of handles) if (!ends.has(handle)) ends.set(handle, handle.subscribe(schedule))
  }
  let isDue = false
  function schedule(): void {
    if (isDue) return
    isDue = true
    void Promise.resolve().then(() => {
      isDue = false
      render()
    })
  }
  render()
  return state
}

function inProduction(): void {
  vi.stubEnv('NODE_ENV', 'production')
  onTestFinished(() => void vi.unstubAllEnvs())
}

describe.each(guarantees)('on a map that is %s', guarantee => {
  const depth = guarantee === 'eventual' ? {} : slow

  test.each(['development', 'production'])('a filter that changes on each render slows down in %s', depth, mode =>
    inWorld({}, async world => {
      const store = await (await trackerIn(world, guarantee)).tab()
      if (mode === 'production') inProduction()
      let now = 1000
      const columns = ['open', 'done']
      const page = component(() =>
        columns.map(status => store.issues.rows({ where: { status, created: { $lt: now++ } } })),
      )
      await world.pass(2000)
      const before = page.renders
      await world.pass(10_000)
      expect(page.renders - before).toBeLessThan(25)
      const warning = expect.stringMatching(/issues\.rows changes on each render, in where\.created\. .*Date\.now/)
      expect(world.warnings).toEqual(mode === 'production' ? [] : [warning])
    }),
  )

  test('typing, a slider, "load more", a cursor and a handle per row are no loop', slow, () =>
    inWorld({}, async world => {
      const { tab, add } = await trackerIn(world, guarantee)
      for (let i = 10; i < 25; i++) await add(i)
      const store = await tab()
      let bound = 100
      const slider = component(() => [store.issues.rows({ where: { created: { $lt: bound } } })])
      for (const pauseMs of [1, 16, 200])
        for (let step = 0; step < 15; step++) {
          bound++
          slider.render()
          await world.pass(pauseMs)
        }
      let limit = 1
      component(() => {
        while (limit < 25 && newest(store, limit).value.isComplete) limit++
        const { keys } = newest(store, limit).value
        return [newest(store, limit), ...keys.map(issue => store.comments.rows({ where: { issue } }))]
      })
      let after = -1
      const page = () => store.issues.rows({ where: { created: { $gt: after } }, sortBy: 'created', limit: 1 })
      component(() => {
        if (page().value.isComplete && after < 23) after++
        return [page()]
      })
      await world.pass(3000)
      expect([limit, after, world.warnings]).toEqual([25, 23, []])
    }),
  )

  test.each(['before', 'after'])(
    'an array that arrives %s a filter compares it with a value is reported once',
    slow,
    when =>
      inWorld({}, async world => {
        const { tab, add, show } = await trackerIn(world, guarantee)
        const store = await tab()
        await show(newest(store), store.issues.rows({ where: { labels: null } } as never))
        if (when === 'before') await add(10, { labels: ['bug'] })
        expect(world.warnings).toEqual([])
        const bugs = store.issues.rows({ where: { labels: 'bug' } } as never)
        await show(bugs, store.issues.rows({ where: { labels: 'docs' } } as never))
        expect(world.warnings).toHaveLength(Number(when === 'before'))
        await add(11, { labels: ['bug'] })
        expect([bugs.value.value.size, ...world.warnings]).toEqual([
          0,
          expect.stringMatching(/issues\.rows compares where\.labels .* labels: \{ \$has: "bug" \}/),
        ])
      }),
  )
})

test('an array is reported after many rows that lack it, and not after many with a value', () =>
  inWorld({}, async world => {
    const { issues } = await world.open({ issues: eventual(lwwMap<Record<string, string | string[] | null>>()) })
    issues.rows({ where: { labels: 'bug', status: 'open' } }).subscribe(nothing)
    for (let i = 0; i < 50; i++)
      issues.change(edit => edit.set(`i${i}`, { status: 'open', ...(i % 2 && { labels: null }) }))
    await world.pass(10)
    issues.change(edit => edit.set('last', { labels: ['bug'], status: ['open'] }))
    await world.pass(10)
    expect(world.warnings).toEqual([expect.stringContaining('compares where.labels')])
  }))

test.each(['development', 'production'])('a declared set or list needs no rows for its warning (%s)', mode =>
  inWorld({}, async world => {
    const row = struct({ title: lwwRegister(''), labels: addWinsSet(), plan: struct({ steps: list() }) })
    const { issues } = await world.open({ issues: eventual(orMap(row)) })
    if (mode === 'production') inProduction()
    for (const where of [{ title: 'a', labels: { $has: 'bug' } }, { labels: ['a', 'b'] }, { plan: { steps: 1 } }])
      issues.rows({ where } as never).subscribe(nothing)
    const fixes = world.warnings.map(text => text.split('write ')[1])
    expect(fixes).toEqual(mode === 'production' ? [] : ['labels: { $has: ["a","b"] }.', 'steps: { $has: 1 }.'])
  }),
)
