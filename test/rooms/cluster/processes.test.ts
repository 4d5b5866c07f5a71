// A process tracks the owners of rooms from the notices of its cluster, which may be outdated.

import { expect, test, vi } from 'vitest'
import { owners, processes } from '../../../src/rooms/cluster/processes'
import { manualClock } from '../client/clock'
import { fakeClock, finish } from '../fake-time'

function ownedBy(key: string) {
  const { clock, pass } = manualClock()
  const known = owners(clock)
  known.receive({ kind: 'owns', room: 'a', key }, false)
  return { known, pass }
}

test('a late notice or failure of an earlier claim leaves the current owner', () => {
  const { known } = ownedBy('new')
  known.receive({ kind: 'closed', room: 'a', key: 'old', revision: 0 }, false)
  known.failed('a', 'old', 'unreachable')
  expect([known.keyOf('a'), known.failureOf('a', 'new')]).toEqual(['new', undefined])
  known.failed('a', 'new', 'unreachable')
  expect([known.failureOf('a', 'new'), known.failureOf('a', 'old')]).toEqual(['unreachable', undefined])
})

test('a closed room has no owner, and keeps its highest revision', () => {
  const { known } = ownedBy('key')
  for (const revision of [7, 3]) known.receive({ kind: 'closed', room: 'a', key: 'key', revision }, false)
  expect([known.keyOf('a'), known.revisionOf('a'), known.revisionOf('b')]).toEqual([undefined, 7, 0])
})

test.each(['claims it', 'times out'])('a room is reserved for the process that wants it until that %s', async end => {
  const { known, pass } = ownedBy('old')
  const want = { kind: 'want', room: 'a', key: 'old', isUnreachable: false } as const
  known.receive(want, true)
  expect(known.handedOver('a')).toBeUndefined()
  known.receive(want, false)
  const handedOver = known.handedOver('a')
  if (end === 'claims it') known.receive({ kind: 'owns', room: 'a', key: 'new' }, false)
  else pass(5000)
  await expect(handedOver).resolves.toBeUndefined()
  expect(known.handedOver('a')).toBeUndefined()
})

test('each request for a room renews its reservation, unless it names an earlier claim', () => {
  const clock = fakeClock()
  const known = owners(clock)
  const want = (key: string) => known.receive({ kind: 'want', room: 'a', key, isUnreachable: false }, false)
  const owns = (key: string) => known.receive({ kind: 'owns', room: 'a', key }, false)
  owns('key')
  want('old')
  expect(known.handedOver('a')).toBeUndefined()
  want('key')
  const reserved = known.handedOver('a')
  vi.advanceTimersByTime(4000)
  want('key')
  owns('key')
  vi.advanceTimersByTime(4000)
  expect([known.handedOver('a') === reserved, reserved !== undefined, clock.holding()]).toEqual([true, true, 0])
  owns('new')
  expect(vi.getTimerCount()).toBe(0)
})

function asking() {
  const [send, problem] = [vi.fn(async (_: object) => {}), vi.fn<() => string | undefined>()]
  const peers = processes(() => ({ send, problem }) as never, fakeClock(), {} as never)
  return { peers, send, problem, other: peers.get('other') }
}

test('callers share one question to a process, unless it names an address, and its exit answers all', async () => {
  const { peers, send, other } = asking()
  const answers = [undefined, undefined, 'ws://127.0.0.1:1'].map(shared => peers.answers(other, 2, shared))
  peers.receive({ kind: 'left' }, 'other')
  expect([await Promise.all(answers), await peers.answers(other, 2)]).toEqual([[false, false, false], false])
  expect(send.mock.calls.flat()).toMatchObject([{ shared: null }, { shared: 'ws://127.0.0.1:1' }])
  peers.markAlive(other)
  expect([other.isDead, await finish(peers.answers(other, 2)), send.mock.calls.length]).toEqual([false, false, 3])
})

test('a question that fails, or whose engine goes down, declares nobody dead and is retried', async () => {
  const { peers, send, problem, other } = asking()
  send.mockRejectedValueOnce('refused')
  await expect(peers.answers(other, 2)).rejects.toBe('refused')
  problem.mockReturnValueOnce('down')
  await expect(finish(peers.answers(other, 2))).rejects.toMatchObject({ code: 'failed' })
  expect([other.isDead, await finish(peers.answers(other, 2)), send.mock.calls.length]).toEqual([false, false, 3])
})
