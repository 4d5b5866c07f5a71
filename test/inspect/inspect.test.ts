// The inspector reports on a store without affecting the application.

import {
  addWinsSet,
  eventual,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  pnCounter,
  richText,
  struct,
  weak,
} from 'meldkit'
import { inspect, isOffline, type LogEntry, setOffline, snapshotOf, subscribeLog } from 'meldkit/inspect'
import { callsOf, open, pendingChanges } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { eachChange, plain, valuesText } from '../../src/inspect/differences'
import { pathText } from '../../src/inspect/preview'
import { silence } from '../rooms/testing/support'
import { slow } from '../support/depth'
import { errorNaming, naming } from '../support/naming'
import type { actions } from './shop'
import { fieldOf, linesOf, shop } from './support'

const reason = 'A price cannot be <b>negative</b>'
const quiet = { print() {} }

describe('a snapshot', () => {
  test('has the value and freshness of all seven guarantees', slow, async () => {
    const { app, ann } = await shop()
    const freshness = () => Object.fromEntries(snapshotOf(ann).fields.map(each => [each.guarantee, each.freshness]))
    expect(freshness()).toMatchObject({ strong: 'unread', quorum: 'unread' })
    for (const handle of [ann.stock, ann.motd, ann.seats]) handle.subscribe(() => {})
    ann.cart.change(cart => cart.set('tea', 2))
    await app.advance('3s')
    expect(freshness()).toEqual({
      eventual: 'synced',
      causal: 'synced',
      session: 'synced',
      bounded: 'fresh',
      weak: 'live',
      quorum: 'current',
      strong: 'current',
    })
    await setOffline(ann, true)
    await app.advance('6s')
    expect(freshness()).toEqual({
      eventual: 'local',
      causal: 'local',
      session: 'local',
      bounded: 'stale',
      weak: 'local',
      quorum: 'stale',
      strong: 'stale',
    })
    const values = ['cart', 'rate', 'motd', 'stock'].map(name => fieldOf(ann, name).value)
    expect(JSON.stringify(values)).toBe('[{"tea":2},1,"Welcome",10]')
  })

  test('lists the oldest pending work, and counts all of it', slow, async () => {
    const { app, ann } = await shop()
    inspect(ann, quiet)
    await app.offline(ann)
    for (let i = 0; i < 1500; i++) ann.prices.change(prices => prices.set(`p${i}`, i))
    void callsOf<typeof actions>(ann).add(2, { otherwise: 'queue' })
    void ann.stock.update(stock => stock - 1, { deadline: '60s' })
    const { pending, pendingCount } = snapshotOf(ann)
    expect([pending.length, pendingCount]).toEqual([102, 1502])
    expect(pending[0]).toMatchObject({ subject: 'prices.p0', operation: pendingChanges(ann)[0]?.operation })
    expect(pending.filter(work => work.kind !== 'change').map(work => work.subject)).toEqual(['add(2)', 'stock'])
    await app.online(ann)
    await app.advance('5s')
    expect(snapshotOf(ann)).toMatchObject({ pending: [], pendingCount: 0 })
  })

  test('has the rejections from before a reload, and those that a server has made', async () => {
    const { app, ann } = await shop()
    const { operation } = ann.prices.change(prices => prices.set('tea', -1))
    await callsOf<typeof actions>(ann).add(10, { otherwise: 'queue' })
    await app.settle()
    const again = await app.reload(ann)
    expect(snapshotOf(again).rejections).toEqual([
      { kind: 'change', subject: 'prices', reason, operation },
      { kind: 'call', subject: 'add', reason: 'Too many', operation: expect.any(String) },
    ])
    expect(inspect(again, quiet).log()[0]?.text).toBe(`earlier: rejected change of prices (${reason})`)
    expect(snapshotOf(await app.server.open('shop')).rejections).toMatchObject([{ subject: 'prices by ann', reason }])
  })

  test('keeps the latest 200 rejections', slow, async () => {
    const { app, ann } = await shop()
    const lines = linesOf(ann)
    for (let i = 0; i < 300; i++) ann.prices.change(prices => prices.set(`p${i}`, -1))
    await app.settle()
    expect(lines().filter(line => line.startsWith('rejected'))).toHaveLength(300)
    expect(snapshotOf(ann).rejections).toHaveLength(200)
  })
})

