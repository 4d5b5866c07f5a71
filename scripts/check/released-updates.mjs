// Updates the clients and the server of a released version one after another, and checks that every change
// counts once. Part of `node scripts/check/released.mjs`.

import { deepStrictEqual, match } from 'node:assert'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { WebSocket } from 'ws'
import { root } from '../ensure-install.mjs'
import { deadline, eventually, ok } from './released-support.mjs'

/** Takes the exports of two versions. `isEarly` is true for a release before 0.2. Throws if a scenario fails. */
export async function checkUpdates(released, current, isEarly) {
  const scenarios = isEarly
    ? [hiddenFields, retiredWriters, partlyLost, unsentAndForbidden, newClientFirst]
    : [serverFirst, clientFirst]
  for (const scenario of [...scenarios, plainBeside]) {
    const site = siteOf(scenario === retiredWriters ? shopSchema : smallSchema)
    await scenario(site, released, current).catch(cause => {
      throw new Error(`The update fails in the scenario ${scenario.name}.`, { cause })
    })
    await site.close()
  }
}

const smallSchema = m => ({
  likes: m.eventual(m.pnCounter()),
  cart: m.eventual(m.addWinsSet()),
  secret: m.eventual(m.lwwRegister('')),
  note: m.causal(m.text()),
})

const visible = ['likes', 'cart', 'note']
const permissions = { guest: { read: visible, write: visible }, fan: { write: ['likes'] } }

/** Returns functions that start a room server and its clients in any version. */
function siteOf(schemaOf) {
  const running = []
  const errors = []
  let server
  let port
  const url = () => `ws://127.0.0.1:${port}/shop`
  return {
    /** Replaces the server, and returns its room. */
    async serve(m, storage) {
      await server?.close()
      const schema = schemaOf(m)
      server = await m.rooms(schema, {
        ...{ host: '127.0.0.1', port: 0, storage: () => storage, onError: error => errors.push(error), onRefused() {} },
        authorize: ({ credentials }) => permissions[credentials] ?? { write: true },
        rules: m.rulesOf(schema, schema.cart ? { cart: ({ after }) => !after.has('poison') || 'No poison' } : {}),
      })
      port = server.address().port
      return server.open('shop')
    },
    /** Opens a client. Offline, it has no peers. */
    async client(m, replica, storage, isOnline = true) {
      const [refusals, rejections] = [[], []]
      const store = await m.open(schemaOf(m), {
        ...{ replica, storage, credentials: replica },
        peers: isOnline ? [m.webSocket(url(), { WebSocket, firstMs: 5, mostMs: 50 })] : [],
        onRefused: (_, reason) => refusals.push(reason),
        onRejected: rejection => rejections.push(rejection),
        onError: error => errors.push(error),
      })
      running.push(store)
      return { store, refusals, rejections }
    },
    async close() {
      await Promise.all(running.map(store => store.close()))
      await server.close()
      deepStrictEqual(errors, [])
    },
  }
}

function edit(store, letter) {
  store.note.change(note => note.insert(store.note.value.length, letter))
  return store.transaction('eventual', ({ likes, cart }) => {
    likes.increment()
    cart.add(letter)
  })
}

const shown = ({ likes, cart, note }) => [likes.value, [...cart.value].sort().join(''), note.value]

/** Waits until each store shows the edits of these letters once. */
const showAll = (stores, letters, cart = letters) =>
  eventually(() => {
    for (const store of stores) deepStrictEqual(shown(store), [letters.length, cart, letters])
  })

/** Opens a storage without a connection, edits it, and closes it. */
async function offline(site, m, name, storage, work) {
  const { store } = await site.client(m, name, storage, false)
  work(store)
  await store.close()
}

async function isRefused({ store, refusals }, why) {
  await eventually(() => match(refusals.join(), new RegExp(`Update Meldkit: this client ${why}`)))
  await eventually(() => match(Object.values(store.status().refused).join(), /Update Meldkit/))
}

