// The exact times and limits of weak data in one node, which has the peers `b` and `c`.

import { describe, expect, test, vi } from 'vitest'
import { champGet } from '../../../src/core/collections/champ'
import {
  contentBytes,
  decodeNews,
  encodeNews,
  type WeakMessage,
  type WireSlot,
} from '../../../src/guarantees/weak/codec'
import { engineWeak } from '../../../src/guarantees/weak/engine'
import { weakPart } from '../../../src/guarantees/weak/part'
import { receiveNews } from '../../../src/guarantees/weak/receive'
import {
  isTooFar,
  liveNews,
  publish,
  repeat,
  sendBacklogs,
  sendNews,
  sendRested,
  wake,
  write,
  writeNow,
} from '../../../src/guarantees/weak/send'
import {
  carriedSlots,
  carryField,
  fieldAt,
  ownSlot,
  peerOf,
  shownOf,
  slotOf,
  type WeakTimes,
} from '../../../src/guarantees/weak/state'
import { rightClock } from '../../../src/protocol/base/steady-clock'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { stepContext, takeSent } from '../steps'

const slot = (more?: Partial<WireSlot>): WireSlot => ({ writer: 'b', stamp: 5, beat: 1, ageMs: 0, content: 1, ...more })
const timing = { name: 'here', expireMs: 60_000, gatherMs: 10, isRepeated: true }

function node(options?: Partial<WeakTimes>) {
  const part = weakPart([{ ...timing, writersMax: 9, ...options }])
  const peers = new Map(['b', 'c'].map(name => [name, { out: { life: 1 } }]))
  const moment = { wallMs: 1_800_000_000_000, monotonicMs: 0, random: 0 }
  const full = new Set<string>()
  const contacts = new Map<string, { event: { level: number } }>()
  const context = stepContext(part.initial!, {
    moment,
    clock: rightClock,
    traffic: { isBusy: () => false, isFull: (peer: string) => full.has(peer) },
    outbox: { contacts },
    partial: { copies: new Map() },
    eventual: { sync: { session: 1, peers } },
  })
  for (const name of peers.keys()) part.peerHeard!(context, name)
  const messages = () => takeSent<WeakMessage>(context)
  /** Fires the timer until `ms`, and returns the times at which `c` was sent a message. */
  function runUntil(ms: number): number[] {
    const times: number[] = []
    wake(context)
    for (let ticks = 0; context.weak.wakeMs <= ms; ticks++) {
      expect(ticks, 'a timer that fires without progress').toBeLessThan(20)
      moment.monotonicMs = context.weak.wakeMs
      part.timer!(context, ['weak'])
      if (messages().some(({ peer }) => peer === 'c')) times.push(moment.monotonicMs)
    }
    moment.monotonicMs = ms
    return times
  }
  const receive = (more?: Partial<WireSlot>, field = 'here') =>
    receiveNews(context, { from: 'b', changeFilter: () => undefined }, [{ datum: field, slots: [slot(more)] }])
  return {
    part,
    full,
    contacts,
    context,
    moment,
    messages,
    runUntil,
    receive,
    known: (writer = 'b') => slotOf(context, 0, writer),
  }
}

test('a full connection keeps one name per slot, and then gets the newest values', () => {
  const { part, full, context, receive, runUntil, messages } = node()
  full.add('c')
  for (let stamp = 1; stamp <= 50; stamp++) {
    receive({ stamp, content: stamp })
    receive({ writer: `guest${stamp}`, content: undefined })
    expect(runUntil(10 * stamp)).toEqual([])
  }
  expect(champGet(context.weak.backlogs, 'c')?.size).toBe(9)
  full.clear()
  part.timer!(context, ['weak', 'backlog'])
  const slots = messages().flatMap(({ news }) => news[0]!.slots)
  expect(slots.flatMap(({ content }) => content ?? [])).toEqual([50])
  expect([slots.length, context.weak.backlogs.size]).toEqual([9, 0])
})

test('a value that passes the handshake of its session stays', () => {
  const { part, contacts, context, runUntil, known } = node()
  contacts.set('b', { event: { level: 6 } })
  const news = [{ datum: 'here', slots: [slot()] }]
  part.message!(context, 'b', { to: 'weak', session: 2, by: 1, number: 1, spare: [], need: [], news })
  for (const session of [1, 2]) {
    Object.assign(context.eventual.sync.peers.get('b')!, { out: { life: session } })
    part.peerHeard!(context, 'b')
  }
  runUntil(10_000)
  expect(known()?.content).toBe(1)
})

