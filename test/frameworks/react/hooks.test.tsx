// @vitest-environment dom
// The values that hooks return, and how often they render.

import { StrictMode, useState } from 'react'
import { flushSync } from 'react-dom'
import { describe, expect, test, vi } from 'vitest'
import { inProcessHub } from '../../../src/adapters/transport/in-process'
import type { Live } from '../../../src/frameworks/react/index'
import { useDatum, useField, useStatus, useView } from '../../../src/frameworks/react/index'
import { systemClock } from '../../../src/runtime/platform'
import { slow } from '../../support/depth'
import { doing, openShop, type ShopStore, show, type } from './support'

/** A component that shows a hook's result, and remembers each one. */
function watching<T>(hook: () => T) {
  const seen: T[] = []
  const Watching = () => {
    const value = hook()
    seen.push(value)
    return <b>{JSON.stringify(value)}</b>
  }
  return { seen, node: <Watching /> }
}

/** A handle that counts its listeners. */
function handle<V>(first: V) {
  const listeners = new Set<(value: V) => void>()
  let value = first
  return {
    handle: {
      get value() {
        return value
      },
      subscribe(listener: (value: V) => void) {
        listeners.add(listener)
        return () => void listeners.delete(listener)
      },
    } satisfies Live<V>,
    set(next: V) {
      value = next
      for (const listener of [...listeners]) listener(next)
    },
    count: () => listeners.size,
  }
}

const change = (shop: ShopStore, ...items: string[]) => {
  for (const item of items) shop.cart.change(cart => cart.add(item))
}

