// A client of several servers or tabs never mixes their versions of one change, whichever message arrives first.

import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { type Story, story, variants } from '../stories'

const differs = expect.stringContaining('whose history or read list differs')

describe.each(variants.filter(([, , , hasRoles]) => hasRoles))('%s', (_, of, schema) => {
  type Any = Store<typeof schema>
  const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No bad tags' })
  const shown = ({ total, tags }: Any) => [total.value, [...tags.value]]
  const versions = { lax: [100, ['bad']], strict: [0, []], partial: [100, []] }
  type Name = keyof typeof versions

  /**
   * Opens unrelated servers, and makes one change that none of them has yet. Clients prefer `first`, where they may
   * write more.
   */
  async function unrelated(w: Story, first: Name = 'lax') {
    const open = async (replica: Name) => {
      const at = w.address()
      const write = replica === 'partial' ? ['total'] : replica === first || ['total', 'tags']
      const options = { replica, members: [], peers: [at], authorize: () => ({ write }) }
      return { at, store: await w.serve(schema, { ...options, ...(replica === 'strict' && { rules }) }) }
    }
    const servers = { lax: await open('lax'), strict: await open('strict'), partial: await open('partial') }
    const [offline, disk] = [w.at.line(), w.disk()]
    offline.cut()
    const ann = await w.open(schema, { name: 'ann', disk, peers: [offline] })
    ann.transaction(of, ({ tags, total }) => {
      tags.add('bad')
      total.increment(100)
    })
    await w.close(ann)
    async function visit(name: Name, from = disk.copy()) {
      const client = await w.open(schema, { name: 'ann', disk: from, peers: [servers[name].at.line()] })
      await w.pass(500)
      await w.close(client)
      return from
    }
    /** Gives the change to a server. The partial one gets it as a repair, after the lax one has accepted it. */
    const deliver = async (name: Name) => visit(name, name === 'partial' ? await visit('lax') : undefined)
    return { ...servers, deliver }
  }

  test.each([
    ['lax', 'strict'],
    ['strict', 'lax'],
  ] as const)(
    'a client shows the verdict of its first server (%s), although that of the second (%s) arrives sooner',
    story(true, async (w, first: Name, second: Name) => {
      const world = await unrelated(w, first)
      const slow = world[first].at.line()
      const client = await w.open(schema, { peers: [slow, world[second].at.line()] })
      await w.pass(1000)
      slow.latencyMs = 3000
      await world.deliver(first)
      await world.deliver(second)
      slow.latencyMs = 5
      await w.pass(30_000)
      const all = [client, world[first].store, world[second].store]
      expect(all.map(shown)).toEqual([versions[first], versions[first], versions[second]])
      expect(w.warnings).toContainEqual(differs)
      expect(await w.reached(client.total.change(total => total.increment()))).toBe('ok')
    }),
  )

  test.each([
    ['strict', 12_000],
    ['partial', 12_000],
    ['partial', 0],
  ] as const)(
    'a new client takes nothing from a %s server while it loads %i entries from its first one',
    slow,
    story(true, async (w, second: Name, entries: number) => {
      const world = await unrelated(w)
      await world.deliver('lax')
      await world.deliver(second)
      // More than 10,000 entries travel in parts, which other messages overtake.
      world.lax.store.cells.change(cells => {
        for (let at = 0; at < entries; at++) cells.set(`cell ${at}`, at)
      })
      const client = await w.open(schema, { peers: [world.lax.at.line(), world[second].at.line()] })
      await w.pass(30_000)
      expect([client, world[second].store].map(shown)).toEqual([versions.lax, versions[second]])
      expect([client.cells.value.size, w.warnings]).toEqual([entries, expect.arrayContaining([differs])])
    }),
  )

  test(
    'a client passes a rejection on as a rejection, also after it has lost its connection to the first server',
    story(true, async w => {
      const world = await unrelated(w)
      const first = world.lax.at.line()
      const client = await w.open(schema, { peers: [first, world.strict.at.line()] })
      await w.pass(1000)
      first.latencyMs = 3000
      await world.deliver('strict')
      first.cut()
      first.latencyMs = 5
      first.heal()
      await w.pass(30_000)
      await world.deliver('lax')
      expect([client, world.lax.store].map(shown)).toEqual([versions.strict, versions.strict])
      expect([w.rejections.length, w.warnings]).toEqual([2, []])
    }),
  )

  test(
    'a client refills a second server that is a member, and has lost its disk with a rejection on it',
    slow,
    story(true, async w => {
      const world = await unrelated(w)
      await w.close(world.strict.store)
      const authorize = () => ({ write: ['total', 'tags'] })
      const start = () => w.serve(schema, { peers: [world.strict.at], rules, authorize })
      const before = await start()
      const client = await w.open(schema, { members: ['server'], peers: [world.lax.at.line(), world.strict.at.line()] })
      await world.deliver('strict')
      await w.close(before)
      const after = await start()
      client.total.change(total => total.increment())
      await w.pass(10_000)
      expect([client, after].map(({ total }) => total.value)).toEqual([1, 1])
    }),
  )

  test.each([
    ['lax', 'strict'],
    ['strict', 'lax'],
    ['lax', 'partial'],
    ['partial', 'lax'],
  ] as const)(
    'a new offline tab does not mix what a slow tab has from a %s server with what a fast one has from a %s one',
    { tags: ['slow'] },
    async (one, other) => {
      for (const afterMs of [1000, 1500, 2000, 2500])
        await story(true, async w => {
          const world = await unrelated(w)
          world[one].store.title.change(title => title.set('a second change'))
          const [slow, fast, line] = [w.channel(400), w.channel(), world[other].at.line()]
          await w.open(schema, { replica: 'slow', disk: await world.deliver(one), peers: [slow] })
          await w.open(schema, { replica: 'fast', disk: await world.deliver(other), peers: [fast] })
          line.cut()
          fast.cut('new')
          const tab = await w.open(schema, { name: 'new', peers: [slow, fast, line] })
          await w.pass(afterMs)
          fast.heal('new')
          await w.pass(10_000)
          expect([versions[one], versions[other]], `after ${afterMs} ms`).toContainEqual(shown(tab))
          line.heal()
          await w.pass(30_000)
          expect(shown(tab)).toEqual(shown(world[other].store))
        })()
    },
  )
})
