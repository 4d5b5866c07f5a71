// The wrappers that report to an observer or switch engines off, around fake stores and engines.

import { expect, test, vi } from 'vitest'
import { overloaded } from '../../src/core/base/admission'
import type { OwnObserver } from '../../src/runtime/host'
import { engineSwitch } from '../../src/store/engine-switch'
import { observedOptions, observedStore } from '../../src/store/observed'

const wrapped = (observer: OwnObserver, onError = vi.fn()) =>
  observedOptions({ observer }, onError).observer as OwnObserver

const message = (to: string, kind: string, name = {}) =>
  ({ to, kind, name: { operation: 'a/1', attempt: 1, call: 1, ...name } }) as never

test.each([
  ['strong', 'ask', {}, 1],
  ['strong', 'ask', { call: 2 }, 2],
  ['strong', 'ask', { attempt: 2 }, 2],
  ['strong', 'answer', {}, 0],
  ['quorum', 'read', { call: 2 }, 1],
  ['quorum', 'write', { attempt: 2 }, 2],
  ['quorum', 'write', { operation: 'a/2' }, 2],
  ['weak', 'ask', {}, 0],
])('two %s messages of the kind %s that differ in %j are %i rounds', (to, kind, difference, count) => {
  const round = vi.fn()
  const { sending } = wrapped({ round })
  sending?.(message(to, kind))
  sending?.(message(to, kind, difference))
  expect(round.mock.calls.flat()).toEqual(Array(count).fill(to))
})

test.each(['read', 'changed', 'round', 'transferred', 'opened'] as const)('an error in %s goes to onError', hook => {
  const onError = vi.fn()
  const broken = () => {
    throw new Error('bug')
  }
  const call = wrapped({ [hook]: broken }, onError)[hook] as () => void
  call()
  expect(onError.mock.calls.join()).toBe('Error: bug')
})

test('an observer without hooks wraps no engine, counts no rounds and causes no errors', () => {
  const [engine, onError] = [{}, vi.fn()]
  expect(observedOptions({ observer: {}, engine }, onError).engine).toBe(engine)
  const { sending, read, opened } = wrapped({}, onError)
  opened?.(vi.fn())()
  expect([sending, read, onError.mock.calls]).toEqual([undefined, undefined, []])
})

test.each([
  ['eventual', ['read', 'changed', 'reached', 'members.add', 'closed']],
  ['quorum', ['read', 'change', 'members.add', 'closed']],
])('a store with a field that is %s reports %j', async (guarantee, expected) => {
  const events: string[] = []
  const observer: OwnObserver = {
    read: () => events.push('read'),
    changed: () => events.push('changed'),
    opened: () => () => events.push('closed'),
    operation({ name }, run) {
      events.push(name)
      return run()
    },
  }
  const field = {
    get value() {
      return 7
    },
    change: () => ({ reached() {} }),
    subscribe() {},
  }
  const plain = { field, members: { add() {} }, async close() {} }
  const store: typeof plain = observedStore(plain as never, { field: { guarantee } } as never, { observer })
  expect(store.field.value).toBe(7)
  store.field.subscribe()
  store.field.change().reached()
  store.members.add()
  await Promise.all([store.close(), store.close()])
  expect(events).toEqual(expected)
})

test('a strong call that a member denies counts as overloaded only for that reason', () => {
  const counted = vi.fn()
  const { sending } = wrapped({ overloaded: counted })
  const denied = { to: 'strong', kind: 'denied', reason: overloaded('stock') }
  for (const other of [{}, { to: 'quorum' }, { kind: 'answer' }, { reason: 'No permission.' }])
    sending?.({ ...denied, ...other } as never)
  expect(counted.mock.calls).toEqual([['strong']])
})

test.each([
  ['strong', 'watch'],
  ['cache', 'listen'],
])(
  'a switch ends the subscriptions of a %s engine while it is off, and drops their late events',
  async (kind, name) => {
    const runs: { deliver: (event: string) => void; stop: () => void }[] = []
    const start = async (_: unknown, deliver: (event: string) => void) =>
      runs[runs.push({ deliver, stop: vi.fn() }) - 1]?.stop
    const { engine, setOffline } = engineSwitch({ [kind]: { [name]: start } } as never, vi.fn())
    const changed = vi.fn()
    const unsubscribe = await Reflect.get(engine, kind)[name]([], changed)
    const deliver = () => runs.forEach((run, i) => void run.deliver(`run ${i}`))
    deliver()
    // The second run is switched off while it starts.
    for (const isOffline of [true, false, true]) setOffline(isOffline)
    deliver()
    setOffline(false)
    await Promise.resolve()
    deliver()
    expect(runs.map(run => vi.mocked(run.stop).mock.calls.length)).toEqual([1, 1, 0])
    unsubscribe()
    setOffline(false)
    deliver()
    expect([changed.mock.calls.flat(), runs.length]).toEqual([['run 0', 'run 2'], 3])
    expect(runs[2]?.stop).toHaveBeenCalledOnce()
  },
)

test('a switched relay reports the outage, and continues after the last message that it has delivered', async () => {
  const listener = { message: vi.fn(), gap: vi.fn(), connected: vi.fn() }
  const follow = vi.fn(async (_: string, __: unknown, ___: typeof listener) => () => {})
  const { engine, setOffline } = engineSwitch({ relay: { follow } as never }, vi.fn())
  await engine.relay?.follow('doc', undefined, listener)
  const [, , inner] = follow.mock.lastCall!
  for (const position of ['1', '2']) {
    inner.message('bytes', position)
    inner.gap()
    inner.connected(true)
    if (position === '1') setOffline(true)
  }
  setOffline(false)
  expect([listener.message.mock.calls, listener.gap.mock.calls]).toEqual([[['bytes', '1']], [[]]])
  expect([listener.connected.mock.calls.map(([isUp]) => isUp), follow.mock.lastCall?.[1]]).toEqual([[true, false], '1'])
})

test('calls reach an engine only while its switch is on', async () => {
  const call = async () => 'reached'
  const all = { read: call, update: call, get: call, publish: call, copies: { read: call } } as never
  const { engine, setOffline } = engineSwitch({ strong: all, cache: all, relay: all }, vi.fn())
  const { strong, cache, relay } = engine
  const methods = [strong?.read, strong?.update, strong?.copies?.read, relay?.publish, cache?.get, cache?.update]
  const results = () => Promise.all(methods.map(method => Reflect.apply(method!, undefined, [])))
  expect(await results()).toEqual(methods.map(() => 'reached'))
  setOffline(true)
  expect(await results()).toMatchObject([...Array(4).fill({ kind: 'failed' }), undefined, undefined])
})
