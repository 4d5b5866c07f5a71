// Rooms and stores that are open for moments still drop their old deletions.

import { eventual, lwwMap, lwwRegister, orMap, struct } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Store, type StoreOptions } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../src/runtime/platform'
import { slow } from '../support/depth'

const schema = {
  tasks: eventual(lwwMap<number>()),
  files: eventual(orMap(struct({ body: lwwRegister('') }), { onConflict: 'keep' })),
}

const keys = Array.from({ length: 60 }, (_, i) => `${(i * 2654435761).toString(36)} was deleted`.repeat(2))
const holdsDeleted = async (store: Store<typeof schema>) => (await store.export()).length > 600

function churn({ tasks }: Store<typeof schema>): void {
  tasks.change(tasks => keys.map(key => tasks.set(key, 1)))
  tasks.change(tasks => keys.map(key => tasks.delete(key)))
}

/** A server whose rooms close a second after their last visitor. */
async function server(options: Parameters<typeof testRooms<typeof schema>>[1] = {}) {
  const app = await testRooms(schema, { idle: '1s', ...options })
  onTestFinished(() => app.close())
  async function visit<Result>(work: (store: Store<typeof schema>) => Result) {
    const store = await app.client('team')
    const result = await work(store)
    await app.settle()
    await Promise.all([store.close(), app.advance('1s')])
    await app.advance('2s')
    return result
  }
  return { app, visit }
}

test('a room with save drops deletions after 30 days, in a visit that only reads, and saves only then', async () => {
  let saves = 0
  let saved: Uint8Array | undefined
  const { app, visit } = await server({
    load: () => saved,
    save(_, bytes) {
      saved = bytes
      saves++
    },
    // A compaction counts as a change. The room must stay open for its hook.
    onChange: ({ store }) => void store.tasks.change(() => {}),
  })
  await visit(churn)
  const before = saves
  await app.advance('29d')
  await visit(() => {})
  expect([await visit(holdsDeleted), saves]).toEqual([true, before])
  await app.advance('1d')
  await visit(() => {})
  expect(await visit(holdsDeleted)).toBe(false)
})

test('a room drops one large deleted row', slow, async () => {
  const { app, visit } = await server()
  await visit(({ files }) => {
    files.change(files => files.at('big').body.set(keys.join()))
    files.change(files => files.delete('big'))
  })
  await app.advance('30d')
  expect([await visit(holdsDeleted), await visit(holdsDeleted)]).toEqual([true, false])
})

test('an old write still loses to a deletion, if its client is the first to open the room again', slow, async () => {
  const { app, visit } = await server()
  const phone = await app.client('team')
  await app.offline(phone)
  phone.tasks.change(tasks => tasks.set(keys[0] as string, 2))
  await app.advance('1s')
  await visit(churn)
  await app.advance('35d')
  await app.online(phone)
  await app.advance('1m')
  expect([phone.tasks.value.size, await holdsDeleted(phone)]).toEqual([0, false])
})

test('a server that stops compacts its open rooms', slow, async () => {
  const { app, visit } = await server()
  await visit(churn)
  await app.advance('30d')
  await app.client('team')
  await app.restart()
  expect(await visit(holdsDeleted)).toBe(false)
})

test('a purged and a restored room go on compacting', slow, async () => {
  const { app, visit } = await server()
  await visit(churn)
  await app.server.purge('team')
  await visit(churn)
  const backup = await app.server.backup('team')
  for (const _ of ['first', 'restored']) {
    await app.advance('30d')
    expect([await visit(holdsDeleted), await visit(holdsDeleted)]).toEqual([true, false])
    await app.server.restore('team', backup)
  }
})

const member = { replica: 'one', members: ['one'] }
const onDisk =
  (storage = memoryStorage()) =>
  () => ({ storage })
const onRelay =
  (engine = memoryEngine()) =>
  () => ({ engine: { relay: engine.relay() } })

test.each([
  ['a member with a storage compacts', member, onDisk, false],
  ['a member on a relay engine compacts', member, onRelay, false],
  ['a store without members does not compact', {}, onDisk, true],
])('%s when it closes', slow, async (_, own: StoreOptions, place, isKept) => {
  const where = place()
  async function visit<Result>(days: number, work: (store: Store<typeof schema>) => Result) {
    const clock = { ...systemClock, wallMs: () => Date.now() + days * 86_400_000 }
    const store = await open(schema, { ...own, ...where(), clock })
    await store.synced()
    const result = await work(store)
    await store.close()
    return result
  }
  await visit(0, churn)
  expect([await visit(31, holdsDeleted), await visit(31, holdsDeleted)]).toEqual([true, isKept])
})
