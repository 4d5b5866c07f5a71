// A refused message changes nothing, and does not affect other peers.

import {
  type AnyCrdt,
  change,
  DecodeError,
  type Delta,
  encode,
  pnCounter,
  replica,
  type SyncOptions,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { network } from '../support/by-hand'
import { inner } from '../support/checks'

const Likes = pnCounter()

function trio(options: Partial<SyncOptions<typeof Likes>> = {}, delivery: 'causal' | 'arrival' = 'causal') {
  const net = network(Likes, ['alice', 'bob', 'carol'], delivery, options)
  net.run()
  /** Delivers bytes to alice as the sender's next message. */
  const send = (bytes: Uint8Array, from = 'bob') => {
    const session = inner(net.state(from)).session
    const to = inner(net.state('alice')).session
    return net.deliver({ from, to: 'alice', message: { kind: 'changes', session, to, from: 0, upTo: 9, bytes } })
  }
  const refusals = () => net.effects('alice').flatMap(effect => (effect.kind === 'refused' ? [effect.reason] : []))
  return { net, send, refusals }
}

const by = (id: string, amount = 1) => change(Likes, replica(Likes, id), likes => likes.increment(amount))[1]

test('bytes that do not decode are refused', () => {
  const { net, send, refusals } = trio()
  const before = net.replica('alice')
  send(new Uint8Array([1, 2, 3]))
  expect(refusals()).toHaveLength(1)
  expect(net.replica('alice')).toBe(before)
  expect(net.state('alice').peers.get('bob')?.seen.ids).toEqual([])
})

test('unknown changes under the writer id of the receiver are refused as forged', () => {
  const { net, send, refusals } = trio()
  send(encode(Likes, by(net.replica('alice').id)))
  expect(refusals()[0]).toContain('forged')
  expect(view(Likes, net.replica('alice'))).toBe(0)
})

test('an acknowledgement of what was never sent is refused', () => {
  const { net, refusals } = trio()
  const { session } = inner(net.state('alice'))
  const by = inner(net.state('bob')).session
  const { saved, epoch } = inner(net.state('bob'))
  net.deliver({ from: 'bob', to: 'alice', message: { kind: 'ack', session, by, upTo: 5, saved, epoch } })
  expect(refusals()).toHaveLength(1)
  net.change('alice', likes => likes.increment(1))
  net.run()
  expect(view(Likes, net.replica('bob'))).toBe(1)
})

test('a fork is refused', () => {
  const { net, send, refusals } = trio()
  send(encode(Likes, by('dave', 1)))
  send(encode(Likes, by('dave', 5)))
  expect(refusals()[0]).toContain('two histories')
  expect(view(Likes, net.replica('alice'))).toBe(1)
})

test('a forbidden change is not merged, but those of other peers are', () => {
  const canApply = (delta: Delta<typeof Likes>) => Math.abs(view(Likes, delta)) < 100
  for (const delivery of ['causal', 'arrival'] as const) {
    const { net, send, refusals } = trio({ canApply }, delivery)
    send(encode(Likes, by('bob', 100)))
    expect(refusals()).toEqual([expect.stringContaining('canApply')])
    send(encode(Likes, by('dave')), 'carol')
    expect(view(Likes, net.replica('alice'))).toBe(1)
  }
})

test('valid changes that arrive mixed with forbidden ones are still accepted later', () => {
  const canApply = (delta: Delta<typeof Likes>) => Math.abs(view(Likes, delta)) < 100
  const { net, send, refusals } = trio({ canApply })
  const eve = change(Likes, replica(Likes, 'eve', by('dave')), likes => likes.increment(200))[0]
  send(encode(Likes, eve))
  expect(refusals()).toHaveLength(1)
  send(encode(Likes, by('dave')), 'carol')
  expect(view(Likes, net.replica('alice'))).toBe(1)
})

test('changes of a newer schema are neither joined nor acknowledged, and the rest goes on', () => {
  const Newer: typeof Likes = {
    ...Likes,
    read(reader: Parameters<AnyCrdt['read']>[0]) {
      const state = Likes.read(reader)
      if (view(Likes, { ...by('x'), state }) === 7) throw new DecodeError('upgrade', 0, 'fields known here', 7)
      return state
    },
  }
  const net = network(Newer, ['alice', 'bob', 'carol'], 'causal')
  net.run()
  net.change('bob', likes => likes.increment(7))
  net.run()
  expect(net.state('alice').peers.get('bob')?.needsUpgrade).toBe(true)
  expect(net.effects('alice').some(({ kind }) => kind === 'refused')).toBe(false)
  net.change('carol', likes => likes.increment(1))
  net.run()
  expect(view(Likes, net.replica('alice'))).toBe(1)
  expect(view(Likes, net.replica('bob'))).toBe(8)
})
