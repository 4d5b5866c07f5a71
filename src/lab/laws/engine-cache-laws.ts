/** The laws of cache engines: values may be lost, but keys never collide, values expire, and calls never block. */

import type { CacheEngine } from '../../runtime/engine-adapter'
import { times } from '../check/collections'
import {
  bytesOf,
  demand,
  type EngineLaw,
  type EngineWorld,
  engineLaw,
  faultLaw,
  fromBytes,
  manyBytes,
  oddNames,
  outages,
  sameContent,
  sleep,
  until,
  withDeadline,
} from './engine-world'

type World = EngineWorld<CacheEngine>

const longMs = 60_000

const get = (world: World, engine: CacheEngine, key: string) => engine.get(key, world.inTime)
const isMiss = async (world: World, engine: CacheEngine, key: string) => (await get(world, engine, key)) === undefined
const set = (world: World, engine: CacheEngine, key: string, value: Uint8Array, expireMs = longMs) =>
  engine.update(key, () => value, expireMs, world.inTime)

/** Retries until the value is readable, because a cache may drop an update. */
function put(world: World, engine: CacheEngine, key: string, value: Uint8Array, expireMs?: number) {
  return until(world, 'a visible update', async () => {
    await set(world, engine, key, value, expireMs)
    return sameContent(await get(world, engine, key), value)
  })
}

export const cacheLaws: readonly EngineLaw<CacheEngine>[] = [
  engineLaw(
    'cache: others see updates',
    'A value that one client writes reaches other clients and the next update, for any key and any bytes.',
    async world => {
      const a = world.client()
      const b = world.client()
      const key = world.name('x')
      demand(await isMiss(world, a, key), 'a key that was never written had a value')
      for (const value of [bytesOf('one'), new Uint8Array(), manyBytes(Math.min(a.valueBytesMax, 500_000))]) {
        await put(world, a, key, value)
        demand(
          sameContent(await get(world, b, key), value),
          `${value.length} bytes were changed when another client read them`,
        )
      }
      await put(world, a, key, bytesOf(1))
      let before: unknown
      const replace = (bytes: Uint8Array | undefined) => {
        before = bytes && fromBytes(bytes)
        return bytesOf(2)
      }
      await b.update(key, replace, longMs, world.inTime)
      demand(before === 1, `an update received ${before}, expected the current value`)
      const keys = oddNames.map(world.name)
      for (const odd of keys) await put(world, a, odd, bytesOf(odd))
      for (const odd of keys)
        demand(
          sameContent(await get(world, b, odd), bytesOf(odd)),
          `the key ${JSON.stringify(odd)} collides with another key`,
        )
    },
  ),

  engineLaw(
    'cache: updates at once are merged',
    'An update is a function of the current value, so concurrent updates merge when each client repeats its own.',
    async world => {
      const clients = times(3, world.client)
      const key = world.name('x')
      const addName = (at: number) => (before: Uint8Array | undefined) => {
        const names = new Set(before && String(fromBytes(before)).split(' '))
        return bytesOf([...names.add(`c${at}`)].sort().join(' '))
      }
      await until(world, 'the updates of three clients in one value', async () => {
        await Promise.all(clients.map((client, at) => client.update(key, addName(at), longMs, world.inTime)))
        return sameContent(await get(world, clients[0]!, key), bytesOf('c0 c1 c2'))
      })
    },
  ),

  engineLaw(
    'cache: what is not said again goes',
    'A value expires after its time to live, counted from the last update, and not much earlier.',
    async world => {
      const engine = world.client()
      const kept = world.name('kept')
      const left = world.name('left')
      await put(world, engine, left, bytesOf(1), 1000)
      await put(world, engine, kept, bytesOf(1))
      await until(world, 'the expiry of a value that is not updated', () => isMiss(world, engine, left))
      demand(!(await isMiss(world, engine, kept)), 'a value expired much too early')
    },
  ),

  engineLaw(
    'cache: who listens is told',
    'If the engine has `listen`, it reports updates by other clients, only for the requested keys, until unsubscribed.',
    async world => {
      const a = world.client()
      const b = world.client()
      const key = world.name('x')
      if (a.listen === undefined) return
      const received: string[] = []
      const unsubscribe = await a.listen([key], (of, value) => received.push(`${of === key} ${fromBytes(value)}`))
      let n = 0
      await until(world, 'a notification of an update', async () => {
        await set(world, b, world.name('y'), bytesOf('other'))
        await set(world, b, key, bytesOf(++n))
        return received.length > 0
      })
      const areRequested = received.every(text => text.startsWith('true ') && !text.endsWith('other'))
      demand(areRequested, `a listener received ${received[0]}`)
      unsubscribe()
      await sleep(50)
      const before = received.length
      await set(world, b, key, bytesOf('late'))
      await sleep(50)
      demand(received.length === before, 'a listener was called after it unsubscribed')
    },
  ),

  faultLaw(
    'cache: never in the way',
    'Without the server, a get misses and an update is dropped, within the deadline and without an error. ' +
      'Both work again after a reconnect.',
    async world => {
      const engine = world.client()
      const key = world.name('x')
      await put(world, engine, key, bytesOf(1))
      for (const fault of outages) {
        await world.faults[fault]()
        const what = `a get under a ${fault}`
        demand((await withDeadline(world, what, by => engine.get(key, by))) === undefined, `${what} was answered`)
        await withDeadline(world, `an update under a ${fault}`, by =>
          engine.update(key, () => bytesOf(fault), longMs, by),
        )
        await world.faults.heal()
        await put(world, engine, key, bytesOf(2))
      }
    },
  ),

  engineLaw('cache: closed is closed', 'After close, which may be called twice, every get is a miss.', async world => {
    const engine = world.client()
    const key = world.name('x')
    await put(world, engine, key, bytesOf(1))
    await engine.close()
    await engine.close()
    await set(world, engine, key, bytesOf(2))
    demand(await isMiss(world, engine, key), 'a get returned a value after close')
  }),
]
