// Problems that users have reported with other sync servers, and that a room server must not have.

import { EventEmitter } from 'node:events'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { eventual, lwwRegister } from 'meldkit'
import { editable } from 'meldkit/edit'
import { rooms } from 'meldkit/rooms'
import { expect, test, vi } from 'vitest'
import { contextOf } from '../../src/rooms/server-stores'
import { slow } from '../support/depth'
import { type Client, connect, deadline, items, pause, refusalOf, serve, socketTo, table, until } from './support'

// https://github.com/ueberdosis/hocuspocus/issues/752
test('a user whose rights are revoked does not stay connected', slow, async () => {
  const banned = new Set<string>()
  const { join, server } = await serve({
    authorize: ({ credentials: id }) =>
      banned.has(id) ? { refuse: 'Banned', retry: false } : { user: { id }, write: true },
  })
  const as = (credentials: string, room: string) => join(room, { credentials })
  const [ann, annElsewhere, bob] = await Promise.all([as('ann', 'a'), as('ann', 'b'), as('bob', 'a')])
  banned.add('ann')
  await server.reauthorize({ user: { id: 'ann' } })
  ann.cart.change(cart => cart.add('too late'))
  await bob.note.change(note => note.insert(0, 'secret')).reached('accepted', deadline)
  await until(() => ann.status().isRefusedForGood && annElsewhere.status().isRefusedForGood)
  expect([ann.note.value, items(await server.open('a')), refusalOf(ann)]).toEqual(['', [], 'Banned'])
  expect(bob.status().peers.server).toMatchObject({ isConnected: true, ended: undefined })
})

// https://github.com/yjs/y-websocket/issues/87
test('a refused client stops reconnecting', slow, async () => {
  const { url } = await serve({
    authorize: ({ credentials }) => credentials === 'new' || { refuse: 'Signed out', retry: credentials === 'busy' },
  })
  let token = 'old'
  const [final, retrying] = [socketTo(`${url}/a`), socketTo(`${url}/a`)]
  const ann = await connect(url, { peers: [final], credentials: () => token })
  const bob = await connect(url, { peers: [retrying], credentials: 'busy' })
  await until(() => ann.status().isRefusedForGood)
  const before = retrying.attempts()
  await until(() => retrying.attempts() > before + 5)
  expect([final.attempts(), bob.status().isRefusedForGood, refusalOf(bob)]).toEqual([1, false, 'Signed out'])
  token = 'new'
  final.reconnect()
  expect(await ann.synced(deadline)).toMatchObject({ kind: 'ok', value: { isRefusedForGood: false } })
})

// https://github.com/automerge/automerge-repo/issues/424
test('rooms without clients do not stay in memory', slow, async () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc')
  const insides: WeakRef<object>[] = []
  const { join, server } = await serve({
    ...table().hooks,
    idle: 0,
    authorize: () => ({ write: true, until: Date.now() + 3_600_000 }),
    onChange() {},
  })
  for (const room of ['a', 'b', 'c']) {
    const client = await join(room)
    await server.open(room).then(store => {
      insides.push(new WeakRef(contextOf(store)))
      return store.close()
    })
    client.stock.subscribe(() => {})
    client.here.change(here => here.set('Ann'))
    await client.note.change(note => note.insert(0, 'tea')).reached('accepted', deadline)
    await client.close()
  }
  await until(() => server.openRooms().length === 0)
  const isCollected = async () => {
    await pause(1)
    collect()
    return insides.map(inside => inside.deref() === undefined)
  }
  await expect.poll(isCollected, { interval: 300 }).toEqual([true, true, true])
})

test('a schema does not keep a closed server in memory', slow, async () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc')
  const schema = { title: eventual(lwwRegister('')) }
  async function runServer() {
    const onError = () => {}
    const server = await rooms(schema, { server: new EventEmitter(), onError })
    await (await server.open('a')).close()
    await server.close()
    return new WeakRef(onError)
  }
  const hook = await runServer()
  const isCollected = async () => {
    await pause(1)
    collect()
    return hook.deref() === undefined
  }
  await expect.poll(isCollected, { interval: 300 }).toBe(true)
  expect(Object.keys(schema)).toEqual(['title'])
})

function editorOf(store: Client) {
  const shown = { isReadOnly: false, carets: 0 }
  const show = (update: { isReadOnly: boolean; carets: readonly unknown[] }) =>
    Object.assign(shown, { isReadOnly: update.isReadOnly, carets: update.carets.length })
  const editor = editable(store.note, { show }, { carets: store.carets })
  editor.select({ anchor: 0, head: 0 }, true)
  return { editor, shown }
}

// https://github.com/nextcloud/text/issues/5223
test('a read-only client does not go on sending', slow, async () => {
  const { join } = await serve({ authorize: () => ({}) })
  const transferred = vi.fn()
  const guest = await join('a', { observer: { transferred } })
  const { editor, shown } = editorOf(guest)
  await until(() => shown.isReadOnly)
  await guest.stock.read(deadline)
  await pause(50)
  transferred.mockClear()
  editor.edit([{ insert: 'x' }])
  editor.select({ anchor: 0, head: 1 }, true)
  expect(() => guest.cart.change(cart => cart.add('milk'))).toThrow('this field is read-only')
  expect(() => guest.here.change(here => here.set('Guest'))).toThrow('this field is read-only')
  expect(await guest.stock.update(() => 0)).toMatchObject({ kind: 'failed' })
  await pause(100)
  expect(transferred.mock.calls.filter(([direction]) => direction === 'sent')).toEqual([])
  expect(guest.note.value).toBe('')
})

// https://github.com/suitenumerique/docs/pull/2544
test('a read-only client publishes no caret, and loses the one that it had', async () => {
  const writers = new Set(['ann', 'bob'])
  const { join, server } = await serve({
    authorize: ({ credentials: id }) => ({ user: { id }, write: writers.has(id) }),
  })
  const clients = await Promise.all(
    ['ann', 'bob', 'guest'].map(name => join('a', { replica: name, credentials: name })),
  )
  const [ann, bob, guest] = clients.map(editorOf)
  await until(() => guest?.shown.carets === 2 && ann?.shown.carets === 1)
  expect([...(clients[0]?.carets.value.keys() ?? [])].sort()).toEqual(['ann', 'bob'])
  writers.delete('bob')
  await server.reauthorize({ user: { id: 'bob' } })
  await until(() => bob?.shown.isReadOnly === true && ann?.shown.carets === 0)
})
