// Which store publishes a change to a relay stream, and how unreadable or forbidden messages are handled.

import { bounded, DecodeError, eventual, lwwRegister, pnCounter } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { RelayEngine, RelayListener, StoreOptions } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { emptyContext, rangeContext } from '../../../src/clocks/causal-context'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { assembly, chunkOverhead, chunksAgeMax, cut, decodeChunk } from '../../../src/guarantees/eventual/engine-chunks'
import { problemOf, streamCodec, streamLayouts } from '../../../src/guarantees/eventual/engine-codec'
import { streamNotices } from '../../../src/guarantees/eventual/engine-notices'
import { pauseAfter, snapshotDuty, streamReceiver } from '../../../src/guarantees/eventual/engine-stream'
import { mustWait, noTurns, withOldHold } from '../../../src/guarantees/eventual/engine-turns'
import { planOf } from '../../../src/store/make-plan'
import { everyType } from '../../../src/store/versions'
import { fakeClock } from '../../runtime/fake-clock'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

const schema = { likes: eventual(pnCounter()), note: eventual(lwwRegister('')) }
const plan = planOf(schema)
const dots = (counter: number) => ({
  eventual: rangeContext('ann#1' as ReplicaId, counter, counter),
  causal: emptyContext(),
})

async function streamIn(time: VirtualTime) {
  await preload(everyType)
  const [group, engine] = [virtualGroup(time), memoryEngine()]
  async function start(replica: string, options?: StoreOptions, more?: Partial<RelayEngine>) {
    const inner = engine.relay()
    const publish = vi.fn(inner.publish)
    const store = await time.wait(
      group.openStore(schema, { replica, engine: { relay: { ...inner, publish, ...more } }, ...options }),
    )
    await time.pass(20)
    publish.mockClear()
    async function like(ms = 20) {
      store.likes.change(likes => likes.increment())
      await time.pass(ms)
    }
    return { store, publish, like }
  }
  return { ...group, engine, start }
}

const withStream = (body: (world: Awaited<ReturnType<typeof streamIn>>) => Promise<void>) =>
  inVirtualTime(async time => {
    const world = await streamIn(time)
    await body(world).finally(world.closeAll)
    expect(world.errors).toEqual([])
  })

test(
  'a store publishes the changes of a failing writer after a pause, and from then on immediately',
  withStream(async ({ start, hub, pass }) => {
    const [a, b] = [
      await start('a', { peers: [hub.transport('a')] }),
      await start('b', { peers: [hub.transport('b')] }),
    ]
    b.publish.mockResolvedValue({ kind: 'failed', reason: 'cut off' })
    await b.like(999)
    expect(a.publish).not.toHaveBeenCalled()
    await pass(1100)
    expect(a.publish).toHaveBeenCalledOnce()
    await b.like(100)
    expect(a.publish).toHaveBeenCalledTimes(2)
  }),
)

test(
  'a forbidden change blocks the later changes of its writer',
  withStream(async ({ start }) => {
    const onRefused = vi.fn()
    const [a, b] = [await start('a', { canApply: ({ value }) => value.likes !== 1, onRefused }), await start('b')]
    await b.like()
    await b.like()
    expect(a.store.likes.value).toBe(0)
    expect(onRefused.mock.calls.map(([, reason]) => reason)).toEqual([
      expect.stringMatching(/later ones.*canApply/),
      expect.stringMatching(/restarts\.$/),
    ])
  }),
)

test(
  'a store stops reading at a message above its limits',
  withStream(async ({ start }) => {
    const [a, b] = [await start('a', { limits: { sizeMax: 500 } }), await start('b')]
    b.store.note.change(note => note.set(Array.from({ length: 600 }, (_, i) => i * i).join()))
    await b.like()
    await b.like()
    expect(a.store.status().engines.relay).toMatchObject({
      isConnected: false,
      problem: expect.stringContaining('cannot decode'),
    })
    expect(a.store.likes.value).toBe(0)
  }),
)

test(
  'a failed snapshot is not announced, and is retried after a quarter of the interval',
  withStream(async ({ start }) => {
    const saveSnapshot = vi.fn<RelayEngine['saveSnapshot']>().mockResolvedValue({ kind: 'failed', reason: 'full' })
    const { like, publish } = await start('a', { stream: { snapshotMessages: 4 } }, { saveSnapshot })
    for (let i = 0; i < 4; i++) await like()
    expect([publish.mock.calls.length, saveSnapshot.mock.calls.length]).toEqual([4, 3])
  }),
)