async function hiddenFields(site, released, current) {
  const [disk, storage] = [released.memoryStorage(), released.memoryStorage()]
  const before = await site.serve(released, disk)
  before.secret.change(secret => secret.set('staff only'))
  const first = await site.client(released, 'guest', storage)
  ok(await first.store.synced(deadline))
  edit(first.store, 'a')
  await showAll([before], 'a')
  await first.store.close()
  await offline(site, released, 'guest', storage, store => edit(store, 'b'))

  const room = await site.serve(current, disk)
  const old = await site.client(released, 'guest', storage)
  await isRefused(old, 'may not read all fields')
  edit(old.store, 'c')
  await old.store.close()
  await showAll([room], 'a')

  const { store, rejections } = await site.client(current, 'guest', storage)
  ok(await edit(store, 'd').reached('accepted', deadline))
  await showAll([room, store], 'abcd')
  deepStrictEqual([room.secret.value, store.secret.value, rejections], ['staff only', '', []])
}

/** The schema of test/released/0ea9a66/shop, whose server has retired 2,000 visitors. */
function shopSchema(m) {
  const card = m.struct({ title: m.lwwRegister(''), votes: m.pnCounter() })
  return {
    visits: m.eventual(m.pnCounter()),
    cards: m.eventual(m.orMap(card, { onConflict: 'keep' })),
    order: m.eventual(m.movableList()),
    secret: m.eventual(m.lwwRegister('')),
    note: m.causal(m.withInitial(m.text(), 'Agenda: ')),
    page: m.causal(m.richDocument()),
    seats: m.strong(m.lwwMap()),
    stock: m.strong(m.register(10)),
  }
}

async function retiredWriters(site, released, current) {
  const copy = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
  process.on('exit', () => rmSync(copy, { recursive: true, force: true }))
  cpSync(join(root, 'test/released/0ea9a66/shop'), copy, { recursive: true })
  const room = await site.serve(current, levelStorage(new ClassicLevel(join(copy, 'server')).sublevel('shop')))
  const old = await site.client(released, 'ben', classicLevelStorage(join(copy, 'ben')))
  await isRefused(old, 'has data with retired writers')
  old.store.visits.change(visits => visits.increment(7))
  old.store.note.change(note => note.insert(0, '<refused>'))
  const expected = [old.store.visits.value, old.store.note.value]
  await old.store.close()

  const { store, rejections } = await site.client(current, 'ben', classicLevelStorage(join(copy, 'ben')))
  await eventually(() => {
    for (const { visits, note } of [room, store]) deepStrictEqual([visits.value, note.value], expected)
  })
  deepStrictEqual(rejections, [])

  // Ann was offline while the writers were retired, so she is a plain client.
  const ann = await site.client(released, 'ann', classicLevelStorage(join(copy, 'ann')))
  await eventually(() => {
    match(room.note.value, /<ann offline>/)
    deepStrictEqual([ann.store.visits.value, ann.store.note.value], [room.visits.value, room.note.value])
  })
  deepStrictEqual(ann.refusals, [])
}

/** The server loses a transaction. A client that may write only one of its fields returns before its author. */
async function partlyLost(site, released, current) {
  const [backup, anns, fans] = [current.memoryStorage(), released.memoryStorage(), current.memoryStorage()]
  const before = await site.serve(current, current.memoryStorage())
  const clients = [await site.client(released, 'ann', anns), await site.client(current, 'fan', fans)]
  const stores = clients.map(({ store }) => store)
  edit(stores[0], 'a')
  await showAll([before, ...stores], 'a')
  await before.backup(backup)
  edit(stores[0], 'b')
  await showAll([before, ...stores], 'ab')
  await Promise.all(stores.map(store => store.close()))

  const room = await site.serve(current, backup)
  const fan = await site.client(current, 'fan', fans)
  await eventually(() => deepStrictEqual(shown(room), [2, 'a', 'a']))
  const old = await site.client(released, 'ann', anns)
  await isRefused(old, 'has changes that the server has lost in part')
  edit(old.store, 'c')
  await old.store.close()

  const { store, rejections } = await site.client(current, 'ann', anns)
  await showAll([room, store, fan.store], 'abc')
  deepStrictEqual(rejections, [])
}

