// An owner does not read a write back if the engine reports that it follows the owner's last message.

import type { RelayEngine, RelayInspector } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { claimRoom } from '../../src/rooms/log-storage'
import { encodeEntry, readLog } from '../../src/rooms/room-log'
import type { RoomSession } from '../../src/rooms/saved-storage'
import { markingEngine, pollMs } from '../support/marking-engine'
import { fakeClock, finish, pass } from './fake-time'

const record = (key: string, length = 1) => [{ key, value: new Uint8Array(length) }]
const deletion = (key: string) => [{ key, value: undefined }]

/** A process that owns a room with the record `first`. */
async function owning(changed = (engine: RelayEngine) => engine) {
  const [clock, server] = [fakeClock(), markingEngine()]
  const engine = changed(server.relay())
  const [publish, follow] = [vi.spyOn(engine, 'publish'), vi.spyOn(engine, 'follow')]
  const hooks = { mayReplace: async () => false, won() {}, lost: vi.fn(), closed() {}, onError: vi.fn() }
  let claims = 0
  const next = () => ({ key: `a${++claims}`, address: 'ws://a' })
  const claim = { engine, clock, stream: 'room', replaces: '', revision: 0, next, ...hooks }
  const session = (await finish(claimRoom(claim))) as RoomSession
  await finish(session.write(record('first')))
  vi.clearAllMocks()
  async function stored(): Promise<string[]> {
    const records = await finish(readLog({ engine: server.relay(), clock, stream: 'room' }))
    return [...records.keys()].filter(key => key !== 'revision').sort()
  }
  const rival = encodeEntry({ kind: 'claim', key: 'b', address: 'ws://b', replaces: 'a1' })
  const takeOver = () => server.relay().publish('room', rival, { deadlineMs: 1000 })
  return { ...hooks, server, engine, publish, follow, session, stored, takeOver }
}

describe('a write', () => {
  test('is one call and no read', async () => {
    const { session, publish, follow, stored } = await owning()
    for (const key of 'abcd') {
      await session.write(record(key))
      await pass(900)
    }
    expect([publish, follow].map(({ mock }) => mock.calls.length)).toEqual([4, 0])
    expect(await stored()).toEqual([...'abcd', 'first'])
  })

  test('is not mistaken for a loss before its answer arrives', async () => {
    const { session, server, publish } = await owning()
    const plain = server.relay().publish
    publish.mockImplementationOnce(async (...args) => {
      const sent = await plain(...args)
      await new Promise(done => setTimeout(done, 3 * pollMs))
      return sent
    })
    await finish(session.write(record('a')))
    await pass(10_000)
    expect(publish).toHaveBeenCalledTimes(1)
  })

  test('that is read back ends the watch on the one before', async () => {
    const { session, server, publish } = await owning()
    const plain = server.relay().publish
    publish.mockImplementationOnce(async (...args) => ({ ...(await plain(...args)), isNext: false }))
    await finish(session.write(record('a')))
    await pass(10_000)
    expect(publish).toHaveBeenCalledTimes(1)
  })

  test('is read back if the engine cannot watch ends', async () => {
    const { session, publish } = await owning(({ inspector, ...engine }) => engine)
    await finish(session.write(record('a')))
    expect(publish.mock.lastCall![2]).not.toHaveProperty('after')
  })

  test('fails after another claim', async () => {
    const { session, takeOver, stored } = await owning()
    await takeOver()
    await expect(finish(session.write(record('a')))).rejects.toMatchObject({ code: 'locked' })
    expect(await stored()).toEqual(['first'])
  })

  test('restores what the engine has lost', async () => {
    const { session, server, stored } = await owning()
    server.lose()
    await finish(session.write(record('a')))
    expect(await stored()).toEqual(['a', 'first'])
  })

  test('counts once if the subscription delivers it before the engine answers', async () => {
    const { session, engine, server, publish, onError, stored } = await owning()
    const plain = server.relay().publish
    publish.mockImplementationOnce(async (...args) => ({ ...(await plain(...args)), isNext: false }))
    await finish(session.write(record('a')))
    publish.mockImplementationOnce((...args) => plain(...args).finally(() => new Promise(done => setTimeout(done, 50))))
    await finish(session.write(record('b')))
    await pass(10_000)
    // This makes the owner read its last message again.
    await engine.publish('room', encodeEntry({ kind: 'release', key: 'other' }), { deadlineMs: 1000 })
    await finish(session.write(record('c')))
    expect([await stored(), onError.mock.calls]).toEqual([[...'abc', 'first'], []])
  })
})

