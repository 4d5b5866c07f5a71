// A room server with a 128 MB heap refuses or pauses, whatever it is sent. It never dies, and serves the next client.
// `MELDKIT_SEED` draws other values.
// @module-tag search

import { execFileSync, fork } from 'node:child_process'
import { once } from 'node:events'
import { callsOf, open, type Store } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { sizeOfValue } from '../../../src/codec/size-writer'
import { randomFrom, randomInt } from '../../../src/core/base/random'
import { program } from './support/bundle'
import { schema, shapes, unsharedNames } from './support/shapes'

const file = await program('small-server')
const seed = Number(process.env.MELDKIT_SEED ?? 1)
/** Only ends a test that hangs. */
const patient = { deadline: '4m' } as const
const long = { timeout: 300_000 }

type Client = Store<typeof schema>
type Outcome = { readonly kind: string; readonly reason?: string }

async function smallServer(...args: string[]) {
  const child = fork(file, args, { execArgv: ['--max-old-space-size=128'], stdio: ['ignore', 'ignore', 'pipe', 'ipc'] })
  onTestFinished(() => void child.kill())
  let log = ''
  child.stderr?.on('data', text => (log += text))
  const death = once(child, 'close').then((): never => expect.fail(`The server died. ${log.slice(0, 1000)}`))
  death.catch(() => {})
  const alive = <T>(...work: Promise<T>[]): Promise<T> => Promise.race([death, ...work])
  const [{ port, budget }] = await alive(once(child, 'message'))
  const reports = (pattern: RegExp) =>
    new Promise<Outcome>(resolve =>
      child.on('message', (reason: string) => pattern.test(reason) && resolve({ kind: 'reported', reason })),
    )
  async function connect(room: string, credentials = ''): Promise<Client> {
    const peers = [webSocket(`ws://127.0.0.1:${port}/${room}`, { WebSocket: WebSocket as never, mostMs: 1000 })]
    const store = await open(schema, { peers, credentials, onRefused() {}, onRejected() {}, onError() {} })
    onTestFinished(() => store.close())
    return store
  }
  async function join(room: string, credentials?: string): Promise<Client> {
    const store = await connect(room, credentials)
    expect(await alive(store.synced(patient))).toMatchObject({ kind: 'ok' })
    return store
  }
  function fill(share: number): Promise<unknown> {
    child.send(share)
    return alive(reports(/filled/))
  }
  /** The rooms of clients that have left close, so the next client can write again. */
  async function servesNext(): Promise<void> {
    expect(await alive(routes.eventual(await join('next'), 'a', [] as never))).toMatchObject({ kind: 'ok' })
  }
  return { alive, budget, reports, connect, join, fill, servesNext }
}

const call = (client: Client, name: string, args: unknown): Promise<Outcome> =>
  (callsOf(client) as never as Record<string, (...args: unknown[]) => Promise<Outcome>>)[name]!(args, patient)

const routes = {
  eventual: (client, key, value) => client.rows.change(rows => rows.set(key, value)).reached('accepted', patient),
  overwritten: (client, _, value) => client.last.change(last => last.set(value)).reached('accepted', patient),
  'strong map': (client, key, value) => client.seats.change(seats => void seats.set(key, value), patient),
  'strong register': (client, _, value) => client.stock.update(() => value, patient),
  'strong list': (client, _, value) => client.queue.change(queue => void queue.push(value), patient),
  quorum: (client, key, value) => client.notes.change(notes => void notes.set(key, value), patient),
  action: (client, key, value) => call(client, 'put', [key, value]),
  'strong action': (client, key, value) => call(client, 'book', [key, value]),
  'follow-up': (client, key, value) => call(client, 'plan', [key, value]),
} satisfies Record<string, (client: Client, key: string, value: never) => Promise<Outcome>>
type Route = keyof typeof routes

let serial = 0
/** Returns a list with about so many encoded bytes. */
function listOf(shape: (n: number) => unknown, bytes: number): never {
  const list: unknown[] = []
  for (let size = 0; size < bytes; size += 4 + sizeOfValue(list.at(-1))) list.push(shape(serial++))
  return list as never
}

const all = Object.keys(routes) as Route[]
const many = Object.values(shapes)
test.each<readonly [string, readonly Route[], typeof many, number]>([
  ['all shapes by all routes', all, many, 3],
  ['all shapes in eventual data', ['eventual'], many, 1],
  ['all shapes in a strong map', ['strong map'], many, 1],
  ['all shapes as arguments', ['action', 'strong action', 'follow-up'], many, 1],
  ['values whose estimate is too low', ['eventual', 'action'], [unsharedNames], 3],
])('a server survives %s', long, async (_, used, makers, rooms) => {
  const server = await smallServer()
  // These values are slow to build, so other data fills a part of the heap.
  if (makers.includes(unsharedNames)) await server.fill(0.45)
  let random = randomFrom(seed)
  function pick<Item>(items: readonly Item[]): Item {
    const [at, next] = randomInt(random, items.length)
    random = next
    return items[at]!
  }
  const clients = await Promise.all(Array.from({ length: rooms }, (_, i) => server.join(`room${i}`)))
  const stopped = server.reports(/memory/)
  let accepted = 0
  // One value can be refused while smaller ones still fit, so the clients go on after the first rejections.
  for (let rejected = 0; rejected < 4; ) {
    const client = pick(clients)
    client.here.change(here => here.set(listOf(pick(makers), 1000)))
    const value = listOf(pick(makers), pick([2000, 50_000, 200_000]))
    const { kind, reason } = await server.alive(stopped, routes[pick(used)](client, `key${serial}`, value))
    if (kind === 'ok') accepted++
    else {
      expect(reason).toMatch(/memory/)
      rejected += kind === 'reported' ? Infinity : 1
    }
  }
  expect(accepted).toBeGreaterThan(5)
  await Promise.all(clients.map(client => client.close()))
  await server.servesNext()
})

