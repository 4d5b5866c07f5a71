// docs/recipes/list-page.md, with a rooms server on virtual time.
// @module-tag slow

import type { Store } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { createIssue, listPage, type Page, permissions, schema, serverOptions } from '../../examples/recipes/list-page'
import { inWorld, type World } from '../support/world/world'

type Tracker = Store<typeof schema>

const options = { ...serverOptions, authorize: () => permissions }
const onDemand = ['issues'] as const

describe('the page', () => {
  /** Of twelve issues, every third is done, every second is a bug, and the first has a high priority. */
  async function start() {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const app = await testRooms(schema, options)
    onTestFinished(() => app.close())
    const room = await app.server.open('doc')
    room.issues.change(issues => {
      for (let number = 1; number <= 12; number++) {
        const issue = issues.at(`i${number}`)
        issue.title.set(number > 9 ? `Café ${number}` : `Tea ${number}`)
        issue.createdAt.set(number)
        if (number % 3 === 0) issue.status.set('done')
        if (number % 2 === 0) issue.labels.add('bug')
      }
      issues.at('i1').priority.set(1)
    })
    const store = await app.client('doc', { onDemand })
    const render = vi.fn<(page: Page) => void>()
    const page = listPage(store, render, 3)
    const last = () => render.mock.lastCall![0]
    async function shown() {
      await app.settle()
      const { keys, value, total, counts } = last()
      return `${keys.map(key => value.get(key)!.number)} of ${total}, counts ${counts}`
    }
    return { app, store, page, render, last, shown }
  }

  test('loads only its rows, counts each status, and loads more', async () => {
    const { store, page, last, shown } = await start()
    expect([await shown(), store.issues.value.size]).toEqual(['1,11,10 of 8, counts 8,0,4', 3])
    page.loadMore()
    expect(last().keys).toHaveLength(3)
    expect(await shown()).toBe('1,11,10,8,7,5 of 8, counts 8,0,4')
    page.filter({ label: 'bug' })
    expect(await shown()).toBe('10,8,4 of 4, counts 4,0,2')
    page.filter({ status: 'done' })
    expect(await shown()).toBe('12,6 of 2, counts 4,0,2')
  })

  test('searches only once the user has paused, and not after it has closed', async () => {
    const { app, page, render, shown } = await start()
    await shown()
    render.mockClear()
    for (const text of ['C', 'CA', 'CAFE']) {
      page.search(text)
      await app.advance(100)
    }
    expect(render).not.toHaveBeenCalled()
    await app.advance(200)
    expect(await shown()).toBe('11,10 of 2, counts 2,0,1')
    page.search('tea')
    page.close()
    await app.advance('1s')
    expect(await shown()).toBe('11,10 of 2, counts 2,0,1')
  })

  test('shows and counts an issue that is created offline, and later shows its number', async () => {
    const { app, store, shown } = await start()
    await shown()
    await app.offline(store)
    createIssue(store, 'Milk')
    expect(await shown()).toBe('1,0,11 of 9, counts 9,0,4')
    await app.online(store)
    expect(await shown()).toBe('1,13,11 of 9, counts 9,0,4')
  })
})

