// The engine laws in virtual time: a correct engine passes, and each check reports the wrong response that it targets.

import { causal, failed, maxRegister, ok, register, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { engineLaws } from 'meldkit/laws'
import {
  type CacheEngine,
  type EngineEntry,
  open,
  type RelayEnd,
  type RelayEngine,
  type RelayListener,
  type StrongEngine,
} from 'meldkit/store'
import { beforeAll, describe, expect, test, vi } from 'vitest'
import {
  bytesOf,
  type EngineWorld,
  fromBytes,
  sleep,
  underFaults,
  until,
  withDeadline,
} from '../../../src/lab/laws/engine-world'
import { markingEngine } from '../../support/marking-engine'
import { inVirtualTime } from '../../support/virtual-time'

type Engine = Omit<StrongEngine, 'capability' | 'update'> &
  Omit<RelayEngine, 'capability'> &
  Required<Omit<CacheEngine, 'capability'>>
type Published = ReturnType<Engine['publish']>
/** Returns the properties to replace in a client. */
type Patch = (engine: Engine) => Partial<Engine>

/** Low size limits keep the laws fast. */
const smallLimits: Patch = engine => ({
  valueBytesMax: 1000,
  messageBytesMax: 65_536,
  compareAndSet: async (writes, by) =>
    writes.some(({ value }) => value && value.length > 1000) ? failed('too large') : engine.compareAndSet(writes, by),
  publish: async (stream, bytes, by) =>
    bytes.length > 65_536 ? failed('too large') : engine.publish(stream, bytes, by),
})

const apply = <Client>(client: Client, patch?: Patch): Client => ({ ...client, ...patch?.(client as Engine) })

function lawsWith(patch?: Patch) {
  const server = markingEngine()
  const patched =
    <Client>(make: () => Client) =>
    () =>
      apply(apply(make(), smallLimits), patch)
  const { strong, relay, cache } = server
  return engineLaws({ strong: patched(strong), relay: patched(relay), cache: patched(cache), faults: server })
}

const run = (prefix: string, patch?: Patch) =>
  lawsWith(patch)
    .find(({ name }) => name.startsWith(prefix))!
    .run()

/** Changes the response to the nth call of a method, counted for each client from 1. */
const response =
  <Result>(method: keyof Engine, nth: number, change: (result: Result) => unknown): Patch =>
  engine => {
    const original = engine[method] as (...args: unknown[]) => Promise<Result>
    let calls = 0
    return { [method]: (...args: unknown[]) => (++calls === nth ? original(...args).then(change) : original(...args)) }
  }
const read = (nth: number, part: Partial<EngineEntry>) =>
  response<{ value: EngineEntry[] }>('read', nth, ({ value }) => ok(value.map(entry => ({ ...entry, ...part }))))
const swap = (nth: number, kind: 'swapped' | 'changed') =>
  response('compareAndSet', nth, () => ok({ kind, entries: [] }))
const written = (part: Partial<EngineEntry>) =>
  response<{ value: { entries: EngineEntry[] } }>('compareAndSet', 1, ({ value }) =>
    ok({ ...value, entries: [{ ...value.entries[0], ...part }] }),
  )
const snapshot = (length: (bytes: number) => boolean, part: object) =>
  response<{ value?: { bytes: Uint8Array } }>('loadSnapshot', 1, ({ value }) =>
    ok(value && length(value.bytes.length) ? { ...value, ...part } : value),
  )
const watched =
  (part: (entry: EngineEntry) => readonly EngineEntry[]): Patch =>
  engine => ({
    watch: (keys, listener) => engine.watch(keys, entry => part(entry).forEach(listener)),
  })
const followed =
  (change: (listener: RelayListener) => Partial<RelayListener>): Patch =>
  engine => ({
    follow: (stream, after, listener) => engine.follow(stream, after, { ...listener, ...change(listener) }),
  })
const wrong = bytesOf('wrong')
const garbled = (sent: unknown) =>
  followed(({ message }) => ({ message: (bytes, at) => message(fromBytes(bytes) === sent ? wrong : bytes, at) }))
const staysOpen: Patch = () => ({ close: async () => {} })
/** Changes the outcomes of the calls of `publish` that name an earlier message. */
const afterMark =
  (change: (send: () => Published, message: unknown, by: Parameters<Engine['publish']>[2]) => Published): Patch =>
  engine => ({
    publish(stream, bytes, by) {
      const send = () => engine.publish(stream, bytes, by)
      return by.after ? change(send, bytes.length > 1000 ? 'large' : fromBytes(bytes), by) : send()
    },
  })
const nextFor = (text: string) =>
  afterMark(async (send, message) => ({ ...(await send()), ...(String(message).startsWith(text) && { isNext: true }) }))
type EndListener = (isSame: boolean) => void
type Watching = Promise<() => void>
/** Changes the watch with this number, counted from 0. */
const endWatch =
  (at: number, change: (watch: (listener: EndListener) => Watching, listener: EndListener) => Watching): Patch =>
  ({ inspector }) => {
    let count = 0
    const watchEnd = (end: RelayEnd, listener: EndListener) => {
      const watch = (each: EndListener) => inspector!.watchEnd!(end, each)
      return count++ === at ? change(watch, listener) : watch(listener)
    }
    return { inspector: { ...inspector!, watchEnd } }
  }
const comparedAs = (at: number, result: boolean) => endWatch(at, (watch, listener) => watch(() => listener(result)))
const noUnsubscribe = () => () => {}

// Stores import their engine code lazily, and virtual time does not wait for imports.
beforeAll(async () => {
  const server = memoryEngine()
  const engine = { strong: server.strong(), relay: server.relay() }
  await (await open({ a: strong(register(0)), b: causal(maxRegister()) }, { engine })).close()
})

// The slow tests in test/adapters/engine also run the stores under faults.
test.each(
  lawsWith()
    .map(({ name }) => name)
    .filter(name => !/stores.*faults/.test(name)),
)(
  'a correct engine passes "%s"',
  inVirtualTime(({ wait }, name) => wait(run(name))),
)

test.each<[string, string, Patch]>([
  ['strong: reads', 'expected ok, got failed: down', response('read', 1, () => failed('down'))],
  ['strong: reads', 'a read of one key returned', read(1, { key: 'other' })],
  ['strong: reads', 'never written had a value', read(1, { value: wrong })],
  ['strong: reads', 'wrote 0 bytes and read undefined', read(2, { value: undefined })],
  ['strong: reads', 'a different revision', read(2, { revision: 'other' })],
  ['strong: reads', 'reported a conflict', swap(1, 'changed')],
  ['strong: reads', 'did not return the entry', written({ key: 'other' })],
  ['strong: reads', 'the entry that it wrote', written({ value: wrong })],
  ['strong: old', 'succeeded with a replaced revision', swap(7, 'swapped')],
  ['strong: old', 'a rejected write had an effect', read(2, { value: wrong })],
  ['strong: any key', 'collides', read(32, { value: wrong })],
  ['strong: any size', 'a large value was changed', read(2, { value: wrong })],
  ['strong: any size', 'beyond valueBytesMax was ok', () => ({ valueBytesMax: 999 })],
  ['strong: any size', 'a rejected value had an effect', read(3, { revision: 'other' })],
  ['strong: all', 'although one key had changed', swap(2, 'swapped')],
  ['strong: all', 'without the other', read(2, { value: wrong })],
  ['strong: all', 'were not applied', swap(3, 'swapped')],
  ['strong: all', 'two writes was ok', () => ({ isTransactional: false })],
  ['strong: a watch', 'the last state', watched(() => [])],
  ['strong: a watch', 'out of order', watched(entry => [entry, entry])],
  ['strong: a watch', 'differs from the written one', watched(entry => [{ ...entry, value: wrong }])],
  ['strong: a watch', 'after it was unsubscribed', response('watch', 1, noUnsubscribe)],
  ['strong: deadlines', 'under a stall was answered', swap(2, 'swapped')],
  ['strong: deadlines', 'a read under a stall was ok', response('read', 3, () => ok([]))],
  ['strong: deadlines', 'failed had an effect', response('compareAndSet', 2, () => failed('timeout'))],
  ['strong: deadlines', 'neither the old nor', read(4, { value: wrong })],
  ['strong: closed', 'a read was failed and a write ok', swap(2, 'swapped')],
  ['strong: closed', 'lost when its writer closed', read(1, { value: undefined })],
  ['strong: one wins', '4 of 4 clients', swap(10, 'swapped')],
  ['strong: one wins', 'the winner is lost', read(1, { value: wrong })],
  ['strong: linearizable', '"wrong"', read(1, { value: wrong })],
  ['relay: one order', 'the one that publish returned', response('publish', 15, () => ok('0'))],
  // Boxed positions never equal those of another follower.
  [
    'relay: one order',
    'two followers received',
    followed(({ message }) => ({ message: (bytes, at) => message(bytes, Object(at)) })),
  ],
  [
    'relay: one order',
    'the wrong messages',
    engine => ({ follow: (stream, _, to) => engine.follow(stream, undefined, to) }),
  ],
  [
    'relay: one at',
    '5 messages were delivered',
    followed(({ message }) => ({ message: (...all) => void message(...all) })),
  ],
  ['relay: any', 'expected 64 KiB', () => ({ messageBytesMax: 65_535 })],
  ['relay: any', 'was changed', followed(({ message }) => ({ message: (_, at) => message(wrong, at) }))],
  ['relay: any', 'beyond messageBytesMax was ok', response('publish', 2, () => ok('2'))],
  [
    'relay: any',
    'collides',
    engine => ({ publish: (stream, ...rest) => engine.publish(stream.toLowerCase(), ...rest) }),
  ],
  ['relay: snapshots', 'a new stream had', response('loadSnapshot', 1, () => ok({}))],
  ['relay: snapshots', 'first snapshot was missing', response('loadSnapshot', 1, () => ok(undefined))],
  ['relay: snapshots', 'a snapshot was changed', snapshot(bytes => bytes > 100, { bytes: wrong })],
  ['relay: snapshots', 'with the position 7', snapshot(() => true, { upTo: '7' })],
  ['relay: snapshots', 'were 8 wrong 10 11', garbled(9)],
  ['relay: snapshots', 'or a gap', followed(() => ({ gap() {} }))],
  ['relay: next', 'another came between', nextFor('late')],
  ['relay: next', 'with another start', nextFor('last')],
  ['relay: next', 'a concurrent one came first', nextFor('rival')],
  ['relay: next', 'differ from those returned', afterMark(send => send().then(send))],
  ['relay: next', 'got failed', afterMark(async (send, message) => (message === 'late' ? failed('conflict') : send()))],
  [
    'relay: next',
    'messageBytesMax was ok',
    afterMark(async (send, message) => (message === 'large' ? ok('9') : send())),
  ],
  ['relay: ends', 'an older message was true', comparedAs(0, true)],
  ['relay: ends', 'the last message was false', comparedAs(1, false)],
  ['relay: ends', 'another start was true', comparedAs(2, true)],
  ['relay: ends', 'without messages was true', comparedAs(3, true)],
  ['relay: ends', 'a report for each end', endWatch(4, async () => noUnsubscribe())],
  ['relay: ends', 'the report of a changed end', comparedAs(1, true)],
  ['relay: ends', 'after it was unsubscribed', endWatch(0, (watch, listener) => watch(listener).then(noUnsubscribe))],
  ['relay: each', 'under a stall was answered', afterMark(async () => ok('2'))],
  ['relay: each', 'had a deadline of 200 ms', afterMark(send => send().finally(() => sleep(2700)))],
  ['relay: each', '1 times after its publish was failed', afterMark(send => send().then(() => failed('timeout')))],
  ['relay: each', '2 times after its publish was unknown', afterMark(send => send().then(send))],
  ['relay: goes on', 'the lost connection', followed(() => ({ connected() {} }))],
  ['relay: goes on', 'connected(true)', followed(({ connected }) => ({ connected: is => is || connected(is) }))],
  ['relay: goes on', 'got 1 2 3 4 wrong 6 7 8 9', garbled(5)],
  ['relay: deadlines', 'under a stall was answered', response('publish', 2, () => ok('2'))],
  ['relay: deadlines', 'loading under a cut was ok', response('loadSnapshot', 2, () => ok(undefined))],
  ['relay: deadlines', 'its publish had failed', response('publish', 2, () => failed('timeout'))],
  ['relay: closed', 'a publish was ok', staysOpen],
  ['relay: closed', 'has 1 wrong', garbled(3)],
  ['cache: others', 'never written had a value', response('get', 1, () => wrong)],
  ['cache: others', '0 bytes were changed', response('get', 2, () => undefined)],
  ['cache: others', 'collides', response('get', 4, () => wrong)],
  [
    'cache: others',
    'received undefined',
    engine => ({ update: (key, to, ...rest) => engine.update(key, () => to(undefined), ...rest) }),
  ],
  ['cache: updates', 'three clients', () => ({ update: async () => {} })],
  ['cache: what', 'the expiry', engine => ({ update: (key, to, _, by) => engine.update(key, to, 1e9, by) })],
  ['cache: what', 'much too early', engine => ({ update: (key, to, _, by) => engine.update(key, to, 1000, by) })],
  ['cache: who', 'a notification', () => ({ listen: async () => () => {} })],
  [
    'cache: who',
    'received false 1',
    engine => ({ listen: (keys, to) => engine.listen(keys, (_, value) => to('y', value)) }),
  ],
  ['cache: who', 'after it unsubscribed', response('listen', 1, noUnsubscribe)],
  ['cache: never', 'under a stall was answered', response('get', 2, () => wrong)],
  ['cache: never', 'an update under a stall had a deadline', response('update', 2, () => sleep(5000))],
  ['cache: closed', 'a value after close', staysOpen],
])(
  '"%s…" reports "%s"',
  inVirtualTime(async ({ wait }, law, cause, patch) => {
    const error = await wait(run(law, patch)).catch(error => error)
    expect(error).toMatchObject({ code: 'law' })
    expect(error.message.split('\nFound: ')[1]).toContain(cause)
  }),
)

test('transactions, comparing ends and cache listeners are optional', async () => {
  await run('relay: ends', () => ({ inspector: undefined as never }))
  await run('strong: all', () => ({ isTransactional: false, compareAndSet: async () => failed('one write only') }))
  await run('cache: who', () => ({ listen: undefined as never }))
})

test('an error of the engine is rethrown after the network is healed and the clients are closed', async () => {
  const [server, error, close, heal] = [memoryEngine(), new Error('crash'), vi.fn(async () => {}), vi.fn()]
  const strong = () => ({ ...server.strong(), read: () => Promise.reject(error), close })
  await expect(engineLaws({ strong, faults: { ...server, heal } })[0]!.run()).rejects.toBe(error)
  expect([heal.mock.calls.length, close.mock.calls.length]).toEqual([1, 2])
})

test('only the laws of outages are omitted without fault controls', () => {
  const { cache, ...faults } = memoryEngine()
  const kept = engineLaws({ cache }).map(({ name }) => name)
  expect(engineLaws({ cache, faults }).filter(({ name }) => !kept.includes(name))).toMatchObject([
    { name: 'cache: never in the way' },
  ])
})

describe('timing', () => {
  const world = { inTime: { deadlineMs: 227 }, below: n => n - 1 } as EngineWorld

  test(
    'polling backs off to 100 ms, and fails only after the deadline',
    inVirtualTime(async ({ wait, stopwatch, pass }) => {
      await pass(1000)
      const elapsed = stopwatch()
      const polls: number[] = []
      await expect(wait(until(world, 'x', () => void polls.push(elapsed())))).rejects.toThrow('within 227 ms')
      expect(polls).toEqual([0, 1, 3, 7, 15, 31, 63, 127, 227, 327])
    }),
  )

  test(
    'a call may exceed its deadline by a quarter of the time limit',
    inVirtualTime(async ({ wait }) => {
      const late = (ms: number) =>
        wait(withDeadline({ ...world, inTime: { deadlineMs: 400 } }, 'x', by => sleep(by.deadlineMs + ms)))
      await late(100)
      await expect(late(101)).rejects.toThrow('took 301 ms')
    }),
  )

  test(
    'cuts and stalls alternate, and the workload outlasts them',
    inVirtualTime(async ({ wait, now }) => {
      const events: string[] = []
      const log = (name: string) => () => void events.push(`${name} ${now()}`)
      const faults = { cut: log('cut'), stall: log('stall'), heal: log('heal') }
      const work = async (isFaulty: () => boolean) => {
        while (isFaulty()) await sleep(25)
      }
      await wait(underFaults({ ...world, faults }, { count: 2, upMs: [5, 11], downMs: [5, 21] }, is => [work(is)]))
      expect([events, now()]).toEqual([['cut 10', 'heal 30', 'stall 40', 'heal 60'], 75])
    }),
  )
})

describe('the laws of stores', () => {
  test(
    'report an engine that acknowledges a write and loses it',
    inVirtualTime(async ({ wait }) => {
      const forgetful: Patch = engine => {
        let calls = 0
        return {
          compareAndSet: async (writes, by) =>
            ++calls === 10 ? ok({ kind: 'swapped', entries: writes }) : engine.compareAndSet(writes, by),
        }
      }
      await expect(wait(run('strong: stores count right', forgetful))).rejects.toThrow('45 increments returned')
    }),
  )
})

test.each(['strong: linearizable under', 'strong: a watch goes on', 'strong: deadlines', 'relay: deadlines'])(
  '"%s…" cuts the network, and heals it before it goes on',
  inVirtualTime(async ({ wait }, prefix) => {
    const server = memoryEngine()
    const events: string[] = []
    const logged = (name: 'cut' | 'stall' | 'heal') => () => {
      events.push(name)
      return server[name]()
    }
    const faults = { cut: logged('cut'), stall: logged('stall'), heal: logged('heal') }
    await wait(
      engineLaws({ strong: server.strong, relay: server.relay, faults })
        .find(({ name }) => name.startsWith(prefix))!
        .run(),
    )
    expect(events.join()).toContain('cut,heal,')
  }),
)
