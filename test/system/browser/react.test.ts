// Hydrates examples/next/ in a browser, in StrictMode, where effects run twice.

import { createElement, StrictMode } from 'react'
import { hydrateRoot } from 'react-dom/client'
import { expect, test } from 'vitest'
import { Cart } from '../../../examples/next/cart'
import { ShopProvider } from '../../../examples/next/shop'

test('the store is opened once, and shown', async () => {
  const element = document.createElement('div')
  element.innerHTML = '<p>One moment</p>'
  const errors: unknown[] = []
  const page = createElement(StrictMode, null, createElement(ShopProvider, null, createElement(Cart)))
  const root = hydrateRoot(element, page, { onRecoverableError: error => errors.push(error) })
  await expect.poll(() => element.textContent).toBe('0 in the cart')
  element.querySelector('button')?.click()
  await expect.poll(() => element.textContent).toBe('1 in the cart')
  const { held, pending } = await navigator.locks.query()
  // A second store would wait for the storage of the first.
  const ofStorage = (locks: LockInfo[] | undefined) => locks?.filter(({ name }) => name === 'meldkit shop').length
  expect([ofStorage(held), ofStorage(pending)]).toEqual([1, 0])
  expect(errors).toEqual([])
  root.unmount()
})
