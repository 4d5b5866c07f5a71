// Polls and notifications of the PostgreSQL engines, on sessions whose steps the tests complete.

import { expect, test, vi } from 'vitest'
import type { Session } from '../../../src/adapters/engine/postgres-session'
import { notificationsOf, wake } from '../../../src/adapters/engine/postgres-wake'
import { inVirtualTime } from '../../support/virtual-time'

function listening() {
  const session = () => ({
    listen: vi.fn<Session['listen']>(async () => {}),
    query: vi.fn(async () => []),
    transact: vi.fn(),
    end: vi.fn(),
  })
  const sessions = [session(), session(), session()] as const
  const unused = [...sessions]
  const connect = vi.fn(async (): Promise<Session> => unused.shift()!)
  return { sessions, connect, ...notificationsOf({}, { connect, close() {} }) }
}

const after = <T>(ms: number, value: T) => new Promise<T>(resolve => setTimeout(resolve, ms, value))

test.each([
  [true, false, 0],
  [true, true, 1],
  [false, false, 1],
])(
  'an own write with notifications %s and quiet %s wakes the subscribers of its name %i times',
  inVirtualTime(async (_, isListening: boolean, isQuiet: boolean, wakes: number) => {
    const { on, wrote } = wake(isListening ? { on: () => () => {}, check() {} } : undefined, 100)
    const [poll, other] = [vi.fn(), vi.fn()]
    on('x', poll)
    on('y', other)
    on('x', other)()
    wrote('x', isQuiet)
    expect([poll.mock.calls.length, other.mock.calls]).toEqual([wakes, []])
  }),
)

test(
  'subscribers share one timer, and none starts after closing',
  inVirtualTime(async ({ pass, pending }) => {
    const { on, close } = wake(undefined, 100)
    const poll = vi.fn()
    on('x', poll)
    on('y', () => {})()
    await pass(200)
    close()
    on('x', poll)
    expect([poll.mock.calls.length, pending()]).toEqual([2, []])
  }),
)

test(
  'subscribers are woken once the connection listens, and it stays until the last one leaves',
  inVirtualTime(async ({ pass, pending }) => {
    const { on, sessions, connect } = listening()
    const poll = vi.fn()
    const ends = [on('x', poll), on('x', () => {}), on('y', () => {})]
    await pass(1)
    expect([poll.mock.calls.length, connect.mock.calls.length]).toEqual([1, 1])
    for (const end of ends) {
      expect(sessions[0].end).not.toHaveBeenCalled()
      end()
    }
    on('x', poll)
    await pass(1)
    sessions[0].listen.mock.lastCall![2]()
    expect([sessions[0].end.mock.calls, sessions[1].end.mock.calls, pending()]).toEqual([[[true]], [], []])
  }),
)

test.each(['connects', 'listens', 'fails'])(
  'a connection that %s after its subscriber has left is released, and does not disturb the next',
  inVirtualTime(async ({ pass, pending }, late: string) => {
    const { on, sessions, connect } = listening()
    const [first, second, spare] = sessions
    if (late === 'connects') connect.mockReturnValueOnce(after(10, spare))
    else
      first.listen.mockReturnValue(after(10, undefined).then(() => (late === 'fails' ? Promise.reject() : undefined)))
    const [old, current] = late === 'connects' ? [spare, first] : [first, second]
    const poll = vi.fn()
    const end = on('x', poll)
    await pass(1)
    end()
    on('x', poll)
    await pass(10)
    expect([old.end.mock.lastCall, current.end.mock.calls]).toEqual([[late !== 'connects'], []])
    expect([poll.mock.calls.length, pending()]).toEqual([1, []])
  }),
)

test(
  'heartbeats are ten seconds apart',
  inVirtualTime(async ({ pass }) => {
    const { on, check, sessions } = listening()
    await pass(20_000)
    check()
    on('x', () => {})
    const counts: number[] = []
    for (const ms of [9999, 1, 9999, 1]) {
      await pass(ms)
      check()
      counts.push(sessions[0].query.mock.calls.length)
    }
    expect(counts).toEqual([0, 1, 1, 2])
  }),
)

test(
  'a new subscriber does not inherit the backoff of the last one',
  inVirtualTime(async ({ pass, pending }) => {
    const { on, connect } = listening()
    connect.mockRejectedValue(new Error('refused'))
    const end = on('x', () => {})
    await pass(1)
    const first = pending()
    await pass(1000)
    end()
    expect(pending()).toEqual([])
    on('x', () => {})
    await pass(1)
    expect(pending()).toEqual(first)
  }),
)
