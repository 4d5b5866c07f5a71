// @vitest-environment dom
// The app of docs/frameworks/expo.md, with the globals of React Native and stand-ins for its native modules.
// @module-tag slow

import { createRequire } from 'node:module'
import { eventual, pnCounter } from 'meldkit'
import { sqliteStorage } from 'meldkit/storage/sqlite'
import { open } from 'meldkit/store'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { act, Suspense } from 'react'
import { createRoot } from 'react-dom/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { appStateListeners, openDatabaseAsync } from './native'

const { WebSocket }: typeof import('ws') = createRequire(`${process.cwd()}/`)('ws')

/** React Native declares `bufferedAmount`, but never sets it. */
class NativeWebSocket extends WebSocket {}
Object.defineProperty(NativeWebSocket.prototype, 'bufferedAmount', { value: undefined })

test('the app renders, syncs with a server and saves to SQLite', async () => {
  const schema = { likes: eventual(pnCounter()) }
  const listener = webSocketServer({ host: '127.0.0.1', port: 0 })
  const server = await open(schema, { peers: [listener] })
  onTestFinished(async () => {
    vi.unstubAllGlobals()
    vi.unstubAllEnvs()
    await server.close()
  })
  vi.stubEnv('EXPO_PUBLIC_SYNC_URL', `ws://127.0.0.1:${listener.address()?.port}`)
  const globals = { WebSocket: NativeWebSocket, crypto: undefined, shop: undefined, IS_REACT_ACT_ENVIRONMENT: true }
  for (const [name, value] of Object.entries(globals)) vi.stubGlobal(name, value)
  const { Likes } = await import('../../../examples/expo/likes')
  const shop = await (await import('../../../examples/expo/shop')).opening
  expect(await shop.synced({ deadline: '10s' })).toMatchObject({ kind: 'ok' })

  const screen = document.createElement('div')
  const root = createRoot(screen)
  await act(async () =>
    root.render(
      <Suspense>
        <Likes />
      </Suspense>,
    ),
  )
  await act(async () => screen.querySelector('button')?.click())
  expect(screen.textContent).toBe('1 likes')
  await act(async () => root.unmount())
  for (const changed of appStateListeners) changed('active')
  await expect.poll(() => server.likes.value).toBe(1)
  await shop.close()

  const restarted = await open(schema, { storage: sqliteStorage(await openDatabaseAsync('shop.db')) })
  expect(restarted.likes.value).toBe(1)
  await restarted.close()
})
