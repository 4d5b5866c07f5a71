// Rooms are listed, deleted, copied, backed up and restored. `test/system/servers/rooms-operations.test.ts` does it in
// real engines.

import fc from 'fast-check'
import { DecodeError, eventual, pnCounter } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { OperatedRoomServer } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { memoryStorage } from 'meldkit/storage/memory'
import { sqliteNames, sqliteStorage } from 'meldkit/storage/sqlite'
import { open, type StorageSession } from 'meldkit/store'
import { MemoryLevel } from 'memory-level'
import { describe, expect, test, vi } from 'vitest'
import { checksum, putUint32 } from '../../src/codec/checksum'
import { decodeBackup, encodeBackup } from '../../src/rooms/records'
import { slow } from '../support/depth'
import { drivers, loadSqlJs } from '../support/sqlite'
import { noSpace } from '../support/world/disk'
import { inWorld } from '../support/world/world'
import { manageRooms } from './managing'
import { member, two } from './members'
import { connect, deadline, items, type Options, revisionTable, schema, sellOne, serve, table, until } from './support'

function level(db = new MemoryLevel()): Options {
  return {
    storage: room => levelStorage(db.sublevel(room) as never),
    list: async () => (await db.keys().all()).map(key => key.split('!')[1]!),
  }
}

const newSqlJs = await loadSqlJs()

function sqlite(run = newSqlJs()): Options {
  const db = drivers['better-sqlite3']!(run)
  return { storage: room => sqliteStorage(db, room), list: () => sqliteNames(db) }
}

test.each<[string, () => Options]>([
  ['memory', () => ({})],
  ['LevelDB', level],
  ['SQLite', sqlite],
  ['load and save', () => ({ ...revisionTable().hooks, saveAfter: 0 })],
])('rooms are managed in %s', slow, async (_, options) => {
  const served = await serve(options())
  await manageRooms(served, served)
})

test('rooms in an engine are managed by a process that does not own them', slow, async () => {
  const [one, other] = await two()
  await manageRooms(one, other)
})

describe('a deleted room', () => {
  test('leaves nothing under its name, and its returning client runs no hook', async () => {
    const { rows, hooks } = revisionTable()
    const onOpen = vi.fn()
    const first = await serve({ ...hooks, idle: 0 })
    const storage = memoryStorage()
    const ann = await first.join('a', { storage })
    await ann.stock.update(sellOne, deadline)
    await first.server.versions('a').save('Draft')
    await ann.close()
    await until(() => first.server.openRooms().length === 0)
    await first.server.delete('a')
    await first.server.close()

    const { url, server } = await serve({ ...hooks, onOpen })
    const back = await connect(`${url}/a`, { storage })
    await until(() => back.status().isRefusedForGood)
    expect(server.status().refusals.deleted).toBe(1)
    await server.close()
    expect([[...rows.keys()], onOpen.mock.calls]).toEqual([['~deleted~a'], []])
  })

  test('leaves no data in the stream or the snapshot of an engine', slow, async () => {
    const engine = memoryEngine()
    const one = await member(engine)
    const ann = await one.join('a')
    await ann.cart.change(cart => cart.add('private')).reached('majority', deadline)
    await one.server.delete('a')
    const [relay, gap] = [engine.relay(), vi.fn()]
    await relay.follow('rooms/rooms/a', '3', { message() {}, gap, connected() {} })
    await until(() => gap.mock.calls.length > 0)
    const snapshot = await relay.loadSnapshot('rooms/rooms/a', { deadlineMs: 1000 })
    expect(snapshot.kind === 'ok' && Buffer.from(snapshot.value!.bytes).includes('private')).toBe(false)
  })

  test('is not filled by a storage of release 0.1, which remembers no room', slow, async () => {
    const { server, url, join } = await serve()
    const storage = memoryStorage()
    const ann = await join('a', { storage })
    await ann.cart.change(cart => cart.add('private')).reached('majority', deadline)
    await ann.close()
    const session = (await storage.open()) as StorageSession
    const newer = [...session.records.keys()].filter(key => /^room$|ledger|outbox/.test(key))
    await session.write(newer.map(key => ({ key, value: undefined }))).finally(session.close)
    await server.delete('a')

    // Its first start after the upgrade is offline.
    const offline = await connect('ws://127.0.0.1:1/a', { storage })
    offline.cart.change(cart => cart.add('offline'))
    await offline.close()
    const back = await connect(`${url}/a`, { storage })
    await until(() => back.status().isRefusedForGood)
    expect(items(await join('a'))).toEqual([])
  })

  test('gets its next generation back from a client, after the server has lost its disk', slow, async () => {
    const first = await serve()
    await first.server.delete('a')
    const storage = memoryStorage()
    const ann = await first.join('a', { storage })
    await ann.cart.change(cart => cart.add('milk')).reached('majority', deadline)
    await ann.close()
    const { join } = await serve()
    await join('a', { storage })
    const bob = await join('a')
    await until(() => items(bob).join() === 'milk')
  })

  test('can be deleted by its own hook', slow, async () => {
    const { server, join } = await serve({ onChange: ({ room }): Promise<void> => server.delete(room) })
    const ann = await join('a', { onError() {} })
    ann.cart.change(cart => cart.add('last'))
    await until(() => ann.status().isRefusedForGood)
  })
})

