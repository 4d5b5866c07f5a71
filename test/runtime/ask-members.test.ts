// Operations that need the members, on a scripted node.

import { expect, test, vi } from 'vitest'
import { failed, type OperationId, operationId, unknown } from '../../src/core/base/outcome'
import { askMembers, checksEachChange, type MemberRequest, startOnNode } from '../../src/runtime/ask-members'
import type { Protocol } from '../../src/runtime/calls/round'
import type { StoreContext } from '../../src/runtime/context'
import { afterTurn } from '../../src/runtime/platform'
import type { AskOptions } from '../../src/runtime/receipt'
import { Waiters } from '../../src/runtime/waiters'
import { fakeClock } from './fake-clock'

const turn = () => new Promise<void>(afterTurn)
const operation = operationId('earlier', 1)

/** The members are a, b and c. `connected`, `lost` and `readOnly` list names of one character. */
function scripted({ self = 'a', connected = 'bc', lost = '', readOnly = '', epoch = 1, isRemoved = false } = {}) {
  const [clock, names] = [fakeClock(), new Set(connected)]
  const voting = { lost: new Map([...lost].map(name => [name, `Lost ${name}.`])) }
  const state = { self, life: 7, isRemoved, voting, members: { epoch, members: [...'abc'] } }
  const shell = { state, ask: vi.fn<(id: OperationId, request: object, isRetry: boolean) => void>(), request: vi.fn() }
  const store = {
    clock,
    options: {},
    isWaitedFor: true,
    waiters: new Waiters(clock),
    plan: { agreed: [...'xyz'].map(label => ({ label, key: label === 'z' ? 'other' : 'group' })) },
    rights: { problemOf: (label: string) => (readOnly.includes(label) ? 'Read-only.' : undefined) },
    refusals: { problem() {} },
    refusal: () => '',
    assertOpen() {},
    state: () => state,
    currentNode: () => ({ name: self, shell, peers: { isBusy: () => false, names, links: { all: [] } } }),
  } as unknown as StoreContext
  const outcomes: unknown[] = []
  function ask(question: Partial<MemberRequest> = {}, options: AskOptions = {}) {
    const update = { request: { kind: 'update', key: 'group' }, isRead: false, otherwise: 'fail' } as const
    const { isRead, otherwise } = { ...update, ...question }
    const kind = { isRead, isQueued: otherwise === 'queue' }
    const protocol: Protocol = { start: (request, attempt) => startOnNode(store, request, attempt, kind) }
    void askMembers(store, { kind: 'strong', label: 'x', keys: [], protocol, ...update, ...question }, options).then(
      outcome => outcomes.push(outcome),
    )
    return turn()
  }
  function forward(ms: number) {
    store.waiters.settle()
    clock.forward(ms)
    return turn()
  }
  return { store, clock, names, shell, outcomes, ask, forward }
}

type Setup = Parameters<typeof scripted>[0]

test.each<[string, boolean, Setup, Partial<MemberRequest>, AskOptions?]>([
  ['a majority', true, { connected: 'b' }, {}],
  ['a minority', false, { connected: '' }, {}],
  ['one member, from a client', true, { self: 'd', connected: 'b' }, {}],
  ['no member, from a client', false, { self: 'd', connected: '' }, {}],
  ['no member, from a removed store', true, { connected: '', isRemoved: true }, {}],
  ['fewer members than it needs', false, { connected: 'b' }, { needed: () => 3 }],
  ['a need for more members than exist', true, { connected: 'b' }, { needed: () => 4 }],
  ['enough for a first round', false, { connected: '' }, { neededFirst: () => 1 }],
  ['enough for a first round, and a deadline', true, { connected: '' }, { neededFirst: () => 1 }, { deadline: 9 }],
  ['a queue and a minority', true, { connected: '' }, { otherwise: 'queue' }],
  ['a queue and unknown members', false, { epoch: 0 }, { otherwise: 'queue' }],
  ['only read-only fields', false, { readOnly: 'xy' }, {}],
  ['some read-only fields', true, { readOnly: 'xz' }, {}],
  ['read-only fields that it reads', true, { readOnly: 'xy' }, { isRead: true }],
  ['an aborted signal', false, {}, {}, { signal: AbortSignal.abort() }],
])('an operation with %s reaches the node: %s', async (_, isStarted, setup, question, options) => {
  const { ask, shell } = scripted(setup)
  await ask(question, options)
  expect(shell.ask).toHaveBeenCalledTimes(Number(isStarted))
})

test.each<[Setup, string]>([
  [{}, 'No.'],
  [{ lost: 'c' }, 'No. Lost c.'],
  [{ lost: 'bc' }, 'Lost b. Lost c. No.'],
  [{ connected: 'b', lost: 'c' }, 'No. Not connected: c. Lost c.'],
  [{ connected: 'b', lost: 'b' }, 'Lost b. No. Not connected: c.'],
  [{ connected: '', lost: 'b' }, 'Not connected: b, c. No. Lost b.'],
])('a failure with %j names its cause first', async (setup, reason) => {
  const { store, ask, forward, outcomes } = scripted(setup)
  await ask({ otherwise: 'queue' }, { operation })
  store.questions?.replied(operation, failed('No.'))
  await forward(0)
  expect(outcomes).toEqual([failed(reason)])
})