const down = { kind: 'failed', reason: 'Down.' } as const

test(
  'a store reports a failing engine, retries less and less often, and recovers',
  withStream(async ({ start, pass, engine }) => {
    const loadSnapshot = vi.fn(engine.relay().loadSnapshot).mockResolvedValue(down)
    const { store, publish, like } = await start('a', {}, { loadSnapshot })
    const status = () => store.status().engines.relay
    expect(status()).toMatchObject({ isConnected: false, isCaughtUp: false, problem: 'Down.' })
    await like(2000)
    expect([loadSnapshot.mock.calls.length < 12, publish.mock.calls.length]).toEqual([true, 0])
    loadSnapshot.mockReset()
    await pass(5000)
    expect(status()).toMatchObject({ isConnected: true, isCaughtUp: true, problem: undefined })
    publish.mockClear().mockResolvedValue(down)
    await like(2000)
    expect([publish.mock.calls.length < 12, status()?.problem]).toEqual([true, 'Down.'])
    publish.mockReset()
    await pass(5000)
    expect([status()?.problem, store.status().data.likes?.isSynced]).toEqual([undefined, true])
  }),
)

test(
  'open waits a second for a silent engine, and close three for unsent changes',
  withStream(async ({ start, stopwatch, wait, holding }) => {
    const silent = () => new Promise<never>(() => {})
    const [unfollow, close] = [vi.fn(), vi.fn(async () => {})]
    const seconds = async (work: Promise<unknown>, elapsed = stopwatch()) =>
      wait(work).then(() => Math.round(elapsed() / 1000))
    let elapsed = stopwatch()
    const stuck = await start('a', {}, { follow: async () => unfollow, close })
    expect([Math.round(elapsed() / 1000), await seconds(stuck.store.close())]).toEqual([1, 0])
    expect([unfollow.mock.calls.length, close.mock.calls.length]).toEqual([1, 1])
    elapsed = stopwatch()
    const [b, c] = [await start('b'), await start('c')]
    expect(elapsed()).toBeLessThan(500)
    b.publish.mockImplementation(silent)
    await b.like()
    expect(await seconds(b.store.close())).toBe(3)
    c.publish.mockResolvedValue(down)
    await c.like()
    expect([await seconds(c.store.close()), holding()]).toEqual([0, []])
  }),
)

test(
  'the store whose message makes a snapshot due writes it, and the other stores restart their count',
  withStream(async ({ start, engine }) => {
    const saves = [0, 1].map(() => vi.fn(engine.relay().saveSnapshot))
    const options = { stream: { snapshotMessages: 8 } }
    const a = await start('a', options, { saveSnapshot: saves[0]! })
    const b = await start('b', options, { saveSnapshot: saves[1]! })
    const counts = () => saves.map(save => save.mock.calls.length)
    let likes = 0
    for (; counts()[0] === 0 && likes < 8; likes++) await a.like()
    expect([counts(), a.publish.mock.calls.length]).toEqual([[1, 0], likes + 1])
    // The announcement is the first of the next eight messages.
    for (let i = 0; i < 6; i++) await b.like()
    expect(counts()).toEqual([1, 0])
    await b.like()
    expect(counts()).toEqual([1, 1])
    const late = await start('late')
    expect([late.store.likes.value, late.store.status().data.likes?.isSynced]).toEqual([likes + 7, true])
  }),
)

test.each([
  ['a message', 65_536],
  ['the first chunk of a message', chunkOverhead + 8],
])('%s that the engine loses before its answer arrives is sent again', (_, messageBytesMax) =>
  withStream(async ({ start, engine, pass, clock }) => {
    const { store, publish, like } = await start('a', {}, { messageBytesMax })
    publish.mockImplementationOnce(async (...asked) => {
      const outcome = await engine.relay().publish(...asked)
      await new Promise<void>(resolve => clock.after(100, resolve, false))
      return outcome
    })
    await like()
    engine.lose()
    await pass(20)
    expect(store.status().engines.relay?.isCaughtUp).toBe(false)
    await pass(1000)
    const late = await start('late')
    expect([late.store.likes.value, store.status().data.likes?.isSynced]).toEqual([1, true])
  })(),
)

