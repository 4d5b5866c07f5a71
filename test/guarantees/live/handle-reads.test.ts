// When a subscribed strong or quorum field is read again, and how it notices that its members or its engine are silent.

import { failed, type Outcome, ok } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import {
  isStopped,
  newReads,
  problemOf,
  type Read,
  startReads,
  stopReads,
} from '../../../src/guarantees/live/handle-reads'
import { type Source, sourceOf } from '../../../src/guarantees/live/handle-sources'
import { membersOf } from '../../../src/protocol/base/members'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

const field = { key: 'n', name: 'n', datum: { guarantee: 'strong' } } as never

/** A store with the members a and b, and one listener each for its watchers and its page. */
function storeIn({ clock }: VirtualTime, more: object = {}) {
  const listeners = { mark: () => {}, page: () => {} }
  const cleanup = vi.fn()
  const link = { heardMs: clock.monotonicMs(), write: vi.fn() }
  const state = {
    ...{ self: 'kim', life: 1, members: membersOf(1, ['a', 'b']), voting: {}, outbox: { contacts: new Map() } },
    live: new Map([['n', { notices: 0, sources: ['a'] }]]),
    strong: { rows: { calls: [] as object[], copies: new Map<string, object>() } },
  }
  const peers = { links: { to: (name: string) => (name === 'a' ? link : undefined) }, isBusy: vi.fn(() => false) }
  function watch(markOf: () => string) {
    let last = markOf()
    function subscribe(listener: () => void) {
      listeners.mark = () => {
        if (last !== markOf()) listener()
        last = markOf()
      }
      return cleanup
    }
    return { subscribe }
  }
  const context = {
    ...{ clock, isClosed: false, plan: { fields: [field] }, take: vi.fn(), state: () => state },
    currentNode: () => ({ peers }),
    watchers: { watch, notify: vi.fn(() => listeners.mark()) },
    page: { subscribe: (listener: () => void) => Object.assign(listeners, { page: listener }) && cleanup },
    ...more,
  }
  return { context, state, link, peers, listeners, cleanup }
}

describe('a subscribed field', () => {
  function subscribed(time: VirtualTime, answer: Read<number>, more: Partial<Source> = {}) {
    const store = storeIn(time)
    const calls: string[] = []
    const notices = { count: 0 }
    const made = newReads<number>(
      store.context as never,
      field,
      options => {
        calls.push(`${Math.round(time.now() / 10) * 10} ${options.deadline}`)
        return answer(options)
      },
      undefined,
      () => false,
    )
    made.source.stop()
    const source = { mark: () => `${notices.count}`, problem: () => undefined, readMs: () => 400, stop: store.cleanup }
    const reads = { ...made, source: { ...source, ...more } }
    startReads(reads, store.cleanup)
    function notice() {
      notices.count++
      store.context.watchers.notify()
    }
    return { ...store, reads, calls, notice }
  }
  const delayed = (time: VirtualTime, ms: number) => () =>
    new Promise<Outcome<number>>(resolve => time.clock.after(ms, () => resolve(ok(1)), false))

  test(
    'is read again 50 ms after a read that a notice has overtaken or followed, and when its page returns',
    inVirtualTime(async time => {
      const { reads, calls, notice, listeners } = subscribed(time, delayed(time, 100))
      expect(time.holding()).toHaveLength(1)
      for (const [ms, event] of [
        [20, notice],
        [240, notice],
        [300, () => listeners.page()],
      ] as const) {
        await time.pass(ms)
        event()
      }
      await time.pass(200)
      expect(calls).toEqual([0, 150, 300, 560].map(ms => `${ms} 400`))
      expect([reads.last?.value, reads.readAt, time.pending()]).toEqual([1, reads.triedAt, []])
    }),
  )

  test(
    'retries with longer pauses and deadlines, without keeping the process alive, until a read succeeds',
    inVirtualTime(async time => {
      let error: Error | undefined = new Error('Why.')
      const { reads, calls } = subscribed(time, () => (error ? Promise.reject(error) : Promise.resolve(ok(1))))
      await time.pass(7000)
      expect([problemOf(reads), reads.readAt, time.holding()]).toEqual(['Why.', undefined, []])
      error = undefined
      await time.pass(20_000)
      expect(calls.join()).toBe('0 400,100 800,300 1600,700 3200,1500 6400,3100 6400,6300 6400,11300 6400')
      expect([problemOf(reads), reads.failures, time.pending()]).toEqual([undefined, 0, []])
    }),
  )

  test(
    'without a source waits a second for one, and keeps its deadline',
    inVirtualTime(async time => {
      const { reads, calls } = subscribed(time, async () => failed('Why.'), { problem: () => 'No server.' })
      await time.pass(1200)
      expect([calls, problemOf(reads)]).toEqual([['1000 400', '1100 400'], 'No server.'])
      stopReads(reads)
      expect(time.pending()).toEqual([])
    }),
  )

  test(
    'stops once when its store closes, and drops the running read',
    inVirtualTime(async time => {
      const { reads, context, cleanup } = subscribed(time, delayed(time, 100))
      await time.pass(10)
      context.isClosed = true
      context.watchers.notify()
      expect([isStopped(reads), problemOf(reads)]).toEqual([true, expect.stringContaining('closed')])
      stopReads(reads)
      await time.pass(100)
      expect([cleanup.mock.calls.length, reads.last, time.pending()]).toEqual([4, undefined, []])
    }),
  )

  test(
    'times out only after its whole deadline has passed without a transfer',
    inVirtualTime(async time => {
      const untilAborted: Read<number> = ({ signal }) =>
        new Promise(resolve => signal?.addEventListener('abort', () => resolve(failed('The signal was aborted.'))))
      const { reads } = subscribed(time, untilAborted, { isBusy: () => time.now() > 250 && time.now() < 550 })
      await time.pass(850)
      expect(reads.failure).toBeUndefined()
      await time.pass(100)
      expect([reads.failure, time.pending()]).toEqual([expect.stringContaining('400 ms'), [100]])
    }),
  )

  test(
    "waits at most two seconds for another tab's value",
    inVirtualTime(async time => {
      const { state, calls } = subscribed(time, async () => ok(1))
      const exchanges = new Map([['tab', { asked: new Map([['n', Infinity]]) }]])
      Object.assign(state, { exchanges, outbox: { ...state.outbox, timers: {} } })
      await time.pass(3000)
      expect(calls).toEqual(['2000 400'])
    }),
  )
})

