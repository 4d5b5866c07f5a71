// @vitest-environment dom
// Server rendering of examples/next/, where only the browser has a store. test/system/browser/react.test.ts covers the
// browser.

import { StrictMode } from 'react'
import { expect, test, vi } from 'vitest'
import { Cart } from '../../../examples/next/cart'
import { ShopProvider } from '../../../examples/next/shop'
import { indexedDbStorage } from '../../../src/adapters/storage/indexed-db'
import { useField, useStatus, useView } from '../../../src/frameworks/react/index'
import { html } from './support'

test('the server opens nothing, and renders a placeholder', () => {
  const page = (
    <StrictMode>
      <ShopProvider>
        <Cart />
      </ShopProvider>
    </StrictMode>
  )
  expect(html(page)).toBe('<p>One moment</p>')
})

test('opening IndexedDB on a server, or rendering before the store is open, throws an error with advice', async () => {
  await expect(indexedDbStorage('shop').open()).rejects.toThrow(/only browsers have.*docs\/frameworks\/next\.md/)
  vi.spyOn(console, 'error').mockImplementation(() => undefined)
  const shop = undefined as never
  for (const use of [() => useField(shop), () => useView(shop, value => value), () => useStatus(shop)]) {
    const Early = () => <b>{String(use())}</b>
    expect(() => html(<Early />)).toThrow(/got undefined.*docs\/frameworks\/next\.md/)
  }
})