describe('useField', () => {
  test('shows local and remote changes', slow, async () => {
    const [shop, other] = [await openShop(), await openShop('page-2')]
    const { text } = await show(watching(() => useField(shop.likes)).node)
    expect(text()).toBe('0')
    await doing(() => shop.likes.change(likes => likes.increment()))
    expect(text()).toBe('1')
    other.likes.change(likes => likes.increment(2))
    await doing(() => shop.import(other.export()))
    expect(text()).toBe('3')
  })

  test('shows the last value of a closed store', async () => {
    const shop = await openShop()
    change(shop, 'milk')
    await shop.close()
    const price = () => {
      const read = useField(shop.price)
      return read.kind === 'fresh' ? read.value : read.kind
    }
    const { text } = await show(watching(() => [useField(shop.cart).size, price(), useStatus(shop).replica]).node)
    expect(text()).toBe('[1,3,"page-1"]')
  })

  test.each([
    ['useField', (shop: ShopStore) => useField(shop.title)],
    ['useView', (shop: ShopStore) => useView(shop, ({ title }) => title)],
  ])('%s renders typed text within the input event, so that the caret stays', async (_, hook) => {
    const shop = await openShop()
    const Title = () => (
      <input value={hook(shop)} onChange={({ target }) => shop.title.change(title => title.set(target.value))} />
    )
    const { element } = await show(<Title />)
    const input = element.querySelector('input') as HTMLInputElement
    let shown = ''
    await doing(() => {
      type(input, 'green tea')
      shown = input.value
    })
    expect(shown).toBe('green tea')
  })

  test('does not render when another field changes', async () => {
    const shop = await openShop()
    const likes = watching(() => useField(shop.likes))
    const title = watching(() => useField(shop.title))
    await show([<i key="likes">{likes.node}</i>, <i key="title">{title.node}</i>])
    await doing(() => change(shop, 'milk', 'tea'))
    await doing(() => shop.title.change(title => title.set('coffee')))
    await doing(() => shop.stock.update(n => n - 1))
    expect(likes.seen).toEqual([0])
    expect(title.seen).toEqual(['tea', 'coffee'])
  })

  test('renders nothing when a change gives the same value', async () => {
    const shop = await openShop()
    const { seen, node } = watching(() => useField(shop.title))
    await show(node)
    await doing(() => shop.title.change(title => title.set('tea')))
    expect(seen).toEqual(['tea'])
  })

  test('renders once for many changes of one batch, and for a transaction', async () => {
    const shop = await openShop()
    const { seen, node } = watching(() => [useField(shop.cart).size, useField(shop.likes)])
    await show(node)
    await doing(() => change(shop, 'milk', 'tea', 'rice'))
    await doing(() => {
      shop.transaction('eventual', edit => {
        edit.cart.remove('milk')
        edit.likes.increment()
      })
    })
    expect(seen).toEqual([
      [0, 0],
      [3, 0],
      [2, 1],
    ])
  })

  test('does not miss a change that is made before it listens', async () => {
    const shop = await openShop()
    const { node } = watching(() => {
      const likes = useField(shop.likes)
      // The first render is not on the screen yet, and nobody listens.
      if (likes === 0) shop.likes.change(edit => edit.increment())
      return likes
    })
    const { text } = await show(node)
    expect(text()).toBe('1')
  })

  test('shows the final value of a batch, even if another was rendered within it', async () => {
    const shop = await openShop()
    let again = () => {}
    const { node } = watching(() => {
      const [times, set] = useState(0)
      again = () => set(times + 1)
      return useField(shop.title)
    })
    const { text } = await show(node)
    await doing(() => {
      shop.title.change(title => title.set('coffee'))
      flushSync(() => again())
      expect(text()).toBe('"coffee"')
      shop.title.change(title => title.set('tea'))
    })
    expect(text()).toBe('"tea"')
  })

  test('shows the final value of a source that notifies only after a batch', async () => {
    const source = { value: 'tea', subscribe: () => () => {} }
    let again = () => {}
    const { node } = watching(() => {
      const [times, set] = useState(0)
      again = () => set(times + 1)
      return useField(source)
    })
    const { text } = await show(node)
    await doing(() => {
      source.value = 'coffee'
      flushSync(() => again())
      source.value = 'tea'
    })
    expect(text()).toBe('"tea"')
  })

  test('follows another handle when it is given one', async () => {
    const [shop, other] = [await openShop(), await openShop('page-2')]
    other.likes.change(likes => likes.increment(7))
    const Likes = ({ of }: { of: ShopStore }) => <b>{useField(of.likes)}</b>
    const { text, render } = await show(<Likes of={shop} />)
    await render(<Likes of={other} />)
    expect(text()).toBe('7')
    await doing(() => shop.likes.change(likes => likes.increment()))
    expect(text()).toBe('7')
  })

  test('a presence change renders only the components that show presence', async () => {
    const shop = await openShop()
    const pointers = watching(() => useField(shop.where).get('page-1'))
    const documents = watching(() => useView(shop, ({ cart, title }) => `${title} ${cart.size}`))
    const likes = watching(() => useField(shop.likes))
    await show([pointers, documents, likes].map(({ node }, i) => <i key={String(i)}>{node}</i>))
    for (let x = 1; x <= 5; x++) await doing(() => shop.where.change(where => where.set(x)))
    expect(pointers.seen).toEqual([undefined, 1, 2, 3, 4, 5])
    expect(documents.seen).toEqual(['tea 0'])
    expect(likes.seen).toEqual([0])
  })

  test('a bounded read renders when it becomes stale, and not while it only ages', slow, async () => {
    const hub = inProcessHub({ reconnectMs: 2 })
    const members = ['a', 'b']
    let sleptMs = 0
    const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + sleptMs }
    const shop = await openShop('a', { members, peers: [hub.transport('a')], clock })
    const { seen, node } = watching(() => useField(shop.price).kind)
    const { render } = await show(node)
    await openShop('b', { members, peers: [hub.transport('b')] })
    await doing(() => shop.price.fresh())
    hub.cut('a', 'b')
    await render(node)
    expect(new Set(seen.slice(1))).toEqual(new Set(['fresh']))
    const before = seen.length
    await doing(() => {
      sleptMs = 3_600_000
      shop.likes.change(likes => likes.increment())
    })
    expect(seen.slice(before)).toEqual(['tooStale'])
  })
})