describe('the members as a source', () => {
  test(
    'get a heartbeat after 4 s of silence, and change the mark after 8 s and when they answer again',
    inVirtualTime(async time => {
      const { context, link } = storeIn(time)
      const source = sourceOf(context as never, field)
      const first = source.mark()
      const found: unknown[] = []
      for (let checks = 1; checks <= 6; checks++) {
        if (checks === 6) link.heardMs = time.clock.monotonicMs()
        await time.pass(2000)
        found.push(
          `${link.write.mock.calls.length} ${context.watchers.notify.mock.calls.length} ${source.mark() === first}`,
        )
      }
      expect(found.join()).toBe('0 0 true,1 0 true,2 0 true,3 1 false,4 1 false,4 2 true')
      source.stop()
      context.isClosed = true
      source.stop()
      expect([context.take.mock.calls.map(([{ kind }]) => kind), time.pending()]).toEqual([['watch', 'unwatch'], []])
    }),
  )

  test(
    'are busy during a transfer, and for 2 s after a heartbeat or, for a filter, any answer of its register',
    inVirtualTime(async time => {
      const { context, state, peers } = storeIn(time)
      const filter = { key: 'filter', name: 'n\u0001rows 1', datum: {} } as never
      const sources = [field, filter].map(each => sourceOf(context as never, each))
      const areBusy = () => sources.map(each => each.isBusy?.()).join()
      const { rows } = state.strong
      const ago = (ms: number) => time.clock.monotonicMs() - ms
      const found = [1999, 2000].flatMap(ms => {
        rows.calls = [{ request: { key: 'other' } }, { request: { key: 'n' }, state: 'asking', queuedMs: ago(ms) }]
        rows.copies.clear()
        const queued = areBusy()
        rows.calls = []
        rows.copies.set('n', { aliveMs: ago(ms) })
        return [queued, areBusy()]
      })
      peers.isBusy.mockReturnValue(true)
      expect([...found, areBusy()]).toEqual(['true,true', 'false,true', 'false,false', 'false,false', 'true,true'])
      expect(sources[0]?.readMs()).toBe(4000)
    }),
  )
})

test(
  'an engine as a source is asked one request at a time: every 2 s after a failure, and after 4 s without a notice',
  inVirtualTime(async time => {
    const [asked, unwatch] = [[] as number[], vi.fn()]
    let answer: (outcome: Outcome<unknown>) => void = () => {}
    let notify: (entry: object) => void = () => {}
    const engine = {
      label: 'etcd',
      read() {
        asked.push(time.now())
        return new Promise(resolve => (answer = resolve))
      },
      async watch(_: unknown, listener: typeof notify) {
        notify = listener
        return unwatch
      },
    }
    const timing = { call: (run: () => unknown) => run(), answerMs: () => 9000 }
    const { context } = storeIn(time, { strong: { engine, timing, nameOf: String, updates: () => 0 } })
    const source = sourceOf(context as never, field)
    await time.pass(2000)
    expect([source.problem(), source.readMs()]).toEqual([expect.stringContaining('etcd'), 9000])
    answer(failed('Why.'))
    await time.pass(2000)
    expect(source.problem()).toBe('Why.')
    answer(ok([{ revision: 'first' }]))
    await time.pass(2000)
    expect([source.problem(), source.mark()]).toEqual([undefined, expect.stringContaining('first')])
    notify({ revision: 'second' })
    await time.pass(4000)
    expect([asked, source.mark()]).toEqual([[0, 4000, 10_000], expect.stringContaining('second')])
    source.stop()
    await time.pass(0)
    expect([unwatch.mock.calls.length, context.watchers.notify.mock.calls.length, time.pending()]).toEqual([1, 3, []])
  }),
)