test('a value stays if a message of an earlier session arrives after it', () => {
  const { part, contacts, context, runUntil, known } = node()
  contacts.set('b', { event: { level: 6 } })
  const message = { to: 'weak', by: 1, spare: [], need: [] } as const
  part.message!(context, 'b', { ...message, session: 1, number: 5, news: [{ datum: 'here', slots: [slot()] }] })
  part.message!(context, 'b', { ...message, session: 9, number: 4, news: [] })
  runUntil(10_000)
  expect(known()?.content).toBe(1)
})

describe('a received value', () => {
  test('expires by its age, and its tombstone one period later', () => {
    const { receive, runUntil, known, context } = node()
    receive({ ageMs: 59_000 })
    expect([999, 1000].map(ms => shownOf(fieldAt(context, 0), ms).slots.length)).toEqual([1, 0])
    expect([liveNews(context, 999)[0]?.slots, liveNews(context, 1000)]).toEqual([[slot({ ageMs: 59_999 })], []])
    runUntil(1000)
    expect(known()).toMatchObject({ content: undefined })
    runUntil(60_999)
    expect(known()).toBeDefined()
    runUntil(61_000)
    expect(known()).toBeUndefined()
  })

  test.each([
    [59_999, { content: 1 }],
    [60_000, { content: undefined }],
    [119_999, { content: undefined }],
    [120_000, undefined],
  ])('with an age of %i ms is stored as %j', (ageMs, expected) => {
    const { receive, known } = node()
    receive({ ageMs })
    expect([known()]).toMatchObject([expected])
  })

  test.each([
    ['a new write', { stamp: 6 }, [10]],
    ['a removal', { beat: 2, content: undefined }, [10]],
    ['a heartbeat', { beat: 1024 }, [5000]],
    ['an urgent heartbeat', { beat: 1025 }, [10]],
    ['a duplicate', {}, []],
  ])('is forwarded on time after %s', (_, next, times) => {
    const { receive, runUntil } = node()
    receive()
    expect(runUntil(0)).toEqual([0])
    expect(receive(next).news).toEqual([])
    expect(runUntil(9000)).toEqual(times)
  })

  test('that is outdated is answered with the newer one', () => {
    const { receive } = node()
    receive()
    expect(receive({ stamp: 4 }).news).toEqual([{ datum: 'here', slots: [slot()] }])
  })

  test.each([
    [true, [5000]],
    [false, []],
  ])('with repeat: %s is removed at %j after its writer first disconnects', (isRepeated, times) => {
    const { receive, runUntil, part, context } = node({ isRepeated })
    receive()
    runUntil(0)
    part.disconnected!(context, 'b', false)
    runUntil(1000)
    part.disconnected!(context, 'b', false)
    expect(runUntil(9000)).toEqual(times)
  })

  test('replaces a tombstone in a full field, but no other value', () => {
    const { receive, known } = node({ writersMax: 1 })
    receive({ content: undefined })
    for (const writer of ['x', 'y']) receive({ writer })
    expect(['b', 'x', 'y'].filter(name => known(name))).toEqual(['x'])
  })
})

describe('an own value', () => {
  test.each([
    [0, [0, 15_000, 30_000]],
    [2 ** 31, [0, 20_000, 40_000]],
  ])('has heartbeats with the jitter %i, until it is removed', (random, times) => {
    const { context, moment, runUntil } = node()
    moment.random = random
    publish(context, 0, 1)
    expect([runUntil(41_000), ownSlot(context, 0)?.beat]).toEqual([times, 2])
    publish(context, 0, undefined)
    expect(runUntil(200_000)).toEqual([41_000])
  })

  test.each([
    [false, [0, 2500]],
    [true, [0]],
  ])('has an urgent heartbeat after a disconnection, unless the peer returns: %s', (returns, times) => {
    const { context, part, runUntil } = node()
    publish(context, 0, 1)
    part.disconnected!(context, 'b', false)
    if (returns) part.peerHeard!(context, 'b')
    expect(runUntil(9000)).toEqual(times)
  })

  test('keeps its expiry time when it outranks an old copy, but not when it is set again', () => {
    const { context, runUntil, receive, known } = node({ isRepeated: false })
    publish(context, 0, 'new')
    runUntil(100)
    const stamp = known('a')!.stamp + 9000
    receive({ writer: 'a', stamp })
    expect(known('a')).toMatchObject({ content: 'new', stamp: stamp + 1, untilMs: 60_000 })
    publish(context, 0, 'new')
    expect(known('a')?.untilMs).toBe(60_100)
  })
})