describe('the log', () => {
  test.each([[[]], [['cards', 'prices']]])(
    'names the writer of each row after a reconnect, with onDemand %j',
    slow,
    async onDemand => {
      const { app, ann, bob } = await shop({ onDemand })
      const cy = await app.client('shop', { replica: 'cy' })
      ann.cards.rows({ prefix: 'c' }).subscribe(() => {})
      ann.prices.rows({ prefix: 't' }).subscribe(() => {})
      await app.settle()
      const lines = linesOf(ann)
      ann.cards.change(cards => cards.at('c1').title.set('Tea'))
      await app.settle()
      expect(lines()).toEqual(['ann added cards.c1: {body: "", title: "Tea"}'])
      await app.offline(ann)
      bob.cards.change(cards => cards.at('c1').title.set('Jam'))
      cy.cards.change(cards => cards.at('c1').body.insert(0, 'Hi'))
      bob.prices.change(prices => prices.set('tea', 1))
      cy.prices.change(prices => prices.set('toast', 2))
      cy.count.change(count => count.increment())
      bob.note.change(note => note.insert(0, 'x'))
      cy.rate.change(rate => rate.set(2))
      await app.settle()
      await app.online(ann)
      expect(lines().sort()).toEqual([
        'bob added prices.tea: 1',
        'bob changed cards.c1.title: "Tea" → "Jam"',
        'bob edited note',
        'cy added prices.toast: 2',
        'cy changed count: 0 → 1',
        'cy changed rate: 1 → 2',
        'cy edited cards.c1.body',
      ])
      bob.cards.change(cards => cards.delete('c1'))
      await app.settle()
      expect(lines()).toEqual([onDemand.length > 0 ? 'cards.c1 was removed or unloaded' : 'bob removed cards.c1'])
    },
  )

  test('shows a rejection once, and blames nobody for its undoing', async () => {
    const { app, ann, bob } = await shop()
    bob.prices.change(prices => prices.set('tea', 3))
    await app.settle()
    const lines = linesOf(ann)
    const others = linesOf(bob)
    ann.prices.change(prices => prices.set('tea', -1))
    await app.settle()
    expect(lines()).toEqual([
      'ann changed prices.tea: 3 → -1',
      `rejected change of prices.tea: 3 → -1 (${reason})`,
      'prices.tea was reverted: -1 → 3',
    ])
    expect(others()).toEqual([])
  })

  test('has calls, strong updates and presence', slow, async () => {
    const { app, ann, bob } = await shop({ onDemand: ['seats'] })
    ann.seats.rows({ prefix: 'A' }).subscribe(() => {})
    await app.advance('2s')
    const lines = linesOf(ann)
    await callsOf<typeof actions>(ann).add(10)
    await expect(ann.stock.update(() => JSON.parse(''))).rejects.toThrow()
    await ann.seats.change(seats => seats.set('stage', 'ann'))
    await ann.seats.change(seats => seats.set('A1', 'ann'))
    await bob.seats.change(seats => seats.set('B1', 'bob'))
    for (const place of ['left', 'right']) {
      await app.advance('1s')
      bob.here.change(here => here.set(place))
    }
    await app.advance('1s')
    expect(lines()).toEqual([
      'called add(10)',
      'failed call of add(10) (Too many)',
      expect.stringMatching(/^failed update of stock .*threw/),
      expect.stringMatching(/^failed update of seats .*Not a seat/),
      'finished update of seats',
      'seats.A1 was added: "ann"',
      'bob joined here',
    ])
    expect(JSON.stringify(fieldOf(ann, 'seats').value)).toBe('{"filter 1":{"A1":"ann"}}')
  })

  test('lists the offline switch before a call that is made at once', async () => {
    const { app, ann } = await shop()
    const lines: string[] = []
    subscribeLog(ann, ({ text }) => lines.push(text))
    void setOffline(ann, true)
    void callsOf<typeof actions>(ann).add(2, { otherwise: 'queue' })
    await app.settle()
    expect(lines.filter(line => /^(switched|called)/.test(line))).toEqual(['switched offline', 'called add(2)'])
  })

  test('reports each edit of other types once, here and elsewhere', async () => {
    const app = await testRooms({
      board: eventual(
        struct({
          rows: lwwMap<{ a: number; b: number }>(),
          tags: addWinsSet<string>(),
          items: list<number>(),
          order: movableList(lwwRegister(0)),
          page: richText(),
        }),
      ),
      mood: weak(lwwRegister('')),
    })
    onTestFinished(() => app.close())
    const ann = await app.client('a', { replica: 'ann' })
    const logs = [ann, await app.client('a')].map(linesOf)
    const edits: Record<string, Parameters<typeof ann.board.change>[0]> = {
      'ann added board.rows["a b"]: {a: 1, b: 2}': board => board.rows.set('a b', { a: 1, b: 2 }),
      'ann changed board.rows["a b"]: {b: 2} → {b: 3}': board => board.rows.set('a b', { a: 1, b: 3 }),
      'ann edited board.items': board => board.items.push(1),
      'ann edited board.order': board => board.order.insert(0).set(1),
      'ann edited board.page': board => board.page.insert(0, 'x'),
      'ann added board.tags.red': board => board.tags.add('red'),
    }
    for (const edit of Object.values(edits)) {
      ann.board.change(edit)
      await app.settle()
    }
    ann.mood.change(mood => mood.set('ok'))
    await app.advance('1s')
    for (const lines of logs) expect(lines()).toEqual([...Object.keys(edits), 'ann changed mood: "" → "ok"'])
  })

  test('is bounded, and is printed as short lines without control characters', async () => {
    const print = vi.spyOn(console, 'log').mockImplementation(() => {})
    onTestFinished(() => print.mockRestore())
    const store = await open({ rows: eventual(lwwMap<string>()) }, { replica: 'a\u001b[2J' })
    const inspector = inspect(store, { logMax: 5 })
    store.rows.change(rows => {
      for (let i = 0; i < 50; i++) rows.set(`${i}\n\u009b`, '\u202e\u007f'.repeat(10_000))
    })
    await store.close()
    expect([inspector.log().length, inspector.log().at(-1)?.text]).toEqual([5, 'and 30 more changes in rows'])
    expect(print).toHaveBeenCalledTimes(21)
    for (const [line] of print.mock.calls) expect(line).toMatch(/^[ -~…]{1,1000}$/)
  })
})