test.each([
  ['an update', 'unknown', {}, undefined, 1],
  ['an update that had no effect', 'failed', {}, failed('Cancelled.'), 1],
  ['a read', 'failed', { isRead: true }, undefined, 1],
  ['a change of members', 'unknown', { request: { kind: 'members' } }, undefined, 0],
])('%s times out as %s, and only unknown changes the writer', async (_, kind, question, reply, cancellations) => {
  const { ask, forward, shell, outcomes } = scripted()
  shell.request.mockReturnValue(reply)
  await ask(question, { deadline: 10 })
  await forward(10)
  expect([outcomes, shell.request.mock.calls.length]).toMatchObject([[{ kind }], cancellations])
  await ask()
  expect(shell.ask).toHaveBeenLastCalledWith(kind === 'unknown' ? 'a:8/2' : 'a:7/2', expect.anything(), false)
})

test('an operation with two callers is cancelled when the last one gives up', async () => {
  const { ask, forward, shell } = scripted()
  for (const deadline of [10, 20]) await ask({}, { operation, deadline })
  await forward(10)
  expect(shell.request).not.toHaveBeenCalled()
  await forward(10)
  expect(shell.request.mock.calls).toEqual([[{ kind: 'end', of: operation }]])
})

test('the wait for a connection counts towards the deadline', async () => {
  const { ask, forward, shell, names, outcomes } = scripted({ connected: '' })
  await forward(5)
  await ask({}, { operation, deadline: 100 })
  await forward(60)
  names.add('b')
  await forward(0)
  await forward(39)
  expect([shell.ask.mock.calls, outcomes]).toMatchObject([[[operation, { deadlineAtMs: 105 }, true]], []])
  await forward(1)
  expect(outcomes).toMatchObject([{ kind: 'unknown' }])
})

test('the wait for a lost connection starts over after a reconnection, and leaves no timer', async () => {
  const { ask, forward, names, outcomes, clock } = scripted()
  await ask()
  names.clear()
  await forward(2000)
  names.add('b')
  await forward(50)
  names.clear()
  await forward(2399)
  expect(outcomes).toEqual([])
  await forward(1)
  expect([outcomes, clock.counts().waiting]).toMatchObject([[{ kind: 'unknown' }], 0])
})

test('a restart fails reads, leaves updates unknown, and retries queued operations that still wait', async () => {
  const { store, ask, forward, shell, outcomes } = scripted()
  await ask({ otherwise: 'queue' }, { deadline: 1 })
  await forward(1)
  await ask({ isRead: true })
  await ask({}, { operation })
  await ask({ otherwise: 'queue' })
  shell.ask.mockClear()
  store.questions?.ended('Restarted.')
  await turn()
  expect(outcomes.slice(1)).toEqual([failed('Restarted.'), unknown(operation, 'Restarted.')])
  expect(shell.ask.mock.calls).toEqual([['a:8/3', expect.anything(), true]])
})

test.each<[object[], boolean]>([
  [[], true],
  [[{ level: 5 }], false],
  [[{ level: 5 }, { level: 4 }], true],
  [[{ level: 5, hasRules: true }], true],
])('a member with the connections %j may check each change: %s', (links, expected) => {
  const peers = { links: { open: new Map([['b', links]]) } }
  expect(checksEachChange({ ...scripted().store, currentNode: () => ({ peers }) } as never)).toBe(expected)
})

test.each<[Partial<MemberRequest>, number]>([
  [{}, 1],
  [{ otherwise: 'queue' }, 0],
])('an operation with %j whose precondition is missing for five seconds has %i outcomes', async (question, count) => {
  const { ask, forward, outcomes } = scripted()
  await ask({ ...question, missing: () => 'No rows.' })
  await forward(4999)
  expect(outcomes).toEqual([])
  await forward(1)
  expect(outcomes).toMatchObject(Array(count).fill({ kind: 'failed', reason: expect.stringContaining('No rows.') }))
})

test('only updates count as changes, need the own user, and are reported to the inspector', async () => {
  const { store, ask, forward } = scripted()
  const [assertOwn, onUpdate] = [vi.fn(), vi.fn()]
  Object.assign(store, { ownership: { assertOwn }, onUpdate })
  for (const isRead of [true, false]) {
    await ask({ isRead }, { deadline: 5 })
    expect([store.questions?.hasChanges(), assertOwn.mock.calls.length]).toEqual([!isRead, Number(!isRead)])
  }
  await forward(5)
  expect([store.questions?.hasChanges(), onUpdate.mock.calls]).toEqual([false, [['x', expect.any(Promise)]]])
})

test.each([
  [undefined, 'No.'],
  ['No.', 'No.'],
  ['Down.', 'Down. No.'],
])('an engine with the problem %s needs no members, and fails with %s', async (problem, reason) => {
  const { store, ask, forward, outcomes } = scripted({ connected: '', epoch: 0 })
  await ask({ engine: { timing: { triedMs: () => 99 }, problem: () => problem } as never }, { operation })
  store.questions?.replied(operation, failed('No.'))
  await forward(0)
  expect(outcomes).toEqual([failed(reason)])
})

test.each([
  [false, 5000],
  [true, 2400],
])('an operation whose transfer breaks (refused for good: %s) waits %i ms', async (isFinal, ms) => {
  const { store, ask, forward, names, outcomes } = scripted()
  const node = store.currentNode()
  Object.assign(node.peers, { isBusy: () => true })
  Object.assign(store, { currentNode: () => node, refusals: { problem() {}, isFinal: () => isFinal } })
  await ask()
  await forward(0)
  names.clear()
  await forward(ms - 1)
  expect(outcomes).toEqual([])
  await forward(1)
  expect(outcomes).toMatchObject([{ kind: 'unknown' }])
})
