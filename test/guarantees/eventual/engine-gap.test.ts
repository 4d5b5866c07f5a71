// A gap is reported while a store's publish is in flight, so its response arrives when the stream's content is unknown.
// @module-tag slow

import { eventual, pnCounter } from 'meldkit'
import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import { open, type RelayEngine, type RelayListener } from 'meldkit/store'
import { expect, test } from 'vitest'

const schema = { likes: eventual(pnCounter()) }

/** A client that can delay its responses to `publish`, and report a gap. */
function lateClient(engine: MemoryEngine, messageBytesMax = 65_536) {
  const inner = { ...engine.relay(), messageBytesMax }
  let late: Promise<void> | undefined
  let [answer, gap, waiting, follows] = [() => {}, () => {}, 0, 0]
  const relay: RelayEngine = {
    ...inner,
    async publish(...asked) {
      const outcome = await inner.publish(...asked)
      waiting++
      await late
      waiting--
      return outcome
    },
    async follow(stream, after, listener: RelayListener) {
      const end = await inner.follow(stream, after, listener)
      gap = () => {
        end()
        listener.gap()
      }
      follows++
      return end
    },
  }
  return {
    relay,
    gap: () => gap(),
    waiting: () => waiting,
    follows: () => follows,
    keep() {
      late = new Promise(resolve => {
        answer = resolve
      })
    },
    answer: () => answer(),
  }
}

// The message is never delivered on its own, so the store must not wait for it.
test('a store keeps sending when the snapshot contains its message in flight', async () => {
  const engine = memoryEngine()
  const client = lateClient(engine)
  const a = await open(schema, { replica: 'a', engine: { relay: client.relay } })
  await a.synced()
  client.keep()
  a.likes.change(likes => likes.increment())
  await expect.poll(client.waiting).toBe(1)
  const b = await open(schema, { replica: 'b', engine: { relay: engine.relay() }, stream: { snapshotMessages: 3 } })
  const reader = engine.relay()
  const upTo = async () => {
    const loaded = await reader.loadSnapshot('meldkit/stream', { deadlineMs: 30_000 })
    return Number(loaded.kind === 'ok' && loaded.value?.upTo)
  }
  // The first two messages are of the first store.
  await expect.poll(upTo).toBeGreaterThan(2)
  client.gap()
  await expect.poll(client.follows).toBe(2)
  client.answer()
  await expect.poll(() => a.status().engines?.relay?.isCaughtUp).toBe(true)
  a.likes.change(likes => likes.increment())
  await expect.poll(() => b.likes.value).toBe(2)
  await Promise.all([a.close(), b.close()])
})

test.each([
  ['a message', 65_536],
  // A chunk has 512 bytes of its own.
  ['the first chunk of a message', 520],
])('%s that the engine has lost is sent again, though its answer comes later', async (_, messageBytesMax) => {
  const engine = memoryEngine()
  const client = lateClient(engine, messageBytesMax)
  const a = await open(schema, { replica: 'a', engine: { relay: client.relay } })
  await a.synced()
  client.keep()
  a.likes.change(likes => likes.increment())
  await expect.poll(client.waiting).toBe(1)
  engine.lose()
  await expect.poll(client.follows).toBe(2)
  client.answer()
  await expect.poll(() => a.status().data.likes?.isSynced).toBe(true)
  const late = await open(schema, { replica: 'late', engine: { relay: engine.relay() } })
  await expect.poll(() => late.likes.value).toBe(1)
  await Promise.all([a.close(), late.close()])
})
