// Eventual and causal data over a relay engine: changes arrive complete and in causal order.

import { addWinsSet, bounded, causal, eventual, lwwRegister, pnCounter, register, strong, text } from 'meldkit'
import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import { open, type StoreOptions } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { decodeChunk } from '../../../src/guarantees/eventual/engine-chunks'
import { isLayoutChunk } from '../../../src/guarantees/eventual/engine-codec'
import { slow } from '../../support/depth'

const schema = { tags: eventual(addWinsSet<string>()), likes: eventual(pnCounter()), notes: causal(text()) }

const openOne = (engine: MemoryEngine, replica: string, options: Partial<StoreOptions> = {}) =>
  open(schema, { replica, engine: { relay: engine.relay() }, ...options })

type Store = Awaited<ReturnType<typeof openOne>>

/** Waits until all stores have equal bytes and this number of likes. */
async function settled(stores: readonly Store[], likes: number): Promise<void> {
  await expect
    .poll(
      () => {
        const bytes = stores.map(store => Buffer.from(store.export()).toString('hex'))
        return [stores[0]?.likes.value, new Set(bytes).size]
      },
      { interval: 10 },
    )
    .toEqual([likes, 1])
}

const closeAll = (stores: readonly Store[]) => Promise.all(stores.map(store => store.close()))

test('stores without peers converge over a stream, including late joiners', async () => {
  const engine = memoryEngine()
  const stores = await Promise.all(['a', 'b', 'c'].map(name => openOne(engine, name)))
  for (const [at, store] of stores.entries()) {
    store.tags.change(tags => tags.add(`from ${at}`))
    store.likes.change(likes => likes.increment(at + 1))
    store.notes.change(notes => notes.insert(0, `${at} `))
  }
  await settled(stores, 6)
  const late = await openOne(engine, 'late')
  expect(await late.synced()).toMatchObject({ kind: 'ok', value: { firstSync: { from: 'memory', isDone: true } } })
  await settled([...stores, late], 6)
  await closeAll([...stores, late])
})

test('the receipt and the status report when the engine has a change', slow, async () => {
  const engine = memoryEngine({ delayMs: 20 })
  const store = await openOne(engine, 'a')
  const receipt = store.likes.change(likes => likes.increment())
  expect(receipt.state()).toMatchObject({ isInEngine: false })
  expect(store.status().data.likes).toMatchObject({ isSynced: false })
  expect(await receipt.reached('engine')).toMatchObject({ kind: 'ok', value: { isInEngine: true } })
  expect(store.status()).toMatchObject({
    data: { likes: { isSynced: true } },
    engines: { relay: { label: 'memory', isConnected: true, isCaughtUp: true, problem: undefined } },
  })
  engine.stall()
  const lost = store.likes.change(likes => likes.increment())
  expect(await lost.reached('engine', { deadline: 50 })).toMatchObject({ kind: 'unknown' })
  expect(store.status().data.likes).toMatchObject({ isSynced: false })
  engine.heal()
  await store.close()
  const alone = await open(schema, { replica: 'alone' })
  const made = alone.likes.change(likes => likes.increment())
  expect(made.state()).not.toHaveProperty('isInEngine')
  await expect(made.reached('engine')).rejects.toThrow('has no relay engine')
  await alone.close()
})

test('changes in quick succession share one message', slow, async () => {
  const engine = memoryEngine()
  const client = engine.relay()
  const store = await openOne(engine, 'a', { stream: { gatherMs: 30 } })
  await store.synced()
  for (let n = 0; n < 100; n++) store.likes.change(likes => likes.increment())
  await store.likes.change(likes => likes.increment()).reached('engine')
  const sizes: number[] = []
  await client.follow('meldkit/stream', undefined, {
    message: bytes => void (isLayoutChunk(decodeChunk(bytes)) || sizes.push(bytes.length)),
    gap() {},
    connected() {},
  })
  await expect.poll(() => sizes.length).toBe(2)
  await closeAll([store])
})

test('one store writes snapshots, and a store that was offline for long starts from one', slow, async () => {
  const engine = memoryEngine()
  const options = { stream: { gatherMs: 0, snapshotMessages: 8 } }
  const stores = await Promise.all(['a', 'b'].map(name => openOne(engine, name, options)))
  for (let n = 0; n < 40; n++) {
    for (const store of stores) {
      store.tags.change(tags => tags.add(`${n}`))
      await store.likes.change(likes => likes.increment()).reached('engine')
      // Give the followers time to read, since they write the snapshots.
      await new Promise(resolve => setTimeout(resolve, 2))
    }
  }
  await settled(stores, 80)
  const client = engine.relay()
  const snapshot = await client.loadSnapshot('meldkit/stream', { deadlineMs: 30_000 })
  expect(Number(snapshot.kind === 'ok' && snapshot.value?.upTo)).toBeGreaterThan(50)
  let gaps = 0
  await client.follow('meldkit/stream', undefined, { message() {}, gap: () => void gaps++, connected() {} })
  await expect.poll(() => gaps).toBe(1)
  const late = await openOne(engine, 'late', options)
  await late.synced()
  late.likes.change(likes => likes.increment())
  await settled([...stores, late], 81)
  await closeAll([...stores, late])
})

