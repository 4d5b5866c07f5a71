// The change notices for strong and quorum data, and the reads that they trigger.

import { describe, expect, test, vi } from 'vitest'
import { failed, type Outcome, ok } from '../../../src/core/base/outcome'
import { withLive } from '../../../src/guarantees/live/handle'
import { isWatching, type LiveMessage, livePart, watchField } from '../../../src/guarantees/live/part'
import { Watchers } from '../../../src/runtime/watchers'
import { fakePage } from '../../store/support'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { stepContext, takeSent } from '../steps'

function node(self = 'a') {
  const part = livePart(['stock'], {})
  const context = stepContext(part.initial!, { self, members: { members: ['a', 'b', 'c'] } })
  const sent = () => takeSent<LiveMessage>(context).map(({ kind, peer }) => `${kind} ${peer}`)
  function receive(from: string, kind: LiveMessage['kind'], key = 'stock') {
    part.message!(context, from, { to: 'live', kind, key })
    return sent()
  }
  return { part, context, sent, receive }
}

test('a member watches the other members from its first client to its last', () => {
  const { receive, context } = node()
  expect(receive('ann', 'watch')).toEqual(['watch b', 'watch c', 'changed ann'])
  expect(receive('bob', 'watch')).toEqual(['changed bob'])
  expect(receive('ann', 'unwatch')).toEqual([])
  expect(receive('bob', 'unwatch')).toEqual(['unwatch b', 'unwatch c'])
  expect([context.live.size, context.local]).toEqual([0, []])
})

test('only members can watch unknown keys and send notices, which go to each client once', () => {
  const { receive } = node()
  expect([receive('ann', 'watch', 'other'), receive('b', 'watch', 'other')]).toEqual([[], ['changed b']])
  for (const name of ['ann', 'ann', 'b']) receive(name, 'watch')
  expect([receive('bob', 'changed'), receive('c', 'changed')]).toEqual([[], ['changed ann']])
})

test('a client keeps watching across a change of its permissions, but not across a disconnection', () => {
  const { receive, part, context, sent } = node()
  receive('ann', 'watch')
  part.disconnected!(context, 'ann', true)
  for (const peer of ['ann', 'bob', 'b']) part.connected!(context, { peer } as never)
  expect(sent()).toEqual(['changed ann', 'watch b'])
  part.disconnected!(context, 'ann', false)
  expect(sent()).toEqual(['unwatch b', 'unwatch c'])
})

test('clients are notified when a source of notices is lost, and when the members change', () => {
  const { receive, part, context, sent } = node()
  receive('ann', 'watch')
  receive('b', 'changed')
  for (const peer of ['b', 'c']) part.disconnected!(context, peer, false)
  expect(sent()).toEqual(['changed ann'])
  part.membersChanged!(context)
  expect(sent()).toEqual(['watch b', 'watch c', 'changed ann'])
})

test('a client is watching once a member has answered, and resumes that after a restart', () => {
  const { receive, part, context } = node('ann')
  watchField(context, 'stock', 'stock', true)
  expect(isWatching(context, 'stock')).toBe(false)
  receive('b', 'changed')
  expect(isWatching(context, 'stock')).toBe(true)
  expect(part.resume!(context)).toEqual([{ kind: 'watch', key: 'stock', field: 'stock' }])
})

describe('a live value in an engine', () => {
  function subscribed({ clock, now }: VirtualTime) {
    const [unwatch, page, instance] = [vi.fn(), fakePage(), { disk: {} }]
    const engine = {
      read: vi.fn(async (): Promise<Outcome<unknown>> => ok([{ revision: '1' }])),
      watch: vi.fn(async (_: unknown, __: (entry: object) => void) => unwatch),
    }
    const strong = {
      engine,
      nameOf: String,
      updates: () => 0,
      timing: { call: (run: () => unknown) => run(), answerMs: () => 0 },
    }
    const context = {
      clock,
      strong,
      page: page.page,
      watchers: new Watchers(() => {}),
      isClosed: false,
      currentNode: () => instance,
      state: () => ({}),
    }
    const reads: [atMs: number, deadline: unknown][] = []
    const answer = vi.fn(async (): Promise<Outcome<never>> => ok({} as never))
    const handle = withLive(
      context as never,
      { datum: { guarantee: 'strong' } } as never,
      {},
      {
        show: () => 7,
        read({ deadline }) {
          reads.push([now(), deadline])
          return answer()
        },
      },
    )
    const notify = (revision: string) => engine.watch.mock.lastCall![1]({ revision })
    return { handle, context, engine, unwatch, page, reads, answer, notify, unsubscribe: handle.subscribe(() => {}) }
  }

  test(
    'retries failed reads with longer pauses and deadlines, without keeping the process alive',
    inVirtualTime(async time => {
      const { handle, reads, answer } = subscribed(time)
      for (let i = 0; i < 2; i++) answer.mockResolvedValueOnce(failed('busy'))
      await time.pass(200)
      expect([handle.value, time.holding()]).toEqual([{ kind: 'pending', reason: 'busy' }, []])
      await time.pass(2000)
      expect(reads).toEqual([
        [1, 4000],
        [101, 8000],
        [301, 16_000],
      ])
      expect(handle.value).toEqual({ kind: 'current', value: 7 })
    }),
  )

  test(
    'is read once at a time, and 50 ms after the previous read at the earliest',
    inVirtualTime(async time => {
      const { handle, reads, answer, notify } = subscribed(time)
      await time.pass(10)
      answer.mockImplementationOnce(() => new Promise(resolve => setTimeout(resolve, 100, ok({}))))
      notify('2')
      expect(handle.value).toEqual({ kind: 'stale', value: 7 })
      await time.pass(50)
      notify('3')
      await time.pass(500)
      expect(reads.map(([atMs]) => atMs)).toEqual([1, 51, 201])
    }),
  )

  test(
    'checks a quiet engine after four seconds, and a failing one after two, one request at a time',
    inVirtualTime(async time => {
      const { engine } = subscribed(time)
      await time.pass(0)
      engine.read.mockResolvedValueOnce(failed('down')).mockReturnValue(new Promise(() => {}))
      for (const count of [1, 2, 3, 3]) {
        await time.pass(2000)
        expect(engine.read).toHaveBeenCalledTimes(count)
      }
    }),
  )

  test.each(['the last listener unsubscribes', 'the store closes'])(
    'releases everything when %s',
    inVirtualTime(async (time, how) => {
      const { handle, context, unwatch, page, notify, unsubscribe } = subscribed(time)
      const unsubscribeLast = handle.subscribe(() => {})
      unsubscribe()
      unsubscribe()
      await time.pass(10)
      expect(handle.value.kind).toBe('current')
      notify('2')
      if (how === 'the store closes') context.isClosed = true
      else unsubscribeLast()
      context.watchers.notify()
      await time.pass(0)
      expect([time.pending(), page.count(), unwatch.mock.calls.length]).toEqual([[], 0, 1])
      expect(handle.value.reason).toMatch(context.isClosed ? /closed/ : /no subscribers/)
    }),
  )
})