describe('inspecting', () => {
  test('loads no rows, sends nothing, and counts as no read', slow, async () => {
    const observer = { read: vi.fn(), transferred: vi.fn() }
    const { app, ann, bob } = await shop({ onDemand: ['prices', 'seats'], observer })
    bob.prices.change(prices => prices.set('tea', 3))
    await app.settle()
    inspect(ann, quiet)
    observer.transferred.mockClear()
    snapshotOf(ann)
    await Promise.resolve()
    expect(observer.transferred).not.toHaveBeenCalled()
    await app.advance('5s')
    expect(fieldOf(ann, 'prices').value).toHaveProperty('size', 0)
    expect(fieldOf(ann, 'seats').freshness).toBe('unread')
    expect(observer.read).not.toHaveBeenCalled()
  })

  test.each([true, false])('leaves a rejection to the application (with onRejected: %s)', slow, async hasListener => {
    const report = hasListener ? vi.fn() : silence()
    const { app, ann } = await shop(hasListener ? { onRejected: report } : {})
    inspect(ann, quiet)
    ann.prices.change(prices => prices.set('tea', -1))
    await app.settle()
    expect(report.mock.calls.filter(call => JSON.stringify(call).includes(reason))).toHaveLength(1)
  })

  test('twice returns one inspector, whose end puts only its own store online', async () => {
    const { app, ann, bob } = await shop()
    const first = inspect(ann, quiet)
    expect(inspect(ann)).toBe(first)
    await Promise.all([setOffline(ann, true), setOffline(bob, true)])
    first.close()
    await app.settle()
    expect([ann, bob].map(store => store.status().server.isConnected)).toEqual([true, false])
    expect(first.log().map(entry => entry.text.split(' ')[0])).toEqual(['switched', 'disconnected'])
    expect(inspect(ann, quiet)).not.toBe(first)
    await setOffline(ann, true)
    first.close()
    expect(isOffline(ann)).toBe(true)
  })

  test('passes the errors of a listener to onError', async () => {
    const onError = vi.fn()
    const { app, ann } = await shop({ onError })
    subscribeLog(ann, () => JSON.parse(''))
    const lines = linesOf(ann)
    ann.count.change(count => count.increment())
    await app.settle()
    expect([lines().length, onError.mock.calls.length]).toEqual([1, 1])
  })

  test('refuses bad arguments and closed stores', async () => {
    const { app, ann } = await shop()
    for (const bad of [undefined, null, 1, {}, ann.count])
      for (const call of [inspect, snapshotOf, isOffline]) expect(() => call(bad as never)).toThrow('expected a store')
    expect(() => inspect(Promise.resolve(ann) as never)).toThrow('Await it first')
    for (const bad of [null, [], { logMax: 0 }, { theme: 'blue' }, { print: true }, { opened: true }])
      expect(() => inspect(ann, bad as never)).toThrow(/^inspect: /)
    expect(() => subscribeLog(ann, 1 as never)).toThrow('expected a function')
    await expect(setOffline(ann, 'yes' as never)).rejects.toThrow('true or false')
    await expect(setOffline(await app.server.open('shop'), true)).rejects.toThrow('is a server')
    await ann.close()
    expect(() => inspect(ann)).toThrow('closed')
    await expect(setOffline(ann, true)).rejects.toThrow('closed')
    expect(fieldOf(ann, 'count').value).toBe(0)
  })
})