test('missing hooks are named, and nothing changes', async () => {
  const { server, join } = await serve(table().hooks)
  const ann = await join('a')
  await expect(server.delete('a')).rejects.toThrow('needs the hook remove')
  await expect(server.list()).rejects.toThrow('Pass the hook list')
  await expect(server.delete('a~versions')).rejects.toThrow('A room name has')
  expect(ann.status().peers.server).toMatchObject({ isConnected: true, ended: undefined })
})

describe('a backup', () => {
  test('of a room that cannot save names the cause', () =>
    inWorld({}, async world => {
      const [disk, counted] = [world.disk(), { points: eventual(pnCounter()) }]
      const server = await world.rooms(counted, { at: world.address(), disk, onError() {} })
      const room = await world.wait(server.open('doc'))
      disk.isFull = true
      room.points.change(points => points.increment())
      await world.pass(5000)
      await expect(world.wait((server as OperatedRoomServer<typeof counted>).backup('doc'))).rejects.toThrow(noSpace)
      disk.isFull = false
    }))

  test(
    'has what a busy room has accepted, and its clients return the newer changes after a restore',
    slow,
    async () => {
      const { server, join } = await serve(level())
      const ann = await join('a')
      const backups: Uint8Array[] = []
      for (let i = 1; i <= 5; i++) {
        await ann.cart.change(cart => cart.add(`${i}`)).reached('accepted', deadline)
        ann.note.change(note => note.insert(0, 'x'))
        backups.push(await server.backup('a'))
      }
      await server.restore('copy', backups[2]!)
      expect(items(await join('copy'))).toEqual(['1', '2', '3'])
      await server.restore('a', backups[0]!)
      const bob = await join('a')
      await until(() => bob.cart.value.size === 5 && bob.note.value === 'xxxxx')
    },
  )

  test('does not hide from a server that another one has written to its SQLite database', slow, async () => {
    const run = newSqlJs()
    const [old, next] = [await serve({ ...sqlite(run), onError() {} }), await serve(sqlite(run))]
    const ann = await old.join('a')
    await ann.stock.update(() => 1, deadline)
    await (await next.join('a')).stock.update(sellOne, deadline)
    await next.server.close()
    await old.server.backup('a').catch(() => {})
    await expect.poll(() => ann.stock.read(deadline)).toMatchObject({ kind: 'ok', value: 0 })
  })

  test('moves a room to a server with another storage and another name', slow, async () => {
    const old = await open(schema)
    old.cart.change(cart => cart.add('exported'))
    await old.close()
    const first = await serve({ load: room => (room === 'a' ? old.export() : null), save() {} })
    const second = await member(memoryEngine(), { replica: 'other' })
    await second.server.restore('a', await first.server.backup('a'))
    const ann = await second.join('a')
    expect([items(ann), await ann.stock.update(sellOne, deadline)]).toMatchObject([['exported'], { value: 9 }])
  })

  test('replaces damaged bytes, and changes nothing if it is damaged or has other types', async () => {
    const { rows, hooks } = revisionTable()
    const { server, join } = await serve({ ...hooks, saveAfter: 0 })
    await (await join('a')).cart.change(cart => cart.add('milk')).reached('majority', deadline)
    const backup = await server.backup('a')
    const saved = rows.get('a')
    for (const bad of [
      'text',
      saved!.bytes,
      backup.subarray(0, -1),
      backup.map((byte, i) => (i === 40 ? byte ^ 1 : byte)),
    ])
      await expect(server.restore('a', bad as never)).rejects.toThrow(DecodeError)
    const other = await serve({}, { cart: eventual(pnCounter()) } as never)
    await expect(other.server.restore('a', backup)).rejects.toMatchObject({ code: 'schema' })
    expect([rows.get('a'), await other.server.list()]).toEqual([saved, []])
    rows.set('b', { bytes: Uint8Array.of(1, 2, 3), revision: 7 })
    await server.restore('b', backup)
    expect(items(await join('b'))).toEqual(['milk'])
  })

  const good = encodeBackup({ room: new Map([['room', Uint8Array.of(97)]]), versions: new Map() })

  test('keeps its format', () => {
    expect(Buffer.from(good).toString('hex')).toMatchInlineSnapshot(
      `"4d420160fb271b0211094d5201b63f5266080184726f6f6d0101614d52013ab9f1630100"`,
    )
  })

  test('with other bytes under a right checksum decodes, or throws DecodeError', () => {
    const edits = fc.array(fc.tuple(fc.integer({ min: 7, max: good.length - 1 }), fc.nat(255)), { maxLength: 3 })
    const property = fc.property(edits, all => {
      const bytes = good.slice()
      for (const [at, byte] of all) bytes[at] = byte
      putUint32(bytes, 3, checksum(bytes, 7, bytes.length, 0x4d42))
      try {
        return decodeBackup(bytes).room instanceof Map
      } catch (error) {
        return all.length > 0 && error instanceof DecodeError
      }
    })
    fc.assert(property, { numRuns: 300 })
  })
})
