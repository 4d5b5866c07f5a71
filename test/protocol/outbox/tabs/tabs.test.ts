// Tabs pass pending changes to each other, and each change still counts once.

import { causal, eventual, pnCounter } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { story, variants } from '../stories'

describe.each(variants)('%s', slow, (_, of, schema, hasRoles) => {
  const rules = rulesOf(schema, {
    tags: ({ after }) => !after.has('bad') || 'No bad tags',
    note: ({ after }) => !after.includes('#') || 'No hashes',
    steps: ({ after }) => !after.includes('#') || 'No hashes',
  })

  test.each(['second', 'first'])(
    'a user with a read list keeps syncing after the %s tab closed offline (case 06)',
    story(hasRoles, async (w, closed: string) => {
      const server = await w.serve(schema, { authorize: () => ({ read: ['tags'], write: ['tags'] }) })
      const [line, tabs, disk] = [w.at.line(), w.channel(), w.disk()]
      const tab = () => w.open(schema, { disk, peers: [tabs, line] })
      const one = await tab()
      await w.wait(one.synced())
      line.cut()
      const two = await tab()
      two.tags.change(tags => tags.add('from two'))
      expect(await w.until(() => one.tags.value.size === 1)).toBe(true)
      const [gone, left] = closed === 'second' ? [two, one] : [one, two]
      await w.close(gone)
      // The closed tab may report that it could not save.
      w.errors.length = 0
      line.heal()
      expect(await w.reached(left.tags.change(tags => tags.add('later')))).toBe('ok')
      await w.close(left)
      const again = await tab()
      expect(await w.reached(again.tags.change(tags => tags.add('reloaded')))).toBe('ok')
      expect([...server.tags.value].sort()).toEqual(['from two', 'later', 'reloaded'])
      expect(w.rejections).toEqual([])
    }),
  )

  test(
    'a tab takes over a storage whose outbox has a change that this tab knows as rejected',
    story(hasRoles, async w => {
      const server = await w.serve(schema, { rules })
      const [offline, line, tabs, disk] = [w.at.line(), w.at.line(), w.channel(), w.disk()]
      for (const each of [offline, line]) each.cut()
      const one = await w.open(schema, { name: 'one', disk, peers: [tabs, offline] })
      const two = await w.open(schema, { name: 'two', disk, peers: [tabs, line] })
      one.transaction(of, ({ tags, total }) => {
        tags.add('bad')
        total.increment(100)
      })
      expect(await w.until(() => two.tags.value.has('bad'))).toBe(true)
      tabs.cut('one')
      one.total.change(total => total.increment())
      line.heal()
      await w.pass(5000)
      expect(two.tags.value.size).toBe(0)
      await w.close(one)
      await w.pass(5000)
      expect(await w.reached(two.total.change(total => total.increment(10)))).toBe('ok')
      expect([server, two].map(({ total, tags }) => [total.value, tags.value.size])).toEqual([
        [11, 0],
        [11, 0],
      ])
    }),
  )

  test.each([2, 3, 4, 5])(
    'a field that has become readable arrives, although its tab crashes %i ms after the holder of the storage',
    story(hasRoles, async (w, ms: number) => {
      let permissions: object = { read: ['total'] }
      const server = await w.serve(schema, { authorize: () => permissions })
      server.tags.change(tags => tags.add('hidden'))
      const [oldLine, disk] = [w.at.line(), w.disk()]
      const one = await w.open(schema, { disk, peers: [oldLine] })
      await w.pass(1000)
      oldLine.cut()
      permissions = { write: true }
      const two = await w.open(schema, { disk, peers: [w.at.line()] })
      await w.pass(1000)
      w.crash(one)
      await w.pass(ms)
      w.crash(two)
      const again = await w.open(schema, { disk, peers: [w.at.line()] })
      await w.pass(5000)
      expect([...again.tags.value]).toEqual(['hidden'])
    }),
  )

  test(
    'a tab that has taken over a storage reports its earlier change that the server lost',
    story(hasRoles, async w => {
      const lost = await w.serve(schema)
      const [line, tabs, disk] = [w.at.line(), w.channel(), w.disk()]
      const tab = () => w.open(schema, { disk, peers: [tabs, line] })
      const [one, two] = [await tab(), await tab()]
      expect(
        await w.reached(
          two.tags.change(tags => tags.add('x')),
          'all',
        ),
      ).toBe('ok')
      await w.close(one)
      await w.pass(5000)
      await w.close(lost)
      await w.serve(schema, { authorize: () => ({ write: ['total'] }) })
      await w.pass(10_000)
      expect([two.tags.value.size, w.rejections.map(({ data }) => data)]).toEqual([0, [['tags']]])
    }),
  )

  test(
    'a tab without a server does not keep showing a lost change that its neighbor dropped while the field was hidden',
    story(hasRoles, async w => {
      let read: string[] | undefined
      const authorize = () => (read ? { read, write: read } : { write: true })
      const [disk, tabs, line] = [w.disk(), w.channel(), w.at.line()]
      const crashing = await w.serve(schema, { disk, authorize })
      const online = await w.open(schema, { name: 'online', peers: [tabs, line] })
      const offline = await w.open(schema, { name: 'offline', peers: [tabs] })
      await w.pass(1000)
      disk.delayMs = 50_000
      online.tags.change(tags => tags.add('lost'))
      await w.pass(500)
      w.crash(crashing)
      disk.delayMs = 600
      read = ['total']
      const server = await w.serve(schema, { disk, authorize })
      await w.pass(500)
      read = undefined
      line.cut()
      line.heal()
      await w.pass(60_000)
      expect([online, offline].map(({ tags }) => [...tags.value])).toEqual(Array(2).fill([...server.tags.value]))
      expect(offline.status().server.pending).toBe(0)
    }),
  )

  test(
    'the change after a rejected one counts, although the server has lost that rejection',
    story(hasRoles, async w => {
      const serve = (write: boolean) => w.serve(schema, { rules, authorize: () => ({ write: write || [] }) })
      const lost = await serve(true)
      const [line, tabs] = [w.at.line(), w.channel()]
      const one = await w.open(schema, { name: 'one', peers: [tabs, line] })
      const two = await w.open(schema, { name: 'two', peers: [tabs] })
      await w.pass(500)
      line.cut()
      two.note.change(note => void note.insert(0, '#'))
      expect(await w.until(() => one.note.value === '#')).toBe(true)
      tabs.cut('two')
      two.total.change(total => total.increment())
      two.note.change(note => void note.insert(1, 'a'))
      line.heal()
      await w.pass(10_000)
      await w.close(lost)
      const empty = await serve(false)
      await w.pass(10_000)
      await w.close(empty)
      const server = await serve(true)
      tabs.heal('two')
      await w.pass(30_000)
      for (const { note, total } of [server, one, two]) expect([note.value, total.value]).toEqual(['a', 1])
    }),
  )

  test(
    'the changes of 20 page views count, although each saw only one of two rejected changes',
    story(hasRoles, async w => {
      const server = await w.serve(schema, { rules })
      const [line, tabs, disk] = [w.at.line(), w.channel(), w.disk()]
      line.cut()
      const one = await w.open(schema, { peers: [tabs, line] })
      one.tags.change(tags => tags.add('bad'))
      for (let view = 0; view < 20; view++) {
        const alone = await w.open(schema, { disk, peers: [w.channel()] })
        if (view === 0) alone.note.change(note => void note.insert(0, '#'))
        alone.total.change(total => total.increment())
        await w.close(alone)
      }
      const two = await w.open(schema, { disk, peers: [tabs] })
      expect(await w.until(() => one.total.value === 20)).toBe(true)
      await w.close(two)
      line.heal()
      await w.pass(30_000)
      expect([server.total.value, one.total.value]).toEqual([20, 20])
      expect(w.rejections.map(({ reason }) => reason)).toEqual(['No bad tags', 'No hashes'])
    }),
  )

  test.each(['note', 'steps'] as const)(
    'deleted elements of %s next to a rejected change stay deleted (case 10)',
    story(hasRoles, async (w, field: 'note' | 'steps') => {
      const server = await w.serve(schema, { rules })
      const [lines, tabs] = [[w.at.line(), w.at.line(), w.at.line()] as const, w.channel()]
      const tab = (at: 0 | 1 | 2) => w.open(schema, { name: `tab ${at}`, peers: [tabs, lines[at]] })
      const [one, two, three] = [await tab(0), await tab(1), await tab(2)]
      const shown = (store: typeof one) => [...store[field].value].join('')
      await w.pass(500)
      for (const line of lines) line.cut()
      one[field].change(edit => void edit.insert(0, '#'))
      expect(await w.until(() => shown(two) === '#')).toBe(true)
      two[field].change(edit => void edit.insert(1, 'x'))
      expect(await w.until(() => shown(three) === '#x')).toBe(true)
      tabs.cut('tab 2')
      three[field].change(edit => void edit.delete(1, 1))
      lines[0].heal()
      lines[1].heal()
      expect(await w.until(() => shown(server) === 'x')).toBe(true)
      lines[2].heal()
      await w.pass(5000)
      expect([server, one, two, three].map(shown)).toEqual(['', '', '', ''])
    }),
  )

  test.each([2000, 0])(
    'a change that a reloaded tab and another tab both send counts once, %i ms apart (case 12)',
    story(hasRoles, async (w, ms: number) => {
      const server = await w.serve(schema, { rules })
      const [line, tabs, disk] = [w.at.line(), w.channel(), w.disk()]
      line.cut()
      const one = await w.open(schema, { disk, peers: [tabs] })
      const two = await w.open(schema, { peers: [tabs, line] })
      await w.pass(500)
      one.total.change(total => total.increment(100))
      one.note.change(note => note.insert(0, 'once'))
      await w.pass(500)
      one.tags.change(tags => tags.add('bad'))
      expect(await w.until(() => two.tags.value.has('bad'))).toBe(true)
      await w.close(one)
      const again = await w.open(schema, { disk, peers: [w.at.line()] })
      await w.pass(ms)
      line.heal()
      await w.pass(5000)
      for (const { total, note, tags } of [server, two, again])
        expect([total.value, note.value, tags.value.size]).toEqual([100, 'once', 0])
    }),
  )
})

test(
  'a page that is left during a write saves its last changes of both guarantees',
  story(true, async w => {
    const [schema, disk] = [{ likes: eventual(pnCounter()), votes: causal(pnCounter()) }, w.disk(600)]
    const start = () => w.open(schema, { disk, peers: [w.at.line()] })
    const page = await start()
    await w.pass(5000)
    for (const field of ['likes', 'votes', 'votes', 'likes'] as const) {
      page[field].change(counter => counter.increment())
      await w.pass(20)
    }
    w.leave(page)
    await w.pass(10)
    expect((await start()).value).toEqual({ likes: 2, votes: 2 })
  }),
)
