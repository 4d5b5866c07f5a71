// Several servers share rooms through an engine. `test/system/servers/rooms.test.ts` does it with real engines, and
// kills processes.
// @module-tag slow

import { once } from 'node:events'
import { failed } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { rulesOf } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { below, random } from '../../../bench/shared/random'
import { member, two } from '../members'
import { connect, deadline, hurried, items, schema, sellOne, until } from '../support'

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

test('a forwarded request needs the signature of a live process, for this room and these permissions', async () => {
  const [one, other] = await two({ authorize: () => ({}) })
  const signed = new Promise<string>(resolve =>
    one.http.on('upgrade', ({ headers }) => headers['meldkit-forward'] && resolve(String(headers['meldkit-forward']))),
  )
  for (const server of [one, other]) await server.join('a')
  await one.join('b')
  const [from, to, permissions, signature] = (await signed).split(' ')
  const statusOf = async (room: string, headers: Record<string, string>) =>
    String(await once(new WebSocket(`${one.url}/${room}`, ['meldkit.1'], { headers }), 'error')).slice(-3)
  const forwarded = (room: string, ...words: unknown[]) => statusOf(room, { 'meldkit-forward': words.join(' ') })
  expect([
    await forwarded('b', from, to, permissions, signature),
    await forwarded('a', from, to, `${permissions}A`, signature),
    await forwarded('a', from, to, permissions, 'é'.repeat(43)),
    await forwarded('a', 'stranger', to, permissions, signature),
    await forwarded('a'),
    await statusOf('a', { 'meldkit-room-key': 'of release 0.1' }),
  ]).toEqual(['403', '403', '403', '503', '421', '503'])
})

test('the entries of a room are quiet, and notices are not', async () => {
  const relay = memoryEngine().relay()
  const publish = vi.fn(relay.publish)
  await (await member({ relay: () => ({ ...relay, publish }) })).join('a')
  const kinds = publish.mock.calls.map(([stream, , { isQuiet = false }]) => `${stream.endsWith('~notices')} ${isQuiet}`)
  expect(new Set(kinds)).toEqual(new Set(['true false', 'false true']))
})

test('a process that forwards does not load the room', async () => {
  const engine = memoryEngine()
  await (await member(engine)).join('a')
  const relay = engine.relay()
  const follow = vi.fn(relay.follow)
  const late = await member({ relay: () => ({ ...relay, follow }) })
  await late.join('a')
  expect(follow.mock.calls.map(([stream]) => stream)).toEqual(['rooms/rooms/~notices'])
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

test.each([false, true])(
  'a server that was wrongly declared dead sells nothing twice (misses notices: %s)',
  async isDeaf => {
    const [one, other] = await two({ clock: hurried(500) })
    const ann = await one.join('a')
    await ann.stock.update(() => 1, deadline)
    Object.assign(one.faults, { refusesOthers: true, isDeaf })
    const bob = await other.join('a')
    expect(await bob.stock.update(sellOne, deadline)).toMatchObject({ value: 0 })
    if (!isDeaf) await until(() => one.server.openRooms().length === 0)
    ann.cart.change(cart => cart.add('milk'))
    const second = ann.stock.update(sellOne, deadline).catch(() => failed('sold out'))
    await until(() => one.server.openRooms().length === 0)
    one.faults.isDeaf = false
    expect(await second).not.toMatchObject({ kind: 'ok' })
    await until(() => bob.cart.value.has('milk'))
    expect(one.errors.splice(0).join()).toContain(isDeaf ? 'has lost the room "a"' : 'cannot reach this one')
    expect(other.server.status().takeovers).toBe(1)
  },
)

test('a busy server keeps its rooms, and a silent one loses them', async () => {
  const [one, other] = await two({ clock: hurried(500) })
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
  one.faults.isDeaf = false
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

test('while the engine is down, open rooms confirm no saves, and no room is served empty', async () => {
  const [one, , engine] = await two()
  const [ann, bob] = [await one.join('a'), await one.join('a')]
  engine.cut()
  const receipt = ann.cart.change(cart => cart.add('milk'))
  await until(() => bob.cart.value.has('milk') && one.errors.length > 0)
  expect(receipt.state().by).toEqual([])
  await expect(one.server.open('b')).rejects.toThrow('cannot open')
  await expect(one.server.reauthorize({ room: 'b' })).rejects.toThrow('may not have been notified')
  expect(one.server.status()).toMatchObject({ isReady: false, unsavedWrites: 1 })
  engine.heal()
  expect(await receipt.reached('majority', deadline)).toMatchObject({ kind: 'ok' })
  expect(one.errors.splice(0).join()).toContain('which will be retried')
  await until(() => one.server.status().isReady)
})
