// Binary values, such as photos, sync and persist unchanged and with little overhead.

import { causal, eventual, list, lwwMap, lwwRegister, quorum, register, strong, weak } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { slow } from '../support/depth'
import { closedAfterEach, until } from './support'

const schema = {
  photos: eventual(lwwMap<Uint8Array>()),
  files: eventual(list<{ readonly name: string; readonly content: Uint8Array }>()),
  icon: causal(lwwRegister(new Uint8Array())),
  cursor: weak(register<Uint8Array | null>(null)),
  seal: strong(register<Uint8Array | { readonly of: Uint8Array }>(new Uint8Array())),
  stamps: strong(lwwMap<Uint8Array>()),
  theme: quorum(register<Uint8Array | string>('')),
}

const opened = closedAfterEach()

const hub = inProcessHub({ reconnectMs: 1 })
async function start(replica: string, options: StoreOptions = {}) {
  const store = await open(schema, {
    replica,
    members: ['server'],
    peers: [hub.transport(replica)],
    ...options,
  })
  opened.push(store)
  return store
}

/** Incompressible bytes. */
function noise(size: number): Uint8Array {
  let state = 7
  return Uint8Array.from({ length: size }, () => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) | 0
    return state >>> 16
  })
}
const isSame = (a: Uint8Array | undefined, b: Uint8Array) => a !== undefined && Buffer.compare(a, b) === 0

test('a photo of 2 MB syncs with at most 1 % overhead', async () => {
  const photo = noise(2_000_000)
  let sentBytes = 0
  const storage = memoryStorage()
  const options = {
    observer: {
      transferred(way: string, bytes: number) {
        if (way === 'sent') sentBytes += bytes
      },
    },
  }
  const [server, till] = [await start('server', { storage }), await start('till', options)]
  till.photos.change(photos => photos.set('tea', Buffer.from(photo)))
  await until(() => server.photos.value.has('tea'))
  expect(isSame(server.photos.value.get('tea'), photo)).toBe(true)
  expect(sentBytes).toBeLessThan(1.01 * photo.length)
  const shown = server.photos.value.get('tea')
  till.photos.change(photos => photos.set('cup', photo.subarray(0, 9)))
  await until(() => server.photos.value.has('cup'))
  expect(server.photos.value.get('tea')).toBe(shown)
  const exported = server.export()
  await server.close()
  const again = await start('server', { storage })
  expect(isSame(again.photos.value.get('tea'), photo)).toBe(true)
  const copy = await open(schema)
  opened.push(copy)
  copy.import(exported)
  expect(isSame(copy.photos.value.get('tea'), photo)).toBe(true)
})

test.each(['agreed on by the members', 'in an engine'])(
  'fields of every guarantee hold bytes: strong ones %s',
  slow,
  async how => {
    const engine = memoryEngine()
    const options = () => (how === 'in an engine' ? { engine: { strong: engine.strong() } } : {})
    const [server, till] = [await start('server', options()), await start('till', options())]
    const bytes = noise(300)
    till.files.change(files => files.push({ name: 'a', content: bytes }))
    till.icon.change(icon => icon.set(bytes))
    till.cursor.change(cursor => cursor.set(bytes))
    expect(await till.seal.update(() => bytes)).toMatchObject({ kind: 'ok', value: bytes })
    expect(await server.seal.read()).toMatchObject({ value: bytes })
    expect(await till.seal.update(before => ({ of: before as Uint8Array }))).toMatchObject({ value: { of: bytes } })
    expect(await server.seal.read()).toMatchObject({ value: { of: bytes } })
    await till.stamps.change(stamps => stamps.set('a', bytes))
    const stamps = await server.stamps.read()
    expect(stamps.kind === 'ok' && stamps.value.get('a')).toEqual(bytes)
    expect(await till.theme.write(bytes)).toMatchObject({ kind: 'ok', value: bytes })
    expect(await server.theme.read()).toMatchObject({ value: bytes })
    expect(await till.theme.write('dark')).toMatchObject({ value: 'dark' })
    await until(() => server.cursor.value !== null && server.icon.value.length > 0 && server.files.value.length > 0)
    expect([server.files.value[0]?.content, server.icon.value, server.cursor.value]).toEqual([bytes, bytes, bytes])
  },
)
