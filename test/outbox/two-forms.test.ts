// Servers that cannot reach each other may give one change different stamps. Afterwards all must keep the same form of it.

import type { Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { type Story, story, variants } from './stories'
import type { Disk } from './world/disk'
import type { Line } from './world/network'

const minuteMs = 60_000
const yearMs = 365 * 24 * 60 * minuteMs

describe.each(variants.filter(([, , , hasRoles]) => hasRoles))('%s', (_, __, schema) => {
  type Any = Store<typeof schema>

  /** Opens servers that are not members of each other, and a reader at each. */
  async function servers(w: Story, link: 'relay' | 'connections' | 'none', names: readonly string[]) {
    const stream = w.relay()
    const addresses = names.map(() => w.address())
    const links: Pick<Line, 'cut' | 'heal' | 'latencyMs'>[] = []
    const stores: Any[] = []
    for (const [at, replica] of names.entries()) {
      const relay = link === 'relay' ? stream.line() : undefined
      const lines = link === 'connections' ? addresses.slice(0, at).map(address => address.line()) : []
      links.push(...lines, ...(relay ? [relay] : []))
      const peers = [addresses[at]!, ...lines]
      stores.push(await w.serve(schema, { replica, members: [replica], peers, relay, authorize: () => true }))
      stores.push(await w.open(schema, { name: `reader at ${replica}`, peers: [addresses[at]!.line()] }))
    }
    await w.pass(500)
    const late = addresses[0]!.line()
    late.cut()
    const ben = await w.open(schema, { name: 'ben', peers: [late] })
    return {
      addresses,
      links,
      /** Submits the pending changes on a disk to one server, as a client does whose answer from another one was lost. */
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