describe('useView', () => {
  test('renders only when the selected part changes', async () => {
    const shop = await openShop()
    const { seen, node } = watching(() => useView(shop.cart, cart => cart.has('milk')))
    await show(node)
    await doing(() => change(shop, 'tea'))
    await doing(() => change(shop, 'milk'))
    await doing(() => change(shop, 'rice'))
    expect(seen).toEqual([false, true])
  })

  test('keeps the previous result if the new one is shallowly equal', async () => {
    const shop = await openShop()
    const object = watching(() => useView(shop, ({ likes, title }) => ({ likes, title })))
    const array = watching(() => useView(shop.cart, cart => [...cart].filter(item => item < 'n')))
    await show([<i key="object">{object.node}</i>, <i key="array">{array.node}</i>])
    await doing(() => change(shop, 'rice'))
    expect(object.seen).toHaveLength(1)
    expect(array.seen).toHaveLength(1)
    await doing(() => change(shop, 'milk'))
    expect(array.seen).toEqual([[], ['milk']])
    expect(object.seen).toHaveLength(1)
  })

  test('renders when the parts of an object are the same in another order', async () => {
    const shop = await openShop()
    change(shop, 'milk', 'tea')
    const { node } = watching(() =>
      useView(shop, ({ cart, title }) => {
        const items = [...cart].sort()
        return Object.fromEntries((title === 'tea' ? items : items.reverse()).map(item => [item, true]))
      }),
    )
    const { text } = await show(node)
    expect(text()).toBe('{"milk":true,"tea":true}')
    await doing(() => shop.title.change(title => title.set('coffee')))
    expect(text()).toBe('{"tea":true,"milk":true}')
  })

  test('returns the same reference when the component renders for another reason', async () => {
    const shop = await openShop()
    change(shop, 'milk')
    let again = () => {}
    const { seen, node } = watching(() => {
      const [times, set] = useState(0)
      again = () => set(times + 1)
      return useView(shop.cart, cart => [...cart])
    })
    await show(node)
    await doing(() => again())
    await doing(() => again())
    expect(seen).toHaveLength(3)
    expect(new Set(seen).size).toBe(1)
  })

  test('an inline selector sees the props of its render', async () => {
    const shop = await openShop()
    change(shop, 'milk')
    const Has = ({ item }: { item: string }) => <b>{String(useView(shop.cart, cart => cart.has(item)))}</b>
    const { text, render } = await show(<Has item="milk" />)
    expect(text()).toBe('true')
    await render(<Has item="tea" />)
    expect(text()).toBe('false')
    await doing(() => change(shop, 'tea'))
    expect(text()).toBe('true')
  })
})

describe('useStatus', () => {
  test('follows the status', async () => {
    const shop = await openShop()
    const { node } = watching(() => useStatus(shop).data.cart?.isSaved)
    const { text } = await show(node)
    expect(text()).toBe('true')
    expect(watching(() => useStatus(shop)).seen).toEqual([])
  })

  // Two clocks are read in turn, so their difference varies by a millisecond.
  test("is stable when a peer's last message is at the edge of a ten-second step", async () => {
    const hub = inProcessHub({ reconnectMs: 2 })
    let [aheadMs, looks] = [0, 0]
    const clock = { ...systemClock, wallMs: () => systemClock.monotonicMs() + aheadMs + (looks++ % 2) }
    const shop = await openShop('a', { peers: [hub.transport('a')], clock })
    const other = await openShop('b', { peers: [hub.transport('b')] })
    await vi.waitFor(() => expect(shop.status().peers.b?.heardMs).toBeDefined(), 30_000)
    await other.close()
    await vi.waitFor(() => expect(shop.status().peers.b?.isConnected).toBe(false), 30_000)
    aheadMs = 20_000 - ((shop.status().peers.b?.heardMs ?? 0) % 10_000) - 1
    shop.status()
    expect(new Set(Array.from({ length: 9 }, shop.status)).size).toBe(1)
  })
})

describe('components that mount and unmount', () => {
  test('leave no listener, in StrictMode too', async () => {
    const here = handle(0)
    const Here = () => <b>{useField(here.handle) + useView(here.handle, n => n * 10)}</b>
    const { text, unmount } = await show(
      <StrictMode>
        <Here />
      </StrictMode>,
    )
    expect(here.count()).toBe(2)
    await doing(() => here.set(1))
    expect(text()).toBe('11')
    await unmount()
    expect(here.count()).toBe(0)
  })

  test('cause no React warning', async () => {
    const complaints = vi.spyOn(console, 'error').mockImplementation(() => undefined)
    const shop = await openShop()
    const All = () => {
      const { cart } = useView(shop, value => ({ cart: value.cart }))
      return <b>{cart.size + useField(shop.likes) + useStatus(shop).members.length}</b>
    }
    const { text, unmount } = await show(
      <StrictMode>
        <All />
      </StrictMode>,
    )
    await doing(() => change(shop, 'milk'))
    expect(text()).toBe('2')
    await unmount()
    await doing(() => change(shop, 'tea'))
    expect(complaints).not.toHaveBeenCalled()
  })
})

test('the deprecated useDatum still follows a field', async () => {
  const shop = await openShop()
  const screen = await show(watching(() => useDatum(shop.likes)).node)
  await doing(() => shop.likes.change(likes => likes.increment(2)))
  expect(screen.text()).toBe('2')
})
