// The in-memory engine satisfies the engine laws.

import { memoryEngine } from 'meldkit/engine/memory'
import { engineLaws } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { inVirtualTime } from '../../support/virtual-time'
import { testLaws } from './support'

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