describe('the numbers', () => {
  const numbersIn = ({ issues }: Tracker) => [...issues.value.values()].map(({ number }) => number).sort()

  async function start(w: World) {
    const [at, disk] = [w.address(), w.disk(30)]
    const serve = () => w.rooms(schema, { ...options, at, disk })
    /** Every number that any client has shown for a key. */
    const seen = new Map<string, Set<number>>()
    async function client(name: string) {
      const line = at.line()
      const store = await w.open(schema, { name, onDemand, disk: w.disk(), peers: [line] })
      store.issues.rows({}).subscribe(({ value }) => {
        for (const [key, { number }] of value) if (number > 0) seen.set(key, new Set(seen.get(key)).add(number))
      })
      await w.pass(1000)
      return { store, line }
    }
    return { at, disk, serve, seen, server: await serve(), ann: await client('ann'), bob: await client('bob') }
  }

  test('have no gap for a rejected creation', () =>
    inWorld({}, async w => {
      const { ann, bob } = await start(w)
      for (const { line } of [ann, bob]) line.cut()
      for (const title of ['a', '', 'b']) for (const { store } of [ann, bob]) createIssue(store, title)
      for (const { line } of [ann, bob]) line.heal()
      await w.pass(20_000)
      for (const { store } of [ann, bob]) expect(numbersIn(store)).toEqual([1, 2, 3, 4])
      expect([w.rejections.map(({ reason }) => reason), w.errors]).toEqual([Array(2).fill('Enter a title'), []])
    }))

  const moments = Array.from({ length: 10 }, (_, at) => 1 + at * 12)
  test.each(['the server crashes', 'the connection breaks'].flatMap(fault => moments.map(ms => [fault, ms] as const)))(
    'have no gap or double, and never change, if %s after %i ms',
    (fault, ms) =>
      inWorld({}, async w => {
        const { server, serve, seen, ann, bob } = await start(w)
        for (const title of ['a', 'b']) createIssue(ann.store, title)
        await w.pass(ms)
        if (fault === 'the server crashes') w.crash(server)
        // Bob is first afterwards, so he would take a number that the server has forgotten.
        ann.line.cut()
        createIssue(bob.store, 'c')
        if (fault === 'the server crashes') await serve()
        await w.pass(20_000)
        ann.line.heal()
        await w.pass(40_000)
        for (const { store } of [ann, bob]) expect(numbersIn(store)).toEqual([1, 2, 3])
        expect([[...seen.values()].map(({ size }) => size), w.rejections, w.errors]).toEqual([[1, 1, 1], [], []])
      }),
  )

  test('are given when a room opens whose server has skipped the hook', () =>
    inWorld({}, async w => {
      const [at, disk] = [w.address(), w.disk()]
      const skipping = await w.rooms(schema, { at, disk })
      createIssue(await w.wait(skipping.open('doc')), 'a')
      await w.pass(1000)
      w.crash(skipping)
      const server = await w.rooms(schema, { ...options, at, disk })
      expect(numbersIn(await w.wait(server.open('doc')))).toEqual([1])
    }))

  test.each<[string, (store: Tracker, key: string) => unknown]>([
    ['changes a number', ({ issues }, key) => issues.change(all => all.at(key).number.set(7))],
    ['resets a number', ({ issues }, key) => issues.change(all => all.at(key).number.set(0))],
    ['deletes an issue', ({ issues }, key) => issues.change(all => all.delete(key))],
    [
      'creates an issue with a number',
      ({ issues }) =>
        issues.change(all => {
          all.at('forged').title.set('a')
          all.at('forged').number.set(2)
        }),
    ],
  ])('stay right if a client %s', (_, forge) =>
    inWorld({}, async w => {
      const { ann, bob } = await start(w)
      const key = createIssue(ann.store, 'a')
      await w.pass(1000)
      forge(ann.store, key)
      await w.pass(1000)
      createIssue(ann.store, 'b')
      await w.pass(1000)
      for (const { store } of [ann, bob]) expect(numbersIn(store)).toEqual([1, 2])
      expect([w.rejections.length, w.errors]).toEqual([1, []])
    }),
  )

  test('stay right if a client changes the last number before it knows its permissions', () =>
    inWorld({}, async w => {
      const { at, ann } = await start(w)
      const eve = await w.open(schema, { name: 'eve', peers: [at.line()] })
      eve.lastNumber.change(last => last.set(7))
      await w.pass(1000)
      createIssue(ann.store, 'a')
      await w.pass(1000)
      expect([numbersIn(ann.store), w.rejections.length]).toEqual([[1], 1])
    }))

  test('follow the order in which a client has created its issues offline', () =>
    inWorld({}, async w => {
      const { ann } = await start(w)
      const now = vi.spyOn(Date, 'now')
      onTestFinished(() => now.mockRestore())
      ann.line.cut()
      const keys = [1, 2, 3, 4, 5].map(ms => {
        now.mockReturnValueOnce(ms)
        return createIssue(ann.store, 'a')
      })
      ann.line.heal()
      await w.pass(20_000)
      expect(keys.map(key => ann.store.issues.value.get(key)?.number)).toEqual([1, 2, 3, 4, 5])
    }))

  test('stay with an issue that is edited offline before its number arrives', () =>
    inWorld({}, async w => {
      const { disk, ann, bob } = await start(w)
      disk.delayMs = 2000
      const key = createIssue(ann.store, 'a')
      await w.pass(500)
      ann.line.cut()
      await w.pass(10_000)
      expect([numbersIn(ann.store), numbersIn(bob.store)]).toEqual([[0], [1]])
      ann.store.issues.change(issues => issues.at(key).title.set('b'))
      ann.line.heal()
      await w.pass(40_000)
      expect([bob.store.issues.value.get(key), w.rejections]).toMatchObject([{ title: 'b', number: 1 }, []])
    }))
})
