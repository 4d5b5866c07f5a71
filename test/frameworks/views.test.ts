// @vitest-environment dom
// A join of two fields in each framework.

import { eventual, join, lwwMap, pnCounter } from 'meldkit'
import { useView as useReactView } from 'meldkit/react'
import { open } from 'meldkit/store'
import { readableView } from 'meldkit/svelte'
import { useView } from 'meldkit/vue'
import { createElement } from 'react'
import { describe, expect, onTestFinished, test } from 'vitest'
import { effectScope, reactive, ref, watchSyncEffect } from 'vue'
import { slow } from '../support/depth'
import { doing, show } from './react/support'
import { bundle, counting } from './support'

async function openTeam() {
  const schema = { owners: eventual(lwwMap<string>()), names: eventual(lwwMap<string>()), likes: eventual(pnCounter()) }
  const team = await open(schema)
  onTestFinished(() => team.close())
  return team
}

type Team = Awaited<ReturnType<typeof openTeam>>
const named = join(
  (owner: string) => owner,
  (_, name: string | undefined) => name ?? 'unknown',
)
const namesOf = (owners: Team['owners']['value'], names: Team['names']['value']) => [...named(owners, names).values()]

/** Calls `render` with each result of the view, and returns a function that unmounts. */
type Mount = (team: Team, render: (names: string[]) => void) => Promise<() => unknown>

const solid =
  (name: string): Mount =>
  async (team, render) => {
    type Solid = typeof import('solid-js') & typeof import('meldkit/solid')
    const contents = `export * from 'solid-js'; export * from 'meldkit/solid'`
    const run = await bundle<Solid>(contents, 'browser', { 'solid-js': name })
    // Solid warns if it finds the mark of another copy.
    Reflect.deleteProperty(globalThis, 'Solid$$')
    const { createRoot, createEffect, createView } = run()
    return createRoot(dispose => {
      const names = createView([team.owners, team.names], namesOf)
      if (name === 'solid-js') createEffect(names, current => render(current))
      else (createEffect as unknown as (run: () => void) => void)(() => render(names()))
      return dispose
    })
  }

const mounts: Record<string, Mount> = {
  async React(team, render) {
    function Names() {
      render(useReactView([team.owners, team.names], namesOf))
      return null
    }
    return (await show(createElement(Names))).unmount
  },
  async Vue(team, render) {
    const scope = effectScope()
    scope.run(() => {
      const names = useView([team.owners, team.names], namesOf)
      watchSyncEffect(() => render(names.value))
    })
    return () => scope.stop()
  },
  Svelte: async (team, render) => readableView([team.owners, team.names], namesOf).subscribe(render),
  'Solid 1': solid('solid-js-1'),
  'Solid 2': solid('solid-js'),
}

describe.each(Object.entries(mounts))('a join of two fields in %s', slow, (_, mount) => {
  test('renders once for a transaction, never for other changes, and unsubscribes', async () => {
    const team = await openTeam()
    const { store, count } = counting(team, ['owners', 'names'])
    const rendered: string[] = []
    const unmount = await mount(store, names => void rendered.push(names.join()))
    await doing(() =>
      team.transaction('eventual', ({ owners, names }) => {
        owners.set('t1', 'u1')
        names.set('u1', 'Ann')
      }),
    )
    await doing(() => team.names.change(names => names.set('u2', 'Ben')))
    await doing(() => team.likes.change(likes => likes.increment()))
    await doing(() => team.names.change(names => names.set('u1', 'Amy')))
    await doing(() => team.owners.change(owners => owners.set('t1', 'u2')))
    expect(rendered).toEqual(['', 'Ann', 'Amy', 'Ben'])
    expect(count()).toBe(2)
    await unmount()
    expect(count()).toBe(0)
  })
})

test('a value that was read in the middle of a batch, and then reverted, does not stay', async () => {
  const store = await open({ a: eventual(pnCounter()), b: eventual(pnCounter()) })
  onTestFinished(() => store.close())
  let shown = ''
  const unsubscribe = readableView([store.a, store.b], (a, b) => `${a} ${b}`).subscribe(text => (shown = text))
  store.b.change(b => b.increment())
  store.b.change(b => b.increment())
  store.a.change(a => a.increment())
  store.b.change(b => b.decrement())
  await expect.poll(() => shown, { interval: 1, timeout: 5000 }).toBe('1 1')
  unsubscribe()
})

test('React follows a replaced array of fields', async () => {
  const [one, two] = [await openTeam(), await openTeam()]
  two.likes.change(likes => likes.increment(2))
  const Total = ({ fields }: { fields: Team['likes'][] }) => useReactView(fields, (...likes) => likes.join())
  const screen = await show(createElement(Total, { fields: [one.likes] }))
  await screen.render(createElement(Total, { fields: [one.likes, two.likes] }))
  await doing(() => two.likes.change(likes => likes.increment()))
  expect(screen.text()).toBe('0,3')
})

test('a Vue selector follows reactive state, and fields inside reactive state are not proxies', async () => {
  const team = await openTeam()
  const state = reactive({ team })
  const factor = ref(1)
  const result = useView(
    () => [state.team.likes, state.team.names],
    (likes, names) => names === team.names.value && likes * factor.value,
  )
  team.likes.change(likes => likes.increment(2))
  factor.value = 3
  expect(result.value).toBe(6)
})

test('a missing field in the array throws an error with advice', async () => {
  const team = await openTeam()
  expect(() => readableView([team.names, undefined as never], () => 0)).toThrow(/^readableView: .*got undefined/)
})
