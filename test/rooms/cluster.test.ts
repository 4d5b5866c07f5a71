// Several servers share rooms through an engine. `test/servers/rooms.test.ts` does it with real engines, and kills processes.

import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { failed } from 'meldkit'
import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import { type Clock, type RelayEngine, rulesOf } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { below, random } from '../../bench/random'
import { systemClock } from '../../src/store/platform'
import { connect, deadline, items, join, type Options, schema, sellOne, serve, until } from './support'

/** A server whose port can be cut off, and that can be kept from hearing notices. */
async function member(engine: MemoryEngine, options: Options = {}) {
  const http = createServer()
  const faults = { refusesOthers: false, isDeaf: false, doublesWrites: false, ignored: '' }
  http.prependListener(
    'upgrade',
    ({ headers }, socket) => faults.refusesOthers && headers['meldkit-room-key'] && socket.destroy(),
  )
  const emit = http.emit.bind(http) as (...args: unknown[]) => boolean
  http.emit = (event: string, ...args: unknown[]) => {
    const { url, headers } = (args[0] ?? {}) as IncomingMessage
    if (event !== 'upgrade' || url !== faults.ignored || !headers['meldkit-room-key']) return emit(event, ...args)
    ;(args[1] as Socket).on('error', () => {}).resume()
    return true
  }
  await once(http.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void http.close())
  const client = engine.relay()
  const relay: RelayEngine = {
    ...client,
    messageBytesMax: 64 * 1024,
    async publish(...args) {
      const sent = await client.publish(...args)
      return faults.doublesWrites ? client.publish(...args) : sent
    },
    follow: (stream, after, listener) =>
      client.follow(stream, after, {
        ...listener,
        message: (...args) => void (faults.isDeaf && stream.endsWith('~notices') ? 0 : listener.message(...args)),
      }),
  }
  const served = await serve({ server: http, path: '/rooms', engine: relay, ...options })
  const url = `ws://127.0.0.1:${(http.address() as AddressInfo).port}/rooms`
  return { ...served, url, faults, relay, join: (room: string, more = {}) => join(`${url}/${room}`, more) }
}

async function two(options: Options = {}) {
  const engine = memoryEngine()
  return [await member(engine, options), await member(engine, options), engine] as const
}

test('clients of two servers share all kinds of fields, and one process has the room', async () => {
  const [one, other] = await two()
  const [ann, bob] = await Promise.all([one.join('a'), other.join('a')])
  expect([...one.server.openRooms(), ...other.server.openRooms()]).toEqual(['a'])
  bob.stock.subscribe(() => {})
  ann.here.change(here => here.set('Ann'))
  bob.cart.change(cart => cart.add('milk'))
  await ann.motd.write('hello', deadline)
  const sales = await Promise.allSettled(
    [ann, bob].flatMap(client => Array.from({ length: 7 }, () => client.stock.update(sellOne, deadline))),
  )
  expect(
    sales.flatMap(sale => (sale.status === 'fulfilled' && sale.value.kind === 'ok' ? [sale.value.value] : [])).sort(),
  ).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9])
  await until(() => bob.here.value.size + ann.cart.value.size === 2 && bob.stock.value.value === 0)
  expect(await bob.motd.read()).toMatchObject({ value: 'hello' })
})

test('permissions, rules and reauthorize hold for a client of any server', async () => {
  let isBanned = false
  const [one, other] = await two({
    rules: rulesOf(schema, { cart: ({ user }) => `Not for ${(user as { id: string }).id}` }),
    authorize: () => (isBanned ? { refuse: 'Banned', retry: false } : { user: { id: 'ann' }, write: ['cart'] }),
  })
  const room = await one.server.open('a')
  const ann = await other.join('a')
  expect(ann.status().readOnly).toContain('note')
  expect(await ann.cart.change(cart => cart.add('a')).reached('accepted', deadline)).toMatchObject({
    reason: 'Not for ann',
  })
  room.cart.change(cart => cart.add('from the server'))
  await until(() => items(ann).join() === 'from the server')
  isBanned = true
  await one.server.reauthorize({ user: { id: 'ann' } })
  await until(() => ann.status().isRefusedForGood)
  await room.close()
})

test('a request that pretends to be forwarded is refused', async () => {
  const [one] = await two({ authorize: () => false })
  const room = await one.server.open('a')
  for (const key of ['', '0'.repeat(32), 'é'.repeat(32)])
    for (const name of ['a', 'b'])
      expect(
        String(
          await once(
            new WebSocket(`${one.url}/${name}`, ['meldkit.1'], { headers: { 'meldkit-room-key': key } }),
            'error',
          ),
        ),
      ).toContain('410')
  await room.close()
})

