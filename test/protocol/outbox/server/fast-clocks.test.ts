// A server lowers the timestamps (stamps) of a clock that is far ahead, so that later writes still win.

import { change, decode, encode, merge, pnCounter, replica } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { pendingChanges, rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { briefOf } from '../../../../src/protocol/sync/core/brief'
import { slow } from '../../../support/depth'
import { story, variants } from '../stories'

const aheadMs = 365 * 24 * 3_600_000

describe.each(variants.filter(([, , , hasRoles]) => hasRoles))('%s', (_, of, schema) => {
  type Client = Store<typeof schema>
  const write = (store: Client, n: number) =>
    store.transaction(of, ({ title, cells, total }) => {
      title.set(`title ${n}`)
      cells.set('a', n)
      total.increment()
    })
  const expectAll = (stores: readonly Client[], n: number, count: number): void =>
    expect(stores.map(({ title, cells, total }) => [title.value, cells.value.get('a'), total.value])).toEqual(
      stores.map(() => [`title ${n}`, n, count]),
    )

  test.each([false, true])(
    'a later write of a client that never saw the fast one wins, with a reload of the fast client: %s',
    slow,
    story(true, async (w, reloads: boolean) => {
      const server = await w.serve(schema)
      const [fastLine, slowLine, disk] = [w.at.line(), w.at.line(), w.disk()]
      fastLine.cut()
      slowLine.cut()
      const start = () => w.open(schema, { name: 'fast', disk, peers: [fastLine], aheadMs })
      let fast = await start()
      const ben = await w.open(schema, { peers: [slowLine] })
      write(fast, 1)
      const { operation } = write(fast, 2)
      if (reloads) {
        await w.close(fast)
        fast = await start()
      }
      fastLine.heal()
      expect(await w.reached(fast.receipt(operation!))).toBe('ok')
      await w.pass(2000)
      expectAll([server, fast], 2, 2)
      write(ben, 3)
      slowLine.heal()
      await w.pass(2000)
      expectAll([server, fast, ben], 3, 3)
      await w.close(fast)
      fast = await start()
      expectAll([fast], 3, 3)
      expect(await w.reached(write(fast, 4))).toBe('ok')
      await w.pass(2000)
      expectAll([server, fast, ben], 4, 4)
      expect(w.rejections).toEqual([])
    }),
  )

  test(
    'a deletion from the future does not remove a later write',
    story(true, async w => {
      const server = await w.serve(schema)
      write(server, 1)
      const line = w.at.line()
      const [fast, ben] = [
        await w.open(schema, { name: 'fast', peers: [w.at.line()], aheadMs }),
        await w.open(schema, { peers: [line] }),
      ]
      await w.pass(500)
      line.cut()
      await w.reached(fast.cells.change(cells => cells.delete('a')))
      expect(server.cells.value.size).toBe(0)
      await w.pass(2000)
      write(ben, 2)
      line.heal()
      await w.pass(2000)
      expectAll([server, fast, ben], 2, 2)
    }),
  )

  test(
    'the writes of a fast client keep their order while some are in flight',
    slow,
    story(true, async w => {
      const server = await w.serve(schema)
      const line = w.at.line()
      const fast = await w.open(schema, { peers: [line], aheadMs })
      await w.wait(fast.synced())
      line.latencyMs = 40
      for (let n = 1; n <= 30; n++) {
        write(fast, n)
        await w.pass(15)
        expectAll([fast], n, n)
      }
      await w.wait(fast.synced())
      expectAll([server, fast], 30, 30)
    }),
  )

  test(
    'a fast client corrects its clock',
    story(true, async w => {
      await w.serve(schema)
      const line = w.at.line()
      const fast = await w.open(schema, { peers: [line], aheadMs })
      await w.reached(write(fast, 1))
      await w.pass(2000)
      line.cut()
      write(fast, 2)
      expect(Math.abs(pendingChanges(fast)[0]!.timeMs - w.process('observer').clock.wallMs())).toBeLessThan(1000)
    }),
  )

  test.each([0, 1] as const)(
    'two fast tabs agree with the server if tab %i connects first, and the other one a minute later',
    slow,
    story(true, async (w, first: 0 | 1) => {
      const server = await w.serve(schema)
      const [lines, tabs, slowLine] = [[w.at.line(), w.at.line()] as const, w.channel(), w.at.line()]
      const tab = (at: 0 | 1) => w.open(schema, { name: `tab ${at}`, peers: [tabs, lines[at]], aheadMs })
      const [one, two, ben] = [await tab(0), await tab(1), await w.open(schema, { peers: [slowLine] })]
      await w.pass(500)
      for (const line of [...lines, slowLine]) line.cut()
      for (const [n, store] of [one, two, one].entries()) {
        write(store, n + 1)
        await w.pass(500)
      }
      tabs.cut('tab 1')
      lines[first].heal()
      await w.pass(30_000)
      expectAll([server, one, two], 3, 3)
      write(ben, 4)
      slowLine.heal()
      await w.pass(30_000)
      lines[1 - first]!.heal()
      tabs.heal('tab 1')
      await w.pass(3000)
      expectAll([server, one, two, ben], 4, 4)
      for (const store of [one, two]) expect(store.export()).toEqual(server.export())
    }),
  )

  test(
    'a rejected change from the future does not raise the timestamps of other clients',
    story(true, async w => {
      const server = await w.serve(schema, { rules: rulesOf(schema, { total: ({ after }) => after < 100 || 'No' }) })
      const fast = await w.open(schema, { name: 'fast', peers: [w.at.line()], aheadMs })
      const line = w.at.line()
      line.cut()
      const ben = await w.open(schema, { peers: [line] })
      expect(await w.reached(fast.total.change(total => total.increment(100)))).toBe('failed')
      write(server, 1)
      await w.pass(2000)
      write(ben, 2)
      line.heal()
      await w.pass(2000)
      expectAll([server, fast, ben], 2, 2)
    }),
  )

  test(
    'a clock that is less than five minutes ahead still wins',
    story(true, async w => {
      const server = await w.serve(schema)
      const line = w.at.line()
      line.cut()
      const ben = await w.open(schema, { peers: [line] })
      const fast = await w.open(schema, { name: 'fast', peers: [w.at.line()], aheadMs: 4 * 60_000 })
      await w.reached(write(fast, 1))
      await w.pass(2000)
      write(ben, 2)
      line.heal()
      await w.pass(2000)
      expectAll([server, fast, ben], 1, 2)
    }),
  )

  test(
    'the undo of a write that has lost does not win once its stamp is lowered',
    story(true, async w => {
      const server = await w.serve(schema)
      const [line, tabs] = [w.at.line(), w.channel()]
      line.cut()
      const fast = await w.open(schema, { name: 'fast', peers: [tabs, line], aheadMs })
      const tab = await w.open(schema, { name: 'tab', peers: [tabs], aheadMs })
      const history = undoOf(fast, ['title', 'cells', 'total'], { groupMs: 0 })
      tabs.cut('tab')
      write(fast, 1)
      write(fast, 2)
      await w.pass(10)
      write(tab, 3)
      tabs.heal('tab')
      await w.pass(2000)
      history.undo()
      expectAll([fast], 3, 2)
      line.heal()
      await w.pass(2000)
      expectAll([server, fast, tab], 3, 2)
    }),
  )

  test(
    'a client agrees with the server about a redo of a fast write, after it has corrected its clock',
    slow,
    story(true, async w => {
      const server = await w.serve(schema)
      const fast = await w.open(schema, { name: 'fast', peers: [w.at.line()], aheadMs })
      const line = w.at.line()
      const other = await w.open(schema, { peers: [line] })
      const history = undoOf(fast, ['title'], { groupMs: 0 })
      await w.reached(other.title.change(title => title.set('first')))
      await w.pass(1000)
      line.cut()
      fast.title.change(title => title.set('fast'))
      history.undo()
      await w.pass(1000)
      other.title.change(title => title.set('other'))
      line.heal()
      await w.pass(5000)
      history.redo()
      await w.pass(2000)
      expect([server, fast, other].map(({ title }) => title.value)).toEqual(Array(3).fill('other'))
    }),
  )

  test.each(['crash', 'restored backup'])(
    'all agree on the last writer if a %s makes the server lower a stamp twice',
    slow,
    story(true, async (w, fault: string) => {
      const disk = w.disk()
      const [toFast, toBen, toEve] = [w.at.line(), w.at.line(), w.at.line()]
      const failing = await w.serve(schema, { disk })
      const fast = await w.open(schema, { name: 'fast', peers: [toFast], aheadMs })
      const [ben, eve] = [await w.open(schema, { peers: [toBen] }), await w.open(schema, { peers: [toEve] })]
      await w.pass(500)
      const backup = disk.copy()
      toEve.cut()
      toFast.latencyMs = 400
      if (fault === 'crash') disk.delayMs = 5000
      write(fast, 1)
      expect(await w.until(() => ben.total.value === 1)).toBe(true)
      await w.pass(100)
      for (const line of [toFast, toBen]) line.cut()
      w.crash(failing)
      await w.pass(1000)
      // Later than the first lowered stamp, and earlier than the second.
      write(eve, 2)
      await w.pass(1000)
      disk.delayMs = 2
      const server = await w.serve(schema, { disk: fault === 'crash' ? disk : backup })
      for (const line of [toFast, toEve, toBen]) {
        line.heal()
        await w.pass(10_000)
      }
      expectAll([server, fast, ben, eve], 1, 2)
    }),
  )
})

describe.each([100, 5000])('if an earlier change of a writer has got a later stamp, by %i', gap => {
  const type = pnCounter()
  let ann = replica(type, 'ann')
  const [first, , third] = [1, 10, 100].map(amount => {
    const [next, delta] = change(type, ann, counter => counter.increment(amount))
    ann = next
    return delta
  })
  const stamp = third!.stamp + gap
  const restamped = {
    ...first!,
    stamp,
    chains: { ...first!.chains, values: [[{ ...first!.chains.values[0]![0]!, stamp }]] },
  }

  test.each([
    ['first', [restamped, third!]],
    ['last', [third!, restamped]],
  ])('a version that has merged it %s can be decoded, and keeps its clock', (_, deltas) => {
    const version = deltas.reduce((all, delta) => merge(type, all, delta), replica(type, 'server'))
    const decoded = decode(type, encode(type, version))
    expect([decoded.state, decoded.seen]).toEqual([version.state, version.seen])
    expect(decoded.stamp).toBeGreaterThanOrEqual(stamp)
  })

  test('the next change has no short form', () => {
    const [before, mark] = third!.chains.values[0]!
    const chains = { ...third!.chains, values: [[{ ...before!, stamp }, mark!]] }
    expect(briefOf(type, third!)).toBeDefined()
    expect(briefOf(type, { ...third!, chains })).toBeUndefined()
  })
})
