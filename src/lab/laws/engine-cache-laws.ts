/** The laws of cache engines: values may be lost, but keys never collide, values expire, and calls never block. */
import type { CacheEngine } from '../../store/engine-adapter'
import { inTime } from './engine-strong-laws'
import {
  bytesOf,
  demand,
  type EngineLaw,
  type EngineWorld,
  manyBytes,
  meaningOf,
  oddNames,
  sameBytes,
} from './engine-world'

type World = EngineWorld<CacheEngine>

const longMs = 60_000

/** Retries until the value is readable, because a cache may drop an update. */
async function put(engine: CacheEngine, key: string, value: Uint8Array, world: World, expireMs = longMs) {
  await world.until('a visible update', async () => {
    await engine.update(key, () => value, expireMs, world.inTime)
    return sameBytes(await engine.get(key, world.inTime), value) || undefined
  })
}

const shares: EngineLaw<CacheEngine> = {
  name: 'cache: others see updates',
  says: 'A value that one client writes reaches other clients and the next update, for any key and any bytes.',
  async run(world) {
    const [a, b] = [world.client(), world.client()]
    const key = world.name('x')
    demand((await a.get(key, world.inTime)) === undefined, () => 'a key that was never written had a value')
    for (const value of [bytesOf('one'), new Uint8Array(), manyBytes(Math.min(a.valueBytesMax, 500_000))]) {
      await put(a, key, value, world)
      demand(
        sameBytes(await b.get(key, world.inTime), value),
        () => `${value.length} bytes were changed when another client read them`,
      )
    }
    await put(a, key, bytesOf(1), world)
    let before: unknown
    await b.update(
      key,
      bytes => {
        before = bytes && meaningOf(bytes)
        return bytesOf(2)
      },
      longMs,
      world.inTime,
    )
    demand(before === 1, () => `an update received ${before}, expected the current value`)
    const keys = oddNames.map(odd => `${world.name('')}${odd}`)
    for (const odd of keys) await put(a, odd, bytesOf(odd), world)
    for (const odd of keys)
      demand(
        sameBytes(await b.get(odd, world.inTime), bytesOf(odd)),
        () => `the key ${JSON.stringify(odd)} collides with another key`,
      )
  },
}

const merges: EngineLaw<CacheEngine> = {
  name: 'cache: updates at once are merged',
  says: 'An update is a function of the current value, so concurrent updates merge when each client repeats its own.',
  async run(world) {
    const key = world.name('x')
    const clients = [0, 1, 2].map(() => world.client())
    const say = (at: number) => (before: Uint8Array | undefined) => {
      const names = new Set(before === undefined ? [] : String(meaningOf(before)).split(' '))
      return bytesOf([...names.add(`c${at}`)].sort().join(' '))
    }
    await world.until('the updates of three clients in one value', async () => {
      await Promise.all(clients.map((client, at) => client.update(key, say(at), longMs, world.inTime)))
      const value = await clients[0]?.get(key, world.inTime)
      return (value !== undefined && meaningOf(value) === 'c0 c1 c2') || undefined
    })
  },
}

const expires: EngineLaw<CacheEngine> = {
  name: 'cache: what is not said again goes',
  says: 'A value expires after its time to live, counted from the last update, and not much earlier.',
  async run(world) {
    const engine = world.client()
    const [kept, left] = [world.name('kept'), world.name('left')]
    await put(engine, left, bytesOf(1), world, 1000)
    await put(engine, kept, bytesOf(1), world, longMs)
    await world.until('the expiry of a value that is not updated', async () => {
      return (await engine.get(left, world.inTime)) === undefined || undefined
    })
    demand((await engine.get(kept, world.inTime)) !== undefined, () => 'a value expired much too early')
  },
}

const listens: EngineLaw<CacheEngine> = {
  name: 'cache: who listens is told',
  says: 'If the engine has `listen`, it reports updates by other clients, only for the requested keys, until unsubscribed.',
  async run(world) {
    const [a, b] = [world.client(), world.client()]
    if (a.listen === undefined) return
    const [key, other] = [world.name('x'), world.name('y')]
    const told: string[] = []
    const end = await a.listen([key], (of, value) => told.push(`${of === key} ${meaningOf(value)}`))
    let n = 0
    await world.until('a notification of an update', async () => {
      await b.update(other, () => bytesOf('other'), longMs, world.inTime)
      await b.update(key, () => bytesOf(++n), longMs, world.inTime)
      return told.length > 0 || undefined
    })
    demand(
      told.every(text => text.startsWith('true ') && !text.endsWith('other')),
      () => `a listener received ${told[0]}`,
    )
    end()
    await world.sleep(50)
    const before = told.length
    await b.update(key, () => bytesOf('late'), longMs, world.inTime)
    await world.sleep(50)
    demand(told.length === before, () => 'a listener was called after it unsubscribed')
  },
}

const inTheWay: EngineLaw<CacheEngine> = {
  name: 'cache: never in the way',
  says: 'Without the server, a get misses and an update is dropped, within the deadline and without an error. Both work again after a reconnect.',
  needsFaults: true,
  async run(world) {
    const [engine, key] = [world.client(), world.name('x')]
    await put(engine, key, bytesOf(1), world)
    for (const fault of ['stall', 'cut'] as const) {
      await world.faults[fault]()
      const value = await inTime(world, `a get under a ${fault}`, deadline => engine.get(key, deadline))
      demand(value === undefined, () => `a get under a ${fault} was answered`)
      await inTime(world, `an update under a ${fault}`, at => engine.update(key, () => bytesOf(fault), longMs, at))
      await world.faults.heal()
      await put(engine, key, bytesOf(2), world)
    }
  },
}

const closes: EngineLaw<CacheEngine> = {
  name: 'cache: closed is closed',
  says: 'After close, which may be called twice, every get is a miss.',
  async run(world) {
    const [engine, key] = [world.client(), world.name('x')]
    await put(engine, key, bytesOf(1), world)
    await engine.close()
    await engine.close()
    await engine.update(key, () => bytesOf(2), longMs, world.inTime)
    demand((await engine.get(key, world.inTime)) === undefined, () => 'a get returned a value after close')
  },
}

export const cacheLaws: readonly EngineLaw<CacheEngine>[] = [shares, merges, expires, listens, inTheWay, closes]
