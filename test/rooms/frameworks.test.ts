// Rooms on the HTTP server of a framework, whose routes and own WebSockets go on working.
// @module-tag slow

import { once } from 'node:events'
import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { serve as serveHono } from '@hono/node-server'
import express from 'express'
import fastify from 'fastify'
import { Hono } from 'hono'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import { join, serve, until } from './support'

const frameworks: Record<string, () => Server | Promise<Server>> = {
  Express: () =>
    express()
      .get('/page', (_, response) => void response.send('page'))
      .listen(0, '127.0.0.1'),
  async Fastify() {
    const app = fastify().get('/page', async () => 'page')
    await app.listen({ port: 0, host: '127.0.0.1' })
    return app.server
  },
  Hono: () =>
    serveHono({
      fetch: new Hono().get('/page', c => c.text('page')).fetch,
      port: 0,
      hostname: '127.0.0.1',
      overrideGlobalObjects: false,
    }) as Server,
}

test.each(Object.entries(frameworks))('%s', async (_, start) => {
  const http = await start()
  onTestFinished(() => void http.close())
  if (!http.listening) await once(http, 'listening')
  const host = `127.0.0.1:${(http.address() as AddressInfo).port}`
  const chat = new WebSocketServer({ noServer: true })
  http.on(
    'upgrade',
    (request, socket, head) =>
      request.url === '/chat' && chat.handleUpgrade(request, socket, head, client => client.close(4321)),
  )
  const before = http.listenerCount('upgrade')
  const { server } = await serve({ server: http, path: '/rooms' })
  const [ann, bob] = await Promise.all(['a', 'a', 'b'].map(room => join(`ws://${host}/rooms/${room}`)))
  ann?.cart.change(cart => cart.add('milk'))
  await until(() => bob?.cart.value.size === 1)
  expect(await (await fetch(`http://${host}/page`)).text()).toBe('page')
  expect((await once(new WebSocket(`ws://${host}/chat`), 'close'))[0]).toBe(4321)
  expect(http.listenerCount('upgrade')).toBe(before + 1)
  await server.close()
  expect([http.listenerCount('upgrade'), http.listening]).toEqual([before, true])
})
