// Weak data in a cache engine: it is visible while its store renews it, and never blocks a store.

import { eventual, pnCounter, presence, register, weak } from 'meldkit'
import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import { open, type StoreOptions } from 'meldkit/store'
import { test } from 'vitest'
import { slow } from '../../support/depth'

const schema = {
  where: weak(presence<number>(), { expire: 600 }),
  song: weak(register('silence'), { expire: '1m', repeat: false }),
}

const openOne = (engine: MemoryEngine, replica: string, options: Partial<StoreOptions> = {}) =>
  open(schema, { replica, engine: { cache: engine.cache() }, ...options })

const shown = (store: Awaited<ReturnType<typeof openOne>>) => Object.fromEntries(store.where.value)

test.concurrent('stores without peers see each other’s presence, and that one has left', slow, async ({ expect }) => {
  const engine = memoryEngine()
  const [a, b] = await Promise.all([openOne(engine, 'a'), openOne(engine, 'b')])
  a.where.change(edit => edit.set(1))
  b.where.change(edit => edit.set(2))
  await expect
    .poll(() => [shown(a), shown(b)])
    .toEqual([
      { a: 1, b: 2 },
      { a: 1, b: 2 },
    ])
  a.song.change(edit => edit.set('la'))
  await expect.poll(() => b.song.value).toBe('la')
  const late = await openOne(engine, 'late')
  await expect.poll(() => shown(late)).toEqual({ a: 1, b: 2 })
  await a.close()
  await expect.poll(() => shown(b)).toEqual({ b: 2 })
  expect(b.song.value).toBe('la')
  expect(b.status().engines).toEqual({ cache: { label: 'memory' } })
  await Promise.all([b.close(), late.close()])
})

test.concurrent('a cache without notifications is polled', async ({ expect }) => {
  const engine = memoryEngine()
  const silent = () => {
    const { listen: _, ...cache } = engine.cache()
    return cache
  }
  const [a, b] = await Promise.all(['a', 'b'].map(name => openOne(engine, name, { engine: { cache: silent() } })))
  a?.where.change(edit => edit.set(1))
  await expect.poll(() => b?.where.value.get('a')).toBe(1)
  await Promise.all([a?.close(), b?.close()])
})

test.concurrent('the presence of a connected store is renewed, and that of a disconnected one expires', {
  tags: ['slow'],
}, async ({ expect }) => {
  const engine = memoryEngine()
  const lonely = memoryEngine()
  const [a, b] = await Promise.all([openOne(engine, 'a'), openOne(engine, 'b')])
  a.where.change(edit => edit.set(1))
  b.where.change(edit => edit.set(2))
  await expect.poll(() => b.where.value.size).toBe(2)
  await new Promise(resolve => setTimeout(resolve, 1500))
  await expect.poll(() => shown(b)).toEqual({ a: 1, b: 2 })
  // From now on, a sends nothing, although its entry is still in the cache and b keeps writing there.
  const dead = await openOne(lonely, 'dead')
  await dead.close()
  engine.cut()
  await expect.poll(() => shown(b)).toEqual({ b: 2 })
  engine.heal()
  await expect.poll(() => shown(b)).toEqual({ a: 1, b: 2 })
  await Promise.all([a.close(), b.close()])
})

test.concurrent('the presence of a crashed store expires, although other stores keep writing', {
  tags: ['slow'],
}, async ({ expect }) => {
  const engine = memoryEngine()
  const crashing = engine.cache()
  const a = await openOne(engine, 'a', { engine: { cache: crashing } })
  const b = await openOne(engine, 'b')
  a.where.change(edit => edit.set(1))
  b.where.change(edit => edit.set(2))
  await expect.poll(() => b.where.value.size).toBe(2)
  await crashing.close()
  await expect.poll(() => shown(b)).toEqual({ b: 2 })
  // A new store does not revive it from the cache.
  const late = await openOne(engine, 'late')
  await new Promise(resolve => setTimeout(resolve, 1300))
  expect([b, late].map(store => store.where.value.has('a'))).toEqual([false, false])
  await expect.poll(() => shown(late)).toEqual({ b: 2 })
  await Promise.all([a.close(), b.close(), late.close()])
})

test.concurrent('a value that canApply forbids is not shown', async ({ expect }) => {
  const engine = memoryEngine()
  const canApply: StoreOptions['canApply'] = ({ writers }) => !writers.includes('eve')
  const [a, b, eve] = await Promise.all([
    openOne(engine, 'a'),
    openOne(engine, 'b', { canApply }),
    openOne(engine, 'eve'),
  ])
  for (const [at, store] of [a, eve].entries()) store.where.change(edit => edit.set(at))
  await expect.poll(() => shown(a)).toEqual({ a: 0, eve: 1 })
  await expect.poll(() => shown(b)).toEqual({ a: 0 })
  await Promise.all([a.close(), b.close(), eve.close()])
})

test.concurrent('a closing store with unsent data stops receiving', { tags: ['slow'] }, async () => {
  const [engine, slow] = [memoryEngine(), memoryEngine()]
  // With a polled cache, an error here would be an unhandled rejection.
  const { listen: _, ...cache } = engine.cache()
  const type = { ...schema, count: eventual(pnCounter()) }
  const a = await open(type, { replica: 'a', engine: { cache, relay: slow.relay() } })
  await a.synced()
  const b = await openOne(engine, 'b')
  slow.stall()
  a.count.change(count => count.increment())
  const closing = a.close()
  for (let i = 0; i < 10; i++) {
    b.where.change(edit => edit.set(i))
    await new Promise(resolve => setTimeout(resolve, 100))
  }
  await closing
  await b.close()
})
