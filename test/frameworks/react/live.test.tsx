// @vitest-environment dom
// Strong data and permissions in components.
// @module-tag slow

import { StrictMode } from 'react'
import { test } from 'vitest'
import { inProcessHub } from '../../../src/adapters/transport/in-process'
import { useField, useReadOnly } from '../../../src/frameworks/react/index'
import { doing, openShop, show, shows } from './support'

test('a page follows the stock, stops calling it current when it is cut off, and turns read-only', async () => {
  const hub = inProcessHub({ reconnectMs: 2 })
  let write = true
  const server = await openShop('server', { peers: [hub.transport('server')], authorize: () => ({ write }) })
  const page = await openShop('page', { members: [], peers: [hub.transport('page')] })
  function Stock() {
    const stock = useField(page.stock)
    return <b>{`${stock.kind} ${stock.value} ${useReadOnly(page, 'cart')}`}</b>
  }
  const screen = await show(
    <StrictMode>
      <Stock />
    </StrictMode>,
  )
  await shows(screen, 'current 10 false')
  await doing(() => server.stock.update(() => 9))
  await shows(screen, 'current 9 false')
  await doing(() => hub.cut('server', 'page'))
  await doing(() => server.stock.update(() => 8))
  await shows(screen, 'stale 9 false')
  write = false
  await doing(() => hub.heal('server', 'page'))
  await shows(screen, 'current 8 true')
})
