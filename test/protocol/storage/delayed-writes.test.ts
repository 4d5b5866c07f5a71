// A client saves what its server has at most twice a second, and everything else at once.

import { causal, eventual, lwwMap, text } from 'meldkit'
import type { Storage } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import type { Disk } from '../../support/world/disk'
import { inWorld, type OpenOptions, type World } from '../../support/world/world'
import { browserIn } from '../outbox/tabs/browser'

const schema = { note: eventual(text()), log: causal(text()), cards: eventual(lwwMap<number>()) }

/** Returns a disk that counts its writes. */
function counting(world: World, delayMs = 2) {
  const inner = world.disk(delayMs)
  const storage: Disk['storage'] = process =>
    ({
      label: 'disk',
      async open(whenFree) {
        const session = await inner.storage(process).open(whenFree)
        if (!('records' in session)) return session
        const write: typeof session.write = changes => {
          disk.writes++
          return session.write(changes)
        }
        return { ...session, write }
      },
    }) as Storage
  const disk = { ...inner, storage, inner, writes: 0 }
  return disk
}

/** Starts a server, an author and a reader, each with a disk. */
async function typingIn(world: World, reading: OpenOptions = {}, delayMs?: number) {
  const at = world.address()
  const disks = { server: counting(world, delayMs), author: counting(world, delayMs), reader: counting(world, delayMs) }
  await world.rooms(schema, { at, disk: disks.server, authorize: () => ({ write: true }) })
  const author = await world.open(schema, { name: 'author', peers: [at.line()], disk: disks.author })
  const reader = await world.open(schema, { name: 'reader', peers: [at.line()], disk: disks.reader, ...reading })
  if (reading.onDemand) reader.cards.rows({ keys: ['a'] }).subscribe(() => {})
  await world.pass(2000)
  const edits = {
    note: () => author.note.change(note => note.insert(0, 'x')),
    log: () => author.log.change(log => log.insert(0, 'x')),
    cards: () => author.cards.change(cards => cards.set('a', world.now())),
  }
  return {
    ...{ at, disks, author, reader, edits },
    /** Makes 25 edits a second. */
    async type(count: number, field: keyof typeof edits = 'note') {
      for (const disk of Object.values(disks)) disk.writes = 0
      for (let i = 0; i < count; i++) {
        edits[field]()
        await world.pass(40)
      }
    },
    /** Opens a copy of what a disk holds now, without a server. */
    afterCrash: (name: keyof typeof disks) => world.open(schema, { name: 'copy', disk: disks[name].inner.copy() }),
  }
}

test.each([
  ['note', {}, 2],
  ['note', {}, 20],
  ['log', {}, 2],
  ['cards', { onDemand: ['cards'] }, 2],
] as const)('four seconds of edits in %s cost few writes (%j, %i ms per write)', slow, (field, reading, delayMs) =>
  inWorld({}, async world => {
    const { disks, type } = await typingIn(world, reading, delayMs)
    await type(100, field)
    expect(disks.reader.writes).toBeGreaterThanOrEqual(8)
    expect(disks.reader.writes).toBeLessThanOrEqual(12)
    expect(disks.author.writes).toBeLessThanOrEqual(125)
    expect(disks.server.writes).toBeLessThanOrEqual(125)
  }),
)

test('a disk that is slower than the typing is not written all the time', slow, () =>
  inWorld({}, async world => {
    const { disks, type } = await typingIn(world)
    disks.reader.inner.delayMs = 60
    await type(100)
    expect(disks.reader.writes).toBeLessThanOrEqual(12)
  }),
)

test('a reader saves the first change at once, and the next ones within half a second', () =>
  inWorld({}, async world => {
    const { type, afterCrash } = await typingIn(world)
    await type(3)
    expect((await afterCrash('reader')).note.value.length).toBe(1)
    await world.pass(450)
    expect((await afterCrash('reader')).note.value.length).toBe(3)
  }))