test.each([
  [999, 0],
  [1000, 1000],
])('a jump of the wall clock by %i ms counts as %i ms of sleep', (jumpMs, sleptMs) => {
  const { context, part, moment, receive, known } = node()
  receive()
  publish(context, 0, 1)
  part.beforeEvent!(context, { life: 1, aheadMs: moment.wallMs - jumpMs } as never)
  const { changeMs, repeatMs } = fieldAt(context, 0)
  expect([known()?.untilMs, changeMs, repeatMs]).toEqual([60_000, 60_000, 15_000].map(ms => ms - sleptMs))
})

test('a message has at most 1,000 slots, and an empty one is not sent', () => {
  const { context, messages } = node()
  write(context, 'b', peerOf(context, 'b')!, {})
  write(context, 'b', peerOf(context, 'b')!, {
    need: ['x'],
    news: [{ datum: 'here', slots: Array(1001).fill(slot()) }],
  })
  expect(messages().map(({ number, need, news }) => [number, need, news[0]?.slots.length])).toEqual([
    [1, ['x'], 1000],
    [2, [], 1],
  ])
})

describe('a field that only peers declare', () => {
  test('exists only while it has slots', () => {
    const { context, receive, runUntil } = node()
    receive({ ageMs: 60_000 }, 'expired')
    for (const name of ['here', 'other']) receive({}, name)
    expect([context.weak.fields.map(({ name }) => name), carriedSlots(context.weak)]).toEqual([['here', 'other'], 1])
    runUntil(120_000)
    expect([context.weak.fields.map(({ name }) => name), context.weak.data.length]).toEqual([['here'], 1])
  })

  test('gets the longest expiry up to an hour and the shortest delays, and its values keep their age', () => {
    const { context, receive } = node()
    carryField(context, 'other', { ...timing, name: 'other', repeatDelayMs: 7 })
    receive({ ageMs: 3 }, 'other')
    carryField(context, 'other', { name: 'other', expireMs: 1e9, gatherMs: 20, repeatDelayMs: 5, isRepeated: false })
    expect(context.weak.fields[1]).toMatchObject({
      expireMs: 3_600_000,
      gatherMs: 10,
      repeatDelayMs: 5,
      isRepeated: false,
    })
    expect(liveNews(context, 0)[0]?.slots).toEqual([slot({ ageMs: 3 })])
  })

  test('is one of at most 64', () => {
    const { context, receive } = node()
    for (let i = 0; i < 66; i++) receive({}, `field ${i}`)
    expect(carriedSlots(context.weak)).toBe(64)
  })
})

test('decoding refuses a large value, a large timestamp and trailing bytes', () => {
  const encoded = (more: Partial<WireSlot>) => encodeNews([{ datum: 'here', slots: [slot(more)] }])
  const fitting = 4096 - (contentBytes(new Uint8Array(4090)) - 4090)
  const stamp = 2 ** 52 - 2 ** 50 - 1
  expect(decodeNews(encoded({ content: new Uint8Array(fitting), stamp }))).toHaveLength(1)
  expect(() => decodeNews(encoded({ content: new Uint8Array(fitting + 1) }))).toThrow(/4096 bytes/)
  expect(() => decodeNews(encoded({ stamp: stamp + 1 }))).toThrow(/stamp/)
  expect(() => decodeNews(Uint8Array.of(...encoded({}), 0))).toThrow(/the end/)
})

