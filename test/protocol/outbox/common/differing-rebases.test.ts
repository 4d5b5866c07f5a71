// Stores that cannot reach each other may restamp or rebase one change differently. Afterwards all must agree on it.
// @module-tag slow

import { eventual, pnCounter } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, onTestFinished, test } from 'vitest'
import { joinContexts } from '../../../../src/clocks/causal-context'
import { replicaId } from '../../../../src/clocks/replica-id'
import { emptyLedger } from '../../../../src/protocol/base/ledger'
import * as submit from '../../../../src/protocol/outbox/client/submit'
import { markersOf } from '../../../../src/protocol/outbox/common/agreement'
import type { Disk } from '../../../support/world/disk'
import type { Line } from '../../../support/world/network'
import type { OpenOptions } from '../../../support/world/world'
import { replacing } from '../../../system/outbox-model/mutants'
import { type Story, story, variants } from '../stories'

const minuteMs = 60_000
const yearMs = 365 * 24 * 60 * minuteMs

describe.each(variants.filter(([, , , hasRoles]) => hasRoles))('%s', (_, of, schema) => {
  type Any = Store<typeof schema>

  /** Opens servers that are not members of each other, and a reader at each. */
  async function servers(
    w: Story,
    link: 'relay' | 'connections' | 'none',
    names: readonly string[],
    more?: OpenOptions,
  ) {
    const stream = w.relay()
    const addresses = names.map(() => w.address())
    const links: Pick<Line, 'cut' | 'heal' | 'latencyMs'>[] = []
    const stores: Any[] = []
    for (const [at, replica] of names.entries()) {
      const relay = link === 'relay' ? stream.line() : undefined
      const lines = link === 'connections' ? addresses.slice(0, at).map(address => address.line()) : []
      links.push(...lines, ...(relay ? [relay] : []))
      const peers = [addresses[at]!, ...lines]
      stores.push(await w.serve(schema, { replica, members: [replica], peers, relay, authorize: () => true, ...more }))
      stores.push(await w.open(schema, { name: `reader at ${replica}`, peers: [addresses[at]!.line()] }))
    }
    await w.pass(500)
    const late = addresses[0]!.line()
    late.cut()
    const ben = await w.open(schema, { name: 'ben', peers: [late] })
    return {
      addresses,
      stores,
      links,
      /**
       * Submits the pending changes on a disk to one server, as a client does whose answer from another one was lost.
       */
      submit: (disk: Disk, at: number) =>
        w.open(schema, { name: `fast ${at}`, disk: disk.copy(), peers: [addresses[at]!.line()] }),
      /** Makes a concurrent write. It shows the difference, because its stamp lies between those of the two forms. */
      writeBetween: () => void ben.title.change(title => title.set('ben')),
      cut: () => links.forEach(line => void line.cut()),
      heal: () => [late, ...links].forEach(line => void line.heal()),
      async expectSame(...more: Any[]) {
        const all = [...stores, ben, ...more]
        const titles = () => all.map(({ title }) => title.value)
        await w.pass(40_000)
        expect(titles()).toEqual(all.map(() => ben.title.value))
        expect(await w.reached(ben.title.change(title => title.set('last')))).toBe('ok')
        await w.pass(10_000)
        expect([titles(), w.rejections]).toEqual([all.map(() => 'last'), []])
      },
    }
  }

  /** Returns the disk of a client with a fast clock that has made one write offline. */
  async function fastWrite(w: Story, aheadMs: number): Promise<Disk> {
    const [line, disk] = [w.at.line(), w.disk()]
    line.cut()
    const fast = await w.open(schema, { name: 'fast', disk, peers: [line], aheadMs })
    fast.title.change(title => title.set('fast'))
    await w.close(fast)
    return disk
  }

  test.each([
    ['connections', 'ab'],
    ['connections', 'ba'],
    ['connections', 'cab'],
    ['relay', 'ab'],
    ['relay', 'abc'],
  ] as const)(
    'all show the same winner after each server has lowered the stamp: %s, %s',
    story(true, async (w, link: 'relay' | 'connections', names: string) => {
      const world = await servers(w, link, [...names])
      const disk = await fastWrite(w, yearMs)
      if (link === 'connections') world.cut()
      const clients: Any[] = []
      for (const at of world.addresses.keys()) {
        clients.push(await world.submit(disk, at))
        await w.pass(500)
        // The server has read its hold from the stream, and falls behind before it decides.
        if (link === 'relay') world.links[at]!.cut()
        await w.pass(5000)
        if (at === 0) world.writeBetween()
      }
      expect(clients.map(client => client.title.value)).toEqual(clients.map(() => 'fast'))
      world.heal()
      await world.expectSame(...clients)
    }),
  )

  test.each([-5000, 1000, 2000, 3000, 4000, 5000, 6000])(
    'all show the same winner if the second server finds the stamp early enough, %i ms after the two can meet',
    story(true, async (w, afterMs: number) => {
      const world = await servers(w, 'connections', ['a', 'b'])
      const disk = await fastWrite(w, 60 * minuteMs)
      world.cut()
      const first = await world.submit(disk, 0)
      await w.pass(5000)
      world.writeBetween()
      await w.pass(60 * minuteMs)
      // On a slow line, the marker of the first server arrives well before its form of the change.
      world.links[0]!.latencyMs = 700
      if (afterMs > 0) world.heal()
      await w.pass(Math.max(0, afterMs))
      const second = await world.submit(disk, 1)
      await w.pass(5000)
      world.heal()
      await world.expectSame(first, second)
    }),
  )

  test(
    'all show the same winner after a server has lowered the stamp of a repair',
    story(true, async w => {
      const fast = await w.serve(schema, { aheadMs: 60 * minuteMs })
      const lines = [w.at.line(), w.at.line()] as const
      const clients = [
        await w.open(schema, { peers: [lines[0]] }),
        await w.open(schema, { name: 'late', peers: [lines[1]] }),
      ]
      fast.title.change(title => title.set('fast'))
      await w.pass(1000)
      lines[1].cut()
      await w.close(fast)
      const server = await w.serve(schema)
      await w.pass(5000)
      expect(server.title.value).toBe('fast')
      const line = w.at.line()
      line.cut()
      const ben = await w.open(schema, { name: 'ben', peers: [line] })
      ben.title.change(title => title.set('ben'))
      for (const each of [line, lines[1]]) each.heal()
      await w.pass(10_000)
      expect([server, ben, ...clients].map(({ title }) => title.value)).toEqual(['ben', 'ben', 'ben', 'ben'])
    }),
  )

  test.each(['a', 'b'])(
    'all show the same rows after each server has rebased a removal, of which %s has seen more',
    story(true, async (w, knowing: string) => {
      const rules = rulesOf(schema, { total: () => 'No' })
      const world = await servers(w, 'connections', ['a', 'b'], { rules })
      world.cut()
      const [line, disk] = [w.at.line(), w.disk()]
      line.cut()
      const ann = await w.open(schema, { name: 'ann', disk, peers: [line] })
      ann.transaction(of, ({ total, tags, score }) => {
        total.increment()
        tags.add('x')
        score.increment(10)
      })
      ann.transaction(of, ({ tags, score }) => {
        tags.remove('x')
        score.reset()
        score.increment(1)
      })
      await w.close(ann)
      world.stores[knowing === 'a' ? 0 : 2]!.transaction(of, ({ tags, score }) => {
        tags.add('x')
        score.increment(100)
      })
      const clients = [await world.submit(disk, 0), await world.submit(disk, 1)]
      await w.pass(5000)
      world.heal()
      await w.pass(40_000)
      const values = [...world.stores, ...clients].map(({ tags, score, total }) => [
        [...tags.value],
        score.value,
        total.value,
      ])
      expect(values).toEqual(values.map(() => [['x'], 101, 0]))
      expect(w.rejections.splice(0)).toHaveLength(2)
      await world.expectSame(...clients)
    }),
  )

  // If the backup has the void, each client rebases the change itself, and no marker names its form.
  test.each(
    ['before', 'after'].flatMap(when =>
      ['adds', 'removes'].flatMap(action => [true, false].map(hasVoid => [action, when, hasVoid] as const)),
    ),
  )(
    'all agree after a server loses one rebased form and gets another: it %s %s the loss, void in the backup: %s',
    story(true, async (w, action: string, when: string, hasVoid: boolean) => {
      const rules = rulesOf(schema, { total: () => 'No' })
      const [serverDisk, disk] = [w.disk(), w.disk()]
      const lost = await w.serve(schema, { rules, disk: serverDisk })
      const editConcurrently = (store: Any) =>
        store.transaction(of, ({ tags, score }) => {
          tags[action === 'adds' ? 'add' : 'remove']('x')
          if (action === 'adds') score.increment(100)
          else score.reset()
        })
      lost.transaction(of, ({ tags, score }) => {
        tags.add('x')
        score.increment(1000)
      })
      const [toAnn, toReader, toFirst] = [w.at.line(), w.at.line(), w.at.line()]
      const ann = await w.open(schema, { name: 'ann', disk, peers: [toAnn] })
      const reader = await w.open(schema, { name: 'reader', peers: [toReader] })
      await w.pass(1000)
      toAnn.cut()
      ann.transaction(of, ({ total, tags, score }) => {
        total.increment()
        tags.add('x')
        score.increment(10)
      })
      await w.pass(1000)
      const withRejected = disk.copy()
      ann.transaction(of, ({ tags, score }) => {
        tags.remove('x')
        score.reset()
        score.increment(1)
      })
      await w.close(ann)
      if (hasVoid) {
        const early = await w.open(schema, { name: 'early', disk: withRejected, peers: [w.at.line()] })
        await w.pass(2000)
        await w.close(early)
      }
      const backup = serverDisk.copy()
      if (when === 'before') editConcurrently(lost)
      const first = await w.open(schema, { name: 'first', disk: disk.copy(), peers: [toFirst] })
      await w.pass(5000)
      for (const line of [toReader, toFirst]) line.cut()
      await w.close(lost)

      const server = await w.serve(schema, { rules, disk: backup })
      if (when === 'after') editConcurrently(server)
      const second = await w.open(schema, { name: 'second', disk: disk.copy(), peers: [w.at.line()] })
      await w.pass(5000)
      toReader.heal()
      await w.pass(40_000)
      const valuesOf = ({ tags, score, total }: Any) => [[...tags.value], score.value, total.value]
      const values = [server, reader, second].map(valuesOf)
      // Both copies of the disk have one name, so they take turns.
      await w.close(second)
      toFirst.heal()
      await w.pass(40_000)
      values.push(...[server, reader, first].map(valuesOf))
      expect(values).toEqual(values.map(() => (action === 'adds' ? [['x'], 101, 0] : [[], 1, 0])))
    }),
  )

  test(
    'a client of two unrelated servers takes nothing from the one with another form, which warns',
    story(true, async w => {
      const world = await servers(w, 'none', ['a', 'b'])
      const disk = await fastWrite(w, yearMs)
      for (const at of [0, 1]) {
        await world.submit(disk, at)
        await w.pass(2000)
      }
      await w.open(schema, { peers: world.addresses.map(address => address.line()) })
      await w.pass(5000)
      expect(w.warnings).toContainEqual(expect.stringContaining('whose history or read list differs'))
    }),
  )

  test(
    'a client of one unrelated server passes a lowered change on to the other, and both keep syncing',
    story(true, async w => {
      const world = await servers(w, 'none', ['a', 'b'])
      const lines = world.addresses.map(address => address.line())
      const bridge = await w.open(schema, { peers: lines })
      const fast = await world.submit(await fastWrite(w, yearMs), 0)
      await w.pass(5000)
      for (const line of lines) line.cut()
      await w.pass(1000)
      for (const line of lines) line.heal()
      world.heal()
      await world.expectSame(bridge, fast)
      expect(w.warnings).toEqual([])
    }),
  )

  test(
    'a server that restarts from its export still agrees with an unrelated one about a lowered change',
    story(true, async w => {
      const [atA, atB] = [w.address(), w.address()]
      const start = () => w.serve(schema, { replica: 'a', members: [], peers: [atA] })
      const [first, b] = [await start(), await w.serve(schema, { replica: 'b', members: [], peers: [atB] })]
      const toA = atA.line()
      const bridge = await w.open(schema, { peers: [toA, atB.line()] })
      await w.open(schema, { name: 'fast', disk: await fastWrite(w, yearMs), peers: [atA.line()] })
      await w.pass(5000)
      const bytes = first.export()
      toA.cut()
      await w.close(first)
      const a = await start()
      a.import(bytes)
      toA.heal()
      await w.pass(5000)
      for (const store of [a, b]) store.total.change(total => total.increment())
      await w.pass(5000)
      expect([[a, b, bridge].map(({ total }) => total.value), w.warnings]).toEqual([[2, 2, 2], []])
    }),
  )

  test(
    'a server takes the changes of an unrelated one with a fast clock unchanged, once its own time has come',
    story(true, async w => {
      const [atA, atB] = [w.address(), w.address()]
      const a = await w.serve(schema, { replica: 'a', members: [], peers: [atA], aheadMs: 10 * minuteMs })
      const b = await w.serve(schema, { replica: 'b', members: [], peers: [atB] })
      const toB = atB.line()
      await w.open(schema, { peers: [atA.line(), toB] })
      a.title.change(title => title.set('early'))
      await w.pass(5000)
      expect([b.title.value, w.warnings]).toEqual(['', [expect.stringContaining('too far ahead')]])
      b.title.change(title => title.set('between'))
      toB.cut()
      await w.pass(6 * minuteMs)
      toB.heal()
      await w.pass(60_000)
      expect([a.title.value, b.title.value]).toEqual(['early', 'early'])
    }),
  )
})

test(
  'a repair cannot fill the ledger with the markers of invented servers',
  story(true, async w => {
    const schema = { total: eventual(pnCounter()) }
    const lost = await w.serve(schema)
    const eve = await w.open(schema, { peers: [w.at.line()] })
    await w.reached(eve.total.change(total => total.increment()))
    await w.pass(1000)
    await w.close(lost)
    const forge = replacing(submit, 'postInOrder', real => (context, settings, name, body) => {
      const { seen } = context.eventual.sync.replica
      const markers = Array.from({ length: 1000 }, (_, at) => markersOf(replicaId('invented', at), seen))
      const ledger = { ...emptyLedger, voids: markers.reduce(joinContexts) }
      real(context, settings, name, body.kind === 'repair' ? { ...body, ledger } : body)
    })
    onTestFinished(forge())
    const server = await w.serve(schema, { limits: { writersMax: 100 } })
    await w.pass(5000)
    expect([server.total.value, server.export().length < 1000]).toEqual([1, true])
  }),
)
