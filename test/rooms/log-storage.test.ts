// The owner of a room stores it in an engine's stream, and takes snapshots of it.

import { failed, ok } from 'meldkit'
import type { RelayEngine, RelayListener, StorageSession } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { claimRoom } from '../../src/rooms/log-storage'
import { encodeEntry } from '../../src/rooms/room-log'
import { slow } from '../support/depth'
import { hurried, until } from './support'

/** Claims a room in an engine whose stream gets what `delivered` makes of each message, all at once. */
async function claimed(delivered: (message: Uint8Array, count: number) => readonly Uint8Array[]) {
  const waiting: Uint8Array[] = []
  let listener: RelayListener | undefined
  let count = 0
  const deliver = () => {
    if (listener) for (const message of waiting.splice(0)) void listener.message(message, `${count}`)
  }
  const saveSnapshot = vi.fn(async () => ok(undefined))
  const engine: RelayEngine = {
    ...{ capability: 'relay', label: 'test', messageBytesMax: 400_000, saveSnapshot },
    async publish(_, message) {
      const messages = delivered(message, ++count)
      waiting.push(...messages)
      setImmediate(deliver)
      return messages.length > 0 ? ok(`${count}`) : failed('down')
    },
    async follow(_, __, next) {
      listener = next
      return () => {}
    },
    loadSnapshot: async () => ok(undefined),
    async close() {},
  }
  const self = { key: 'a', address: 'ws://a' }
  const session = (await claimRoom({
    ...{ engine, stream: 'room', clock: hurried(5000), replaces: '', revision: 0 },
    ...{ next: () => self, mayReplace: async () => false, won() {}, lost() {}, closed() {}, onError() {} },
  })) as StorageSession
  const write = (length: number) => session.write([{ key: 'x', value: new Uint8Array(length) }])
  return { session, write, saveSnapshot, count: () => count }
}

test('a snapshot is taken after a large write', async () => {
  const { write, saveSnapshot, session } = await claimed(message => [message])
  await write(300_000)
  await session.close()
  expect(saveSnapshot).toHaveBeenCalledTimes(1)
})

test('no snapshot is taken if another claim follows that write, since it would undo the claim', async () => {
  const other = encodeEntry({ kind: 'claim', key: 'b', address: 'ws://b', replaces: 'a' })
  const { write, saveSnapshot } = await claimed((message, count) => (count === 2 ? [message, other] : [message]))
  await write(300_000)
  expect(saveSnapshot).not.toHaveBeenCalled()
})

test('no snapshot is taken during a write, whose last part may still arrive', slow, async () => {
  const { write, saveSnapshot, session, count } = await claimed((message, count) => (count <= 2 ? [message] : []))
  const writing = write(500_000).catch(error => error.code)
  await until(() => count() > 2)
  await session.close()
  expect([await writing, saveSnapshot.mock.calls.length]).toEqual(['closed', 0])
})