describe('after its last write', () => {
  test('a room is watched for five seconds, and not read', async () => {
    const { session, follow } = await owning()
    await session.write(record('a'))
    await pass(5000 + pollMs)
    expect([follow.mock.calls.length, vi.getTimerCount()]).toEqual([0, 0])
  })

  test.each([0, 4950])('a loss after %i ms is written back at the next poll of the engine', async afterMs => {
    const { session, server, stored } = await owning()
    await session.write(record('a'))
    await pass(afterMs)
    server.lose()
    // The memory engine delivers each message with a timer.
    await pass(pollMs + 10)
    expect(await stored()).toEqual(['a', 'first'])
  })

  test('a room writes back what the engine loses during a long outage', async () => {
    const { server, stored } = await owning()
    server.cut()
    await pass(60_000)
    server.lose()
    server.heal()
    await pass(2000)
    expect(await stored()).toEqual(['first'])
  })

  test('a room notices another claim', async () => {
    const { takeOver, lost } = await owning()
    await takeOver()
    await pass(2000)
    expect(lost.mock.calls).toMatchObject([[{ code: 'locked' }]])
  })

  // As behind a wrapper that renames streams in the methods that it knows.
  test('a watch that always reports another end causes one empty write', async () => {
    const { publish, onError, stored } = await owning(engine => {
      const { watchEnd } = engine.inspector!
      const inspector: RelayInspector = {
        ...engine.inspector!,
        watchEnd: (end, listener) => watchEnd!({ ...end, stream: 'other' }, listener),
      }
      return { ...engine, inspector }
    })
    await pass(60_000)
    expect([publish.mock.calls.length, vi.getTimerCount(), onError.mock.calls]).toEqual([1, 0, []])
    expect(await stored()).toEqual(['first'])
  })

  test('a watch that ends late reports nothing more', async () => {
    const { session, publish } = await owning(engine => {
      const inspector: RelayInspector = {
        ...engine.inspector!,
        async watchEnd(...args) {
          const end = await engine.inspector!.watchEnd!(...args)
          await new Promise(done => setTimeout(done, 3 * pollMs))
          return end
        },
      }
      return { ...engine, inspector }
    })
    await session.write(record('a'))
    await pass(60_000)
    expect([publish.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0])
  })

  test('a closed room is not watched', async () => {
    const { session } = await owning()
    await finish(session.close())
    expect(vi.getTimerCount()).toBe(0)
  })
})

describe('the deletion of a merged record', () => {
  test.each([
    ['the next write', (session: RoomSession) => session.write(deletion('first')), []],
    ['a write of the same key', (session: RoomSession) => session.write(record('causal/1')), ['causal/1', 'first']],
    ['closing', (session: RoomSession) => session.close(), ['first']],
    ['a purge', (session: RoomSession) => session.purge!(), ['first']],
  ])('waits for %s', async (_, next, expected) => {
    const { session, publish, stored } = await owning()
    await session.write([...record('eventual/1'), ...record('causal/1')])
    for (const key of ['eventual/1', 'causal/1']) await session.write(deletion(key))
    expect(publish).toHaveBeenCalledTimes(1)
    await finish(next(session))
    expect(await stored()).toEqual(expected)
  })

  test.each([
    ['a large record', record('eventual/1', 70_000)],
    ['a snapshot', record('eventual/whole/1')],
    ['many records', Array.from({ length: 65 }, (_, n) => record(`eventual/${n}`)).flat()],
  ])('does not wait for %s', async (_, records) => {
    const { session, stored } = await owning()
    await session.write(records)
    for (const { key } of records) await session.write(deletion(key))
    expect(await stored()).toEqual(['first'])
  })

  test('fails once the room is lost', async () => {
    const { session, takeOver } = await owning()
    await takeOver()
    await pass(2000)
    await expect(session.write(deletion('eventual/1'))).rejects.toMatchObject({ code: 'locked' })
  })
})
