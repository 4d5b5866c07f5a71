// The timing of clients' acknowledgements.

import { pnCounter, versionOf, view } from 'meldkit'
import { countDots } from 'meldkit/clocks'
import { expect, test } from 'vitest'
import type { SyncState } from '../../../../src/protocol/sync/core/sync-state'
import { slow } from '../../../support/depth'
import { type Envelope, network } from '../support/by-hand'

test('clients acknowledge the same message at different times', slow, () => {
  const net = network(pnCounter(), ['server'], 'arrival', { isReliable: true })
  const clients = Array.from({ length: 5 }, (_, i) => `client-${i}`)
  for (const name of clients) {
    // Each start draws the next random number, so many starts spread the sessions.
    for (let i = 0; i < 200; i++) net.start(name)
    net.step('server', { kind: 'connected', peer: name, role: 'client' })
    net.step(name, { kind: 'connected', peer: 'server', role: 'server' })
  }
  const add = () => net.change('server', edit => edit.increment(1))
  add()
  net.pass(5000)
  add()
  net.run()
  const ackedAt: number[] = []
  for (let ms = 1; ms <= 1500; ms++) {
    net.advance(1)
    for (const { message } of net.inFlight) if (message.kind === 'ack') ackedAt.push(ms)
    net.run()
  }
  expect(ackedAt.length).toBe(5)
  const between = ackedAt.slice(1).map((ms, i) => ms - (ackedAt[i] as number))
  expect(Math.min(...between)).toBeGreaterThan(50)
  expect(ackedAt[0]).toBeGreaterThanOrEqual(750)
})

test('a member reports the changes that it saved during the handshake', () => {
  const net = network(pnCounter(), ['ann', 'bob'], 'arrival', { isReliable: true })
  net.change('ann', edit => edit.increment(1))
  net.step('ann', { kind: 'connected', peer: 'bob' })
  net.step('bob', { kind: 'connected', peer: 'ann' })
  net.saved('ann')
  net.advance(20)
  net.pass(20)
  expect(net.state('bob').peers.get('ann')?.saved).toEqual(versionOf(net.replica('ann').seen))
})

/**
 * Returns a server with one client, and a function that makes changes at intervals and returns the client's largest
 * lag.
 */
function streaming(isOnlySource = true) {
  const net = network(pnCounter(), ['server'], 'arrival', { isReliable: true })
  net.start('client')
  net.step('server', { kind: 'connected', peer: 'client', role: 'client' })
  net.step('client', { kind: 'connected', peer: 'server', role: 'server', isOnlySource })
  net.pass(100)
  const countAt = (name: string) => countDots(net.replica(name).seen)
  const stream = (count: number, gapMs: number, isLost?: (envelope: Envelope) => boolean) => {
    let behind = 0
    for (let i = 0; i < count; i++) {
      net.change('server', edit => edit.increment(1))
      net.pass(gapMs, isLost)
      behind = Math.max(behind, countAt('server') - countAt('client'))
    }
    return behind
  }
  const acks = () => net.effects('client').filter(each => each.kind === 'send' && each.message.kind === 'ack').length
  return { ...net, stream, acks }
}

test.each([
  { whose: 'a server with a delta buffer', isOnlySource: true, least: 2, most: 3 },
  { whose: 'a released server, which resends after 5 s', isOnlySource: false, least: 5, most: 8 },
])('a client of $whose acknowledges 20 s of typing $least to $most times, and its end within 1.5 s', slow, each => {
  const net = streaming(each.isOnlySource)
  expect(net.stream(200, 100)).toBe(0)
  expect(net.acks()).toBeGreaterThanOrEqual(each.least)
  expect(net.acks()).toBeLessThanOrEqual(each.most)
  net.pass(1400)
  expect(net.state('server').peers.get('client')?.seen).toEqual(net.replica('server').seen)
  expect(net.notes('server')).not.toContain('sent again')
})

test('a client acknowledges a fast stream before the server has to stop it', slow, () => {
  const net = streaming()
  expect(net.stream(500, 2)).toBe(0)
  expect(net.acks()).toBeLessThan(6)
})

test('a server waits for a postponed acknowledgement, but eventually resends', slow, () => {
  const net = streaming()
  const isAck = ({ message }: Envelope) => message.kind === 'ack'
  net.stream(190, 100, isAck)
  expect(net.notes('server')).not.toContain('sent again')
  net.stream(10, 100, isAck)
  expect(net.notes('server')).toContain('sent again')
})

test('a client keeps no deltas for its only source, and still brings a later neighbor up to date', () => {
  const net = streaming()
  net.stream(20, 10)
  expect((net.state('client') as SyncState<never>).buffer.entries.length).toBe(0)
  net.start('tab')
  net.step('client', { kind: 'connected', peer: 'tab' })
  net.step('tab', { kind: 'connected', peer: 'client' })
  net.stream(5, 10)
  expect(view(pnCounter(), net.replica('tab'))).toBe(25)
})
