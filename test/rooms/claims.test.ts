// A process claims a room in an engine and writes to it, taking turns with its other rooms. The engine is a fake.

import { failed, ok } from 'meldkit'
import type { RelayEngine, RelayListener } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import type { Timing } from '../../src/core/base/admission'
import { noDeadline } from '../../src/guarantees/actions/rounds'
import { type EngineQueues, queuesOf } from '../../src/rooms/engine-queue'
import { claimRoom } from '../../src/rooms/log-storage'
import { revisionIn, revisionRecord } from '../../src/rooms/records'
import { applyEntry, decodeEntry, emptyLog, encodeEntry, entriesOf, type LogEntry } from '../../src/rooms/room-log'
import type { RoomSession } from '../../src/rooms/saved-storage'
import { errorNaming } from '../support/naming'
import { fakeClock, finish, pass, tracked } from './fake-time'

type Queue = EngineQueues['writes']

function ask(queue: Queue, count: number, timing: Timing = noDeadline, granted = () => {}) {
  const turns = Array.from({ length: count }, queue.newTurn)
  for (const turn of turns) turn.request(timing, granted)
  return turns
}

/** Takes all free turns of a queue. */
function occupy(queue: Queue, timing?: Timing) {
  const turns = ask(queue, 100, timing)
  for (const turn of turns) if (!turn.isHeld()) turn.end('unused')
  return turns.filter(turn => turn.isHeld())
}

function freeIn(queue: Queue): number {
  const turns = occupy(queue)
  for (const turn of turns) turn.end('unused')
  return turns.length
}

describe('the queue of an engine', () => {
  const newQueue = () => queuesOf({} as never, fakeClock()).writes

  test('grants each free turn once, in order, and skips a room that has left', () => {
    const [queue, granted] = [newQueue(), vi.fn()]
    const running = occupy(queue)
    const waiting = ask(queue, 3, noDeadline, granted)
    waiting[1]!.request(noDeadline, granted)
    waiting[0]!.end('unused')
    expect(granted).not.toHaveBeenCalled()
    for (const _ of [1, 2]) running[0]!.end('unused')
    expect([waiting.map(turn => turn.isHeld()), granted.mock.calls.length]).toEqual([[false, true, false], 1])
    expect([running[1]!, ...waiting].map(turn => turn.sharedPace() !== undefined)).toEqual([false, false, true, false])
  })

  test.each([
    ['written', 10, Infinity, 1],
    ['written', 200, Infinity, 1],
    ['written', 200, 100, -1],
    ['written', 900, Infinity, -1],
    ['failed', 900, Infinity, -1],
    ['failed', 10, Infinity, 0],
    ['unused', 900, Infinity, 0],
  ] as const)('adapts to a turn that is %s after %i ms, with the deadline %d', async (how, ms, deadlineAtMs, trend) => {
    const queue = newQueue()
    ask(queue, 1)[0]!.end('written')
    await pass(1000)
    const running = occupy(queue, { sinceMs: 0, deadlineAtMs })
    const limit = running.length
    await pass(ms)
    running.pop()!.end(how)
    for (const turn of running) turn.end('unused')
    expect([Math.sign(freeIn(queue) - limit), queue.advancedAtMs()]).toEqual([
      trend,
      how === 'written' ? Date.now() : 0,
    ])
    expect(freeIn(queue)).toBeGreaterThan(2)
  })

  test('prefers calls that can still finish, but gives every fifth turn and the spare ones to late rooms', async () => {
    const queue = newQueue()
    const running = occupy(queue)
    const order: string[] = []
    const late = ask(queue, 4, { sinceMs: 0, deadlineAtMs: 5 }, () => void order.push('L'))
    ask(queue, 9, noDeadline, () => void order.push('.'))
    await pass(10)
    for (const turn of running.slice(0, 13)) turn.end('unused')
    expect(order.join('')).toBe('....L....L.LL')
    expect(late.map(turn => turn.sharedPace())).not.toContain(undefined)
  })

  test('estimates the wait from the last round, with a margin once the queue is more than a burst', async () => {
    const queue = newQueue()
    const [lone] = ask(queue, 1)
    await pass(100)
    lone!.end('written')
    expect(queue.waitMs()).toBe(0)
    ask(queue, 2 * occupy(queue).length)
    expect(queue.waitMs()).toBe(200)
    await pass(50)
    ask(queue, 1)
    expect(queue.waitMs()).toBeGreaterThan(400)
  })
})

