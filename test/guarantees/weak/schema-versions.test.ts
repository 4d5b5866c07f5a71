// Weak data passes through stores whose schema lacks it.

import { eventual, lwwRegister, pnCounter, presence, type Schema, type WeakOptions, weak } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { open, type Permissions, type Store, type StoreOptions } from 'meldkit/store'
import { type InProcessHub, inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

const bare = { likes: eventual(pnCounter()) }
const older = { ...bare, slide: weak(lwwRegister(0)) }
const newer = (options?: WeakOptions) => ({ ...older, here: weak(presence<number>(), options) })
const shown = (store: Store<ReturnType<typeof newer>>) => Object.fromEntries(store.here.value)

/** Opens stores that are connected only along the edges, such as `a-server`. */
async function network(time: VirtualTime, edges = ['a-server', 'b-server', 'c-server']) {
  await preload()
  const hubs = new Map(edges.map(edge => [edge, inProcessHub()]))
  return {
    hub: (edge: string) => hubs.get(edge) as InProcessHub,
    async start<S extends Schema>(replica: string, schema: S, options: StoreOptions = {}): Promise<Store<S>> {
      const peers = [...hubs].flatMap(([edge, hub]) =>
        edge.split('-').includes(replica) ? hub.transport(replica) : [],
      )
      const store = await open(schema as Schema, { replica, clock: time.clock, peers, ...options })
      await time.pass(100)
      return store as Store<S>
    },
  }
}

describe.each<[string, Schema]>([
  ['no weak field', bare],
  ['another weak field', older],
])('a server with %s', slow, (_, schema) => {
  test(
    'forwards values and removals, also through a second server and to late clients',
    inVirtualTime(async time => {
      const { start, hub } = await network(time, ['a-server', 'server-next', 'b-next', 'c-next'])
      await start('server', schema)
      await start('next', schema)
      const Short = newer({ expire: '12s' })
      const [a, b] = [await start('a', Short), await start('b', Short)]
      a.here.change(here => here.set(1))
      await time.pass(10)
      expect(shown(b)).toEqual({ a: 1 })
      b.here.change(here => here.set(2))
      await time.pass(40_000)
      const c = await start('c', Short)
      expect(shown(c)).toEqual({ a: 1, b: 2 })
      await time.wait(b.close())
      a.here.change(here => here.set(3))
      await time.pass(10)
      expect(shown(c)).toEqual({ a: 3 })
      hub('a-server').cut('a', 'server')
      await time.pass(4900)
      expect(shown(c)).toEqual({ a: 3 })
      await time.pass(200)
      expect(shown(c)).toEqual({})
    }),
  )

  test(
    'keeps the age of a value whose writer has disconnected, whatever expiry other clients declare',
    inVirtualTime(async time => {
      const { start } = await network(time)
      await start('server', schema)
      const Lasting = newer({ expire: '100s', repeat: false })
      const a = await start('a', Lasting)
      a.here.change(here => here.set(1))
      await time.wait(a.close())
      for (const expire of ['5m', '1s'] as const) {
        const b = await start('b', newer({ expire }))
        b.here.change(here => here.set(2))
        await time.wait(b.close())
      }
      await time.pass(98_000)
      const c = await start('c', Lasting)
      expect(shown(c)).toEqual({ a: 1 })
      await time.pass(2000)
      expect(shown(c)).toEqual({})
    }),
  )

  const allow = (name: string, permissions: Permissions): StoreOptions => ({
    authorize: (_, hello) => hello.name !== name || permissions,
  })
  test(
    'sends no unknown field to a client with a read list',
    inVirtualTime(async time => {
      const { start } = await network(time)
      await start('server', schema, allow('b', { read: Object.keys(schema) }))
      const a = await start('a', newer())
      // A client would hide the value by itself, so its traffic is watched.
      const receivers = new Set<string>()
      for (const name of ['b', 'c'])
        await start(name, bare, { observer: { transferred: () => void receivers.add(name) } })
      await time.pass(500)
      receivers.clear()
      a.here.change(here => here.set(1))
      await time.pass(10)
      expect([...receivers]).toEqual(['c'])
    }),
  )

  test.each<[string, StoreOptions, object]>([
    ['no restriction', allow('a', { write: true }), { a: 1, c: 1 }],
    ['a write list', allow('a', { write: Object.keys(schema) }), { c: 1 }],
    ['canApply', { canApply: ({ from, value: { here } }) => from === 'c' && here === 1 }, { c: 1 }],
  ])('applies %s to unknown fields', (_, options, expected) =>
    inVirtualTime(async time => {
      const { start } = await network(time)
      // They write before they learn their permissions.
      for (const name of ['a', 'c']) (await start(name, newer())).here.change(here => here.set(1))
      await start('server', schema, options)
      const b = await start('b', newer())
      expect(shown(b)).toEqual(expected)
    })(),
  )
})

test(
  'a field of another type disconnects nobody',
  slow,
  inVirtualTime(async time => {
    const { start } = await network(time)
    const server = await start('server', { ...bare, here: weak(lwwRegister(0)) })
    const [a, b] = [await start('a', newer()), await start('b', newer())]
    const c = await start('c', { ...bare, here: eventual(pnCounter()) })
    a.here.change(here => here.set(7))
    a.likes.change(likes => likes.increment())
    await time.pass(100)
    expect([shown(b), server.here.value, c.here.value, c.likes.value]).toEqual([{ a: 7 }, 7, 0, 1])
  }),
)

test(
  'versions share a cache',
  inVirtualTime(async time => {
    const { start } = await network(time, [])
    const engine = memoryEngine()
    const cached = () => ({ engine: { cache: engine.cache() } })
    const [a, old] = [await start('a', newer(), cached()), await start('old', older, cached())]
    a.here.change(here => here.set(1))
    old.slide.change(slide => slide.set(2))
    await time.pass(100)
    const b = await start('b', newer(), cached())
    expect([shown(b), b.slide.value]).toEqual([{ a: 1 }, 2])
  }),
)
