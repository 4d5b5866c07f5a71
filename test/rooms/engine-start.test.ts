// An engine can fail between the check at the start of a server and its first write.
// @module-tag slow

import { eventual, pnCounter } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { rooms } from 'meldkit/rooms'
import { expect, onTestFinished, test, vi } from 'vitest'
import { until } from './support'

const failure = { kind: 'failed', reason: 'No write.' } as const

function setUp() {
  const database = memoryEngine()
  const relay = database.relay()
  const publish = vi.fn(relay.publish)
  const onError = vi.fn()
  const options = { port: 0, host: '127.0.0.1', engine: { ...relay, publish }, onError }
  return { database, publish, onError, start: () => rooms({ visits: eventual(pnCounter()) }, options) }
}

test.each([true, false])('a server waits for an engine that fails as it starts (stays down: %s)', async isDown => {
  const { database, publish, onError, start } = setUp()
  publish.mockImplementationOnce(async () => {
    if (isDown) database.cut()
    return failure
  })
  const server = await start()
  onTestFinished(server.close)
  expect([server.status().isReady, onError.mock.calls.length]).toEqual([!isDown, 1])
  database.heal()
  await until(() => server.status().isReady)
})

test('rooms rejects if the engine answers and keeps refusing writes', async () => {
  const { publish, start } = setUp()
  publish.mockResolvedValue(failure)
  await expect(start()).rejects.toThrow('rooms: the engine cannot be used. No write.')
})
