// Receipts, `synced()`, the status and `close()` correctly report what a server has.

import { eventual, lwwRegister } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { story, variants } from '../stories'

describe.each(variants)('%s', (_, of, schema, hasRoles) => {
  test.each([1, 3])(
    'the receipt of a rejected change fails after %i reloads, and after one more (case 01)',
    slow,
    story(hasRoles, async (w, reloads: number) => {
      const rules = rulesOf(schema, { tags: ({ after }) => after.size <= 1 || 'The cart is full' })
      const server = await w.serve(schema, { rules })
      server.tags.change(tags => tags.add('bread'))
      const disk = w.disk()
      let ann = await w.open(schema, { disk, rules })
      const rejected = ann.tags.change(tags => tags.add('milk')).operation!
      const allowed = ann.total.change(total => total.increment()).operation!
      for (let start = 1; start <= reloads + 1; start++) {
        await w.close(ann)
        ann = await w.open(schema, { disk, rules, peers: start < reloads ? [] : [w.at.line()] })
        if (start < reloads) continue
        for (const level of ['accepted', 'all'] as const) {
          expect(await w.reached(ann.receipt(rejected), level)).toBe('failed')
          expect(await w.reached(ann.receipt(allowed), level)).toBe('ok')
        }
      }
      expect([[...server.tags.value], server.total.value]).toEqual([['bread'], 1])
    }),
  )

  test.each([false, true])(
    'changes to fields that became hidden fail as a whole, with a reload: %s (case 02)',
    slow,
    story(hasRoles, async (w, reloads: boolean) => {
      let permissions: object = { write: true }
      const server = await w.serve(schema, { authorize: () => permissions })
      const [line, disk] = [w.at.line(), w.disk()]
      let ann = await w.open(schema, { disk, peers: [line] })
      await w.wait(ann.synced())
      line.cut()
      const tagged = ann.tags.change(tags => tags.add('report'))
      const moved = ann.transaction(of, ({ total, score }) => {
        total.increment(100)
        score.increment(100)
      })
      if (reloads) {
        await w.close(ann)
        ann = await w.open(schema, { disk, peers: [line] })
      }
      permissions = { read: ['total'], write: ['total'] }
      line.heal()
      for (const { operation } of [tagged, moved])
        for (const level of ['accepted', 'all'] as const)
          expect(await w.reached(ann.receipt(operation!), level)).toBe('failed')
      await w.pass(3000)
      expect([server.tags.value.size, server.total.value, server.score.value, ann.total.value]).toEqual([0, 0, 0, 0])
    }),
  )

  test.each([1, 2])(
    'an allowed change from before the first connection counts beside a read list, after %i reloads (case 16)',
    slow,
    story(hasRoles, async (w, reloads: number) => {
      const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No' })
      const visible = ['total', 'tags']
      const authorize = () => ({ read: visible, write: visible })
      const server = await w.serve(schema, { rules, authorize, members: reloads === 1 ? [] : ['server'] })
      const disk = w.disk()
      let ann = await w.open(schema, { disk })
      const { operation } = ann.total.change(total => total.increment(100))
      ann.score.change(score => score.increment())
      ann.tags.change(tags => tags.add('bad'))
      for (let start = 1; start <= reloads; start++) {
        await w.close(ann)
        ann = await w.open(schema, { disk, peers: start < reloads ? [] : [w.at.line()] })
      }
      expect(await w.reached(ann.receipt(operation!))).toBe('ok')
      await w.pass(3000)
      for (const { total, score, tags } of [server, ann])
        expect([total.value, score.value, tags.value.size]).toEqual([100, 0, 0])
    }),
  )

  test.each([
    [2500, 1],
    [1, 2500],
  ])(
    'close() delivers %i rows in each of %i changes (case 20)',
    slow,
    story(hasRoles, async (w, rows: number, changes: number) => {
      const server = await w.rooms(schema, { at: w.at })
      const room = await w.wait(server.open('doc'))
      const script = await w.open(schema, { peers: [w.at.line()] })
      await w.wait(script.synced())
      for (let change = 0; change < changes; change++)
        script.cells.change(cells => {
          for (let row = 0; row < rows; row++) cells.set(`row-${change}-${row}`, row)
        })
      await w.close(script)
      await w.pass(1000)
      expect(room.cells.value.size).toBe(rows * changes)
    }),
  )

  test(
    'close() reports changes that neither a server nor a disk has (case 20)',
    story(hasRoles, async w => {
      await w.serve(schema)
      const line = w.at.line()
      const script = await w.open(schema, { peers: [line] })
      await w.wait(script.synced())
      line.cut()
      script.cells.change(cells => cells.set('row', 1))
      await w.close(script)
      expect(w.errors.splice(0)).toHaveLength(1)
    }),
  )

  test(
    'synced() is not ok while a change has reached no server (case 21)',
    slow,
    story(hasRoles, async w => {
      const server = await w.rooms(schema, { at: w.at })
      const page = await w.open(schema, { peers: [w.at.line()] })
      expect((await w.wait(page.synced())).kind).toBe('ok')
      await w.close(server)
      await w.pass(100)
      page.note.change(note => note.insert(0, 'never'))
      expect((await w.wait(page.synced({ deadline: '3s' }))).kind).not.toBe('ok')
    }),
  )

  test.each([[[]], [['cells']]])(
    'after an offline reload, the unsent fields are %j (cases 21 and 25)',
    slow,
    story(hasRoles, async (w, unsent: string[]) => {
      const server = await w.rooms(schema, { at: w.at })
      const disk = w.disk()
      const start = () => w.open(schema, { disk, peers: [w.at.line()] })
      let page = await start()
      expect(await w.reached(page.cells.change(cells => cells.set('a', 1)))).toBe('ok')
      await w.pass(1500)
      expect(page.status().data.cells?.isSynced).toBe(true)
      await w.close(server)
      await w.pass(100)
      if (unsent.length > 0) page.cells.change(cells => cells.set('b', 2))
      await w.close(page)
      page = await start()
      await w.pass(300)
      const { data } = page.status()
      expect(Object.keys(data).filter(field => !data[field]?.isSynced)).toEqual(unsent)
    }),
  )

  test.each(['storage', 'save'])(
    'a client with a read list learns that a room with %s has saved its change (case 27)',
    slow,
    story(hasRoles, async (w, keeping: string) => {
      const server = await w.rooms(schema, {
        ...{ at: w.at, [keeping === 'save' ? 'bucket' : 'disk']: w.disk() },
        authorize: () => ({ read: ['total'], write: ['total'] }),
      })
      const room = await w.wait(server.open('doc'))
      room.title.change(title => title.set('staff only'))
      const guest = await w.open(schema, { disk: w.disk(), peers: [w.at.line()] })
      await w.wait(guest.synced())
      const receipt = guest.total.change(total => total.increment())
      expect(await w.reached(receipt, 'majority')).toBe('ok')
    }),
  )
})

