// The reports of saved changes, and which of them count for stability.

import { counterOf, pnCounter, type ReplicaId, stableVector, view } from 'meldkit'
import { expect, test } from 'vitest'
import { type Envelope, network } from '../support/by-hand'

const Likes = pnCounter()
const members = ['alice', 'bob'] as readonly string[] as readonly ReplicaId[]

function pair() {
  const net = network(Likes, ['alice', 'bob'], 'causal')
  net.run()
  const stable = () => {
    const { matrix, replica } = net.state('alice')
    return counterOf(stableVector(matrix, { epoch: 1, members }), replica.id)
  }
  return { net, stable, like: () => net.change('alice', likes => likes.increment(1)) }
}

test('a change is stable only after all members have reported it as saved', () => {
  const { net, stable, like } = pair()
  like()
  net.run()
  expect(stable()).toBe(0)
  net.saved('bob')
  net.pass(5)
  expect(stable()).toBe(0)
  net.saved('alice')
  expect(stable()).toBe(1)
})

test('saves are reported promptly, and in batches', () => {
  const { net, stable, like } = pair()
  for (let i = 0; i < 10; i++) {
    like()
    net.run()
    net.saved('alice')
    net.saved('bob')
  }
  const acks = () => net.inFlight.filter(({ message }) => message.kind === 'ack').length
  net.advance(5)
  expect(acks()).toBe(2)
  net.run()
  expect(stable()).toBe(10)
})

test('reports from non-members and from other epochs do not count', () => {
  const { net, stable, like } = pair()
  net.start('carol')
  net.run()
  like()
  net.run()
  net.saved('carol')
  net.saved('alice')
  net.pass(5)
  expect(net.state('alice').matrix.rows.ids).toEqual(['alice', 'bob'])
  net.saved('bob')
  net.advance(5)
  const late = net.inFlight.splice(0)
  net.step('alice', { kind: 'members', members: ['alice', 'bob', 'carol'], epoch: 2 })
  for (const envelope of late) net.deliver(envelope)
  expect(stable()).toBe(0)
  expect(net.state('alice').matrix).toMatchObject({ epoch: 2, rows: { ids: ['alice'] } })
})

test('an earlier epoch is ignored', () => {
  const { net } = pair()
  net.step('alice', { kind: 'members', members: ['alice', 'bob', 'carol'], epoch: 2 })
  expect(net.step('alice', { kind: 'members', members: ['alice'], epoch: 1 })).toEqual([])
  expect(net.state('alice').matrix.epoch).toBe(2)
})

test('a member that restarts with less data counts only for that data', () => {
  const { net, stable, like } = pair()
  like()
  net.run()
  net.saved('bob')
  net.saved('alice')
  net.pass(5)
  expect(stable()).toBe(1)
  net.start('bob')
  net.run(({ message }: Envelope) => message.kind === 'changes')
  expect(stable()).toBe(0)
  net.pass(2000)
  net.saved('bob')
  net.pass(5)
  expect([stable(), view(Likes, net.replica('bob'))]).toEqual([1, 1])
})
