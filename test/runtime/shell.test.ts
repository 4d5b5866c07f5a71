// The shell around a scripted node: the order of events and effects, and what follows an exception.

import { describe, expect, test, vi } from 'vitest'
import { failed, ok, operationId } from '../../src/core/base/outcome'
import { NotLoadedError } from '../../src/runtime/lazy'
import { soon } from '../../src/runtime/platform'
import { Shell } from '../../src/runtime/shell'
import { errorNaming } from '../support/naming'
import { fakeClock } from './fake-clock'
import { microtasks } from './microtasks'

interface Event {
  readonly kind: string
  readonly operation?: string
  readonly request?: { readonly kind: string }
  readonly timer?: string
  readonly message?: string
  readonly peer?: string
}

const bug = new Error('bug')
const operation = operationId('me', 1)
const request = (kind: string) => ({ kind }) as never
const message = (from: string, message: string) => ({ kind: 'message', from, message }) as never

/** Throws the first `times` calls, and then has no effects. */
function failing(times = 1, error: unknown = bug) {
  let left = times
  return () => {
    if (left-- > 0) throw error
    return []
  }
}

/** `script` has the effects of the events, by name. `steps` lists the names of the steps that succeeded. */
function started(script: Record<string, (event: Event) => readonly object[]> = {}, parts: object[] = []) {
  const clock = { ...fakeClock(), afterTurn: soon }
  const steps: string[] = []
  const spies = <Name extends string>(...names: Name[]) =>
    Object.fromEntries(names.map(name => [name, vi.fn()])) as Record<Name, ReturnType<typeof vi.fn<() => void>>>
  const peers = spies('send', 'broadcast', 'disconnect', 'met', 'reset', 'resetDependents', 'rejected')
  const disk = spies('put', 'flush', 'abort')
  const host = { ...spies('fault', 'onError', 'settled'), waiters: spies('limit'), questions: spies('replied') }
  const step = vi.fn((state: object, event: Event) => {
    const name = event.request?.kind ?? event.timer ?? event.message ?? `${event.kind} ${event.peer ?? ''}`.trim()
    const effects = script[name]?.(event) ?? []
    if (name !== 'start') steps.push(name)
    return { state, effects }
  })
  const shell = new Shell({ ...host, clock, random: () => 4 } as never)
  const node = { initial: { self: 'me' }, step, partsIn: () => parts }
  shell.start(node as never, peers as never, disk as never, { members: [], epoch: 0, records: new Map(), damaged: [] })
  async function pass(ms = 0): Promise<void> {
    await microtasks()
    clock.forward(ms)
    await microtasks()
  }
  async function receive(...events: readonly object[]): Promise<void> {
    for (const event of events) shell.inbound.push(event as never)
    await microtasks()
  }
  return { shell, clock, peers, disk, host, step, steps, pass, receive }
}

const timer = (afterMs: number) => ({ kind: 'timer', timer: 'tick', afterMs })
const send = { kind: 'send', to: 'ann', message: 'hi' }
const broadcast = { kind: 'broadcast', to: ['ann', 'bob'] }
const persist = { kind: 'persist', key: 'k', value: 'v', token: 3 }
const rejected = { kind: 'rejected', peer: 'ann' }

