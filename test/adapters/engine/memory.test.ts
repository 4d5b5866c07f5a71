// The in-memory engine satisfies the engine laws.
// @module-tag long

import { ok } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { engineLaws } from 'meldkit/laws'
import { describe, expect, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { inVirtualTime } from '../../support/virtual-time'
import { deadline, entry, outcome, recorder, testLaws } from './support'

describe.each([
  ['the engine in memory', 0],
  ['the engine in memory over a slow network', 6],
])('%s', (_, delayMs) => {
  const laws = () => {
    const engine = memoryEngine({ delayMs })
    const { strong, relay, cache } = engine
    return engineLaws({ strong, relay, cache, faults: engine })
  }
  // Each law has an engine of its own, since it cuts the network, and waits most of the time.
  for (const [at, { name }] of laws().entries()) test.concurrent(name, slow, () => laws()[at]?.run())
})

describe('in virtual time', slow, () => {
  const engine = memoryEngine({ delayMs: 2 })
  // The strong laws copy values of 16 MiB, which is too slow here.
  testLaws({ relay: engine.relay, cache: engine.cache, faults: engine }, engine.lose)
})

test.each([
  ['request', 4, '0'],
  ['answer', 6, '1'],
])(
  'a cut loses the %s in flight',
  inVirtualTime(async ({ pass, wait }, _, ms, revision) => {
    const server = memoryEngine({ delayMs: 10 })
    const [engine, deadline] = [server.strong(), { deadlineMs: 100 }]
    const writing = engine.compareAndSet([{ key: 'x', revision: '0', value: Uint8Array.of(1) }], deadline)
    await pass(ms)
    server.cut()
    await pass(10)
    server.heal()
    expect([await writing, await wait(engine.read(['x'], deadline))]).toMatchObject([
      { kind: 'unknown' },
      { value: [{ revision }] },
    ])
  }),
)

test('lose empties the registers and the cache', async () => {
  const server = memoryEngine()
  const [strong, cache, value, deadline] = [server.strong(), server.cache(), Uint8Array.of(1), { deadlineMs: 30_000 }]
  await strong.compareAndSet([{ key: 'x', revision: '0', value }], deadline)
  await cache.update('x', () => value, 60_000, deadline)
  server.lose()
  expect(await strong.read(['x'], deadline)).toMatchObject({ value: [{ revision: '0' }] })
  expect(await cache.get('x', deadline)).toBeUndefined()
})

const byte = Uint8Array.of(7)

test(
  'a request that cannot be sent fails, and one without a response is unknown',
  inVirtualTime(async ({ wait, pass, stopwatch }) => {
    const server = memoryEngine()
    const relay = server.relay()
    const publish = (deadlineMs = 100) => relay.publish('s', byte, { deadlineMs })
    expect(await publish(0)).toEqual(outcome('failed', 'deadline'))
    server.cut()
    expect([await publish(), await relay.inspector!.check(deadline)]).toMatchObject([
      { kind: 'failed' },
      { kind: 'unknown' },
    ])
    server.stall()
    expect(await wait(publish())).toEqual(outcome('unknown', '100 ms'))
    const stalled = publish()
    await pass(1)
    server.cut()
    expect(await wait(stalled)).toEqual(outcome('unknown', 'broke'))
    server.heal()
    server.setDelay(10)
    const [elapsed, sent] = [stopwatch(), publish()]
    server.heal()
    expect([await wait(sent), elapsed()]).toEqual([ok('3'), 10])
    const interrupted = publish()
    await relay.close()
    await pass(10)
    expect([await interrupted, await publish()]).toEqual([outcome('unknown', 'closed'), outcome('failed', 'closed')])
    expect(await wait(server.relay().inspector!.end('s', deadline))).toEqual(ok('3'))
  }),
)

test(
  'a cached value expires, and listeners receive only their keys while the network is up',
  inVirtualTime(async ({ pass }) => {
    const server = memoryEngine()
    const [cache, changed] = [server.cache(), vi.fn()]
    const put = (key: string, value = byte) => cache.update(key, () => value, 10, deadline)
    await cache.listen!(['x'], changed)
    await Promise.all([put('x'), put('y'), put('x', new Uint8Array(cache.valueBytesMax + 1))])
    await pass(9)
    expect(await cache.get('x', deadline)).toEqual(byte)
    await pass(1)
    expect(await cache.get('x', deadline)).toBeUndefined()
    await Promise.all([put('x'), put('large', new Uint8Array(cache.valueBytesMax))])
    expect((await cache.get('large', deadline))?.length).toBe(cache.valueBytesMax)
    server.cut()
    await pass(1)
    expect(changed.mock.calls).toEqual([['x', byte]])
  }),
)

test(
  'a watch receives the changes of an outage when it ends, and nothing after it or its engine has ended',
  inVirtualTime(async ({ pass, pending }) => {
    const server = memoryEngine()
    const [writer, closed, changed] = [server.strong(), server.strong(), vi.fn()]
    const end = await server.strong().watch(['x'], changed)
    await closed.watch(['x'], changed)
    await closed.close()
    await closed.watch(['x'], changed)
    expect(await writer.compareAndSet([entry(0, 1), entry(0, 2, 'y')], deadline)).toMatchObject({
      value: { kind: 'swapped' },
    })
    expect(await writer.compareAndSet([entry(1, 3), entry(0, 3, 'y')], deadline)).toEqual(ok({ kind: 'changed' }))
    server.stall()
    await pass(1)
    expect(changed).not.toHaveBeenCalled()
    server.heal()
    await pass(1)
    end()
    await writer.compareAndSet([entry(1, 4)], deadline)
    expect([changed.mock.calls, pending(), writer.isTransactional]).toEqual([[[entry(1, 1)]], [], true])
  }),
)

test(
  'a stream keeps the messages since its previous snapshot, and a follower before those has a gap',
  inVirtualTime(async ({ pass }) => {
    const relay = memoryEngine().relay()
    for (const n of [1, 2, 3, 4, 5]) await relay.publish('s', Uint8Array.of(n), deadline)
    for (const upTo of '12443') await relay.saveSnapshot('s', { bytes: byte, upTo }, deadline)
    const [current, behind] = [recorder(), recorder()]
    await relay.follow('s', '2', current)
    await relay.follow('s', '1', behind)
    await pass(1)
    expect([current.events, behind.events]).toEqual([
      ['up', 3, 4, 5],
      ['up', 'gap'],
    ])
    const loaded = [await relay.loadSnapshot('s', deadline), await relay.loadSnapshot('s2', deadline)]
    expect(loaded).toEqual([ok({ bytes: byte, upTo: '4' }), ok(undefined)])
    const { check, streams, end } = relay.inspector!
    const inspected = [
      check(deadline),
      streams('s', deadline),
      streams('t', deadline),
      end('s', deadline),
      end('s2', deadline),
    ]
    expect(await Promise.all(inspected)).toEqual([[], ['s'], [], '5', undefined].map(value => ok(value)))
  }),
)

test(
  'a follower gets one message at a time, learns of outages, and has a gap when the data is lost',
  inVirtualTime(async ({ pass }) => {
    const server = memoryEngine()
    const [relay, follower] = [server.relay(), recorder()]
    async function message(bytes: Uint8Array, position: string) {
      follower.events.push(`${position}: ${bytes}`)
      await new Promise(resolve => setTimeout(resolve, 5))
    }
    await relay.follow('s', undefined, { ...follower, message })
    for (const _ of [1, 2]) await relay.publish('s', byte, deadline)
    await pass(2)
    for (const fault of [server.cut, server.heal, server.lose, server.cut]) {
      fault()
      await pass(10)
    }
    expect(follower.events).toEqual(['up', '1: 7', 'down', 'up', '2: 7', 'gap'])
  }),
)
