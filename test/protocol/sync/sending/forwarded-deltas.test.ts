// A forwarded delta must be correct for peers that have fewer changes.

import { change, encode, lwwRegister, merge, replica } from 'meldkit'
import { expect, test } from 'vitest'
import { network } from '../support/by-hand'
import { inner } from '../support/checks'

const Last = lwwRegister(0)

// Otherwise, after a one-way partition, two nodes with the same changes keep different bytes.
test('a snapshot that fills a gap is forwarded with the removals of the changes beyond the gap', () => {
  const [ben, twelve] = change(Last, replica(Last, 'ben'), last => last.set(12))
  const [cy] = change(Last, replica(Last, 'cy'), last => last.set(5))
  const [later, eleven] = change(Last, merge(Last, cy, ben), last => last.set(11))

  const net = network(Last, ['alice', 'bob'], 'arrival')
  net.run()
  const [session, to] = [inner(net.state('bob')).session, inner(net.state('alice')).session]
  const receive = (bytes: Uint8Array, upTo: number) =>
    net.deliver({ from: 'bob', to: 'alice', message: { kind: 'changes', session, to, from: 0, upTo, bytes } })
  receive(encode(Last, twelve), 2)
  // The first change of cy is missing.
  receive(encode(Last, eleven), 3)
  const news = receive(encode(Last, later), 4).find(({ kind }) => kind === 'joined')
  if (news?.kind !== 'joined') throw new Error('Nothing was joined.')

  const reader = merge(Last, merge(Last, replica(Last, 'dan'), ben), cy)
  expect(encode(Last, merge(Last, reader, news.delta))).toEqual(encode(Last, merge(Last, reader, later)))
})
