// @vitest-environment dom
// The pending calls of actions in a component.

import { renderToString } from 'react-dom/server'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { memoryStorage } from '../../../src/adapters/storage/memory'
import { usePendingCalls } from '../../../src/frameworks/react/index'
import { action, actionsOf, callsOf } from '../../../src/store/index'
import { slow } from '../../support/depth'
import { doing, openShop, Shop, show, shows } from './support'

const actions = actionsOf(Shop)({ add: action(z.string(), ({ edit }, item) => edit.cart.add(item)) })

test('a call is shown until it has its result, and other changes cause no render', slow, async () => {
  const storage = memoryStorage()
  const shop = await openShop('page-1', { actions, storage })
  const calls = callsOf<typeof actions>(shop)
  let renders = 0
  function Pending() {
    renders++
    return (
      <b>
        {usePendingCalls(calls)
          .map(({ args }) => args.toUpperCase())
          .join() || 'none'}
      </b>
    )
  }
  const screen = await show(<Pending />)
  storage.hold()
  await doing(() => {
    for (const item of ['tea', 'jam']) void calls.add(item)
  })
  await doing(() => void shop.likes.change(likes => likes.increment()))
  expect([screen.text(), renders]).toEqual(['TEA,JAM', 2])
  expect(renderToString(<Pending />)).toBe('<b>none</b>')
  storage.release()
  await shows(screen, 'none')
})

test('passing a store instead of its calls throws an error with advice', async () => {
  const shop = await openShop()
  expect(() => usePendingCalls(shop as never)).toThrow('expected the result of callsOf(store)')
})