describe('comparing', () => {
  const map = (rows: object) => new Map(Object.entries(rows))

  test.each<[unknown, unknown, string[]]>([
    [[1, { a: NaN }], [1, { a: NaN }], []],
    [[1], [1, 2], ['changed f: [1] → [1, 2]']],
    [[1, 2], [1, 3], ['changed f: [1, 2] → [1, 3]']],
    [[1], { 0: 1 }, ['changed f: [1] → {0: 1}']],
    [{ 0: 1, length: 1 }, [1], ['changed f: {0: 1, length: 1} → [1]']],
    [{ a: 1 }, null, ['changed f: {a: 1} → null']],
    [map({ a: 1 }), 2, ['changed f: 1 row → 2']],
    [[map({ a: 1 })], [map({ a: 1 })], []],
    [[map({ a: 1 })], [map({ a: 2 })], ['changed f: [1 row] → [1 row]']],
    [[new Set(['a'])], [new Set(['b'])], ['changed f: [["a"]] → [["b"]]']],
    [map({ a: 1, b: 1, c: 1 }), map({ b: 2, c: 1, d: 3 }), ['removed f.a', 'changed f.b: 1 → 2', 'added f.d: 3']],
    [{ rows: map({}), size: 0 }, { rows: map({ a: 1 }), size: 1 }, ['added f.rows.a: 1', 'changed f.size: 0 → 1']],
    [{ rows: 1 }, { rows: map({}) }, ['changed f: {rows: 1} → {rows: 0 rows}']],
  ])('finds the differences of pair %#', (before, after, expected) => {
    const found: string[] = []
    eachChange(['f'], plain(before), plain(after), each =>
      found.push(`${each.verb} ${pathText(each.path)}${valuesText(each)}`),
    )
    expect(found).toEqual(expected)
  })
})