describe('a cache entry', () => {
  const entryOf = (...slots: WireSlot[]) => encodeNews([{ datum: 'here', slots }])

  function cached({ clock }: VirtualTime, value: Uint8Array, more: object = {}) {
    const [{ context }, take, written] = [node(), vi.fn(), [] as unknown[][]]
    const engine = {
      valueBytesMax: 1000,
      get: async () => value,
      async update(_: string, change: (before: Uint8Array) => Uint8Array) {
        written.push(decodeNews(change(value))[0]!.slots.map(({ content }) => content))
      },
      close() {},
      ...more,
    }
    const plan = { fields: [{ name: 'here', at: 0, datum: { guarantee: 'weak', expireMs: 600, gatherMs: 10 } }] }
    const store = { plan, clock, take, state: () => context, self: () => 'a' }
    const sync = engineWeak(store as never, engine as never, 'shop', ({ writers }) =>
      writers[0] === 'b' ? undefined : 'forbidden',
    )
    function set(content: string) {
      publish(context, 0, content)
      sync.look()
    }
    const received = (): WireSlot[] => take.mock.calls.flatMap(([{ news }]) => news[0].slots)
    return { sync, set, written, received }
  }

  test(
    'is polled, and its slots age by the local clock until they are dropped',
    inVirtualTime(async time => {
      const { sync, received } = cached(time, entryOf(slot({ ageMs: 1020 })))
      await time.pass(5000)
      sync.begin()
      await time.pass(400)
      expect(received().map(({ ageMs }) => ageMs)).toEqual([1020, 1080, 1140])
    }),
  )

  test(
    'is filtered except for the own slot, and polled less often with notifications',
    inVirtualTime(async time => {
      const unsubscribe = vi.fn()
      const entry = entryOf(...['a', 'b', 'x'].map(writer => slot({ writer })))
      const { sync, received, written } = cached(time, entry, { listen: async () => unsubscribe })
      sync.begin()
      await time.pass(200)
      await sync.end()
      expect(received().map(({ writer }) => writer)).toEqual(['a', 'b', 'a', 'b'])
      expect([unsubscribe.mock.calls.length, written]).toEqual([1, []])
    }),
  )

  test(
    'is written once per batching interval and on closing, even if it was invalid',
    inVirtualTime(async time => {
      const { sync, set, written } = cached(time, Uint8Array.of(255))
      set('first')
      set('skipped')
      await time.pass(9)
      set('second')
      await time.pass(20)
      set('third')
      set('last')
      await time.pass(1)
      await sync.end()
      await time.pass(20)
      expect(written.flat()).toEqual(['first', 'second', 'third', 'last'])
    }),
  )

  test.each([
    [1000, ['own', 'new', 'old', 'oldest']],
    [55, ['own', 'new']],
    [1, ['own']],
  ])(
    'of at most %i bytes keeps %j',
    inVirtualTime(async (time, valueBytesMax, kept) => {
      const slots = ['oldest', 'old', 'new'].map((writer, i) => slot({ writer, content: writer, ageMs: 3 - i }))
      const { set, written } = cached(time, entryOf(...slots), { valueBytesMax })
      set('own')
      expect(written).toEqual([kept])
    }),
  )
})

describe('a backlog', () => {
  /** Three writers have sent values while the connection to `c` was full. */
  function waiting(content: string) {
    const a = node()
    a.full.add('c')
    for (const writer of 'xyz') a.receive({ writer, content })
    sendNews(a.context)
    function take() {
      const timers = a.context.effects.flatMap(each =>
        each.kind === 'timer' && each.timer === 'weak backlog' ? each.afterMs > 0 : [],
      )
      return { isPolling: timers, slots: a.messages().map(({ news }) => news[0]!.slots.length) }
    }
    expect(take()).toEqual({ isPolling: [true], slots: [] })
    function poll() {
      sendBacklogs(a.context)
      return take()
    }
    return { ...a, take, poll }
  }

  test('is polled while the connection is full, and then leaves in portions without a pause', () => {
    const { full, poll } = waiting('x'.repeat(3000))
    expect(poll()).toEqual({ isPolling: [true], slots: [] })
    full.clear()
    expect([poll(), poll()]).toEqual([
      { isPolling: [false], slots: [2] },
      { isPolling: [], slots: [1] },
    ])
  })

  test('is not overtaken by later values, but by messages without values', () => {
    const { full, context, receive, take, poll, messages } = waiting('x')
    full.clear()
    receive({ writer: 'w' })
    sendNews(context)
    expect(take()).toEqual({ isPolling: [], slots: [] })
    for (const payload of [{ spare: ['x'] }, { need: ['x'] }, { resets: ['here'] }]) {
      write(context, 'c', peerOf(context, 'c')!, payload)
      expect(messages()).toMatchObject([{ ...payload, news: [] }])
    }
    expect(poll().slots).toEqual([4])
  })
})

describe('the timestamp of an own value', () => {
  const yearMs = 365 * 24 * 3_600_000

  test('outranks a slot that is years ahead', () => {
    const [ahead, { context, receive }] = [node(), node()]
    ahead.moment.wallMs += 9 * yearMs
    publish(ahead.context, 0, 'ahead')
    const { stamp } = ownSlot(ahead.context, 0)!
    receive({ stamp })
    publish(context, 0, 'own')
    expect(ownSlot(context, 0)!.stamp).toBeGreaterThan(stamp)
  })

  test('is replaced with the next heartbeat once a clock that was decades ahead is corrected', () => {
    const { context, moment } = node()
    moment.wallMs += 20 * yearMs
    publish(context, 0, 'own')
    moment.wallMs -= 20 * yearMs
    repeat(context)
    expect(isTooFar(context, ownSlot(context, 0)!.stamp)).toBe(true)
    moment.monotonicMs = fieldAt(context, 0).repeatMs
    repeat(context)
    expect([isTooFar(context, ownSlot(context, 0)!.stamp), ownSlot(context, 0)!.content]).toEqual([false, 'own'])
  })
})