describe('steps and effects', () => {
  test('every event has the time, a random number and the traffic', () => {
    const { shell, clock, step, peers } = started()
    clock.forward(7)
    shell.saved(3)
    shell.request(request('edit'))
    const moment = { wallMs: clock.wallMs(), monotonicMs: 7, random: 4, traffic: peers }
    expect(step.mock.calls.slice(1).map(([, event]) => event)).toMatchObject([
      { kind: 'persisted', token: 3, ...moment },
      { kind: 'request', ...moment },
    ])
  })

  test('each effect reaches only its own receiver, after the call that caused it', async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    const others = [
      { kind: 'disconnect', peer: 'bob', reason: 'rude' },
      { kind: 'warning', text: 'careful' },
      { kind: 'error', text: 'broken' },
      { kind: 'reply', operation, outcome: ok(1) },
    ]
    const { peers, disk, host, pass } = started({ start: () => [send, broadcast, persist, rejected, ...others] })
    const receivers = [peers.send, peers.broadcast, disk.put, peers.rejected, peers.disconnect, warn, host.onError]
    const before = receivers.flatMap(each => each.mock.calls as unknown[])
    await pass()
    const calls = [...receivers, host.questions.replied].map(each => [...each.mock.calls])
    warn.mockRestore()
    expect(before).toEqual([])
    expect(calls).toEqual([
      [['ann', 'hi']],
      [[broadcast]],
      [['k', 'v', 3]],
      [[rejected]],
      [['bob', 'rude']],
      [['careful']],
      [[new Error('broken')]],
      [[operation, ok(1)]],
    ])
    expect([disk.flush.mock.calls.length, host.fault.mock.calls]).toEqual([1, []])
  })

  test('a synchronous request returns its own reply, and other replies go to the questions', async () => {
    const { shell, host, pass } = started({
      edit: event => [
        { ...send, operation: event.operation },
        { kind: 'reply', operation, outcome: failed('other') },
        { kind: 'reply', operation: event.operation, outcome: ok('own') },
      ],
    })
    expect([shell.request(request('edit')), shell.request(request('silent'))]).toEqual([ok('own'), undefined])
    await pass()
    expect(host.questions.replied.mock.calls).toEqual([[operation, failed('other')]])
  })

  test('the changes of one tick settle once, first in the parts and then in the store', async () => {
    const part = { settled: vi.fn(), resume: () => ['presence'] }
    const { shell, host, pass } = started({}, [{}, part])
    await pass()
    shell.request(request('edit'))
    shell.request(request('edit'))
    await pass()
    expect([host.settled.mock.calls.length, part.settled.mock.calls.length]).toEqual([2, 2])
    expect(part.settled).toHaveBeenCalledBefore(host.settled)
    expect(shell.resumeRequests()).toEqual(['presence'])
  })

  test('inside a step a request throws, and an insisted one runs afterwards', async () => {
    const { shell, steps, host, pass } = started({
      edit() {
        expect(() => shell.request(request('nested'))).toThrow(errorNaming('edit-outside-change', 'recipe'))
        shell.insist('key', request('later'))
        return []
      },
    })
    shell.request(request('edit'))
    await pass()
    shell.insist('key', request('now'))
    expect([steps, host.fault.mock.calls]).toEqual([['edit', 'later', 'now'], []])
  })

  test('a timer fires on time unless it is canceled', async () => {
    const { shell, steps, pass } = started({ set: () => [timer(50)], clear: () => [{ kind: 'cancel', timer: 'tick' }] })
    shell.request(request('set'))
    await pass(50)
    shell.request(request('set'))
    shell.request(request('clear'))
    await pass(500)
    expect(steps).toEqual(['set', 'tick', 'set', 'clear'])
  })

  test('write and quit run their effects at once, and retry a failed step once', () => {
    const { shell, steps, peers, host } = started({ save: failing(1), flush: failing(2), quit: () => [send] })
    shell.write()
    shell.quit()
    expect([steps, peers.send.mock.calls.length]).toEqual([['save', 'leave', 'quit'], 1])
    expect(host.fault.mock.calls).toEqual([[bug], [bug]])
  })

  test('stop runs the remaining effects, and leaves no timer, retry or event', async () => {
    const missing = new NotLoadedError('maps', () => Promise.reject(bug))
    const script = { start: () => [timer(50)], persisted: failing(), lazy: failing(1, missing), edit: () => [send] }
    const { shell, steps, peers, host, clock, pass, receive } = started(script)
    shell.saved(1)
    shell.insist('key', request('lazy'))
    await pass()
    shell.request(request('edit'))
    shell.inbound.push(message('ann', 'queued'))
    shell.stop()
    expect([peers.send.mock.calls.length, clock.counts().waiting]).toEqual([1, 0])
    host.settled.mockClear()
    shell.insist('key', request('late'))
    await receive(message('ann', 'late'))
    expect([steps, host.settled.mock.calls]).toEqual([['edit'], []])
  })
})