describe('a store on its own', () => {
  const fields = { rows: eventual(lwwMap<number>()), likes: eventual(pnCounter()), page: eventual(richText()) }
  async function opened(replica: string) {
    const store = await open(fields, { replica })
    onTestFinished(() => store.close())
    return store
  }

  test('logs the writers of a batch, and counts them if they are more than five', async () => {
    const [store, all] = [await opened('me'), await opened('all')]
    const entries: LogEntry[] = []
    subscribeLog(store, entry => entries.push(entry))
    for (const names of ['abcde', 'fghijk']) {
      for (const name of names) {
        const other = await opened(name)
        other.likes.change(likes => likes.increment())
        all.import(other.export())
      }
      store.import(all.export())
      await new Promise(setImmediate)
    }
    expect(entries.map(({ by, text }) => [by?.toSorted().join(''), text])).toEqual([
      ['abcde', expect.stringMatching(/^(\w or ){4}\w changed likes/)],
      ['fghijk', expect.stringMatching(naming('6 replicas', 'likes'))],
    ])
  })

  test('logs the writer of the changes that it only counts', async () => {
    const store = await opened('ann')
    const { log } = inspect(store, { ...quiet, logMax: 100_000 })
    store.rows.change(rows => {
      for (let i = 0; i < 21; i++) rows.set(`r${i}`, i)
    })
    await store.close()
    expect(log().slice(20)).toMatchObject([{ by: ['ann'], path: ['rows'], text: expect.stringContaining('1 more') }])
  })

  test('is inspected with valid options only, and prints its name', async () => {
    const [store, print] = [await opened('ann'), vi.fn()]
    for (const bad of [{ name: 1 }, { open: 1 }, { logMax: 1.5 }, { logMax: 100_001 }])
      expect(() => inspect(store, bad as never)).toThrow(errorNaming('argument', Object.keys(bad)[0]!))
    inspect(store, { name: 'Till', open: false, theme: 'light', logMax: undefined as never, print })
    store.likes.change(likes => likes.increment())
    await store.close()
    expect(print.mock.calls).toEqual([[expect.stringMatching(naming('[Till]', 'likes'))]])
  })
})

describe('a client', () => {
  test('explains the state of each field', slow, async () => {
    const { app, ann } = await shop({ onDemand: ['prices', 'seats'] })
    const detail = (name: string) => fieldOf(ann, name).detail
    expect([detail('count'), detail('prices'), detail('stock')]).toEqual([
      'Saved.',
      expect.stringContaining('loaded rows'),
      expect.stringContaining('No subscribers'),
    ])
    ann.stock.subscribe(() => {})
    ann.seats.rows({ prefix: 'A' }).subscribe(() => {})
    expect(detail('stock')).toContain('in progress')
    await app.advance('2s')
    expect([detail('stock'), detail('rate')]).toEqual(['', expect.stringMatching(/^At most [\d.]+ s.* 5 s\.$/)])
    expect(fieldOf(ann, 'seats').freshness).toBe('current')
    ann.seats.rows({ prefix: 'B' }).subscribe(() => {})
    ann.count.change(count => count.increment())
    expect([fieldOf(ann, 'seats').freshness, fieldOf(ann, 'count').freshness, detail('count')]).toEqual([
      'unread',
      'unsynced',
      expect.stringContaining('Not saved'),
    ])
  })

  test(
    'logs a finished call, a user who leaves, and the first parts of a rejected change with its time',
    slow,
    async () => {
      const { app, ann, bob } = await shop()
      bob.here.change(here => here.set('left'))
      ann.prices.change(prices => prices.set('a', 1))
      await app.advance('1s')
      const lines = linesOf(ann)
      await callsOf<typeof actions>(ann).add(2)
      await bob.close()
      await app.advance('60s')
      expect(lines().filter(line => !line.includes('count'))).toEqual([
        'called add(2)',
        'finished call of add(2)',
        'bob left here',
      ])
      ann.prices.change(prices => {
        for (const key of 'bcdef') prices.set(key, -1)
      })
      await app.settle()
      expect(snapshotOf(ann).rejections).toMatchObject([
        { subject: expect.stringMatching(/^(prices\.\w: -1, ){3}…$/), timeMs: expect.any(Number) },
      ])
    },
  )
})