const record = (key: string, length = 1) => [{ key, value: new Uint8Array(length) }]
const rival = (key: string, replaces = ''): LogEntry => ({ kind: 'claim', key, address: `ws://${key}`, replaces })
const rivalAt = (revision: number) => [rival('b'), ...entriesOf('b', 0, [revisionRecord(revision)], 1000)]

/** An engine with one stream, and a process whose claims have the keys `a1`, `a2` and so on. */
function newProcess(revision = 0) {
  const clock = fakeClock()
  const messages: Uint8Array[] = []
  const followers = new Map<RelayListener, number>()
  function push(...more: Uint8Array[]) {
    messages.push(...more)
    for (const [listener, next] of followers) {
      followers.set(listener, messages.length)
      for (const [i, message] of messages.slice(next).entries()) void listener.message(message, `${next + i + 1}`)
    }
    return ok(`${messages.length}`)
  }
  const add = (...entries: LogEntry[]) => push(...entries.map(encodeEntry))
  const publish = vi.fn<RelayEngine['publish']>(async (_, message) => push(message))
  const saveSnapshot = vi.fn<RelayEngine['saveSnapshot']>(async () => ok(undefined))
  const engine: RelayEngine = {
    ...{ capability: 'relay', label: 'test', messageBytesMax: 1_000_000, publish, saveSnapshot },
    async follow(_, after, listener) {
      followers.set(listener, Number(after ?? 0))
      push()
      return () => void followers.delete(listener)
    },
    loadSnapshot: async () => ok(undefined),
    async close() {},
  }
  let claims = 0
  const hooks = { mayReplace: vi.fn(async () => false), won: vi.fn(), lost: vi.fn(), closed: vi.fn(), onError: vi.fn() }
  const next = () => ({ key: `a${++claims}`, address: 'ws://a' })
  const claim = () => claimRoom({ engine, clock, stream: 'room', replaces: '', revision, next, ...hooks })
  /** Replaces the whole stream. */
  function lose(...entries: LogEntry[]) {
    const listeners = [...followers.keys()]
    followers.clear()
    messages.length = 0
    add(...entries)
    for (const listener of listeners) listener.gap()
  }
  function stored() {
    const log = emptyLog()
    for (const message of messages) applyEntry(log, decodeEntry(message))
    return { owner: log.owner?.key, keys: [...log.records.keys()].filter(key => key !== 'revision') }
  }
  const queues = queuesOf(engine, clock)
  return { ...hooks, clock, queues, followers, publish, saveSnapshot, push, add, claim, lose, stored }
}

type Process = ReturnType<typeof newProcess>

async function owning(revision?: number) {
  const process = newProcess(revision)
  const session = (await process.claim()) as RoomSession
  await session.write(record('x'))
  process.publish.mockClear()
  return { ...process, session, batchTurn: session.batchTurn! }
}

describe('a claim', () => {
  test('that loses resolves to the owner, and stops reading', async () => {
    const { add, claim, followers, won } = newProcess()
    add(rival('b'))
    expect(await finish(claim())).toEqual({ key: 'b', address: 'ws://b' })
    expect([followers.size, won.mock.calls]).toEqual([0, []])
  })

  test.each<[string, Error, (process: Process) => unknown]>([
    ['is refused', errorNaming('failed', 'room', 'down'), ({ publish }) => publish.mockResolvedValue(failed('down'))],
    ['is not read back', errorNaming('failed', 'read back'), ({ publish }) => publish.mockResolvedValue(ok('1'))],
    [
      'is replaced at once',
      errorNaming('locked', 'room'),
      ({ publish, push }) => publish.mockImplementation(async (_, own) => push(own, encodeEntry(rival('b', 'a1')))),
    ],
    [
      'always comes second',
      errorNaming('failed', 'keep claiming'),
      ({ publish, push, mayReplace, stored }) => {
        mayReplace.mockResolvedValue(true)
        publish.mockImplementation(async (_, own) =>
          push(encodeEntry(rival(`${stored().owner}b`, stored().owner)), own),
        )
      },
    ],
  ])('that %s fails, and leaves no subscription or turn', async (_, error, arrange) => {
    const process = newProcess()
    const free = freeIn(process.queues.claims)
    arrange(process)
    await expect(finish(process.claim())).rejects.toThrow(error)
    expect([process.followers.size, freeIn(process.queues.claims), process.won.mock.calls]).toEqual([0, free, []])
  })

  test.each([true, false])('waits behind other claims only while the engine accepts them: %s', async isAccepting => {
    const { queues, claim, publish } = newProcess()
    const running = occupy(queues.claims)
    const earlier = ask(queues.claims, 100)
    await pass(10_000)
    const claiming = tracked(claim())
    await pass(4000)
    if (isAccepting) running[0]!.end('written')
    await pass(2000)
    expect(publish).not.toHaveBeenCalled()
    for (const turn of [...earlier, ...running]) turn.end('unused')
    await pass()
    expect(claiming.state).toEqual(isAccepting ? 'done' : errorNaming('failed', 'not answered'))
    expect(queues.claims.advancedAtMs()).toBe(isAccepting ? Date.now() : -Infinity)
  })
})

