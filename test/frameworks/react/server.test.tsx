// @vitest-environment dom
// Hydration matches the server's HTML, even if the browser's store has newer data.

import { eventual, lwwMap } from 'meldkit'
import { open, type Store } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Hydration, useField, useOutcome, useStatus, useView } from '../../../src/frameworks/react/index'
import { html, openShop, type ShopStore, shows, takeOver } from './support'

function Page({ shop }: { shop: ShopStore }) {
  const stock = useOutcome(options => shop.stock.read(options), [shop])
  const items = useView(shop, ({ cart }) => [...cart].sort().join())
  const title = useView([shop.title, shop.likes], title => title)
  return (
    <b>
      {useField(shop.title) === title ? title : 'differs'} {items} {useStatus(shop).replica} {stock.kind}
    </b>
  )
}

/** The server's page, and its data. */
async function served() {
  const server = await openShop('server')
  server.cart.change(cart => cart.add('milk'))
  return { page: html(<Page shop={server} />), data: server.export() }
}

test('a server renders what its store shows', async () => {
  expect((await served()).page).toBe('<b>tea<!-- --> <!-- -->milk<!-- --> <!-- -->server<!-- --> <!-- -->pending</b>')
})

test('a browser with newer data hydrates without a mismatch, and then shows that data', async () => {
  const complaints = vi.spyOn(console, 'error')
  const { page, data } = await served()
  const [shop, server] = [await openShop('browser'), await openShop('server')]
  server.import(data)
  shop.import(data)
  shop.cart.change(cart => cart.add('tea'))
  shop.title.change(title => title.set('coffee'))
  const errors: unknown[] = []
  const node = (
    <Hydration store={shop} server={server}>
      <Page shop={shop} />
    </Hydration>
  )
  await shows(await takeOver(page, node, error => errors.push(error)), 'coffee milk,tea browser ok')
  expect(errors).toEqual([])
  expect(complaints).not.toHaveBeenCalled()
})

test('filtered rows are hydrated with the rows of the server', async () => {
  const schema = { seats: eventual(lwwMap<number>()), tables: eventual(lwwMap<number>()) }
  function Seats({ store }: { store: Store<typeof schema> }) {
    const { value } = useField(store.tables.rows({ prefix: 'A' }))
    return <b>{`${value.size} ${useView(store.tables.rows({ keys: ['A2'] }), rows => rows.value.size)}`}</b>
  }
  const [store, server] = [await open(schema), await open(schema)]
  onTestFinished(async () => void (await Promise.all([store.close(), server.close()])))
  server.tables.change(tables => tables.set('A1', 1))
  store.tables.change(tables => ['A1', 'A2', 'B1'].forEach(key => tables.set(key, 1)))
  const errors: unknown[] = []
  const node = (
    <Hydration store={store} server={server}>
      <Seats store={store} />
    </Hydration>
  )
  await shows(await takeOver(html(<Seats store={server} />), node, error => errors.push(error)), '2 1')
  expect(errors).toEqual([])
})

test('child rows are hydrated with the list of the server', async () => {
  const schema = { seats: eventual(lwwMap<number>()), tables: eventual(lwwMap<number>()) }
  function Seats({ store }: { store: Store<typeof schema> }) {
    const { value } = useField(store.seats.rows({ keys: store.tables.rows({ limit: 1 }) as never }))
    return <b>{[...value.values()].join()}</b>
  }
  const [store, server] = [await open(schema), await open(schema)]
  onTestFinished(async () => void (await Promise.all([store.close(), server.close()])))
  server.tables.change(tables => tables.set('B', 1))
  server.seats.change(seats => seats.set('B', 2))
  store.tables.change(tables => tables.set('A', 1))
  store.seats.change(seats => seats.set('A', 4))
  const errors: unknown[] = []
  const node = (
    <Hydration store={store} server={server}>
      <Seats store={store} />
    </Hydration>
  )
  await shows(await takeOver(html(<Seats store={server} />), node, error => errors.push(error)), '4')
  expect(errors).toEqual([])
})

test('without Hydration, React reports the mismatch', async () => {
  vi.spyOn(console, 'error').mockImplementation(() => undefined)
  const { page } = await served()
  const errors: unknown[] = []
  await takeOver(page, <Page shop={await openShop('browser')} />, error => errors.push(error))
  expect(errors).not.toEqual([])
})