// Without `role`, a store cannot know of a server that it has never reached.
describe.each(variants.filter(([, , , hasRoles]) => hasRoles))('%s', (_, __, schema) => {
  test(
    'another tab does not count as a server (case 24)',
    story(true, async w => {
      const tabs = w.channel()
      const tab = () => w.open(schema, { peers: [tabs, w.at.line()] })
      const [one, two] = [await tab(), await tab()]
      await w.pass(500)
      const receipt = one.cells.change(cells => cells.set('a', 1))
      await w.pass(2500)
      expect(two.cells.value.get('a')).toBe(1)
      for (const store of [one, two]) expect(store.status().data.cells?.isSynced).toBe(false)
      expect((await w.wait(one.synced({ deadline: '1s' }))).kind).toBe('failed')
      expect(await w.reached(receipt)).toBe('unknown')
    }),
  )
})

test(
  'a member accepts the changes of its equals, which have default names (case 26)',
  story(true, async w => {
    const [schema, hub] = [{ count: eventual(lwwRegister(0)) }, w.channel()]
    const shop = await w.open(schema, { replica: 'shop', members: ['shop'], peers: [hub] })
    for (let i = 1; i <= 4; i++) {
      const phone = await w.open(schema, { peers: [hub] })
      await w.wait(phone.synced())
      expect(await w.reached(phone.count.change(count => count.set(i)))).toBe('ok')
      expect(shop.count.value).toBe(i)
      await w.close(phone)
    }
  }),
)