test('changes made while the engine was away arrive when it is back', slow, async () => {
  const engine = memoryEngine()
  const stores = await Promise.all(['a', 'b'].map(name => openOne(engine, name)))
  await Promise.all(stores.map(store => store.synced()))
  for (const fault of ['cut', 'stall'] as const) {
    engine[fault]()
    for (const store of stores) store.likes.change(likes => likes.increment())
    await new Promise(resolve => setTimeout(resolve, 30))
    expect(stores.map(store => store.likes.value)).toEqual(fault === 'cut' ? [1, 1] : [3, 3])
    engine.heal()
    await settled(stores, fault === 'cut' ? 2 : 4)
  }
  await closeAll(stores)
})

test('a change above the message limit is split', slow, async () => {
  const engine = memoryEngine()
  const small = () => ({ ...engine.relay(), messageBytesMax: 2000 })
  const stores = await Promise.all(
    ['a', 'b'].map(replica => open(schema, { replica, engine: { relay: small() }, stream: { snapshotMessages: 5 } })),
  )
  for (const [at, store] of stores.entries())
    for (let n = 0; n < 300; n++) store.tags.change(tags => tags.add(`a long name for number ${n} of ${at}`))
  stores[0]?.likes.change(likes => likes.increment())
  await settled(stores, 1)
  expect(stores[1]?.tags.value.size).toBe(600)
  const late = await openOne(engine, 'late')
  await settled([...stores, late], 1)
  await closeAll([...stores, late])
})

test('closing a store sends its pending changes', async () => {
  const engine = memoryEngine({ delayMs: 10 })
  const a = await openOne(engine, 'a')
  await a.synced()
  a.likes.change(likes => likes.increment(7))
  await a.close()
  const b = await openOne(engine, 'b')
  await settled([b], 7)
  await b.close()
})

describe('rejected messages', () => {
  test('a change that canApply forbids is refused, and other changes still apply', async () => {
    const engine = memoryEngine()
    const refused: string[] = []
    const canApply: StoreOptions['canApply'] = ({ writers }) => !writers.includes('eve')
    const onRefused = (_: string, reason: string) => void refused.push(reason)
    const [a, b] = await Promise.all(['a', 'b'].map(name => openOne(engine, name, { canApply, onRefused })))
    const eve = await openOne(engine, 'eve')
    eve.likes.change(likes => likes.increment(100))
    await eve.close()
    a?.likes.change(likes => likes.increment())
    await settled([a as Store, b as Store], 1)
    expect(refused[0]).toContain('forbidden by canApply')
    await closeAll([a as Store, b as Store])
  })

  test('an invalid message is reported and skipped', async () => {
    const engine = memoryEngine()
    const refused: string[] = []
    const client = engine.relay()
    const a = await openOne(engine, 'a', { onRefused: (label, reason) => void refused.push(`${label}: ${reason}`) })
    await a.synced()
    await client.publish('meldkit/stream', new Uint8Array([1, 2, 3]), { deadlineMs: 30_000 })
    const other = open({ likes: eventual(register('x')) }, { replica: 'x', engine: { relay: engine.relay() } })
    await expect(other).rejects.toMatchObject({ code: 'schema' })
    const b = await openOne(engine, 'b')
    b.likes.change(likes => likes.increment())
    await settled([a, b], 1)
    expect(refused.length).toBe(1)
    expect(refused[0]).toContain('memory: The stream holds an invalid message.')
    await closeAll([a, b])
  })
})

test('strong data and a stream can be in engines of different kinds', async () => {
  const [first, second] = [memoryEngine(), memoryEngine()]
  const both = { ...schema, stock: strong(register(3)) }
  const openBoth = (replica: string) =>
    open(both, { replica, engine: { strong: first.strong(), relay: second.relay() } })
  const [a, b] = await Promise.all([openBoth('a'), openBoth('b')])
  a.likes.change(likes => likes.increment())
  expect(await b.stock.update(n => n - 1)).toMatchObject({ value: 2 })
  await expect.poll(() => b.likes.value).toBe(1)
  await Promise.all([a.close(), b.close()])
})

test('stores resend the messages that an engine has lost', async () => {
  const engine = memoryEngine()
  const stores = await Promise.all(['a', 'b'].map(name => openOne(engine, name)))
  for (const store of stores) await store.likes.change(likes => likes.increment()).reached('engine')
  await settled(stores, 2)
  engine.lose()
  await expect.poll(() => stores.every(store => store.status().data.likes?.isSynced)).toBe(true)
  const late = await openOne(engine, 'late')
  await settled([...stores, late], 2)
  await closeAll([...stores, late])
})

test('messages read back from the stream prove that bounded data is fresh', slow, async () => {
  const engine = memoryEngine()
  const bounds = { price: bounded(lwwRegister(1), { staleness: 400 }) }
  const openBounded = (replica: string) => open(bounds, { replica, engine: { relay: engine.relay() } })
  engine.cut()
  const [a, b] = await Promise.all([openBounded('a'), openBounded('b')])
  expect(a.price.value.kind).toBe('tooStale')
  engine.heal()
  expect(await a.price.fresh()).toMatchObject({ kind: 'ok', value: 1 })
  b.price.change(price => price.set(2))
  await expect.poll(() => a.price.value).toMatchObject({ kind: 'fresh', value: 2 })
  engine.cut()
  await expect.poll(() => a.price.value.kind).toBe('tooStale')
  expect(await a.price.fresh({ deadline: 10 })).toMatchObject({
    reason: 'No response from the engine memory. Timed out after 10 ms.',
  })
  engine.heal()
  expect(await a.price.fresh()).toMatchObject({ kind: 'ok', value: 2 })
  await Promise.all([a.close(), b.close()])
})
