// docs/recipes/webhook.md, with a real PostgreSQL and an HTTP receiver on loopback.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import pg from 'pg'
import { beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { schema, table, webhook } from '../../../examples/recipes/webhook'
import { table as roomsTable } from '../../../examples/sql/hooks'
import { type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import { deadline, socketTo } from '../../rooms/support'
import { program } from '../processes/support/bundle'

type Answer = (response: ServerResponse) => unknown
const fail: Answer = response => response.writeHead(500).end()
const hang: Answer = () => {}

const empty = { room: 'a', isWhole: true, rows: [] }
const changed = (key: string, item?: string) => ({
  room: 'a',
  isWhole: false,
  rows: [{ field: 'orders', key, ...(item && { value: { item } }) }],
})

/** Records each request. It uses up `answers`, and then succeeds. */
async function receiver() {
  const requests: { key: unknown; authorization: unknown; body: string }[] = []
  const answers: Answer[] = []
  const http = createServer(async (request, response) => {
    const { 'idempotency-key': key, authorization } = request.headers
    requests.push({ key, authorization, body: await text(request) })
    if (answers.length > 0) answers.shift()!(response)
    else response.end()
  }).listen(0, '127.0.0.1')
  await once(http, 'listening')
  onTestFinished(() => http.close().closeAllConnections())
  /** Returns one body per idempotency key. */
  const handled = () => [...new Map(requests.map(({ key, body }) => [key, JSON.parse(body)])).values()]
  return { requests, answers, handled, url: `http://127.0.0.1:${(http.address() as AddressInfo).port}` }
}

describe.skipIf(!haveServers('postgres'))('the webhook recipe', () => {
  let postgres: PostgresServer
  let pool: pg.Pool
  beforeAll(async () => {
    postgres = await startPostgres()
    pool = new pg.Pool({ connectionString: postgres.url }).on('error', () => {})
    await pool.query(`${table}; ${roomsTable}`)
    return () => pool.end().then(postgres.stop)
  })
  beforeEach(() => pool.query('TRUNCATE webhooks, rooms'))

  async function start() {
    const hook = await receiver()
    const onError = vi.fn()
    const feeds = { orders: webhook(pool, hook.url, 'secret') }
    const server = await rooms(schema, { port: 0, host: '127.0.0.1', feeds, onError })
    onTestFinished(server.close)
    const room = await server.open('a')
    await expect.poll(hook.handled).toEqual([empty])
    return { ...hook, server, room, onError }
  }

  test.each<[string, Answer]>([
    ['an error', fail],
    ['a lost response', response => response.destroy()],
    ['a redirect', response => response.writeHead(302, { location: '/login' }).end()],
  ])('repeats the same request after %s, before later changes', async (_, answer) => {
    const { room, answers, requests, handled, onError } = await start()
    answers.push(response => {
      room.orders.change(orders => orders.delete('o1'))
      answer(response)
    })
    room.orders.change(orders => orders.set('o1', { item: 'tea\0' }))
    await expect.poll(handled).toEqual([empty, changed('o1', 'tea\0'), changed('o1')])
    expect(requests).toHaveLength(4)
    expect(requests[2]).toEqual({ ...requests[1], authorization: 'Bearer secret' })
    expect(onError).toHaveBeenCalledOnce()
  })

  test('retries a request that times out', async () => {
    const { room, answers, requests } = await start()
    const timer = new AbortController()
    const timeout = vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(timer.signal)
    onTestFinished(() => timeout.mockRestore())
    answers.push(() => timer.abort())
    room.orders.change(orders => orders.set('o1', { item: 'tea' }))
    await expect.poll(() => requests).toHaveLength(3)
    expect(requests[2]).toEqual(requests[1])
  })

  test('reports a deleted room, once a failed deletion is repeated', async () => {
    const { server, room, answers, requests, handled } = await start()
    await room.close()
    answers.push(fail)
    await expect(server.delete('a')).rejects.toThrow()
    await server.delete('a')
    expect(requests[2]).toEqual(requests[1])
    expect(handled()[1]).toEqual(empty)
  })

  test('sends nothing from an outdated position', async () => {
    const { url, requests } = await start()
    for (const from of [undefined, 'old'])
      await expect(webhook(pool, url, '').apply({ ...empty, from, to: 'x', isDeleted: false })).rejects.toThrow('moved')
    expect(requests).toHaveLength(1)
  })

  test('resumes without a client after the server is killed during a request', async () => {
    const { url, answers, requests, handled } = await receiver()
    const file = await program('webhook-server')
    function launch() {
      const child = fork(file, [postgres.url, url], { silent: true })
      onTestFinished(() => void child.kill('SIGKILL'))
      return child
    }
    const first = launch()
    const [port] = await once(first, 'message')
    const client = await open(schema, { peers: [socketTo(`ws://127.0.0.1:${port}/a`)] })
    onTestFinished(() => client.close())
    await expect.poll(handled).toEqual([empty])
    answers.push(hang)
    client.orders.change(orders => orders.set('o1', { item: 'tea' }))
    await expect.poll(() => requests).toHaveLength(2)
    await client.orders.change(orders => orders.delete('o1')).reached('majority', deadline)
    await client.close()
    first.kill('SIGKILL')
    await once(first, 'exit')
    launch()
    await expect.poll(handled).toEqual([empty, changed('o1', 'tea'), changed('o1')])
    expect(requests[2]).toEqual(requests[1])
  })
})
