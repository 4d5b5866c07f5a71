// Strong data of a store in an engine: what users see, also when the engine does not answer.

import { addWinsSet, register, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { open } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { slow } from '../../../support/depth'

const schema = {
  stock: strong(register(10)),
  tags: strong(addWinsSet<string>()),
  from: strong(register(100), { group: 'accounts' }),
  to: strong(register(0), { group: 'accounts' }),
}

const openOne = (engine: ReturnType<typeof memoryEngine>, replica: string) =>
  open(schema, { replica, engine: { strong: engine.strong() } })

test('two stores share strong data in an engine, without peers and members', async () => {
  const engine = memoryEngine()
  const [a, b] = await Promise.all([openOne(engine, 'a'), openOne(engine, 'b')])
  expect(await a.stock.update(n => n - 1)).toMatchObject({ kind: 'ok', value: 9 })
  expect(await b.stock.update(n => n - 1)).toMatchObject({ kind: 'ok', value: 8 })
  expect(await a.stock.read()).toMatchObject({ kind: 'ok', value: 8 })
  expect(await a.tags.change(tags => void tags.add('x'))).toMatchObject({ kind: 'ok' })
  const seen = await b.tags.change((tags, value) => {
    tags.add('y')
    return value.size
  })
  expect(seen).toMatchObject({ kind: 'ok', value: 1 })
  const tags = await a.tags.read()
  expect(tags.kind === 'ok' && [...tags.value].sort()).toEqual(['x', 'y'])
  await Promise.all([a.close(), b.close()])
})

test('fields of one group change atomically, and so do several groups if the engine has transactions', async () => {
  const engine = memoryEngine()
  const [a, b] = await Promise.all([openOne(engine, 'a'), openOne(engine, 'b')])
  const move =
    (by: number) =>
    ({ from, to }: { readonly from: number; readonly to: number }) => ({
      from: from - by,
      to: to + by,
    })
  await Promise.all([a.update(['from', 'to'], move(1)), b.update(['from', 'to'], move(2))])
  expect(await a.update(['from', 'to'], move(0))).toMatchObject({ value: { from: 97, to: 3 } })
  await Promise.all([
    a.update(['stock', 'to'], ({ stock, to }) => ({ stock: stock - 1, to: to + 1 })),
    b.update(['stock', 'to'], ({ stock, to }) => ({ stock: stock - 1, to: to + 1 })),
  ])
  expect([await b.stock.read(), await b.to.read(), await b.from.read()]).toMatchObject([
    { value: 8 },
    { value: 5 },
    { value: 97 },
  ])
  await Promise.all([a.close(), b.close()])
})

test('an update that is resumed after 128 other writers stays unknown, with usable advice', slow, async () => {
  const engine = memoryEngine()
  const store = await openOne(engine, 'a')
  await store.stock.update(n => n + 1)
  engine.stall()
  const first = await store.stock.update(n => n + 1, { deadline: 50 })
  engine.heal()
  if (first.kind !== 'unknown') throw new Error(`expected unknown, got ${first.kind}`)
  for (let i = 0; i < 128; i++) {
    const other = await openOne(engine, `other-${i}`)
    await other.stock.update(n => n + 1)
    await other.close()
  }
  expect(await store.stock.update(n => n + 1, { operation: first.operation })).toMatchObject({
    kind: 'unknown',
    reason: 'This operation may have been applied, but too many writers came after it. Read the value to find out.',
  })
  expect(await store.stock.read()).toMatchObject({ kind: 'ok', value: 10 + 2 + 128 })
  await store.close()
})

test('a single-key engine refuses a transaction over several groups, and names engines that support it', async () => {
  const engine = memoryEngine()
  const store = await open(schema, { replica: 'a', engine: { strong: { ...engine.strong(), isTransactional: false } } })
  await expect(store.update(['stock', 'to'], () => ({}))).rejects.toThrow('an engine with transactions, such as etcd')
  await store.close()
})

test('an engine for other data is refused when the store is opened', async () => {
  const engine = memoryEngine()
  // @ts-expect-error: a relay keeps no strong data.
  const opening = open(schema, { replica: 'a', engine: { strong: engine.relay() } })
  await expect(opening).rejects.toThrow('engine.strong needs a strong engine, got one for "relay". Use etcd')
})

describe('when the engine does not answer', () => {
  test('a sent update is unknown, and resuming applies it once', slow, async () => {
    const engine = memoryEngine()
    const store = await openOne(engine, 'a')
    await store.stock.update(n => n - 1)
    engine.stall()
    const lost = await store.stock.update(n => n - 1, { deadline: 500 })
    expect(lost.kind).toBe('unknown')
    if (lost.kind !== 'unknown') return
    engine.heal()
    // Other stores keep writing meanwhile, and so does this one.
    const other = await openOne(engine, 'b')
    await other.stock.update(n => n - 1)
    await store.stock.update(n => n - 1)
    const { operation } = lost
    expect(await store.stock.update(n => n - 1, { operation })).toMatchObject({ kind: 'ok', value: 8 })
    expect(await other.stock.update(n => n - 1, { operation })).toMatchObject({ kind: 'ok', value: 8 })
    expect(await store.stock.read()).toMatchObject({ value: 6 })
    await Promise.all([store.close(), other.close()])
  })

  test('an unsent update fails with a reason', async () => {
    const engine = memoryEngine()
    const store = await openOne(engine, 'a')
    engine.cut()
    // The reason names the time that was left when the call was queued, so the clock must not tick.
    const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now())
    onTestFinished(() => now.mockRestore())
    const outcome = await store.stock.update(n => n - 1, { deadline: 50 })
    expect(outcome).toMatchObject({ kind: 'failed', reason: 'The engine cannot be reached. Timed out after 50 ms.' })
    expect(await store.stock.read({ deadline: 20 })).toMatchObject({ kind: 'failed' })
    engine.heal()
    expect(await store.stock.read()).toMatchObject({ value: 10 })
    await store.close()
  })

  test('an abort signal ends the wait, and queued updates continue', slow, async () => {
    const engine = memoryEngine()
    const store = await openOne(engine, 'a')
    engine.stall()
    const control = new AbortController()
    const first = store.stock.update(n => n - 1, { signal: control.signal })
    const second = store.stock.update(n => n - 5)
    control.abort()
    expect((await first).kind).not.toBe('ok')
    engine.heal()
    expect(await second).toMatchObject({ kind: 'ok' })
    await store.close()
    await expect(store.stock.read()).rejects.toThrow('closed')
  })
})

test('a function that throws changes nothing, and its error is the caller’s', async () => {
  const engine = memoryEngine()
  const store = await openOne(engine, 'a')
  const sold = store.stock.update(() => {
    throw new Error('sold out')
  })
  await expect(sold).rejects.toThrow('sold out')
  expect(await store.stock.read()).toMatchObject({ value: 10 })
  await store.close()
})

test('a foreign value under the key is reported, not overwritten', async () => {
  const engine = memoryEngine()
  const client = engine.strong()
  await client.compareAndSet([{ key: 'meldkit/strong/stock', revision: '0', value: new Uint8Array(9) }], {
    deadlineMs: 30_000,
  })
  const store = await openOne(engine, 'a')
  const outcome = await store.stock.update(n => n - 1)
  expect(outcome.kind).toBe('failed')
  await store.close()
})
