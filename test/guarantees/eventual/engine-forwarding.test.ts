// Several servers that share a stream: which of them writes a change to it, and when.
// @module-tag slow

import { eventual, pnCounter } from 'meldkit'
import { type MemoryEngine, memoryEngine } from 'meldkit/engine/memory'
import { open, type RelayEngine } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { decodeChunk } from '../../../src/guarantees/eventual/engine-chunks'
import { ownTime } from '../../store/support'

const schema = { likes: eventual(pnCounter()) }

/** Stores on one hub with a manual clock, and a log of the writers to the stream. */
async function world() {
  const [engine, hub, time] = [memoryEngine(), inProcessHub({ reconnectMs: 2 }), ownTime()]
  const written: string[] = []
  const reader = engine.relay()
  const message = (bytes: Uint8Array) => void written.push(...decodeChunk(bytes).from.split(' ').slice(1))
  await reader.follow('meldkit/stream', undefined, { message, gap() {}, connected() {} })
  const openOne = (replica: string, relay?: RelayEngine) =>
    open(schema, { replica, clock: time.clock, peers: [hub.transport(replica)], ...(relay && { engine: { relay } }) })
  /** Lets time pass in small steps, since the engine answers in its own time. */
  async function pass(ms: number): Promise<void> {
    for (let step = 0; step < 20; step++) {
      await time.pass(ms / 20)
      await new Promise(resolve => setTimeout(resolve, 2))
    }
  }
  return { engine, written, openOne, pass }
}

/** A client of an engine that can be cut off from writing. */
function cuttable(engine: MemoryEngine): { readonly relay: RelayEngine; readonly cut: () => void } {
  const inner = engine.relay()
  let isCut = false
  const publish: RelayEngine['publish'] = async (...asked) =>
    isCut ? { kind: 'failed', reason: 'cut off' } : inner.publish(...asked)
  return {
    relay: { ...inner, publish },
    cut() {
      isCut = true
    },
  }
}

// Clients never write to the stream, so the server has no reason to wait.
test('a server writes a change of its client to the stream at once', async () => {
  const { engine, written, openOne, pass } = await world()
  const [server, client] = [await openOne('server', engine.relay()), await openOne('client')]
  await pass(100)
  expect(written).toEqual(['server'])
  client.likes.change(likes => likes.increment())
  await pass(100)
  expect(written).toEqual(['server', 'server'])
  await Promise.all([server.close(), client.close()])
})

test("a server's change is written once, and by another server if the first cannot write", async () => {
  const { engine, written, openOne, pass } = await world()
  const way = cuttable(engine)
  const [a, b] = [await openOne('a', engine.relay()), await openOne('b', way.relay)]
  await pass(100)
  written.length = 0
  b.likes.change(likes => likes.increment())
  await pass(3000)
  expect(written).toEqual(['b'])
  way.cut()
  b.likes.change(likes => likes.increment())
  await pass(500)
  expect([a.likes.value, written]).toEqual([2, ['b']])
  await pass(2000)
  expect(written).toEqual(['b', 'a'])
  // The other server now knows that the first does not write.
  b.likes.change(likes => likes.increment())
  await pass(100)
  expect(written).toEqual(['b', 'a', 'a'])
  await Promise.all([a.close(), b.close()])
})