test.each([
  [9, 9],
  [10, 11],
])('beside %i updates of other peers, a peer receives %i, in a large batch with its own', (count, received) => {
  const { context, receive, messages } = node({ writersMax: 20 })
  receiveNews(context, { from: 'c', changeFilter: () => undefined }, [
    { datum: 'here', slots: [slot({ writer: 'c' })] },
  ])
  for (let i = 0; i < count; i++) receive({ writer: `guest${i}` })
  sendNews(context)
  expect(
    messages()
      .map(({ peer, news }) => [peer, news[0]!.slots.length])
      .sort(),
  ).toEqual([
    ['b', 1],
    ['c', received],
  ])
})

test('a peer is sent no field that is hidden from it, and no expired slot', () => {
  const { context, contacts, receive, messages } = node()
  receive({ ageMs: 59_000 })
  expect([999, 1000].map(ms => liveNews(context, ms).length)).toEqual([1, 0])
  expect(liveNews(context, 0, () => false)).toEqual([])
  Object.assign(context.outbox, { hidesFields: true })
  contacts.set('c', { event: { level: 6, hidden: ['here'] } } as never)
  sendNews(context)
  writeNow(context, 'c', peerOf(context, 'c')!, { news: liveNews(context, 0) })
  expect(messages()).toEqual([])
})

test('a peer with datagrams receives a moving value by datagram, and the last one again in order', () => {
  const { context, moment, messages } = node()
  Object.assign(context.traffic, { hasDatagrams: (peer: string) => peer === 'c' })
  const sent = () =>
    messages().map(({ peer, isDatagram = false, news }) => [peer, isDatagram, news[0]!.slots[0]!.content])
  const moves = [1, 2, 3].map(content => {
    moment.monotonicMs += 10
    publish(context, 0, content)
    sendNews(context)
    return sent().sort()
  })
  expect(moves[2]).toEqual([
    ['b', false, 3],
    ['c', true, 3],
  ])
  sendRested(context, Infinity)
  expect(sent()).toEqual([['c', false, 3]])
})

describe('a client with a read rule', () => {
  /** `c` may read the entries that equal its own, and 1 while it has none. */
  function reading(level = 6) {
    const a = node()
    const weakRules = new Map([['here', (own: unknown, entry: unknown) => entry === (own ?? 1)]])
    a.contacts.set('c', { event: { level, role: 'client', weakRules } } as never)
    let stamp = 0
    function set(writer: string, content: number) {
      const slots = [slot({ writer, content, stamp: ++stamp })]
      receiveNews(a.context, { from: writer === 'c' ? 'c' : 'b', changeFilter: () => undefined }, [
        { datum: 'here', slots },
      ])
      sendNews(a.context)
      return a.messages().flatMap(({ peer, news }) => (peer === 'c' ? news[0]!.slots : []))
    }
    const shown = (writer: string, content: number) =>
      set(writer, content)
        .map(each => `${each.writer} ${each.content}`)
        .sort()
    return { set, shown }
  }

  test('receives the entries that it may read, and one tombstone when an entry becomes hidden', () => {
    const { shown } = reading()
    expect([2, 1, 1, 2, 3].map(content => shown('x', content))).toEqual([[], ['x 1'], ['x 1'], ['x undefined'], []])
  })

  test('receives the entries that appear and disappear when its own value changes', () => {
    const { shown } = reading()
    for (const [writer, content] of Object.entries({ x: 1, y: 2, z: 3 })) shown(writer, content)
    expect([shown('c', 2), shown('c', 2), shown('z', 2)]).toEqual([['x undefined', 'y 2'], [], ['z 2']])
  })

  test.each([
    [6, true, false],
    [5, undefined, true],
  ])('of level %i receives private tombstones: %s, or ones of a later version: %s', (level, isPrivate, isLater) => {
    const { set } = reading(level)
    const slots = [...set('x', 1), ...set('x', 2)]
    expect(slots.map(each => [each.isPrivate, each.beat > slot().beat])).toEqual([
      [isPrivate, false],
      [isPrivate, isLater],
    ])
  })
})
