// The messages of a range comparison between two sync machines.

import { change, type Delta, decode, encode, lwwMap, openStruct, replica, type SyncMessage, text } from 'meldkit'
import { expect, test } from 'vitest'
import { type Envelope, network } from '../support/by-hand'
import { same } from '../support/same'

const Board = openStruct({ notes: text(), todos: lwwMap<number>() })
type Version = Delta<typeof Board>
const withoutLog = (version: Version) => decode(Board, encode(Board, version))
const notes = Array.from({ length: 500 }, (_, at) => (at * 2_654_435_761).toString(36)).join(' ')

/** Returns the disks of two replicas, each with a change that the other lacks. */
function diverged(count: number) {
  const [common] = change(Board, replica(Board, 'maker'), board => {
    board.notes.insert(0, notes)
    for (let at = 0; at < count; at++) board.todos.set(`${at}`, at)
  })
  return ['carol', 'dave'].map(name =>
    withoutLog(
      change(Board, replica(Board, name, common), board => {
        board.todos.set(name, 1)
        if (name === 'carol') board.notes.insert(0, name)
      })[0],
    ),
  )
}
const disks = diverged(120)
const names = ['alice', 'bob']

function meeting([left, right] = disks) {
  const net = network(Board, [], 'causal', { largeEntries: 10, isReliable: true })
  net.start('alice', left, names)
  net.start('bob', right, names)
  net.step('alice', { kind: 'connected', peer: 'bob' })
  net.step('bob', { kind: 'connected', peer: 'alice' })
  const seen: Envelope[] = []
  const record = (envelope: Envelope) => seen.push(envelope) < 0
  /** Delivers messages, except those of a kind. Returns those. */
  const until = (kind: string, ms = 50) => {
    const held: Envelope[] = []
    net.pass(ms, envelope => (envelope.message.kind === kind ? held.push(envelope) > 0 : record(envelope)))
    return held
  }
  /** Delivers a changed message, and returns the kinds of the answers and refusals. */
  const answersTo = (envelope: Envelope, more = {}) =>
    net
      .deliver({ ...envelope, message: { ...envelope.message, ...more } as SyncMessage })
      .flatMap(effect => (effect.kind === 'send' ? effect.message.kind : effect.kind === 'refused' ? 'refused' : []))
  const count = (kind: string, from?: string) =>
    seen.filter(each => each.message.kind === kind && (from ?? each.from) === each.from).length
  return { net, seen, until, answersTo, count, isOne: () => same(Board, net.replica('alice'), net.replica('bob')) }
}

test('one comparison, led by the first name, serves both directions and resends no common text', () => {
  const { seen, until, count, isOne } = meeting()
  until('none')
  expect(isOne()).toBe(true)
  expect(count('ask', 'bob')).toBeLessThanOrEqual(1)
  expect(count('ask', 'alice')).toBeGreaterThan(1)
  expect([count('answer', 'bob'), count('answer', 'alice'), count('fragment')]).toEqual([count('ask', 'alice'), 0, 0])
  const answers = seen.flatMap(({ message }) => (message.kind === 'answer' ? message : []))
  expect(answers.map(({ head }) => head !== undefined)).toEqual(answers.map((_, at) => at === 0))
  const bytes = seen.reduce((sum, { message }) => sum + ('bytes' in message ? message.bytes.length : 0), 0)
  expect(bytes).toBeLessThan(notes.length / 2)
  expect(until('ask', 60_000)).toEqual([])
})

test('an answer counts only for the running round of the running comparison', () => {
  const { until, answersTo } = meeting()
  const [answer] = until('answer')
  for (const other of [{ begun: 999 }, { round: 1 }, { session: 1 }, { to: 1 }])
    expect(answersTo(answer!, other)).toEqual([])
  expect([answersTo(answer!), answersTo(answer!)]).toEqual([['ask'], []])
})

test('a lost answer is requested again, and the peer starts no comparison meanwhile', () => {
  const { net, seen, until, count, isOne } = meeting()
  until('answer')
  const ofBob = count('ask', 'bob')
  until('answer', 6000)
  const asks = seen.filter(({ from, message }) => from === 'alice' && message.kind === 'ask')
  expect([asks, count('ask', 'bob')]).toEqual([[asks[0], asks[0]], ofBob])
  net.change('bob', ({ todos }) => todos.set('meanwhile', 1))
  until('none', 60_000)
  expect([isOne(), count('fragment')]).toEqual([true, 0])
})

test('a query for an earlier session gets no answer, and a damaged one is refused', () => {
  const { until, answersTo } = meeting()
  const ask = until('ask', 1000).find(({ from }) => from === 'alice')!
  expect(answersTo(ask, { to: 1 })).not.toContain('answer')
  expect(answersTo(ask, { bytes: new Uint8Array(20) })).toEqual(['refused'])
  expect(answersTo(ask)).toEqual(['answer'])
})

test('if the peer answers from another version, the whole state is sent', () => {
  const { net, until, answersTo, count, isOne } = meeting()
  net.deliver(until('answer')[0]!)
  const ask = until('ask').find(({ from }) => from === 'alice')!
  net.change('bob', ({ todos }) => todos.set('meanwhile', 1))
  answersTo(ask, { begun: 999 })
  const [answer] = until('answer')
  expect(answersTo(answer!, { begun: Reflect.get(ask.message, 'begun') })).toContain('fragment')
  until('none', 60_000)
  expect([isOne(), count('fragment') > 0]).toEqual([true, true])
})

test('the fingerprints of a large state are computed in several steps, without waiting for a retry', () => {
  const { net, until, count, isOne } = meeting(diverged(700))
  until('none', 0)
  expect(count('ask')).toBe(0)
  until('none')
  expect([isOne(), count('fragment'), net.notes('alice').includes('sent again')]).toEqual([true, 0, false])
  expect(count('answer')).toBe(count('ask', 'alice'))
})
