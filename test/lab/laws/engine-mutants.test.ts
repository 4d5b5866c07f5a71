// Engines with one typical bug each. The matching law must catch it.
// @module-tag slow
// @module-tag search

import { failed, ok } from 'meldkit'
import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import { type EngineSubject, engineLaws } from 'meldkit/laws'
import type { CacheEngine, EngineEntry, EngineOutcome, RelayEngine, StrongEngine } from 'meldkit/store'
import { test } from 'vitest'

interface Mutant {
  readonly name: string
  readonly caughtBy: string
  readonly strong?: (engine: StrongEngine, server: MemoryEngine) => StrongEngine
  readonly relay?: (engine: RelayEngine, server: MemoryEngine) => RelayEngine
  readonly cache?: (engine: CacheEngine, server: MemoryEngine) => CacheEngine
}

const never = <T>(outcome: EngineOutcome<T>) => (outcome.kind === 'unknown' ? failed(outcome.reason) : outcome)
const long = { deadlineMs: 5000 }

/** Remembers what was read, as a replica that lags behind does. */
function lagging(engine: StrongEngine): StrongEngine {
  const known = new Map<string, EngineEntry>()
  return {
    ...engine,
    async read(keys, deadline) {
      const now = await engine.read(keys, deadline)
      if (now.kind !== 'ok') return now
      const old = now.value.map(entry => known.get(entry.key) ?? entry)
      for (const entry of now.value) known.set(entry.key, entry)
      return ok(old)
    },
  }
}

/** Derives revisions from values, which causes the ABA problem. */
function valueRevisions(engine: StrongEngine): StrongEngine {
  const textOf = ({ value }: EngineEntry) => (value === undefined ? 'none' : Buffer.from(value).toString('hex'))
  return {
    ...engine,
    async read(keys, deadline) {
      const outcome = await engine.read(keys, deadline)
      return outcome.kind === 'ok' ? ok(outcome.value.map(entry => ({ ...entry, revision: textOf(entry) }))) : outcome
    },
    async compareAndSet(writes, deadline) {
      const now = await engine.read(
        writes.map(({ key }) => key),
        deadline,
      )
      if (now.kind !== 'ok') return now
      if (now.value.some((entry, at) => textOf(entry) !== writes[at]?.revision)) return ok({ kind: 'changed' })
      const real = writes.map((write, at) => ({ ...write, revision: now.value[at]?.revision ?? '' }))
      const swap = await engine.compareAndSet(real, deadline)
      if (swap.kind !== 'ok' || swap.value.kind !== 'swapped') return swap
      return ok({ kind: 'swapped', entries: swap.value.entries.map(entry => ({ ...entry, revision: textOf(entry) })) })
    },
  }
}

