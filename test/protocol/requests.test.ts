// The start and the requests of a single node.

import { change, encode, openStruct, operationId, pnCounter, replica, view } from 'meldkit'
import { expect, test } from 'vitest'
import { jointMembers, membersOf } from '../../src/protocol/base/members'
import { filterDelta } from '../../src/protocol/kernel/class-settings'
import { fitsEdition } from '../../src/protocol/storage/old-editions'
import { node } from './support/full-node'

const Data = openStruct({ likes: pnCounter(), views: pnCounter() })
const machine = node({ eventual: Data, causal: Data, strong: [] })({ id: 'ann' })
const liked = (writer: string, by = 1, now = 1) =>
  change(Data, replica(Data, writer), ({ likes }) => likes.increment(by), { now })[0]
const like = { kind: 'change', of: 'eventual', recipe: (edit: never) => Object(edit).likes.increment() }
const failure = (cause: string) => [{ outcome: { kind: 'failed', reason: expect.stringContaining(cause) } }]

function single() {
  let state = machine.initial
  const step = (event: object) => {
    const next = machine.step(state, { wallMs: 1, monotonicMs: 1, random: 1, ...event } as never)
    state = next.state
    return next.effects.filter(({ kind }) => kind === 'persist' || kind === 'reply')
  }
  return {
    step,
    state: () => state,
    start: (records: [string, Uint8Array][] = [], damaged: string[] = []) =>
      step({ kind: 'start', members: ['ann'], epoch: 1, records: new Map(records), damaged }),
    request: (request: object) => step({ kind: 'request', operation: operationId('user', 1), request }),
  }
}

test('a change before the start fails', () => {
  expect(single().request(like)).toMatchObject(failure('not started'))
})

test('cancelling an operation that is not running has an unknown outcome', () => {
  const { start, request } = single()
  start()
  expect(request({ kind: 'end', of: operationId('user', 9) })).toMatchObject([{ outcome: { kind: 'unknown' } }])
})

test('a start replaces more than 64 records with one, and deletes them after that is saved', () => {
  const bytes = encode(Data, liked('bob'))
  const records = Array.from({ length: 65 }, (_, i): [string, Uint8Array] => [`eventual/${i + 1}`, bytes])
  expect(single().start(records.slice(1))).toEqual([])
  const { start, step } = single()
  expect(start(records)).toMatchObject([{ key: 'eventual/66', token: 1 }])
  expect(step({ kind: 'persisted', token: 1 })).toMatchObject(records.map(([key]) => ({ key, value: undefined })))
})

test('a damaged or torn member list is reported', () => {
  const [damaged, torn] = [single(), single()]
  damaged.start([['members', Uint8Array.of(1)]])
  torn.start([], ['members'])
  expect(damaged.state()).toMatchObject({ damaged: ['members'], members: { epoch: 0 } })
  expect(torn.state().damaged).toEqual(['members'])
})

test('a rewrite does nothing during a write', () => {
  const { start, request, step } = single()
  start()
  request(like)
  expect(request({ kind: 'save' })).toMatchObject([{ key: 'eventual/1' }])
  expect([request({ kind: 'rewrite' }), step({ kind: 'persisted', token: 1 })]).toEqual([[], []])
  expect(request({ kind: 'rewrite' })).toMatchObject([{ key: 'eventual/2' }])
})

test('importing a fork, or data with other retired writers, fails and changes nothing', () => {
  const { start, request, state } = single()
  start([['eventual/1', encode(Data, liked('bob'))]])
  const [of, retired] = ['eventual', liked('~retired#1')]
  expect(request({ kind: 'join', of, delta: liked('bob', 2) })).toMatchObject(failure('Forked'))
  expect(request({ kind: 'join', of, delta: retired })).toMatchObject(failure('history'))
  expect(request({ kind: 'offer', of, ghost: retired })).toMatchObject(failure('history'))
  expect(request({ kind: 'join', of, delta: retired, isOwn: true })).toMatchObject([
    { key: expect.stringContaining('eventual/aside/') },
    { outcome: { kind: 'ok' } },
  ])
  expect(view(Data, state().eventual.sync.replica).likes).toBe(1)
})

test('data with retired writers accepts only writers that were active after the retirement', () => {
  const retired = liked('~retired#1', 1, 50)
  const others = [retired, liked('bob', 1, 51), liked('bob', 1, 50), liked('~retired#2', 1, 51)]
  expect(others.map(other => fitsEdition(retired, other))).toEqual([true, true, false, false])
  expect(fitsEdition(replica(Data, 'new'), retired)).toBe(true)
})

test('a membership change keeps a member, and reuses no removed name', () => {
  const members = membersOf(3, ['ann'], undefined, ['bob'])
  expect(() => jointMembers(members, [])).toThrow('at least one')
  expect(() => jointMembers(members, ['bob'])).toThrow('bob was removed')
})

test('a rejection names the fields at fault, and none if a writer is', () => {
  const [after] = change(Data, replica(Data, 'bob', liked('cy')), ({ views }) => views.increment())
  const fields = (filter: Parameters<typeof filterDelta>[0]) =>
    filterDelta(filter, 'eventual', Data, 'bob', { before: replica(Data, 'ann'), after })?.data
  expect(fields(({ data }) => data.find(name => name === 'views'))).toEqual(['views'])
  expect(fields(({ data }) => (data.length > 1 ? 'not both' : undefined))).toEqual(['likes', 'views'])
  expect(fields(({ writers }) => writers.find(name => name === 'cy'))).toEqual([])
})