describe('the owner', () => {
  test('counts its writes from the known revision, and wakes no other process', async () => {
    const { session, publish, queues } = await owning(7)
    await session.write([])
    expect(revisionIn(session.records)).toBe(8)
    await pass(10)
    await session.write([revisionRecord(100)])
    expect([revisionIn(session.records), queues.writes.advancedAtMs(), session.isLive]).toEqual([9, 10, true])
    expect(publish.mock.lastCall![2]).toMatchObject({ isQuiet: true })
  })

  test('releases its room once, and then writes no more', async () => {
    const { session, batchTurn, closed, stored, followers, lost } = await owning()
    batchTurn.request(noDeadline, () => {})
    await finish(Promise.all([session.close(), session.close()]))
    expect([stored(), closed.mock.calls]).toEqual([{ owner: undefined, keys: ['x'] }, [[session.records]]])
    await expect(session.write(record('y'))).rejects.toMatchObject({ code: 'closed' })
    expect([followers.size, batchTurn.isHeld(), lost.mock.calls, vi.getTimerCount()]).toEqual([0, false, [], 0])
  })

  test('does not repeat a write that has arrived although the engine reported a failure', async () => {
    const { session, publish, push, onError } = await owning()
    publish.mockImplementationOnce(async (_, message) => push(message) && failed('broken'))
    await finish(session.write(record('y')))
    expect([publish.mock.calls.length, onError.mock.calls]).toEqual([1, []])
  })

  test.each([
    ['down', failed('down')],
    ['not read back', ok('9')],
  ])('repeats a write with one error, and lets other rooms run batches: %s', async (reason, outcome) => {
    const { session, batchTurn, publish, onError, stored } = await owning()
    batchTurn.request(noDeadline, () => {})
    for (const _ of [1, 2, 3]) publish.mockResolvedValueOnce(outcome)
    await finish(session.write(record('y')))
    expect([stored().keys, batchTurn.isHeld()]).toEqual([['x', 'y'], false])
    expect(onError.mock.calls).toEqual([[errorNaming('failed', reason)]])
  })

  test('gives up its turn as soon as the engine refuses a write', async () => {
    const { session, publish, queues } = await owning()
    const free = freeIn(queues.writes)
    publish.mockResolvedValueOnce(failed('down'))
    const writing = session.write(record('y'))
    await pass()
    expect(freeIn(queues.writes)).toBe(free)
    await finish(writing)
  })

  test('that is replaced leaves the queues, and neither writes nor releases the room', async () => {
    const { session, batchTurn, queues, add, lost, publish, onError } = await owning()
    const free = freeIn(queues.writes)
    const running = occupy(queues.writes)
    occupy(queues.batches)
    const granted = vi.fn()
    batchTurn.request(noDeadline, granted)
    const writing = tracked(session.write(record('y')))
    await pass()
    add(rival('b', 'a1'))
    await pass()
    expect([writing.state, lost.mock.calls]).toEqual([errorNaming('locked', 'room'), [[writing.state]]])
    for (const turn of running) turn.end('unused')
    await finish(session.close())
    expect([freeIn(queues.writes), publish.mock.calls, onError.mock.calls]).toEqual([free, [], []])
  })

  test('that is replaced loses its turn for a batch, and gets no new one', async () => {
    const { batchTurn, add } = await owning()
    const granted = vi.fn()
    batchTurn.request(noDeadline, granted)
    add(rival('b', 'a1'))
    batchTurn.request(noDeadline, granted)
    expect([granted.mock.calls.length, batchTurn.isHeld()]).toEqual([1, false])
  })

  test('writes in its turn for a batch without waiting for another turn', async () => {
    const { session, batchTurn, queues, stored } = await owning()
    occupy(queues.writes)
    for (const key of ['y', 'z']) void session.write(record(key))
    await pass(100)
    expect(stored().keys).toEqual(['x'])
    batchTurn.request(noDeadline, () => {})
    await pass()
    expect(stored().keys).toEqual(['x', 'y', 'z'])
  })

  test('loses the turn of a stuck batch after 5 s, counted from the start of that turn', async () => {
    const { batchTurn, clock } = await owning()
    batchTurn.request(noDeadline, () => {})
    await pass(3000)
    batchTurn.end('written')
    batchTurn.request(noDeadline, () => {})
    await pass(4999)
    expect([batchTurn.isHeld(), clock.holding()]).toEqual([true, 0])
    await pass(1)
    expect(batchTurn.isHeld()).toBe(false)
  })

  test('takes the next snapshot only after as many bytes as the last one had', async () => {
    const { session, saveSnapshot } = await owning()
    const counts: number[] = []
    for (const length of [1000, 400_000, 300_000, 150_000]) {
      await session.write(record('x', length))
      counts.push(saveSnapshot.mock.calls.length)
    }
    expect(counts).toEqual([0, 1, 1, 2])
  })

  test('takes a snapshot after many small messages', async () => {
    const { session, saveSnapshot, push } = await owning()
    push(...Array<Uint8Array>(500).fill(encodeEntry(rival('b'))))
    for (const key of ['y', 'z']) await session.write(record(key))
    expect(saveSnapshot).toHaveBeenCalledOnce()
  })

  test('purges old data with two snapshots at different positions, and reports a failure', async () => {
    const { session, saveSnapshot } = await owning()
    await session.purge!()
    expect(new Set(saveSnapshot.mock.calls.map(([, { upTo }]) => upTo)).size).toBe(2)
    saveSnapshot.mockResolvedValue(failed('down'))
    await expect(session.purge!()).rejects.toThrow(errorNaming('failed', 'room', 'down'))
  })
})

