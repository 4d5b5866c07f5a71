// A server loses a change while it is cut off from the other servers. Only clients with private rows still have it.

import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import type { Disk } from '../../../support/world/disk'
import { type Story, story } from '../stories'
import { recordsOf, type Shop, schema, shownBy, topologies } from './two-servers'

function write({ tags, note }: Shop): void {
  tags.change(set => set.add('lost'))
  note.change(text => text.insert(0, 'lost'))
}

/** Ann and Bob see the change of an author, who then leaves. The servers are cut apart, and `disk` lacks the change. */
async function loseChange(w: Story, name: string, { edit = write, hasOtherLost = true } = {}) {
  const servers = topologies[name]!(w)
  const [disk, otherDisk] = [w.disk(), w.disk()]
  const old = [await servers.startOther(otherDisk), await servers.start({ disk })]
  const open = (replica: string) => w.open(schema, { replica, peers: [w.at.line()] })
  const [author, ann, bob] = [await open('author'), await open('ann'), await open('bob')]
  // An edge without data takes no repair before it has met its server.
  author.orders.change(orders => orders.set('first', { owner: 'author', item: 'tea' }))
  author.cards.change(cards => cards.at('first').votes.increment(1))
  await w.pass(3000)
  const [backup, otherBackup] = [disk.copy(), otherDisk.copy()]
  edit(author)
  await w.pass(3000)
  expect(shownBy(ann)).toBe(shownBy(author))
  servers.cut()
  for (const store of [author, ...old]) w.crash(store)
  const other = await servers.startOther(hasOtherLost ? otherBackup : otherDisk)
  return { ...servers, other, disk: backup, ann, bob }
}

describe.each(Object.keys(topologies))('%s that is cut off', name => {
  test(
    'serves its clients meanwhile, and restores their copy when the other server is back',
    story(true, async w => {
      const { start, heal, disk, other, ann } = await loseChange(w, name)
      const server = await start({ disk })
      await w.pass(40_000)
      expect(await w.reached(ann.tags.change(tags => tags.add('later')))).toBe('ok')
      expect([server, ann].map(shownBy)).toEqual(['later|', 'later|'])
      expect(recordsOf(disk)).toEqual(['repairs/causal', 'repairs/eventual'])

      heal()
      await w.pass(60_000)
      expect([server, other, ann].map(shownBy)).toEqual(Array(3).fill('later,lost|lost'))
      expect(recordsOf(disk)).toEqual([])
    }),
  )

  test(
    'restores the copy after its clients have left and it has crashed again',
    slow,
    story(true, async w => {
      const { start, heal, disk, other, ann, bob } = await loseChange(w, name)
      const server = await start({ disk })
      await w.pass(40_000)
      for (const store of [ann, bob, server]) w.crash(store)
      const next = await start({ disk })
      heal()
      await w.pass(60_000)
      expect([next, other].map(shownBy)).toEqual(['lost|lost', 'lost|lost'])
    }),
  )

  test(
    'lets its clients keep their copy until it has saved it',
    slow,
    story(true, async w => {
      const { start, heal, disk, other, ann } = await loseChange(w, name)
      const server = await start({ disk })
      await w.pass(20_000)
      disk.delayMs = 60_000
      await w.pass(20_000)
      expect([shownBy(ann), recordsOf(disk)]).toEqual(['lost|lost', []])
      w.crash(server)
      disk.delayMs = 2
      await start({ disk })
      heal()
      await w.pass(60_000)
      expect(shownBy(other)).toBe('lost|lost')
    }),
  )

  test(
    'keeps the record until the restored state is saved',
    slow,
    story(true, async w => {
      const { start, heal, disk } = await loseChange(w, name)
      const server = await start({ disk })
      await w.pass(40_000)
      disk.delayMs = 700
      heal()
      for (let step = 0; step < 600 && shownBy(server) !== 'lost|lost'; step++) await w.pass(100)
      const backups: Disk[] = []
      for (let step = 0; step < 40; step++) {
        backups.push(disk.copy())
        await w.pass(100)
      }
      const firstWithout = backups.find(backup => recordsOf(backup).length === 0)!
      expect(shownBy(await w.open(schema, { replica: 'server', disk: firstWithout }))).toBe('lost|lost')
    }),
  )

  test(
    'shows no part of a transaction that the other server has whole',
    slow,
    story(true, async w => {
      const edit = (author: Shop) =>
        void author.transaction('eventual', ({ tags, orders }) => {
          tags.add('lost')
          orders.set('tea', { owner: 'author', item: 'tea' })
        })
      const { start, heal, disk } = await loseChange(w, name, { edit, hasOtherLost: false })
      const server = await start({ disk })
      const states = new Set<string>()
      server.tags.subscribe(() => states.add(`${shownBy(server)}${server.orders.value.has('tea') ? 'tea' : ''}`))
      await w.pass(40_000)
      expect(recordsOf(disk)).toEqual(['repairs/eventual'])
      heal()
      await w.pass(60_000)
      expect([[...states].filter(state => state !== '|'), recordsOf(disk)]).toEqual([['lost|tea'], []])
      expect(w.warnings.filter(text => text.includes('lost changes'))).toEqual([])
    }),
  )

  test.each([
    [{ ann: ['tags'], bob: ['orders'] }, 'lost|'],
    [{ ann: ['tags'], bob: ['note'] }, 'lost|lost'],
    [{ ann: [], bob: [] }, '|'],
  ])(
    'keeps only the fields that each client may write: %j',
    slow,
    story(true, async (w, writable: Record<string, string[]>, expected: string) => {
      const { start, heal, disk, other } = await loseChange(w, name)
      await start({ disk, authorize: (_, peer) => ({ write: writable[peer.name] ?? true, user: { id: peer.name } }) })
      await w.pass(40_000)
      heal()
      await w.pass(60_000)
      expect(shownBy(other)).toBe(expected)
    }),
  )

  test(
    'joins the copies of clients that may write different fields of one transaction',
    slow,
    story(true, async w => {
      const edit = (author: Shop) =>
        void author.transaction('eventual', ({ tags, total }) => {
          tags.add('lost')
          total.increment(5)
        })
      const { start, heal, disk, other } = await loseChange(w, name, { edit })
      await start({
        disk,
        authorize: (_, { name: id }) => ({ write: [id === 'ann' ? 'tags' : 'total'], user: { id } }),
      })
      await w.pass(40_000)
      heal()
      await w.pass(60_000)
      expect([shownBy(other), other.total.value]).toEqual(['lost|', 5])
    }),
  )

  test(
    'reports a damaged record, and restores the other one',
    slow,
    story(true, async w => {
      const { start, heal, disk, other } = await loseChange(w, name)
      const server = await start({ disk })
      await w.pass(40_000)
      w.crash(server)
      disk.records.get('repairs/causal')![9]! ^= 1
      await start({ disk })
      heal()
      await w.pass(60_000)
      expect([shownBy(other), recordsOf(disk)]).toEqual(['lost|', []])
      expect(w.warnings.filter(text => text.includes('cannot read the record repairs/causal'))).toHaveLength(1)
    }),
  )
})