describe('a step that throws', () => {
  test.each([
    [false, { kind: 'failed' }],
    [true, { kind: 'unknown', operation }],
  ])('ends an operation, which is a retry: %s', async (isRetry, outcome) => {
    const { shell, host, pass } = started({ update: failing() })
    await pass()
    shell.ask(operation, request('update'), isRetry)
    await pass()
    expect(host.questions.replied.mock.calls).toEqual([
      [operation, { ...outcome, reason: expect.stringMatching('bug') }],
    ])
    expect(host.fault.mock.calls).toEqual([[bug]])
  })

  test('is repeated, and only a second failure disconnects the peers that wait', async () => {
    const { steps, peers, host, pass } = started({ start: () => [timer(1)], tick: failing(2) })
    await pass(1)
    expect([host.fault.mock.calls, peers.resetDependents.mock.calls]).toEqual([[[bug]], []])
    await pass(60_000)
    expect([steps, peers.resetDependents.mock.calls.length]).toEqual([['tick'], 1])
  })

  test.each([timer(1e9), { kind: 'cancel', timer: 'tick' }])('is not repeated after the effect %j', async effect => {
    const { shell, steps, pass } = started({ start: () => [timer(1)], tick: failing(), edit: () => [effect] })
    await pass(1)
    shell.request(request('edit'))
    await pass(60_000)
    expect(steps).toEqual(['edit'])
  })

  test('is replaced by a later event of its kind', async () => {
    const { shell, steps, pass } = started({ persisted: failing() })
    shell.saved(1)
    shell.saved(2)
    await pass(60_000)
    expect(steps).toEqual(['persisted'])
  })

  test('on a report of the disk is repeated before the final write', () => {
    const { shell, steps } = started({ persisted: failing() })
    shell.saved(1)
    shell.write()
    expect(steps).toEqual(['persisted', 'save', 'leave'])
  })

  test('skips the messages of that peer until it has really disconnected', async () => {
    const { steps, peers, receive } = started({ bad: failing() })
    const left = { kind: 'disconnected', peer: 'ann' }
    await receive(message('ann', 'bad'), message('ann', 'lost'), message('bob', 'other'), () => undefined)
    await receive({ ...left, isRenewed: true }, { kind: 'connected', peer: 'ann' }, message('ann', 'lost'))
    await receive(left, () => message('ann', 'again'))
    expect(steps).toEqual(['other', 'disconnected ann', 'connected ann', 'disconnected ann', 'again'])
    expect([peers.reset.mock.calls, peers.met.mock.calls]).toEqual([[[['ann'], bug]], [['ann']]])
  })

  test('on a new connection resets that peer', async () => {
    const { peers, receive } = started({ 'connected ann': failing() })
    await receive({ kind: 'connected', peer: 'ann' })
    expect([peers.reset.mock.calls, peers.met.mock.calls]).toEqual([[[['ann'], bug]], [['ann']]])
  })

  test('on a message of the node to itself is repeated later, in place of the next ones', async () => {
    const { steps, peers, receive, pass } = started({ work: failing() })
    await receive(message('me', 'work'), message('me', 'work'), message('bob', 'other'))
    await pass(60_000)
    expect([steps, peers.reset.mock.calls]).toEqual([['other', 'work'], []])
  })

  test('on a disconnection, or while decoding, holds back later events until it succeeds', async () => {
    const { steps, peers, host, receive, pass } = started({ 'disconnected ann': failing() })
    const decode = failing()
    await receive({ kind: 'disconnected', peer: 'ann' }, () => decode() && message('bob', 'one'), message('bob', 'two'))
    expect(steps).toEqual([])
    await pass(60_000)
    await pass(60_000)
    expect([steps, peers.reset.mock.calls]).toEqual([['disconnected ann', 'one', 'two'], []])
    expect(host.fault.mock.calls).toEqual([[bug], [bug]])
  })
})

describe('a step that needs code', () => {
  test('is replayed once that has loaded, and only the events of connections wait for it', async () => {
    let load = () => {}
    const loading = new Promise<void>(resolve => (load = resolve))
    const missing = new NotLoadedError('maps', () => loading)
    const { shell, steps, host, receive, pass } = started({ one: failing(1, missing), update: failing(1, missing) })
    shell.ask(operation, request('update'), false)
    await receive(message('ann', 'one'), message('bob', 'two'))
    shell.saved(1)
    load()
    await pass()
    expect([steps, host.fault.mock.calls]).toEqual([['persisted', 'update', 'one', 'two'], []])
  })

  test('limits the waiting calls and disconnects the peers that wait if the code fails to load twice', async () => {
    const missing = new NotLoadedError('maps', () => Promise.reject(bug))
    const { shell, host, peers, pass } = started({ update: failing(1, missing) })
    shell.ask(operation, request('update'), false)
    await pass(60_000)
    expect([host.onError.mock.calls, host.waiters.limit.mock.calls]).toEqual([
      [[bug]],
      [[expect.stringMatching('bug')]],
    ])
    expect(peers.resetDependents).toHaveBeenCalledOnce()
  })
})

test('an effect that throws is reported to its receiver, and the later ones run', async () => {
  const effects = [send, broadcast, persist, rejected, timer(5), { kind: 'disconnect' }]
  const { peers, disk, host, clock, steps, pass } = started({ start: () => effects })
  for (const each of [peers.send, peers.broadcast, peers.rejected, disk.put]) each.mockImplementation(failing())
  clock.after = vi.fn(clock.after).mockImplementationOnce(failing() as never)
  await pass(60_000)
  expect(peers.reset.mock.calls).toEqual([
    [['ann'], bug],
    [['ann', 'bob'], bug],
  ])
  expect([disk.abort.mock.calls, host.fault.mock.calls, steps]).toEqual([[[bug]], [[bug], [bug]], ['tick']])
  expect(peers.disconnect).toHaveBeenCalledOnce()
})