describe('after a gap in its stream, the owner', () => {
  test.each([
    ['is empty', [], undefined],
    ['has an owner with older data', [rival('b'), ...entriesOf('b', 0, record('old'), 1000)], 'b'],
    ['still has its own claim and revision', [rival('a1'), ...entriesOf('a1', 0, [revisionRecord(1)], 1000)], 'a1'],
  ])('writes its records back if the stream %s', async (_, entries, replaced) => {
    const { session, lose, stored, won, lost, onError } = await owning()
    lose(...entries)
    await pass()
    await session.write(record('y'))
    expect([stored().keys, session.records.has('y'), lost.mock.calls]).toEqual([['x', 'y'], true, []])
    expect(won.mock.calls.map(([self, before]) => [self.key, before?.key])[1]).toEqual([stored().owner, replaced])
    expect(onError.mock.calls).toEqual([[errorNaming('damaged', 'room')]])
  })

  test.each([
    ['has the room', rivalAt(1), 'b'],
    ['has closed the room', [...rivalAt(2), { kind: 'release', key: 'b' } as const], undefined],
  ])('gives up if a process with data as new %s', async (_, entries, owner) => {
    const { session, lose, stored, lost, followers, onError } = await owning()
    lose(...entries)
    await expect(finish(session.write(record('y')))).rejects.toMatchObject({ code: 'locked' })
    expect([stored(), lost.mock.calls]).toEqual([{ owner, keys: [] }, [[errorNaming('locked', 'room')]]])
    expect([followers.size, onError.mock.calls]).toEqual([0, []])
  })

  test('keeps its records through a second gap, and finishes writing them back before it closes', async () => {
    const { session, lose, publish, push, stored, closed } = await owning()
    const accept = async (_: string, message: Uint8Array) => push(message)
    publish.mockImplementation(async (_, message) =>
      decodeEntry(message).kind === 'write' ? failed('down') : push(message),
    )
    for (const _ of [1, 2]) {
      lose()
      await pass(1000)
      expect(session.records.has('x')).toBe(true)
    }
    const closing = session.close()
    await pass(10_000)
    publish.mockImplementation(accept)
    await finish(closing)
    expect([stored(), closed.mock.calls[0]![0].has('x')]).toEqual([{ owner: undefined, keys: ['x'] }, true])
  })

  test('retries while the engine is down, and does not delay its shutdown for that', async () => {
    const { session, lose, publish, closed } = await owning()
    publish.mockResolvedValue(failed('down'))
    lose()
    const closing = tracked(session.close())
    await pass(4000)
    expect([closing.state, publish.mock.calls.length > 2]).toEqual(['pending', true])
    await pass(2000)
    expect([closing.state, closed.mock.calls[0]![0].has('x'), vi.getTimerCount()]).toEqual(['done', true, 0])
  })
})
