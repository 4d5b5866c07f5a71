// Scripted tests of how changes travel between peers.

import { addWinsSet, pnCounter, type SyncMessage, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { type Envelope, network } from '../support/by-hand'

const Likes = pnCounter()
const Tags = addWinsSet<string>()
type Changes = Extract<SyncMessage, { kind: 'changes' }>
type Ack = Extract<SyncMessage, { kind: 'ack' }>

const isChanges = ({ message }: Envelope): boolean => message.kind === 'changes'
const changesIn = (inFlight: readonly Envelope[]): Changes[] =>
  inFlight.flatMap(({ message }) => (message.kind === 'changes' ? [message] : []))
const acksIn = (inFlight: readonly Envelope[]): Ack[] =>
  inFlight.flatMap(({ message }) => (message.kind === 'ack' ? [message] : []))
const like = (
  net: { change: (name: string, recipe: (likes: { increment: (by: number) => unknown }) => unknown) => unknown },
  name = 'alice',
  by = 1,
) => net.change(name, likes => likes.increment(by))

function pair(delivery: 'causal' | 'arrival' = 'causal', options: Parameters<typeof network<typeof Likes>>[3] = {}) {
  const net = network(Likes, ['alice', 'bob'], delivery, options)
  net.run()
  return net
}

describe('changes', () => {
  test('a lone change leaves at once, and is acknowledged', () => {
    const net = pair()
    like(net)
    expect(net.inFlight).toMatchObject([{ from: 'alice', to: 'bob', message: { kind: 'changes' } }])
    net.run()
    expect(view(Likes, net.replica('bob'))).toBe(1)
    expect(net.state('alice').peers.get('bob')?.seen).toEqual(net.replica('alice').seen)
  })

  test('are batched while a message is in flight, and sent on its acknowledgement', () => {
    const net = pair()
    for (let i = 0; i < 100; i++) like(net)
    expect(changesIn(net.inFlight)).toHaveLength(1)
    net.run()
    expect(view(Likes, net.replica('bob'))).toBe(100)
    const sent = net.effects('alice').filter(effect => effect.kind === 'send' && effect.message.kind === 'changes')
    expect(sent).toHaveLength(2)
  })

  test('a batch is sent after 5 ms, even without an acknowledgement', () => {
    const net = pair()
    like(net)
    like(net)
    like(net)
    expect(changesIn(net.inFlight)).toHaveLength(1)
    net.advance(5)
    expect(changesIn(net.inFlight).map(({ from, upTo }) => [from, upTo])).toEqual([
      [0, 2],
      [2, 4],
    ])
  })

  test('in flight never exceed the window', () => {
    const net = pair('causal', { windowBytes: 1 })
    for (let i = 0; i < 20; i++) {
      like(net)
      net.advance(5)
    }
    expect(changesIn(net.inFlight)).toHaveLength(1)
    net.run()
    expect(view(Likes, net.replica('bob'))).toBe(20)
  })

  test('that are lost are resent in one message with later ones', () => {
    const net = pair()
    like(net)
    like(net)
    net.pass(5, isChanges)
    expect(view(Likes, net.replica('bob'))).toBe(0)
    net.pass(500)
    expect(net.notes('alice')).toContain('sent again')
    expect(view(Likes, net.replica('bob'))).toBe(2)
  })

  test('are not echoed to their sender, and known ones are not forwarded', () => {
    const net = network(Tags, ['alice', 'bob', 'carol'], 'causal')
    net.run()
    net.change('alice', tags => tags.add('a'))
    const seen: string[] = []
    for (let envelope = net.inFlight.shift(); envelope !== undefined; envelope = net.inFlight.shift()) {
      if (isChanges(envelope)) seen.push(`${envelope.from} to ${envelope.to}`)
      net.deliver(envelope)
    }
    expect(seen.filter(text => text.endsWith('to alice'))).toEqual([])
    expect(seen.length).toBeLessThanOrEqual(4)
    net.pass(3000)
    expect(changesIn(net.inFlight)).toEqual([])
  })

  test('are forwarded to peers that cannot reach their author', () => {
    const apart = ({ from, to }: Envelope) => [from, to].sort().join() === 'alice,carol'
    const net = network(Tags, ['alice', 'bob', 'carol'], 'causal')
    net.run(apart)
    net.change('alice', tags => tags.add('a'))
    net.run(apart)
    expect(view(Tags, net.replica('carol')).has('a')).toBe(true)
  })
})

describe('an early interval', () => {
  /** Two messages of alice, of which bob gets the second first. */
  const swapped = (delivery: 'causal' | 'arrival') => {
    const net = pair(delivery)
    like(net, 'alice', 1)
    // A counter's delta has the sum of its writer.
    like(net, 'alice', 10)
    net.advance(5)
    const [first, second] = net.inFlight.splice(0) as [Envelope, Envelope]
    net.deliver(second)
    const shown = view(Likes, net.replica('bob'))
    const acks = acksIn(net.inFlight).map(({ upTo }) => upTo)
    net.deliver(first)
    return { net, shown, acks, after: acksIn(net.inFlight).at(-1)?.upTo }
  }

  test('is held under causal delivery, then merged and acknowledged in order', () => {
    const { net, shown, acks, after } = swapped('causal')
    expect([shown, acks, after]).toEqual([0, [0], 3])
    expect(net.notes('bob')).toContain('gap in delta interval')
    expect(view(Likes, net.replica('bob'))).toBe(11)
  })

  test('is merged immediately under delivery on arrival, but acknowledged only once the gap is filled', () => {
    const { net, shown, acks, after } = swapped('arrival')
    expect([shown, acks, after]).toEqual([11, [0], 3])
    expect(view(Likes, net.replica('bob'))).toBe(11)
  })

  test('is dropped when too many bytes are held, and is resent', () => {
    const net = pair('causal', { heldBytesMax: 10 })
    like(net)
    like(net)
    net.advance(5)
    net.deliver(net.inFlight.splice(0)[1] as Envelope)
    expect(net.notes('bob')).toContain('early interval dropped')
    net.pass(1000)
    expect(view(Likes, net.replica('bob'))).toBe(2)
  })
})

describe('a peer', () => {
  test('that lost its own last change recovers it from a receiver', () => {
    const net = pair()
    like(net, 'bob')
    net.run()
    net.start('bob')
    net.run()
    expect(view(Likes, net.replica('bob'))).toBe(1)
    expect(net.notes('alice')).toContain('peer restarted')
  })

  test('that lags beyond the delta buffer catches up from its version', () => {
    const net = pair('causal', { outboxMax: 4 })
    for (let i = 0; i < 10; i++) like(net)
    net.inFlight.splice(0)
    net.pass(1000)
    expect(net.notes('alice')).toContain('changes since')
    expect(view(Likes, net.replica('bob'))).toBe(10)
  })

  test('that is new gets the whole state, when the log does not reach back', () => {
    const net = pair()
    for (let i = 0; i < 3; i++) like(net)
    net.run()
    const disk = net.replica('alice')
    net.stop('alice')
    net.start('bob')
    net.start('alice', disk)
    net.run()
    expect(net.notes('alice')).toContain('full-state fallback')
    expect(view(Likes, net.replica('bob'))).toBe(3)
  })

  test('drops messages for its previous session', () => {
    const net = pair()
    like(net)
    const [old] = net.inFlight.splice(0) as [Envelope]
    net.start('bob')
    net.run()
    net.deliver(old)
    expect(net.notes('bob')).toContain('old session dropped')
    net.run()
    expect(view(Likes, net.replica('bob'))).toBe(1)
  })

  test('is not advanced by an acknowledgement to or from another session', () => {
    const net = pair()
    like(net)
    net.deliver(net.inFlight.shift() as Envelope)
    const old = net.inFlight.shift() as Envelope
    expect(old.message.kind).toBe('ack')
    net.start('bob')
    net.run(isChanges)
    like(net)
    net.inFlight.splice(0)
    net.deliver(old)
    expect(net.notes('alice')).toContain('old session dropped')
    net.pass(2000)
    expect(view(Likes, net.replica('bob'))).toBe(2)
  })

  test('that is silent gets handshakes with exponential backoff', () => {
    const net = network(Likes, ['alice', 'bob'], 'causal')
    net.stop('bob')
    const hellos = () => net.effects('alice').filter(({ kind }) => kind === 'send').length
    net.pass(10_000)
    const first = hellos()
    net.pass(100_000)
    expect(hellos() - first).toBeLessThan(10)
    net.start('bob')
    net.run()
    like(net)
    net.run()
    expect(view(Likes, net.replica('bob'))).toBe(1)
  })

  test('that is disconnected is sent nothing until it reconnects or sends a message', () => {
    const net = pair()
    net.step('alice', { kind: 'disconnected', peer: 'bob' })
    like(net)
    expect(net.inFlight).toEqual([])
    net.step('alice', { kind: 'connected', peer: 'bob' })
    net.run()
    expect(view(Likes, net.replica('bob'))).toBe(1)
    net.step('alice', { kind: 'disconnected', peer: 'bob' })
    like(net)
    net.pass(1000)
    expect(view(Likes, net.replica('bob'))).toBe(2)
  })

  test('that is not a member is tracked while it is active, and then forgotten', () => {
    const net = pair()
    net.start('carol')
    net.run()
    expect(net.state('alice').peers.has('carol')).toBe(true)
    net.step('alice', { kind: 'disconnected', peer: 'carol' })
    expect(net.state('alice').peers.has('carol')).toBe(false)
    net.stop('carol')
    net.pass(400_000)
    expect(net.state('bob').peers.has('carol')).toBe(false)
  })
})

test('at most 1,000 non-members are tracked, and they never evict members', slow, () => {
  const net = pair()
  const hello = net.effects('bob').find(effect => effect.kind === 'send')
  if (hello?.kind !== 'send') throw new Error('Bob said no hello.')
  for (let i = 0; i < 1100; i++) net.deliver({ from: `stranger${i}`, to: 'alice', message: hello.message })
  expect(net.state('alice').peers.size).toBeLessThanOrEqual(1002)
  expect(net.state('alice').peers.has('bob')).toBe(true)
})

test('a change without peers has no effects, and events before the start are ignored', () => {
  const net = network(Likes, ['alice'], 'causal')
  expect(like(net)).toEqual([])
  net.stop('alice')
  expect(network(Likes, [], 'causal').inFlight).toEqual([])
})

test('10,000 changes for a peer that was away are one message', slow, () => {
  const net = pair('causal', { outboxMax: 20_000 })
  net.step('alice', { kind: 'disconnected', peer: 'bob' })
  for (let i = 0; i < 10_000; i++) like(net)
  net.step('alice', { kind: 'connected', peer: 'bob' })
  let messages = 0
  net.run(envelope => {
    if (isChanges(envelope)) messages++
    return false
  })
  expect([view(Likes, net.replica('bob')), messages]).toEqual([10_000, 1])
})

test('a member that is away for a day is still a peer, and catches up when it is back', slow, () => {
  const net = pair('arrival')
  net.pass(24 * 3_600_000, () => true)
  expect(net.state('alice').peers.has('bob')).toBe(true)
  like(net)
  net.pass(3_600_000)
  expect(view(Likes, net.replica('bob'))).toBe(1)
})
