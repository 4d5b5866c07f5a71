// A server that lost data gets it back from its clients, exactly once.

import { undoOf } from 'meldkit/edit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import type { Peer } from '../../../support/world/network'
import { type Story, story, variants } from '../stories'

/** Earlier releases retired writers once there were more than 200, and minutes had passed. */
const visitors = 210

async function visit(w: Story, schema: (typeof variants)[number][2]): Promise<void> {
  for (let i = 0; i < visitors; i++) {
    const visitor = await w.open(schema, { peers: [w.at.line()] })
    await w.reached(visitor.total.change(total => total.increment()))
    await w.close(visitor)
  }
  await w.pass(200_000)
}

describe.each(variants)('%s', (_, of, schema, hasRoles) => {
  test.each([
    ['fewer', undefined, ['total', 'note']],
    ['more', ['total', 'note'], undefined],
    ['other', ['total', 'tags'], ['total', 'note']],
  ])(
    'a tab without a server restores a lost change through a tab that may read %s fields',
    slow,
    story(hasRoles, async (w, _: string, before?: string[], after?: string[]) => {
      const serve = (read?: string[]) =>
        w.serve(schema, {
          authorize: (_: unknown, { credentials }: { credentials?: unknown }) =>
            credentials && read ? { read, write: read } : { write: true },
        })
      const [disk, tabs, toBob] = [w.disk(), w.channel(), w.at.line()]
      const start = (name: string, ...peers: Peer[]) => w.open(schema, { name, disk, credentials: 'ann', peers })
      const lost = await serve(before)
      const [offline, online] = [await start('offline', tabs), await start('online', tabs, w.at.line())]
      const bob = await w.open(schema, { peers: [toBob] })
      bob.transaction(of, ({ total, tags, note }) => {
        total.increment()
        tags.add('x')
        note.insert(0, 'a')
      })
      await w.pass(2000)
      toBob.cut()
      await w.close(online)
      await w.close(lost)
      const server = await serve(after)
      tabs.cut('offline')
      const again = await start('again', tabs, w.at.line())
      await w.pass(2000)
      tabs.heal('offline')
      await w.pass(10_000)
      const shown = ({ total, tags, note }: typeof bob) => [total.value, tags.value.size, note.value]
      const restored = [1, 0, before?.includes('note') === false ? '' : 'a']
      expect([server, offline, again].map(shown)).toEqual([restored, restored, restored])
      expect(w.warnings).toContainEqual(expect.stringContaining('may lack changes'))
      toBob.heal()
      await w.pass(20_000)
      const visible = [1, after ? 0 : 1, 'a']
      expect([server, bob, offline, again].map(shown)).toEqual([[1, 1, 'a'], [1, 1, 'a'], visible, visible])
    }),
  )

  test.each([
    ['the same fields', {}],
    ['other fields', { read: ['tags', 'total'], write: ['tags', 'total'] }],
  ])(
    'a tab without a server restores a lost change, although its state is too large for a neighbor with %s',
    slow,
    story(hasRoles, async (w, _: string, earlier: object) => {
      const [tabs, line] = [w.channel(), w.at.line()]
      const authorize = (_: unknown, { name }: { name: string }) => ({ write: true, ...(name === 'first' && earlier) })
      const lost = await w.serve(schema, { authorize })
      const device = w.disk()
      const first = await w.open(schema, { replica: 'first', disk: device, peers: [line] })
      lost.tags.change(tags => tags.add('x'.repeat(20_000)))
      lost.total.change(total => total.increment())
      expect(await w.until(() => first.total.value === 1)).toBe(true)
      await w.pass(2000)
      await w.close(first)
      w.crash(lost)
      const limits = { fieldBytesMax: 10_000 }
      const server = await w.serve(schema, { limits, authorize: () => ({ write: true }) })
      const online = await w.open(schema, { limits, peers: [tabs, w.at.line()] })
      await w.pass(2000)
      const offline = await w.open(schema, { replica: 'first', disk: device, peers: [tabs] })
      await w.pass(20_000)
      for (const { total, tags } of [server, online, offline]) expect([total.value, tags.value.size]).toEqual([1, 0])
      expect(w.warnings).toEqual([expect.stringContaining('may lack changes')])
    }),
  )

  test(
    'a tab without a server restores a lost change, although it disagrees with its neighbor about another one',
    story(hasRoles, async w => {
      const [disk, tabs, toBob] = [w.disk(), w.channel(), w.at.line()]
      const lost = await w.serve(schema, { disk })
      const device = w.disk()
      const start = (name: string, ...peers: Peer[]) =>
        w.open(schema, { name, peers, ...(name === 'offline' && { disk: device }) })
      const [before, online] = [await start('offline', tabs), await start('online', tabs, w.at.line())]
      const bob = await start('bob', toBob)
      await w.pass(2000)
      // The change reaches the server, but its author gets no confirmation.
      disk.delayMs = 50_000
      bob.tags.change(tags => tags.add('bad'))
      await w.pass(8)
      toBob.cut()
      lost.total.change(total => total.increment())
      expect(await w.until(() => before.tags.value.has('bad') && before.total.value === 1)).toBe(true)
      await w.close(online)
      await w.close(before)
      w.crash(lost)
      const server = await w.serve(schema, { rules: rulesOf(schema, { tags: () => 'No tags' }) })
      toBob.heal()
      const again = await start('again', tabs, w.at.line())
      await w.pass(5000)
      expect(w.rejections).toHaveLength(1)
      // After a reload, its repair is a whole state, which shows the other verdict.
      const offline = await start('offline', tabs)
      await w.pass(20_000)
      for (const { total, tags } of [server, offline, again, bob]) expect([total.value, ...tags.value]).toEqual([1])
    }),
  )

  test.each(['itself', 'another tab'])(
    'a change lost in a hidden field has an unknown receipt in a store that syncs through %s and never had it',
    slow,
    story(hasRoles, async (w, through: string) => {
      const lost = await w.serve(schema)
      const author = await w.open(schema, { peers: [w.at.line()] })
      await w.open(schema, { peers: [w.at.line()] })
      const { operation } = author.tags.change(tags => tags.add('x'))
      await w.pass(2000)
      await w.close(author)
      await w.close(lost)
      const server = await w.serve(schema, {
        authorize: (_: unknown, { credentials }: { credentials?: unknown }) =>
          credentials ? { read: ['total'], write: ['total'] } : { write: ['total'] },
      })
      await w.pass(10_000)
      const [disk, tabs] = [w.disk(), w.channel()]
      const start = (...peers: Peer[]) => w.open(schema, { disk, credentials: 'author', peers })
      const first = await start(tabs, w.at.line())
      await w.pass(2000)
      const asking = through === 'itself' ? first : await start(tabs)
      await w.pass(2000)
      expect([server.tags.value.size, await w.reached(asking.receipt(operation!))]).toEqual([0, 'unknown'])
      if (asking !== first) await w.close(asking)
      await w.close(first)
      expect(await w.reached((await start()).receipt(operation!))).toBe('unknown')
    }),
  )

  test(
    'the receipt of a saved change turns unknown if the server loses it after its field became hidden',
    slow,
    story(hasRoles, async w => {
      const narrow = () => ({ read: ['total'], write: ['total'] })
      const [disk, serverDisk] = [w.disk(), w.disk()]
      const first = await w.serve(schema, { disk: serverDisk })
      const author = await w.open(schema, { disk, peers: [w.at.line()] })
      const receipt = author.tags.change(tags => tags.add('x'))
      expect(await w.reached(receipt, 'all')).toBe('ok')
      await w.close(first)
      const lost = await w.serve(schema, { disk: serverDisk, authorize: narrow })
      await w.pass(10_000)
      await w.close(lost)
      const server = await w.serve(schema, { authorize: narrow })
      await w.pass(10_000)
      await w.close(author)
      const reloaded = await w.open(schema, { disk, peers: [w.at.line()] })
      expect([server.tags.value.size, await w.reached(reloaded.receipt(receipt.operation!))]).toEqual([0, 'unknown'])
    }),
  )

  test.each(['another tab', 'two servers'])(
    'a lost change to a field that its author may no longer read stays missing after a repair through %s',
    slow,
    story(hasRoles, async (w, through: string) => {
      const withList = (_: unknown, { credentials }: { credentials?: unknown }) =>
        credentials ? { read: ['total'], write: ['total'] } : { write: true }
      const [serverDisk, disk, tabs, toAnn, toBob] = [w.disk(), w.disk(), w.channel(), w.at.line(), w.at.line()]
      const start = (name: string, ...peers: Peer[]) =>
        w.open(schema, { name, replica: 'ann', disk, credentials: 'ann', peers })
      const serve = (options: object) => w.serve(schema, { members: [], ...options })
      const first = await serve({ disk: serverDisk })
      const [author, bob] = [await start('author', toAnn), await w.open(schema, { peers: [toBob] })]
      const receipt = author.tags.change(tags => tags.add('x'))
      expect(await w.reached(receipt)).toBe('ok')
      await w.pass(2000)
      await w.close(first)
      const second = await serve({ disk: serverDisk, authorize: withList })
      await w.pass(10_000)
      await w.close(author)
      toBob.cut()
      await w.close(second)
      const server = await serve({ authorize: withList })
      if (through === 'another tab') {
        await start('offline', tabs)
        tabs.cut('offline')
        await start('online', tabs, toAnn)
        await w.pass(2000)
        tabs.heal('offline')
      } else {
        const other = w.address()
        await serve({ replica: 'other', peers: [other], authorize: () => ({ read: ['total'], write: [] }) })
        const toOther = other.line()
        // The preferred server connects second, but before the other one has answered.
        toOther.latencyMs = 100
        toAnn.latencyMs = 110
        await start('online', toAnn, toOther)
      }
      await w.pass(10_000)
      toBob.heal()
      await w.pass(20_000)
      expect([server, bob].map(({ tags }) => [...tags.value])).toEqual([['x'], ['x']])
      expect(w.warnings).toContainEqual(expect.stringContaining('may lack changes'))
    }),
  )

  test.each(['save', 'storage'])(
    'a client with a read list keeps syncing after a room with %s lost a change of another user (case 05)',
    slow,
    story(hasRoles, async (w, keeping: string) => {
      const kept = w.disk()
      const serve = () =>
        w.rooms(schema, {
          ...{ at: w.at, [keeping === 'save' ? 'bucket' : 'disk']: kept },
          authorize: ({ credentials }) => (credentials ? { read: ['note'], write: ['note'] } : { write: true }),
        })
      const killed = await serve()
      const disk = w.disk()
      const start = () => w.open(schema, { disk, credentials: 'guest', peers: [w.at.line()] })
      let guest = await start()
      const ann = await w.open(schema, { peers: [w.at.line()] })
      await w.pass(3000)
      kept.delayMs = 5000
      ann.note.change(note => note.insert(0, 'a'))
      expect(await w.until(() => guest.note.value === 'a')).toBe(true)
      w.crash(ann)
      w.crash(killed)
      kept.delayMs = 2
      const server = await serve()
      expect(await w.reached(guest.note.change(note => note.insert(0, 'b')))).toBe('ok')
      await w.close(guest)
      guest = await start()
      expect(await w.reached(guest.note.change(note => note.insert(0, 'c')))).toBe('ok')
      expect([(await w.wait(server.open('doc'))).note.value, guest.note.value]).toEqual(['cba', 'cba'])
    }),
  )

  test.each([false, true])(
    'edits that a room lost count once, with writes of the server in between: %s (case 18)',
    slow,
    story(hasRoles, async (w, isStamped: boolean) => {
      const bucket = w.disk()
      const serve = () =>
        w.rooms(schema, {
          ...{ at: w.at, bucket, saveAfter: '20ms', authorize: () => ({ write: ['note', 'total'] }) },
          onChange({ store, fields }) {
            const isEdited = fields.includes('note') || fields.includes('total')
            if (isStamped && isEdited) store.title.change(title => title.set(`edited at ${w.now()}`))
          },
        })
      const disks = { one: w.disk(), two: w.disk() }
      const start = (replica: 'one' | 'two') => w.open(schema, { replica, disk: disks[replica], peers: [w.at.line()] })
      const killed = await serve()
      const clients = [await start('one'), await start('two')]
      await w.pass(500)
      bucket.delayMs = 60_000
      for (const [at, client] of clients.entries()) {
        client.note.change(note => note.insert(at, 'AB'[at]!))
        client.total.change(total => total.increment())
        await w.pass(500)
      }
      for (const client of clients) await w.close(client)
      w.crash(killed)
      bucket.delayMs = 2
      const server = await serve()
      const two = await start('two')
      await w.pass(1000)
      const one = await start('one')
      await w.pass(5000)
      const room = await w.wait(server.open('doc'))
      for (const { note, total, title } of [room, one, two])
        expect([note.value, total.value, title.value]).toEqual(['AB', 2, room.title.value])
    }),
  )
})