/** Unsent changes of the release are checked field by field, so a forbidden one costs only those of its field. */
async function unsentAndForbidden(site, released, current) {
  const [disk, storage] = [released.memoryStorage(), released.memoryStorage()]
  const before = await site.serve(released, disk)
  const first = await site.client(released, 'ann', storage)
  edit(first.store, 'a')
  await showAll([before], 'a')
  await first.store.close()
  await offline(site, released, 'ann', storage, store => {
    edit(store, 'b')
    store.cart.change(cart => cart.add('poison'))
  })

  const room = await site.serve(current, disk)
  const { store, rejections } = await site.client(current, 'ann', storage)
  await showAll([room, store], 'ab', 'a')
  ok(await edit(store, 'c').reached('accepted', deadline))
  await showAll([room, store], 'abc', 'ac')
  deepStrictEqual(
    rejections.map(({ data, reason }) => [data, reason]),
    [[['cart'], 'No poison']],
  )
}

/** A current client keeps its changes, also over reloads, until its server is updated. */
async function newClientFirst(site, released, current) {
  const [disk, storage] = [released.memoryStorage(), current.memoryStorage()]
  const before = await site.serve(released, disk)
  for (const letter of 'ab') await offline(site, current, 'ann', storage, store => edit(store, letter))
  const { store: first } = await site.client(current, 'ann', storage)
  await eventually(() => deepStrictEqual(Object.keys(first.status().peers).length, 1))
  edit(first, 'c')
  const poison = first.cart.change(cart => cart.add('poison')).operation
  edit(first, 'd')
  deepStrictEqual((await first.synced({ deadline: 200 })).kind, 'failed')
  deepStrictEqual([first.status().server.pending, shown(before)], [9, [0, '', '']])
  await first.close()

  const room = await site.serve(current, disk)
  const { store, rejections } = await site.client(current, 'ann', storage)
  ok(await edit(store, 'e').reached('accepted', deadline))
  await showAll([room, store], 'abcde')
  deepStrictEqual((await store.receipt(poison).reached('accepted', deadline)).kind, 'failed')
  deepStrictEqual(
    rejections.map(({ reason }) => reason),
    ['No poison'],
  )
}

/** A plain client of the release keeps syncing, and can reload, after a client with a `read` list was updated. */
async function plainBeside(site, released, current) {
  const [disk, guests, bens] = [released.memoryStorage(), released.memoryStorage(), released.memoryStorage()]
  await site.serve(released, disk)
  const first = await site.client(released, 'guest', guests)
  ok(await first.store.synced(deadline))
  await first.store.close()
  await offline(site, released, 'guest', guests, store => edit(store, 'a'))

  const room = await site.serve(current, disk)
  const before = await site.client(released, 'ben', bens)
  const guest = await site.client(current, 'guest', guests)
  await showAll([room, guest.store, before.store], 'a')
  await before.store.close()
  const ben = await site.client(released, 'ben', bens)
  edit(ben.store, 'b')
  await eventually(() => deepStrictEqual(ben.refusals.length > 0 || room.likes.value === 2, true))
  deepStrictEqual([...before.refusals, ...ben.refusals], [])
  await showAll([room, guest.store, ben.store], 'ab')
}

function serverFirst(site, released, current) {
  return inSteps(site, [
    { server: released, client: released },
    { server: current, client: released },
    { server: current, client: current },
  ])
}

function clientFirst(site, released, current) {
  return inSteps(site, [
    { server: released, client: released },
    { server: released, client: current },
    { server: current, client: current },
  ])
}

/** A client with a `read` list takes pending changes into each step of an update. One of them is forbidden. */
async function inSteps(site, steps) {
  let previous = steps[0].client
  const disk = previous.memoryStorage()
  const storage = previous.memoryStorage()
  let letters = ''
  for (const [i, { server, client }] of steps.entries()) {
    await offline(site, previous, 'guest', storage, store => {
      store.cart.change(cart => cart.add('poison'))
      edit(store, 'abc'[i])
    })
    letters += 'abc'[i]
    const room = await site.serve(server, disk)
    if (i === 0) room.secret.change(secret => secret.set('staff only'))
    const { store, refusals, rejections } = await site.client(client, 'guest', storage)
    await showAll([room, store], letters)
    await eventually(() =>
      deepStrictEqual(
        rejections.map(({ reason }) => reason),
        ['No poison'],
      ),
    )
    deepStrictEqual([room.secret.value, store.secret.value, refusals], ['staff only', '', []])
    await store.close()
    previous = client
  }
}
