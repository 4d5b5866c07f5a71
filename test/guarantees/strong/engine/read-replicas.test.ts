// Concurrent reads from lagging replicas, with a fake engine.

import { expect, test } from 'vitest'
import { copyReader } from '../../../../src/guarantees/strong/engine/read-replicas'
import type { EngineCopies } from '../../../../src/runtime/engine-adapter'
import { systemClock } from '../../../../src/runtime/platform'
import { Waiters } from '../../../../src/runtime/waiters'

test("concurrent reads all wait for this store's own writes", async () => {
  const asked: (readonly string[])[] = []
  const copies: EngineCopies = {
    async position() {
      await Promise.resolve()
      return { kind: 'ok', value: 'written' }
    },
    async read(keys, since) {
      asked.push(since)
      return {
        kind: 'ok',
        value: { entries: keys.map(key => ({ key, value: undefined, revision: '0' })), position: 'later' },
      }
    },
  }
  const { read, moved } = copyReader({ copies, waiters: new Waiters(systemClock), nameOf: key => key })
  moved()
  await Promise.all([read('stock', {}), read('price', {})])
  expect(asked).toHaveLength(2)
  for (const since of asked) expect(since).not.toEqual([])
  // Reads are monotonic.
  await read('stock', {})
  expect(asked.at(-1)).toContain('later')
})
