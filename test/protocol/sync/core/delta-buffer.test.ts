// The deltas kept for lagging peers take bounded memory, however large each change is.

import { change, lwwMap, replica, text, view } from 'meldkit'
import { expect, test } from 'vitest'
import { heapSize } from '../../../../src/core/base/heap-size'
import { syncMachine } from '../../../../src/protocol/sync/core/sync-machine'
import type { SyncState } from '../../../../src/protocol/sync/core/sync-state'
import { allExtensions } from '../../../../src/protocol/sync/full-sync'
import { loggedDeltas } from '../../../../src/replica/replica'
import { noise } from '../../../codec/pack-samples'
import { slow } from '../../../support/depth'
import { network } from '../support/by-hand'

const Files = lwwMap<string>()
const now = { wallMs: 0, monotonicMs: 0, random: 7 }

test.each([true, false])('a large value that is replaced often is not kept each time (sending: %s)', slow, isLoaded => {
  const machine = syncMachine({ type: Files, delivery: 'arrival' }, { ...allExtensions, isLoaded: () => isLoaded })
  const start = { ...now, kind: 'start', replica: replica(Files, 'alice'), members: ['alice'], epoch: 1 } as const
  let state = machine.step(machine.initial, start).state as SyncState<typeof Files>
  for (let i = 0; i < 100; i++) {
    const value = `${i}`.padEnd(1_000_000, 'x')
    const [next, delta] = change(Files, state.replica, files => files.set('photo', value))
    state = machine.step(state, { ...now, kind: 'made', replica: next, delta }).state as SyncState<typeof Files>
  }
  expect(view(Files, state.replica).get('photo')).toMatch(/^99x/)
  // This also counts dropped entries that are still referenced.
  expect(heapSize(state.buffer.entries)).toBeLessThan(40_000_000)
  const logged = [...loggedDeltas(state.replica.log)].reduce((sum, delta) => sum + heapSize(delta.state), 0)
  expect(logged).toBeLessThan(40_000_000)
  expect(state.buffer.entries.length > 5).toBe(isLoaded)
})

test.each([
  ['are let go without another peer', ['alice', 'bob'], 0],
  ['are kept for others', ['alice', 'bob', 'carol'], 1],
])('the bytes of a long change that a peer sent %s', slow, (_, names, count) => {
  const net = network(text(), names, 'arrival')
  net.run()
  const next = noise(1)
  const characters = Array.from({ length: 40_000 }, () => String.fromCharCode(97 + (next() % 26))).join('')
  net.change('alice', notes => notes.insert(0, characters))
  net.run()
  expect(view(text(), net.replica('bob'))).toBe(characters)
  expect((net.state('bob') as SyncState<ReturnType<typeof text>>).buffer.known).toHaveLength(count)
})

test.each([true, false])('recent deltas are dropped once they take over 32 MiB (sending: %s)', isLoaded => {
  const machine = syncMachine({ type: Files, delivery: 'arrival' }, { ...allExtensions, isLoaded: () => isLoaded })
  const start = { ...now, kind: 'start', replica: replica(Files, 'alice'), members: ['alice'], epoch: 1 } as const
  let { state } = machine.step(machine.initial, start)
  // Recording one delta of 200 KB again and again is much quicker than making many.
  const [next, delta] = change(Files, state.replica, files => files.set('photo', 'x'.repeat(100_000)))
  const fitting = Math.floor(2 ** 25 / heapSize(delta.state))
  for (let count = 1; count <= fitting + 2; count++) {
    state = machine.step(state, { ...now, kind: 'made', replica: next, delta }).state
    expect([...loggedDeltas(state.replica.log)]).toHaveLength(count === fitting + 1 ? 0 : 1)
    expect((state as SyncState<typeof Files>).buffer.entries.dropped > 0).toBe(isLoaded && count > fitting)
  }
})

test.each([true, false])('a quiet machine keeps the deltas of one or two weeks (sending: %s)', isLoaded => {
  const machine = syncMachine({ type: Files, delivery: 'arrival' }, { ...allExtensions, isLoaded: () => isLoaded })
  const start = { ...now, kind: 'start', replica: replica(Files, 'alice'), members: ['alice'], epoch: 1 } as const
  let state = machine.step(machine.initial, start).state as SyncState<typeof Files>
  for (let day = 0; day < 40; day++) {
    const [next, delta] = change(Files, state.replica, files => files.set('photo', `${day}`))
    const event = { ...now, monotonicMs: day * 86_400_000, kind: 'made', replica: next, delta } as const
    state = machine.step(state, event).state as SyncState<typeof Files>
    // This also counts dropped entries that are still referenced.
    const buffered = state.buffer.entries.tail.filter(entry => entry !== undefined)
    for (const { length } of [[...loggedDeltas(state.replica.log)], ...(isLoaded ? [buffered] : [])]) {
      expect(length).toBeGreaterThanOrEqual(Math.min(day + 1, 7))
      expect(length).toBeLessThanOrEqual(14)
    }
  }
})

test('a machine that starts in a later week keeps the log of its replica for at least a week', () => {
  const machine = syncMachine({ type: Files, delivery: 'arrival' }, allExtensions)
  const on = (day: number) => ({ ...now, monotonicMs: day * 86_400_000 })
  const [logged] = change(Files, replica(Files, 'alice'), files => files.set('photo', 'first'))
  let { state } = machine.step(machine.initial, { ...on(20), kind: 'start', replica: logged, members: [], epoch: 1 })
  for (const day of [20, 21]) {
    const [next, delta] = change(Files, state.replica, files => files.set('photo', `${day}`))
    state = machine.step(state, { ...on(day), kind: 'made', replica: next, delta }).state
  }
  expect([...loggedDeltas(state.replica.log)]).toHaveLength(3)
})

test('a machine that starts again before each delta still ages its log', () => {
  const machine = syncMachine({ type: Files, delivery: 'arrival' }, allExtensions)
  let state = machine.initial
  let held = replica(Files, 'alice')
  for (let day = 0; day < 40; day++) {
    const moment = { ...now, monotonicMs: day * 86_400_000 }
    state = machine.step(state, { ...moment, kind: 'start', replica: held, members: [], epoch: 1 }).state
    const [next, delta] = change(Files, held, files => files.set('photo', `${day}`))
    state = machine.step(state, { ...moment, kind: 'made', replica: next, delta }).state
    held = state.replica
  }
  expect([...loggedDeltas(held.log)].length).toBeLessThanOrEqual(14)
})

test('a peer gets changes that have left the delta buffer after two weeks', () => {
  const net = network(Files, ['alice', 'bob'], 'causal')
  net.run()
  for (let week = 0; week < 4; week++) {
    net.change('alice', files => files.set(`${week}`, 'photo'))
    net.advance(604_800_000)
    net.run(() => true)
  }
  net.pass(60_000)
  expect([...view(Files, net.replica('bob')).keys()].sort()).toEqual(['0', '1', '2', '3'])
})