const mutants: readonly Mutant[] = [
  { name: 'a replica that lags behind', caughtBy: 'strong: reads see writes', strong: lagging },
  {
    name: 'revisions that are derived from values',
    caughtBy: 'strong: old revisions are refused',
    strong: valueRevisions,
  },
  {
    name: 'a check and a write that are two steps',
    caughtBy: 'strong: one wins',
    strong: engine => ({
      ...engine,
      async compareAndSet(writes, deadline) {
        const keys = writes.map(({ key }) => key)
        const now = await engine.read(keys, deadline)
        if (now.kind !== 'ok') return now
        if (now.value.some(({ revision }, at) => revision !== writes[at]?.revision)) return ok({ kind: 'changed' })
        for (;;) {
          const last = await engine.read(keys, deadline)
          if (last.kind !== 'ok') return last
          const forced = writes.map((write, at) => ({ ...write, revision: last.value[at]?.revision ?? '' }))
          const swap = await engine.compareAndSet(forced, deadline)
          if (swap.kind !== 'ok' || swap.value.kind === 'swapped') return swap
        }
      },
    }),
  },
  {
    name: 'keys without regard to case',
    caughtBy: 'strong: any key',
    strong: engine => ({
      ...engine,
      async read(keys, deadline) {
        const outcome = await engine.read(
          keys.map(key => key.toLowerCase()),
          deadline,
        )
        return outcome.kind === 'ok'
          ? ok(outcome.value.map((entry, at) => ({ ...entry, key: keys[at] ?? '' })))
          : outcome
      },
      compareAndSet: (writes, deadline) =>
        engine.compareAndSet(
          writes.map(write => ({ ...write, key: write.key.toLowerCase() })),
          deadline,
        ),
    }),
  },
  {
    name: 'a truncated value',
    caughtBy: 'strong: any size that is promised',
    strong: engine => ({
      ...engine,
      compareAndSet: (writes, deadline) =>
        engine.compareAndSet(
          writes.map(write => ({ ...write, value: write.value?.subarray(0, 1_000_000) })),
          deadline,
        ),
    }),
  },
  {
    name: 'a transaction that is several writes',
    caughtBy: 'strong: all or none',
    strong: engine => ({
      ...engine,
      async compareAndSet(writes, deadline) {
        const entries: EngineEntry[] = []
        for (const write of writes) {
          const swap = await engine.compareAndSet([write], deadline)
          if (swap.kind !== 'ok' || swap.value.kind === 'changed') return swap
          entries.push(...swap.value.entries)
        }
        return ok({ kind: 'swapped', entries })
      },
    }),
  },
  {
    name: 'a watch that ends with its connection',
    caughtBy: 'strong: a watch goes on after a cut',
    strong: (engine, server) => ({
      ...engine,
      async watch(keys, changed) {
        const end = await engine.watch(keys, changed)
        const look = setInterval(async () => {
          if ((await server.strong().read(keys, long)).kind === 'failed') end()
        }, 5)
        return () => {
          clearInterval(look)
          end()
        }
      },
    }),
  },
  {
    name: 'a watch that cannot be ended',
    caughtBy: 'strong: a watch misses no end',
    strong: engine => ({
      ...engine,
      async watch(keys, changed) {
        await engine.watch(keys, changed)
        return () => {}
      },
    }),
  },
  {
    name: 'a timeout that is reported as failed',
    caughtBy: 'strong: deadlines hold',
    strong: engine => ({
      ...engine,
      compareAndSet: async (writes, deadline) => never(await engine.compareAndSet(writes, deadline)),
    }),
  },
  {
    name: 'a call that hangs',
    caughtBy: 'strong: deadlines hold',
    strong: engine => ({ ...engine, read: keys => engine.read(keys, long) }),
  },
  {
    name: 'a client that retries a write with an unknown outcome',
    caughtBy: 'strong: linearizable under faults',
    strong: engine => ({
      ...engine,
      async compareAndSet(writes, deadline) {
        for (;;) {
          const swap = await engine.compareAndSet(writes, { deadlineMs: 5 })
          if (swap.kind === 'ok') return swap
          const read = await engine.read([writes[0]?.key ?? ''], deadline)
          if (read.kind === 'failed') await new Promise(resolve => setTimeout(resolve, 2))
        }
      },
    }),
  },
  {
    name: 'a client that answers after close',
    caughtBy: 'strong: closed is closed',
    strong: engine => ({ ...engine, close: async () => {} }),
  },
  {
    name: 'a follower that skips the existing messages',
    caughtBy: 'relay: one order',
    relay: (engine, server) => ({
      ...engine,
      async follow(stream, after, listener) {
        const last = await server.relay().publish(stream, new Uint8Array([0, 0]), long)
        return engine.follow(stream, after ?? (last.kind === 'ok' ? last.value : undefined), listener)
      },
    }),
  },
  {
    name: 'a listener that is not waited for',
    caughtBy: 'relay: one at a time',
    relay: engine => ({
      ...engine,
      follow: (stream, after, listener) =>
        engine.follow(stream, after, { ...listener, message: (...given) => void listener.message(...given) }),
    }),
  },
  {
    name: 'a stream that drops its start without reporting a gap',
    caughtBy: 'relay: snapshots',
    relay: (engine, server) => ({
      ...engine,
      async follow(stream, after, listener) {
        let end = () => {}
        const gap = async () => {
          const { value } = (await server.relay().loadSnapshot(stream, long)) as { readonly value: { upTo: string } }
          end = await engine.follow(stream, value.upTo, listener)
        }
        end = await engine.follow(stream, after, { ...listener, gap: () => void gap() })
        return () => end()
      },
    }),
  },
  {
    name: 'an old snapshot that overwrites a newer one',
    caughtBy: 'relay: snapshots',
    relay: engine => ({
      ...engine,
      saveSnapshot: (stream, { bytes, upTo }, deadline) =>
        engine.saveSnapshot(stream, { bytes, upTo: bytes.length < 10 ? `${Number(upTo) + 5}` : upTo }, deadline),
    }),
  },
  {
    name: 'a message that is reported as failed, but delivered',
    caughtBy: 'relay: deadlines hold',
    relay: engine => ({
      ...engine,
      publish: async (stream, message, deadline) => never(await engine.publish(stream, message, deadline)),
    }),
  },
  {
    name: 'a follower that skips the messages sent during a cut',
    caughtBy: 'relay: goes on after a cut',
    relay: engine => ({
      ...engine,
      follow(stream, after, listener) {
        let isDeaf = false
        return engine.follow(stream, after, {
          ...listener,
          connected(isConnected) {
            isDeaf ||= !isConnected
            listener.connected(isConnected)
          },
          message(bytes, position) {
            if (!isDeaf) return listener.message(bytes, position)
            isDeaf = false
          },
        })
      },
    }),
  },
  {
    name: 'a message that is lost after it was acknowledged',
    caughtBy: 'relay: stores converge',
    relay: engine => {
      let count = 0
      return {
        ...engine,
        publish: async (stream, message, deadline) =>
          ++count % 5 === 0 ? ok('lost') : engine.publish(stream, message, deadline),
      }
    },
  },
  {
    name: 'values that never expire',
    caughtBy: 'cache: what is not said again goes',
    cache: engine => ({ ...engine, update: (key, change, _, deadline) => engine.update(key, change, 1e9, deadline) }),
  },
  {
    name: 'updates that ignore the stored value',
    caughtBy: 'cache: updates at once are merged',
    cache: engine => ({
      ...engine,
      update: (key, change, expireMs, deadline) => engine.update(key, () => change(undefined), expireMs, deadline),
    }),
  },
  {
    name: 'a cache that throws when its server is unreachable',
    caughtBy: 'cache: never in the way',
    cache: (engine, server) => ({
      ...engine,
      async get(key, deadline) {
        if ((await server.strong().read([key], deadline)).kind === 'failed') throw new Error('ECONNREFUSED')
        return engine.get(key, deadline)
      },
    }),
  },
  {
    name: 'a listener that receives other keys',
    caughtBy: 'cache: who listens is told',
    cache: engine => ({
      ...engine,
      listen: async (keys, changed) =>
        (await engine.listen?.([...keys, ...keys.map(key => key.replace(/x$/, 'y'))], changed)) ?? (() => {}),
    }),
  },
]

// Each has an engine of its own, and waits most of the time.
test.concurrent.for(mutants.map(mutant => [mutant.name, mutant] as const))(
  '%s',
  async ([, { caughtBy, strong, relay, cache }], { expect }) => {
    const server = memoryEngine()
    const subject: EngineSubject = {
      ...(strong && { strong: () => strong(server.strong(), server) }),
      ...(relay && { relay: () => relay(server.relay(), server) }),
      ...(cache && { cache: () => cache(server.cache(), server) }),
      faults: server,
      patienceMs: 1500,
    }
    const law = engineLaws(subject).find(({ name }) => name === caughtBy)
    // A race may be missed once.
    const caught = async () => {
      for (let tries = 0; tries < 10; tries++) await law?.run()
    }
    await expect(caught()).rejects.toThrow(/breaks the law|ECONNREFUSED/)
  },
)
