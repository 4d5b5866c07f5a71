// @vitest-environment dom
// The components of docs/frameworks/, compiled and run by Vue, Svelte and Solid, and the bindings on their own.

import { causal, eventual, lwwRegister, pnCounter, register, session, strong, text } from 'meldkit'
import * as primitives from 'meldkit/solid'
import { open, type StoreOptions } from 'meldkit/store'
import { readableField, readableStatus } from 'meldkit/svelte'
import { inProcessHub } from 'meldkit/transport/in-process'
import { useField, useStatus } from 'meldkit/vue'
import * as solid from 'solid-js'
import { afterAll, afterEach, beforeEach, describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { effectScope, isProxy, nextTick, reactive, shallowRef } from 'vue'
import { shop as example } from '../../examples/frameworks/shop'
import { slow } from '../support/depth'
import { bundle, counting } from './support'

const schema = {
  likes: eventual(pnCounter()),
  title: causal(lwwRegister('Tea')),
  note: causal(text()),
  stock: strong(register(10)),
  tags: eventual(lwwRegister<readonly string[]>(['new'])),
  profile: session(lwwRegister('')),
}

async function openShop(options: StoreOptions = {}) {
  const shop = await open(schema, options)
  onTestFinished(() => shop.close())
  return shop
}

afterAll(() => example.close())

const eventually = <T>(read: () => T) => expect.poll(read, { interval: 2 })

// Frameworks report misuse on the console.
let logs: unknown[] = []
beforeEach(() => {
  logs = []
  for (const level of ['warn', 'error'] as const) vi.spyOn(console, level).mockImplementation(line => logs.push(line))
})
afterEach(() => {
  vi.restoreAllMocks()
  expect(logs).toEqual([])
})

const apps = {
  Vue: {
    browser: `import { createApp } from 'vue'; import Shop from './Shop.vue'
      export function start(target) { const app = createApp(Shop); app.mount(target); return () => app.unmount() }`,
    server: `import { createSSRApp } from 'vue'; import { renderToString } from 'vue/server-renderer'
      import Shop from './Shop.vue'
      export const html = () => renderToString(createSSRApp(Shop))`,
  },
  Svelte: {
    browser: `import { mount, unmount } from 'svelte'; import Shop from './Shop.svelte'
      export function start(target) { const app = mount(Shop, { target }); return () => unmount(app) }`,
    server: `import { render } from 'svelte/server'; import Shop from './Shop.svelte'
      export const html = () => render(Shop).body`,
  },
  Solid: {
    browser: `import { createComponent, render } from '@solidjs/web'; import { Shop } from './solid'
      export const start = target => render(() => createComponent(Shop, {}), target)`,
    server: `import { createComponent, renderToString } from '@solidjs/web'; import { Shop } from './solid'
      export const html = () => renderToString(() => createComponent(Shop, {}))`,
  },
}

describe.each(Object.entries(apps))('the %s component', slow, (_, app) => {
  test('renders local and remote changes, and unsubscribes when it is unmounted', async () => {
    const run = await bundle<{ start: (target: Element) => () => unknown }>(app.browser, 'browser')
    const hub = inProcessHub({ reconnectMs: 2 })
    const server = await openShop({ replica: 'server', members: ['server'], peers: [hub.transport('server')] })
    const page = await openShop({ replica: 'page', members: [], peers: [hub.transport('page')] })
    await page.synced()
    const { store, count } = counting(page, ['likes', 'title', 'stock'])
    const target = document.body.appendChild(document.createElement('div'))
    onTestFinished(() => target.remove())
    const unmount = run(store).start(target)
    const rendered = () => [...target.querySelectorAll('button, b, i')].map(each => each.textContent).join(' ')
    await eventually(rendered).toBe('0 likes 10 Synced')
    expect(count()).toBe(4)

    target.querySelector('button')?.click()
    await eventually(rendered).toBe('1 likes 10 Synced')
    server.likes.change(likes => likes.increment(2))
    await server.stock.update(stock => stock - 1)
    await eventually(rendered).toBe('3 likes 9 Synced')

    const inputs = [...target.querySelectorAll<HTMLInputElement>('input, textarea')]
    for (const input of inputs) {
      input.value = 'Teapot'
      input.dispatchEvent(new Event('input', { bubbles: true }))
    }
    await eventually(() => [server.title.value, server.note.value]).toEqual(['Teapot', 'Teapot'])
    server.title.change(title => title.set('Cup'))
    server.note.change(note => note.insert(0, 'A '))
    await eventually(() => inputs.map(input => input.value)).toEqual(['Cup', 'A Teapot'])

    hub.cut('server', 'page')
    target.querySelector('button')?.click()
    await eventually(rendered).toBe('4 likes Checking Syncing')

    await unmount()
    expect(count()).toBe(0)
    page.note.change(note => note.set('unbound'))
    await nextTick()
    expect(inputs[1]?.value).toBe('A Teapot')
  })

  test('renders on a server and leaves no subscription', async () => {
    const run = await bundle<{ html: () => string | Promise<string> }>(app.server, 'server')
    const { store, count } = counting(example, ['likes', 'title', 'stock'])
    const html = await run(store).html()
    expect(html.replaceAll(/<!--.*?-->/g, '')).toMatch(/>0 likes<\/button>\s*<b>Checking<\/b>.*<input value="Tea"/)
    await eventually(count).toBe(0)
  })
})

describe('meldkit/vue', () => {
  test('a ref changes within the local change, and follows a replaced field', async () => {
    const [one, two] = [counting(await openShop(), ['title']), counting(await openShop(), ['title'])]
    const field = shallowRef(one.store.title)
    const scope = effectScope()
    const title = scope.run(() => useField(field))!
    expectTypeOf(title.value).toEqualTypeOf<string>()
    one.store.title.change(title => title.set('Cup'))
    expect(title.value).toBe('Cup')
    field.value = two.store.title
    await nextTick()
    expect([title.value, one.count(), two.count()]).toEqual(['Tea', 0, 1])
    scope.stop()
    expect(two.count()).toBe(0)
  })

  test('values are not proxies, even if the store is in reactive state', async () => {
    const shop = await openShop()
    const state = reactive({ shop })
    const tags = useField(() => state.shop.tags)
    expect(tags.value).toBe(shop.tags.value)
    expect(isProxy(useStatus(() => state.shop).value)).toBe(false)
    expect(useField(shop).value).toBe(shop.value)
  })
})

test('a Svelte store calls its subscriber immediately, and within a local change', async () => {
  const shop = await openShop()
  const titles: string[] = []
  const unsubscribe = readableField(shop.title).subscribe(title => titles.push(title))
  shop.title.change(title => title.set('Cup'))
  expect(titles).toEqual(['Tea', 'Cup'])
  unsubscribe()
})

test('a Svelte component follows a replaced prop', slow, async () => {
  type App = { start: (target: Element, props: object) => () => unknown } & typeof import('svelte/store')
  const run = await bundle<App>(
    `import { mount, unmount } from 'svelte'; import Title from '../../test/frameworks/Title.svelte'
    export { fromStore, writable } from 'svelte/store'
    export function start(target, props) { const app = mount(Title, { target, props }); return () => unmount(app) }`,
    'browser',
  )
  const { start, fromStore, writable } = run()
  const [one, two] = [counting(await openShop(), ['title']), counting(await openShop(), ['title'])]
  two.store.title.change(title => title.set('Cup'))
  const shop = fromStore(writable(one.store))
  const target = document.createElement('div')
  const unmount = start(target, {
    get shop() {
      return shop.current
    },
  })
  await eventually(() => target.textContent).toBe('Tea')
  shop.current = two.store
  await eventually(() => [target.textContent, one.count(), two.count()]).toEqual(['Cup', 0, 1])
  await unmount()
})

test.each(['solid-js', 'solid-js-1'])('an accessor follows a replaced field with %s', slow, async name => {
  type Solid = typeof import('solid-js') & typeof import('meldkit/solid')
  const run = await bundle<Solid>(`export * from 'solid-js'; export * from 'meldkit/solid'`, 'browser', {
    'solid-js': name,
  })
  // Solid warns if it finds the mark of another copy.
  Reflect.deleteProperty(globalThis, 'Solid$$')
  const { createField, createStatus, createRoot, createSignal } = run()
  const [one, two] = [counting(await openShop(), ['title']), counting(await openShop(), ['title'])]
  const [shop, setShop] = createSignal(one.store)
  const { title, status, dispose } = createRoot(dispose => {
    const title = createField(() => shop().title)
    one.store.title.change(title => title.set('Cup'))
    return { title, status: createStatus(shop), dispose }
  })
  await eventually(title).toBe('Cup')
  setShop(two.store)
  await eventually(() => [title(), one.count(), two.count()]).toEqual(['Tea', 0, 2])
  expect(status()).toBe(two.store.status())
  dispose()
  expect(two.count()).toBe(0)
})

test("with Solid's server build, each accessor has the current value", async () => {
  const { store, count } = counting(await openShop(), ['title'])
  solid.createRoot(dispose => {
    expect([
      primitives.createField(store.title)(),
      primitives.createView(
        () => store.title,
        title => `${title}!`,
      )(),
      primitives.createStatus(store)(),
      count(),
    ]).toEqual(['Tea', 'Tea!', store.status(), 3])
    dispose()
  })
  expect(count()).toBe(0)
})

test('a missing store, a promise and a session field throw an error with advice', async () => {
  const { profile } = await openShop()
  // @ts-expect-error A session field has no value.
  expect(() => useField(profile)).toThrow(/^useField: .*session field, call read\(\)/)
  expect(() => readableField(undefined as never)).toThrow(/^readableField: .*got undefined. Await open\(\)/)
  expect(() => readableStatus(Promise.resolve() as never)).toThrow(/^readableStatus: expected a store.*Await open\(\)/)
})