test('a room moves when its server closes, and a store of open follows it', async () => {
  const [one, other] = await two()
  const ann = await one.join('a')
  const room = await other.server.open('a')
  await ann.stock.update(sellOne, deadline)
  const { id } = await other.server.versions('a').save('Empty')
  await one.server.close()
  room.cart.change(cart => cart.add('milk'))
  await room.close()
  const bob = await other.join('a')
  expect([items(bob), await bob.stock.read(), other.server.openRooms()]).toMatchObject([['milk'], { value: 9 }, ['a']])
  await other.server.versions('a').restore(id)
  await until(() => items(bob).length === 0)
})

test.each([false, true])('a server that was taken for dead sells nothing twice (deaf: %s)', async isDeaf => {
  const [one, other] = await two()
  const ann = await one.join('a')
  await ann.stock.update(() => 1, deadline)
  Object.assign(one.faults, { refusesOthers: true, isDeaf })
  const bob = await other.join('a')
  expect(await bob.stock.update(sellOne, deadline)).toMatchObject({ value: 0 })
  if (!isDeaf) await until(() => one.server.openRooms().length === 0)
  ann.cart.change(cart => cart.add('milk'))
  expect(await ann.stock.update(sellOne, deadline).catch(() => failed('sold out'))).not.toMatchObject({ kind: 'ok' })
  await until(() => bob.cart.value.has('milk'))
  expect(one.errors.splice(0).join()).toContain('has lost the room "a"')
})

test('a busy server keeps its rooms, and a silent one loses them', async () => {
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => 50 * systemClock.monotonicMs(),
    after: (ms, ...rest) => systemClock.after(ms === 500 ? 10 : ms, ...rest),
  }
  const [one, other] = await two({ clock })
  await one.join('a')
  one.faults.ignored = '/rooms/a'
  const bob = await connect(`${other.url}/a`)
  await until(() => other.errors.length > 0)
  expect(other.errors[0]).toMatchObject({
    message: expect.stringContaining('is alive, but does not accept connections'),
  })
  expect([other.server.openRooms(), one.errors]).toEqual([[], []])
  one.faults.isDeaf = true
  expect(await bob.synced(deadline)).toMatchObject({ kind: 'ok' })
  expect(other.server.openRooms()).toEqual(['a'])
  await one.server.close()
  one.errors.length = other.errors.length = 0
})

test('long writes, repeated messages and snapshots load again', async () => {
  const engine = memoryEngine()
  const one = await member(engine)
  one.faults.doublesWrites = true
  const ann = await one.join('a')
  const next = random(1)
  const noise = (length: number) => Array.from({ length }, () => String.fromCharCode(33 + below(next, 90))).join('')
  for (let i = 0; i < 3; i++)
    await ann.note.change(note => note.insert(0, noise(150_000))).reached('majority', deadline)
  await ann.stock.update(sellOne, deadline)
  expect(await one.relay.loadSnapshot('rooms/rooms/a', { deadlineMs: 1000 })).toMatchObject({
    value: { upTo: expect.any(String) },
  })
  await one.server.close()
  const bob = await (await member(engine)).join('a')
  expect([bob.note.value === ann.note.value, await bob.stock.read()]).toMatchObject([true, { value: 9 }])
})

test('while the engine is away, open rooms go on without promising anything, and others are not served empty', async () => {
  const [one, , engine] = await two()
  const [ann, bob] = [await one.join('a'), await one.join('a')]
  engine.cut()
  const receipt = ann.cart.change(cart => cart.add('milk'))
  await until(() => bob.cart.value.has('milk') && one.errors.length > 0)
  expect(receipt.state().by).toEqual([])
  await expect(one.server.open('b')).rejects.toThrow('cannot open')
  await expect(one.server.reauthorize({ room: 'b' })).rejects.toThrow('may not have been notified')
  engine.heal()
  expect(await receipt.reached('majority', deadline)).toMatchObject({ kind: 'ok' })
  expect(one.errors.splice(0).join()).toContain('which will be retried')
})

test('when the engine has lost everything, clients bring their data back', async () => {
  const [one, other, engine] = await two()
  const ann = await one.join('a')
  await ann.cart.change(cart => cart.add('milk')).reached('majority', deadline)
  engine.lose()
  expect(await ann.cart.change(cart => cart.add('tea')).reached('majority', deadline)).toMatchObject({ kind: 'ok' })
  const bob = await other.join('a')
  await until(() => items(bob).join() === 'milk,tea')
  one.errors.length = 0
})
