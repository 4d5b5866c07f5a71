// Which store publishes a change to a relay stream, and how unreadable or forbidden messages are handled.

import { DecodeError, eventual, lwwRegister, pnCounter } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { RelayEngine, StoreOptions } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { emptyContext, rangeContext } from '../../../src/clocks/causal-context'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { assembly, cut, decodePart, partOverhead, partsAgeMax } from '../../../src/guarantees/eventual/engine-chunks'
import { problemOf, streamCodec, streamLayouts } from '../../../src/guarantees/eventual/engine-codec'
import { streamNotices } from '../../../src/guarantees/eventual/engine-notices'
import { streamReceiver } from '../../../src/guarantees/eventual/engine-stream'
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
  return { ...group, start }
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

test('an incomplete message ages from its first part, and is dropped above the limit', () => {
  const { take, pending } = assembly()
  const parts = cut('ann', 1, new Uint8Array(3), partOverhead + 1).map(decodePart)
  take(parts[0]!)
  pending.get('ann')!.age = partsAgeMax - 1
  take(parts[1]!)
  expect([pending.size, take(parts[2]!), pending.size]).toEqual([1, undefined, 0])
})

describe('the layouts of schemas', () => {
  const limits = { messageBytesMax: 1000 }

  test('are renewed at half of their lifetime', () => {
    const buffer = assembly()
    const layouts = streamLayouts(plan, buffer, limits)
    buffer.take(decodePart(layouts.renewal()[0]!))
    expect([layouts.update(), layouts.update(), layouts.forSnapshot()]).toEqual([true, false, []])
    const [entry] = buffer.pending.values()
    entry!.age = partsAgeMax / 2 - 1
    expect(layouts.renewal()).toEqual([])
    entry!.age++
    expect(layouts.renewal().map(decodePart)).toMatchObject([{ number: 2 }])
  })

  test('are remembered for 16 versions that have left the stream', () => {
    const buffer = assembly()
    const layouts = streamLayouts(plan, buffer, limits)
    for (let i = 0; i < 19; i++) {
      buffer.pending.clear()
      buffer.take(decodePart(streamLayouts(planOf({ [`field${i}`]: schema.likes }), buffer, limits).renewal()[0]!))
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
    const parts = {
      begun,
      apply,
      codec: streamCodec(plan, {}, {} as never, {} as never),
      held: { joins() {} } as never,
      isEnding: () => false,
    }
    const data = { sync: { replica: { seen: emptyContext() } } }
    const state = () => ({ outbox, eventual: data, causal: data })
    const notices = streamNotices({ clock, take, state } as never, name, parts)
    function read(messages: readonly Uint8Array[], isCaughtUp = true) {
      for (const message of messages) notices.read(decodePart(message), isCaughtUp)
    }
    return { begun, clock, take, apply, notices, read }
  }

  test('carry the ids of rejected changes in parts and in snapshots, and again after a gap', () => {
    const [a, b, c] = [server('a', dots(1).eventual), server('b'), server('c')]
    expect([b.notices.forSnapshot(), b.notices.fromSnapshot()]).toEqual([[], undefined])
    const [messages, done] = a.notices.lacking(1, partOverhead + 4)
    b.read(messages)
    expect(b.apply.mock.calls).toEqual([[{}, dots(1)]])
    for (const { parts } of b.notices.forSnapshot()) c.begun.take(parts[0]!)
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