describe('a write that cannot wait', slow, () => {
  test('a pending change is on disk before its receipt reports that, with the changes that it has seen', () =>
    inWorld({}, async world => {
      const { reader, type, afterCrash } = await typingIn(world)
      await type(3)
      const receipt = reader.note.change(note => note.insert(3, '!'))
      expect([receipt.state().isSaved, reader.status().data.note?.isSaved]).toEqual([false, false])
      await world.pass(10)
      expect(receipt.state().isSaved).toBe(true)
      expect(String((await afterCrash('reader')).note.value)).toBe('xxx!')
    }))

  test('an author has each change on disk at every moment, and its outbox ends empty', () =>
    inWorld({}, async world => {
      const { disks, edits, afterCrash } = await typingIn(world)
      for (let i = 1; i <= 12; i++) {
        await world.wait(edits.note().reached('saved'))
        await world.pass([0, 5, 40, 600][i % 4] as number)
        expect((await afterCrash('author')).note.value.length).toBe(i)
      }
      await world.pass(600)
      expect([...disks.author.inner.records.keys()].filter(key => key.includes('/outbox/'))).toEqual([])
    }))

  test('a first sync and a catch-up are saved at once', () =>
    inWorld({}, async world => {
      const { at, type } = await typingIn(world)
      await type(3)
      const [line, disk] = [at.line(), world.disk(2)]
      const late = await world.open(schema, { name: 'late', peers: [line], disk })
      const expectSaved = async (length: number) => {
        await world.until(() => late.note.value.length === length)
        expect(late.status().data.note?.isSaved).toBe(false)
        await world.pass(10)
        expect((await world.open(schema, { disk: disk.copy() })).note.value.length).toBe(length)
      }
      await expectSaved(3)
      line.cut()
      await type(2)
      line.heal()
      await expectSaved(5)
    }))

  test.each(['close', 'leave'] as const)('the last changes are saved on %s', how =>
    inWorld({}, async world => {
      const { reader, type, afterCrash } = await typingIn(world)
      await type(3)
      await world[how](reader)
      expect([(await afterCrash('reader')).note.value.length, world.errors]).toEqual([3, []])
    }),
  )

  test('the holder of a storage saves the change of another tab at once', () =>
    inWorld({}, async world => {
      const { tab, room } = await browserIn(world, schema)
      await tab()
      const second = await tab()
      for (let i = 0; i < 5; i++) {
        room.note.change(note => note.insert(0, 'x'))
        await world.pass(40)
        const receipt = second.note.change(note => note.insert(0, 'y'))
        await world.pass(100)
        expect(receipt.state().isSaved).toBe(true)
      }
    }))
})

describe('the status of a reader', slow, () => {
  test('does not change while another client types', () =>
    inWorld({}, async world => {
      const { reader, type } = await typingIn(world)
      await type(1)
      const first = reader.status()
      const shown: unknown[] = []
      reader.subscribeStatus(({ data }) => shown.push(data))
      reader.note.subscribe(() => shown.push(reader.status().data))
      await type(50)
      await world.pass(1000)
      expect(shown.length).toBeGreaterThanOrEqual(50)
      for (const data of shown) expect(data).toEqual(first.data)
      expect(first.data.note?.isSaved).toBe(true)
    }))

  test('does not change in a tab that waits for the storage', () =>
    inWorld({}, async world => {
      const { tab, room } = await browserIn(world, schema)
      room.note.change(note => note.insert(0, 'x'))
      const tabs = [await tab(), await tab()]
      const shown: unknown[] = []
      for (const each of tabs) each.note.subscribe(() => shown.push(each.status().data.note?.isSaved))
      for (let i = 0; i < 150; i++) {
        room.note.change(note => note.insert(0, 'x'))
        await world.pass(40)
      }
      expect([shown.length >= 300, new Set(shown)]).toEqual([true, new Set([true])])
    }))

  test.each([
    ['stalls', 20],
    ['stalls', 1],
    ['is full', 20],
    ['is full', 1],
  ])('shows unsaved changes if its disk %s, after %i of them', (fault, count) =>
    inWorld({}, async world => {
      const { reader, disks, type } = await typingIn(world)
      const shown: unknown[] = []
      reader.subscribeStatus(({ data }) => shown.push(data.note?.isSaved))
      if (fault === 'stalls') disks.reader.inner.delayMs = 10_000
      else disks.reader.inner.isFull = true
      await type(count)
      await world.pass(600)
      expect([reader.status().data.note?.isSaved, shown.at(-1)]).toEqual([false, false])
      expect(reader.status().data.log?.isSaved).toBe(true)
      Object.assign(disks.reader.inner, { delayMs: 2, isFull: false })
      await world.pass(60_000)
      expect([reader.status().data.note?.isSaved, shown.at(-1)]).toEqual([true, true])
      world.errors.length = 0
    }),
  )

  test.each([1, 100])('shows in a waiting tab that the write of the holder stalls, after %i changes', count =>
    inWorld({}, async world => {
      const { tab, room, disk } = await browserIn(world, schema)
      room.note.change(note => note.insert(0, 'x'))
      const [, waiting] = [await tab(), await tab()]
      const shown: unknown[] = []
      waiting.subscribeStatus(({ data }) => shown.push(data.note?.isSaved))
      const { delayMs } = disk
      disk.delayMs = 10_000
      for (let i = 0; i < 110; i++) {
        if (i < count) room.note.change(note => note.insert(0, 'x'))
        await world.pass(40)
      }
      expect([waiting.status().data.note?.isSaved, shown.at(-1)]).toEqual([false, false])
      disk.delayMs = delayMs
      await world.pass(12_000)
      expect([waiting.status().data.note?.isSaved, shown.at(-1)]).toEqual([true, true])
    }),
  )
})