test(
  'a message in chunks is sent again if it does not appear in the stream',
  withStream(async ({ start, pass }) => {
    const [a, b] = [await start('a', {}, { messageBytesMax: chunkOverhead + 16 }), await start('b')]
    a.publish.mockResolvedValueOnce({ kind: 'ok', value: '0' })
    await a.like(59_000)
    expect([b.store.likes.value, a.store.status().data.likes?.isSynced]).toEqual([0, false])
    await pass(2000)
    expect([b.store.likes.value, a.store.status().data.likes?.isSynced]).toEqual([1, true])
  }),
)

test(
  'a store shows the connection state of its engine, and leaves the stream before it follows it again',
  withStream(async ({ start, engine, pass }) => {
    const listeners = new Set<RelayListener>()
    const follow: RelayEngine['follow'] = async (stream, after, given) => {
      const listener = { ...given }
      const end = await engine.relay().follow(stream, after, listener)
      listeners.add(listener)
      return () => {
        listeners.delete(listener)
        end()
      }
    }
    const { store } = await start('a', {}, { follow })
    const [first] = listeners
    first!.connected(false, 'Down.')
    expect(store.status().engines.relay).toMatchObject({ isConnected: false, problem: 'Down.' })
    first!.gap()
    await pass(20)
    expect([listeners.size, listeners.has(first!)]).toEqual([1, false])
    expect(store.status().engines.relay).toMatchObject({ isConnected: true, isCaughtUp: true, problem: undefined })
  }),
)

test(
  'heartbeats that are read back keep bounded data fresh, and end with the store',
  withStream(async ({ openStore, engine, wait, pass }) => {
    const publish = vi.fn(engine.relay().publish)
    const prices = { price: bounded(lwwRegister(1), { staleness: 300 }) }
    const store = await wait(openStore(prices, { engine: { relay: { ...engine.relay(), publish } } }))
    const kinds = new Set<string>()
    for (let i = 0; i < 6; i++) await pass(150).then(() => kinds.add(store.price.value.kind))
    expect([...kinds]).toEqual(['fresh'])
    publish.mockResolvedValue({ kind: 'ok', value: '0' })
    await pass(400)
    expect(store.price.value.kind).toBe('tooStale')
    await wait(store.close())
    publish.mockClear()
    await pass(400)
    expect(publish).not.toHaveBeenCalled()
  }),
)

test('the pause after a message grows with its changes, up to tenfold', () => {
  expect([1, 100, 300, 5000].map(count => pauseAfter(count, { gatherMs: 10 }))).toEqual([10, 10, 30, 100])
})

test('a snapshot is due after the set bytes, or after twice the size of the last one', () => {
  const { read, saved } = snapshotDuty({ snapshotBytes: 100 })
  expect([99, 1, 24, 1].map(read)).toEqual([false, true, false, true])
  for (const size of [200, undefined]) {
    saved(size)
    expect([399, 1].map(read)).toEqual([false, true])
  }
})

test('a message with changes in the name of its reader is refused', () => {
  const [refused, take] = [vi.fn(), vi.fn()]
  const state = () => ({ eventual: { sync: { replica: { id: 'ann#1', seen: dots(1).eventual } } } })
  streamReceiver(
    { plan, state, take } as never,
    'engine',
    undefined,
    refused,
  )({ eventual: { seen: dots(2).eventual } as never })
  expect([refused.mock.calls, take.mock.calls]).toEqual([[[expect.stringContaining('never made')]], []])
})

test.each(['upgrade', 'version'] as const)('the error %s asks for an upgrade', code => {
  expect(problemOf(new DecodeError(code, 0, 'a message', 0))).toContain('newer program')
})

test('an incomplete message ages from its first chunk, and is dropped above the limit', () => {
  const { take, pending } = assembly()
  const chunks = cut('ann', 1, new Uint8Array(3), chunkOverhead + 1).map(decodeChunk)
  take(chunks[0]!)
  pending.get('ann')!.age = chunksAgeMax - 1
  take(chunks[1]!)
  expect([pending.size, take(chunks[2]!), pending.size]).toEqual([1, undefined, 0])
})