// Each of these opens hundreds of stores, so they take turns with the variants.
describe('after many visitors', () => {
  test(
    'a restored backup gets all counts back from a client (case 07)',
    slow,
    story(true, async w => {
      const [, , schema] = variants[0]!
      const disk = w.disk()
      const first = await w.serve(schema, { disk })
      first.title.change(title => title.set('Shop'))
      await w.close(first)
      const backup = disk.copy()
      const second = await w.serve(schema, { disk })
      const ann = await w.open(schema, { disk: w.disk(), peers: [w.at.line()] })
      await visit(w, schema)
      expect(ann.total.value).toBe(visitors)
      await w.close(second)
      const restored = await w.serve(schema, { disk: backup })
      await w.pass(5000)
      expect([restored.total.value, ann.total.value]).toEqual([visitors, visitors])
    }),
  )

  test(
    'a restored backup gets an undo back, also with a client that was offline (case 08)',
    slow,
    story(false, async w => {
      const [, , schema] = variants[0]!
      const [disk, line] = [w.disk(), w.at.line()]
      const first = await w.serve(schema, { disk })
      const ann = await w.open(schema, { disk: w.disk(), peers: [w.at.line()] })
      const bob = await w.open(schema, { disk: w.disk(), peers: [line] })
      const history = undoOf(ann, ['score'])
      const liked = ann.score.change(score => score.increment())
      await w.reached(liked, 'all')
      const backup = disk.copy()
      await w.reached(history.undo().receipts[0]!, 'all')
      await w.pass(1000)
      line.cut()
      await visit(w, schema)
      await w.close(first)
      const restored = await w.serve(schema, { disk: backup })
      await w.pass(2500)
      line.heal()
      const receipt = bob.total.change(total => total.increment())
      expect(await w.reached(receipt, 'all')).toBe('ok')
      await w.pass(200_000)
      for (const { score, total } of [restored, ann, bob]) expect([score.value, total.value]).toEqual([0, visitors + 1])
    }),
  )

  test.each([0, 1])(
    'a client that was offline syncs with a server that lost its disk, in variant %i (case 17)',
    slow,
    story(true, async (w, variant: number) => {
      const [, , schema] = variants[variant]!
      const first = await w.serve(schema)
      const line = w.at.line()
      await w.open(schema, { replica: 'ann', disk: w.disk(), peers: [w.at.line()] })
      const bob = await w.open(schema, { disk: w.disk(), peers: [line] })
      await w.wait(bob.synced())
      line.cut()
      const receipt = bob.tags.change(tags => tags.add('report'))
      await visit(w, schema)
      await w.close(first)
      const server = await w.serve(schema)
      expect(await w.until(() => server.total.value === visitors)).toBe(true)
      line.heal()
      expect(await w.reached(receipt)).toBe('ok')
      await w.pass(2000)
      for (const { tags, total } of [server, bob])
        expect([[...tags.value], total.value]).toEqual([['report'], visitors])
    }),
  )
})