test('a server survives clients that do not wait for their answers', long, async () => {
  const server = await smallServer()
  const used: readonly Route[] = ['eventual', 'action', 'strong action', 'follow-up']
  const clients = await Promise.all(used.map((_, i) => server.join(`room${i}`)))
  const stopped = server.reports(/memory/)
  // Each is too small for the budget to reject it.
  const value = Array(200).fill(new Uint8Array(1)) as never
  const outcomes = used.flatMap((route, i) =>
    Array.from({ length: 700 }, (_, n) => routes[route](clients[i]!, `${n}`, value)),
  )
  await server.alive<unknown>(stopped, Promise.all(outcomes))
  await Promise.all(clients.map(client => client.close()))
  await server.servesNext()
})

test.each<Route>(['eventual', 'strong map', 'strong register', 'quorum'])(
  'a server refuses one value that exceeds its heap: %s',
  long,
  async route => {
    const server = await smallServer()
    const client = await server.join('a')
    const value = Array(520_000).fill(new Uint8Array(1))
    const outcome = await server.alive(server.reports(/memory/), routes[route](client, 'a', value as never))
    expect(outcome.reason).toMatch(/memory/)
    await client.close()
    await server.servesNext()
  },
)

test(
  "a server refuses values whose copy by a validator exceeds its heap, and checks a caller's permission first",
  long,
  async () => {
    const server = await smallServer('validated')
    const carts = listOf(shapes['a cart']!, 350_000)
    const reader = await server.join('a', 'reader')
    for (const outcome of await server.alive(
      Promise.all(Array.from({ length: 8 }, () => call(reader, 'count', carts))),
    ))
      expect(outcome.reason).toMatch(/no permission/)
    const writer = await server.join('a')
    expect(await server.alive(call(writer, 'count', carts))).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/free memory/),
    })
    expect(await server.alive(call(writer, 'count', [{ 917: 2 }]))).toEqual({ kind: 'ok', value: 1 })
    expect((await server.alive(server.reports(/memory/), routes.eventual(writer, 'a', carts))).reason).toMatch(
      /free memory/,
    )
    await writer.close()
    await server.servesNext()
  },
)

test(
  'while the heap is nearly full, writes stay pending and reads are answered. Then all writes arrive',
  long,
  async () => {
    const server = await smallServer()
    expect(server.budget).toBe(48 * 2 ** 20)
    const writer = await server.join('a')
    for (const route of all) await server.alive(routes[route](writer, 'before', 1 as never))
    await server.fill(0.79)
    const paused = server.reports(/nearly full/)
    const ended: string[] = []
    const writes = all.map(route => routes[route](writer, route, 2 as never).finally(() => ended.push(route)))
    writer.here.change(here => here.set('waiting' as never))
    await server.alive(paused)

    const reader = await server.join('a', 'reader')
    expect([...reader.rows.value.keys()]).toEqual(['before'])
    expect(await server.alive(reader.stock.read(patient))).toMatchObject({ kind: 'ok', value: 1 })
    for (const field of [reader.seats, reader.notes])
      expect(await server.alive<Outcome>(field.read(patient))).toMatchObject({ kind: 'ok', value: { size: 1 } })
    await server.join('b')
    expect(ended).toEqual([])

    await server.fill(0)
    expect(await server.alive(Promise.all(writes))).toMatchObject(all.map(() => ({ kind: 'ok' })))
    await expect.poll(() => [...reader.rows.value.keys()].sort()).toEqual(['action', 'before', 'eventual'])
    await expect.poll(() => JSON.stringify(reader.here.value)).toContain('waiting')
  },
)

test('the estimate of each shape is at least its real memory, and at most five times that', long, async () => {
  const flags = ['--expose-gc', '--single-threaded', '--no-flush-bytecode']
  const output = execFileSync(process.execPath, [...flags, await program('measure-shapes')])
  // Less than one slot, the smallest thing that an estimate can miss.
  const noiseBytes = 7
  const sizes: { real: number; estimate: number }[] = JSON.parse(String(output))
  expect(sizes.filter(({ real, estimate }) => real > estimate + noiseBytes || estimate > 5 * real)).toEqual([])
})