describe('the layouts of schemas', () => {
  const limits = { messageBytesMax: 1000 }

  test('are renewed at half of their lifetime', () => {
    const buffer = assembly()
    const layouts = streamLayouts(plan, buffer, limits)
    buffer.take(decodeChunk(layouts.renewal()[0]!))
    expect([layouts.update(), layouts.update(), layouts.forSnapshot()]).toEqual([true, false, []])
    const [entry] = buffer.pending.values()
    entry!.age = chunksAgeMax / 2 - 1
    expect(layouts.renewal()).toEqual([])
    entry!.age++
    expect(layouts.renewal().map(decodeChunk)).toMatchObject([{ number: 2 }])
  })

  test('conflict only if the first one with a field has another type for it', () => {
    const retyped = planOf({ likes: schema.note })
    const found = [[plan], [plan, retyped], [planOf({ note: schema.note }), retyped, plan]].map(plans => {
      const buffer = assembly()
      for (const each of plans) buffer.take(decodeChunk(streamLayouts(each, buffer, limits).renewal()[0]!))
      const layouts = streamLayouts(plan, buffer, limits)
      layouts.update()
      return [layouts.conflict(), layouts.hasRival()]
    })
    expect(found).toEqual([
      [undefined, false],
      [undefined, true],
      [expect.stringMatching(/likes.*lwwRegister.*pnCounter/), true],
    ])
  })

  test('are remembered for 16 versions that have left the stream', () => {
    const buffer = assembly()
    const layouts = streamLayouts(plan, buffer, limits)
    for (let i = 0; i < 19; i++) {
      buffer.pending.clear()
      buffer.take(decodeChunk(streamLayouts(planOf({ [`field${i}`]: schema.likes }), buffer, limits).renewal()[0]!))
      layouts.update()
    }
    expect(layouts.known()).toHaveLength(17)
  })
})

describe('notices between servers', () => {
  function server(name: string, voids = emptyContext(), waiting: object[] = []) {
    const [begun, clock, take, apply] = [assembly(), fakeClock(), vi.fn(), vi.fn()]
    const idle = { ledger: { voids: emptyContext() }, unsavedVoids: emptyContext(), servers: { waiting: [] } }
    const outbox = { round: 1, causal: idle, eventual: { ...idle, ledger: { voids }, servers: { waiting } } }
    const inputs = {
      begun,
      apply,
      codec: streamCodec(plan, {}, {} as never, {} as never),
      held: { joins() {} } as never,
      isEnding: () => false,
    }
    const data = { sync: { replica: { seen: emptyContext() } } }
    const state = () => ({ outbox, eventual: data, causal: data })
    const notices = streamNotices({ clock, take, state } as never, name, inputs)
    function read(messages: readonly Uint8Array[], isCaughtUp = true) {
      for (const message of messages) notices.read(decodeChunk(message), isCaughtUp)
    }
    return { begun, clock, take, apply, notices, read }
  }

  test('carry the ids of rejected changes in chunks and in snapshots, and again after a gap', () => {
    const [a, b, c] = [server('a', dots(1).eventual), server('b'), server('c')]
    expect([b.notices.forSnapshot(), b.notices.fromSnapshot()]).toEqual([[], undefined])
    const [messages, done] = a.notices.lacking(1, chunkOverhead + 4)
    b.read(messages)
    expect(b.apply.mock.calls).toEqual([[{}, dots(1)]])
    for (const { chunks } of b.notices.forSnapshot()) c.begun.take(chunks[0]!)
    expect(c.notices.fromSnapshot()).toEqual(dots(1))
    done()
    expect([a.notices.isDue(), a.notices.lacking(2, 1000)[0]]).toEqual([false, []])
    a.notices.forget()
    expect(a.notices.isDue()).toBe(true)
  })

  test('let a server decide two seconds after its hold, while one that was catching up waits four', () => {
    const holding = (name: string) => server(name, emptyContext(), [{ round: 1, dots: dots(1).eventual }])
    const [a, b] = [holding('a'), holding('b')]
    const [messages, done] = a.notices.lacking(1, 1000)
    done()
    a.clock.forward(5)
    for (const { read } of [a, b]) read(messages, false)
    a.clock.forward(1999)
    b.clock.forward(3999)
    expect([a.take.mock.calls, a.notices.isDue(), b.notices.isDue(), a.clock.counts().holding]).toEqual([
      [],
      false,
      false,
      0,
    ])
    for (const { clock } of [a, b]) clock.forward(1)
    expect(a.take.mock.calls).toMatchObject([[{ notice: { kind: 'held', round: 1 } }]])
    expect([b.take.mock.calls, b.notices.isDue()]).toMatchObject([[[{ notice: { kind: 'hold' } }]], true])
  })

  test.each([
    [3999, true],
    [4000, false],
  ])('extend a hold of unknown age by another after %i ms: %s', (ms, isExtended) => {
    expect(mustWait(withOldHold(withOldHold(noTurns, dots(1), 0), dots(2), ms), dots(1), 5000)).toBe(isExtended)
  })
})
