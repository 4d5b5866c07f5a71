// A server keeps the target room of a follow-up open only as long as it is useful. The rooms are fakes.

import { expect, onTestFinished, test, vi } from 'vitest'
import * as entries from '../../src/guarantees/actions/calls'
import * as calls from '../../src/guarantees/actions/handle-caller'
import { targets } from '../../src/rooms/follow-up-targets'
import { fakeClock, pass } from './fake-time'

function target() {
  const caller = { call: vi.fn(async (): Promise<object> => ({ kind: 'ok' })), acknowledge: vi.fn() }
  const spy = vi.spyOn(calls, 'callerFor').mockReturnValue(caller as never)
  onTestFinished(() => spy.mockRestore())
  const opened = { context: { isClosed: false } }
  const room = { opened: opened as object | undefined, identity: 'a', isGone: vi.fn(() => false) }
  const [held, lent] = [
    { room, release: vi.fn(), evict: vi.fn() },
    { opened, release: vi.fn() },
  ]
  const hold = vi.fn(async () => held)
  const { deliver, close } = targets(
    { clock: fakeClock(), exists: () => true, registry: { hold } } as never,
    async () => lent as never,
  )
  return {
    caller,
    opened,
    room,
    held,
    lent,
    hold,
    close,
    deliver: (mode: 'run' | 'look' = 'run') => deliver({ room: 'a', operation: 'id' } as never, mode),
  }
}

test('follow-ups share the room until 5 s after the last one, and only saved results are acknowledged', async () => {
  const { deliver, hold, held, caller } = target()
  ;(await deliver()).done(false)
  const [second, third] = [await deliver(), await deliver()]
  second.done(false)
  await pass(6000)
  third.done(true)
  await pass(4999)
  expect([hold.mock.calls.length, held.release.mock.calls, caller.acknowledge.mock.calls]).toEqual([1, [], [['id']]])
  await pass(1)
  await deliver()
  expect([hold.mock.calls.length, held.release.mock.calls.length]).toEqual([2, 1])
})

test('a room in another process is used through a client, which closes with the server', async () => {
  const { deliver, close, room, held, lent, caller } = target()
  room.opened = undefined
  caller.call.mockResolvedValue({ kind: 'failed', reason: 'No' })
  const { result, done } = await deliver()
  done(true)
  await close()
  expect([result, vi.getTimerCount()]).toEqual([{ kind: 'failed', value: 'No' }, 0])
  for (const { release } of [held, lent]) expect(release).toHaveBeenCalledOnce()
})

test('a room is released at once if the call throws or its store is closed', async () => {
  const { deliver, opened, held, caller } = target()
  caller.call.mockRejectedValueOnce(new Error('broken'))
  await expect(deliver()).rejects.toThrow('broken')
  opened.context.isClosed = true
  const { result, done } = await deliver()
  done(false)
  await pass()
  expect([result, held.release.mock.calls.length]).toEqual([undefined, 2])
})

test.each([true, false])('a closed room is opened again, unless it is deleted: %s', async isDeleted => {
  const { deliver, room, held } = target()
  room.isGone.mockReturnValueOnce(true)
  // A room that lacks memory is not open either.
  Object.assign(room, { opened: undefined, isDeleted })
  expect((await deliver()).result?.kind).toBe(isDeleted ? 'failed' : 'ok')
  expect(held.evict).toHaveBeenCalledOnce()
})

test.each([
  ['run', { kind: 'ok', value: 1 }, { kind: 'ok', value: undefined }],
  ['look', { kind: 'ok', value: 1 }, { kind: 'ok', value: undefined }],
  ['look', { kind: 'unknown' }, undefined],
] as const)('in the mode %s, the outcome %j becomes the result %j', async (mode, outcome, result) => {
  const { deliver, caller, opened } = target()
  const [call, look] = [caller.call.mockResolvedValue(outcome), vi.fn(async () => outcome)]
  const spy = vi.spyOn(entries, 'entryOf').mockReturnValue(undefined)
  onTestFinished(() => spy.mockRestore())
  Object.assign(caller, { outcome: look })
  Object.assign(opened.context, { state: () => ({}) })
  expect((await deliver(mode)).result).toEqual(result)
  expect([call.mock.calls.length, look.mock.calls.length]).toEqual(mode === 'run' ? [1, 0] : [0, 1])
})

test('a room that closes during a call is not acknowledged or shared, and stays held for its other users', async () => {
  const { deliver, caller, opened, held, hold } = target()
  const first = await deliver()
  caller.call.mockImplementationOnce(async () => Object.assign(opened.context, { isClosed: true }) && { kind: 'ok' })
  ;(await deliver()).done(true)
  opened.context.isClosed = false
  ;(await deliver()).done(false)
  expect([caller.acknowledge.mock.calls, hold.mock.calls.length, held.release.mock.calls]).toEqual([[], 2, []])
  first.done(false)
  await pass()
  await deliver()
  expect([held.release.mock.calls.length, hold.mock.calls.length]).toEqual([1, 2])
})
