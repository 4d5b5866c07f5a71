// Helpers for the tests of hooks: components in a DOM that count their renders.

import { act, type ReactNode } from 'react'
import { createRoot, hydrateRoot } from 'react-dom/client'
import { renderToString } from 'react-dom/server'
import { afterEach, expect, vi } from 'vitest'
import {
  addWinsSet,
  bounded,
  causal,
  eventual,
  lwwRegister,
  pnCounter,
  presence,
  register,
  strong,
  weak,
} from '../../../src/index'
import { open, type Store, type StoreOptions } from '../../../src/store/index'

/** React warns where a test forgets `act`. */
Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true })

export const Shop = {
  cart: eventual(addWinsSet<string>()),
  likes: eventual(pnCounter()),
  title: causal(lwwRegister('tea')),
  stock: strong(register(10)),
  where: weak(presence<number>()),
  price: bounded(lwwRegister(3), { staleness: '10m' }),
}
export type ShopStore = Store<typeof Shop>

const ends: (() => unknown)[] = []
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end()
  vi.restoreAllMocks()
})

export async function openShop(replica = 'page-1', options: Partial<StoreOptions> = {}): Promise<ShopStore> {
  const shop = await open(Shop, { replica, members: [replica], ...options })
  ends.push(() => shop.close())
  return shop
}

/** A mounted component. */
export interface Screen {
  readonly element: HTMLElement
  readonly text: () => string
  readonly unmount: () => Promise<void>
  readonly render: (node: ReactNode) => Promise<void>
}

export async function show(node: ReactNode): Promise<Screen> {
  const element = document.createElement('div')
  const root = createRoot(element)
  return screenOf(element, root, () => root.render(node))
}

/** Hydrates the server's HTML. */
export async function takeOver(html: string, node: ReactNode, onError: (error: unknown) => void): Promise<Screen> {
  const element = document.createElement('div')
  element.innerHTML = html
  let root: ReturnType<typeof hydrateRoot> | undefined
  await act(() => {
    root = hydrateRoot(element, node, { onRecoverableError: onError })
  })
  return screenOf(element, root!, () => undefined)
}

async function screenOf(element: HTMLElement, root: ReturnType<typeof createRoot>, begin: () => void): Promise<Screen> {
  await act(begin)
  let isOn = true
  const unmount = async () => {
    if (isOn) await act(() => root.unmount())
    isOn = false
  }
  ends.push(unmount)
  return { element, text: () => element.textContent ?? '', unmount, render: node => act(async () => root.render(node)) }
}

/** Types a text into a field, with the event that React expects. */
export function type(input: HTMLInputElement, text: string): void {
  // React has put a setter of its own on the element.
  Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, 'value')?.set?.call(input, text)
  input.dispatchEvent(new Event('input', { bubbles: true }))
}

export const html = (node: ReactNode) => renderToString(node)

/** Waits until it is on the screen, at most 30 s, since machines are busy at times. */
export async function shows({ text }: Pick<Screen, 'text'>, expected: string): Promise<void> {
  for (const endMs = performance.now() + 30_000; text() !== expected && performance.now() < endMs; )
    await doing(() => new Promise(resolve => setTimeout(resolve, 1)))
  expect(text()).toBe(expected)
}

/** Runs a function, and waits until its effects are rendered. */
export async function doing(something: () => unknown): Promise<void> {
  await act(async () => {
    await something()
  })
}
