// A deployment of 0ea9a66 in the middle of a day: a server of rooms with retired writers, a saved version and strong
// data, and three clients. Ann and the guest have unsent changes, and the guest has a read list. shop.json has the
// values that 0ea9a66 showed once all had synced, and the bytes that `save` received for another room.

import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import * as m from 'meldkit'
import { type RoomsOptions, rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { open, type Store } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { deadline, socketTo, urlOf } from '../rooms/support'
import { slow } from '../support/depth'
import { root } from '../support/source'
import { plain } from './plain'

const card = m.struct({ title: m.lwwRegister(''), votes: m.pnCounter() })
const schema = {
  visits: m.eventual(m.pnCounter()),
  cards: m.eventual(m.orMap(card, { onConflict: 'keep' })),
  order: m.eventual(m.movableList<string>()),
  secret: m.eventual(m.lwwRegister('')),
  note: m.causal(m.withInitial(m.text(), 'Agenda: ')),
  page: m.causal(m.richDocument()),
  seats: m.strong(m.lwwMap<{ by: string }>()),
  stock: m.strong(m.register(10)),
}
type Shop = Store<typeof schema>

const folder = join(root, 'test/released/0ea9a66')
const { values, saved } = JSON.parse(readFileSync(join(folder, 'shop.json'), 'utf8'))
const readable = ['visits', 'cards', 'order', 'note', 'page'] as const
const shown = (store: Shop) => Object.fromEntries(readable.map(name => [name, plain(store[name].value)]))

/** Waits until all stores show the values. */
const showAll = (stores: readonly Shop[], expected: unknown) =>
  vi.waitFor(() => expect(stores.map(shown)).toEqual(stores.map(() => expected)), { timeout: 30_000 })

function copyOfShop(): string {
  const copy = mkdtempSync(join(tmpdir(), 'meldkit-released-'))
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }))
  cpSync(join(folder, 'shop'), copy, { recursive: true })
  return copy
}

async function serve(options: RoomsOptions<typeof schema>) {
  const server = await rooms(schema, {
    port: 0,
    host: '127.0.0.1',
    authorize: ({ credentials }) => credentials !== 'guest' || { read: readable, write: readable },
    ...options,
  })
  onTestFinished(() => server.close())
  return server
}

async function client(copy: string, name: string, url?: string): Promise<Shop> {
  const peers = url === undefined ? [] : [socketTo(`${url}/shop`)]
  const storage = classicLevelStorage(join(copy, name))
  const store = await open(schema, { replica: name, credentials: name, storage, peers })
  onTestFinished(() => store.close())
  return store
}

/** Starts the server and all clients. */
async function resume(copy: string) {
  const db = new ClassicLevel(join(copy, 'server'))
  onTestFinished(() => db.close())
  const server = await serve({ storage: room => levelStorage(db.sublevel(room)) })
  const room = await server.open('shop')
  const enter = (name: string) => client(copy, name, urlOf(server))
  const [ann, guest, ben] = await Promise.all([enter('ann'), enter('guest'), enter('ben')])
  async function close(): Promise<void> {
    await Promise.all([ann, guest, ben].map(store => store.close()))
    await server.close()
    await db.close()
  }
  return { server, room, ann, guest, all: [room, ann, guest, ben], close }
}

test.each(['ann', 'guest'])('%s shows the unsent changes while offline', async name => {
  const store = await client(copyOfShop(), name)
  expect(store.note.value).toContain(`<${name} offline>`)
  expect([store.status().damaged, store.status().kept]).toEqual([[], []])
})

test('the server and its clients open whole, and every change counts once, also after a restart', slow, async () => {
  const copy = copyOfShop()
  const { server, ann, guest, all, close } = await resume(copy)
  await showAll(all, values)
  expect([ann.secret.value, guest.secret.value]).toEqual(['staff only', ''])
  expect(await ann.seats.read(deadline)).toMatchObject({ kind: 'ok', value: { size: 40 } })
  expect(
    await ann.seats.change((seats, now) => now.has('new') || seats.set('new', { by: 'ann' }), deadline),
  ).toMatchObject({ kind: 'ok' })
  const seats = await ann.seats.read(deadline)
  expect(await ann.stock.update(left => left - 1, deadline)).toMatchObject({ kind: 'ok', value: 6 })
  const versions = await server.versions('shop').list()
  expect(versions.map(({ name }) => name)).toEqual(['Before the visitors'])
  expect(await server.versions('shop').at(versions[0]?.id ?? '')).toMatchObject({ visits: 2000, secret: 'staff only' })
  await close()

  const again = await resume(copy)
  for (const store of again.all) store.visits.change(visits => visits.increment())
  await showAll(again.all, { ...values, visits: values.visits + again.all.length })
  expect(again.guest.secret.value).toBe('')
  const reopened = await again.room.seats.read(deadline)
  expect(reopened).toMatchObject({ kind: 'ok', value: { size: 41 } })
  expect(reopened.kind === 'ok' && plain(reopened.value)).toEqual(seats.kind === 'ok' && plain(seats.value))
})

test('the bytes of a saved room open whole', async () => {
  const server = await serve({ load: () => new Uint8Array(Buffer.from(saved, 'base64')), save() {} })
  const room = await server.open('shop')
  expect(room.note.value).toBe('Agenda: saved')
  const seats = await room.seats.read(deadline)
  expect(seats.kind === 'ok' && plain(seats.value)).toEqual({ map: [['S1', { by: 'ann' }]] })
})
