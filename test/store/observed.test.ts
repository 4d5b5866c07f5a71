// The wrappers that report to an observer, around fake stores and engines.

import { expect, test, vi } from 'vitest'
import type { OwnObserver } from '../../src/runtime/host'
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
