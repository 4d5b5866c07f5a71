// When clients acknowledge what their server sends.

import { pnCounter, versionOf } from 'meldkit'
import { expect, test } from 'vitest'
import { network } from './support/by-hand'

test('clients that have heard the same acknowledge it at different times', () => {
  const net = network(pnCounter(), ['server'], 'arrival', { isReliable: true })
  const clients = Array.from({ length: 5 }, (_, i) => `client-${i}`)
  for (const name of clients) {
    // Each life draws the next random number: these are far apart.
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
    for (const { message } of net.letters) if (message.kind === 'ack') ackedAt.push(ms)
    net.run()
  }
  expect(ackedAt.length).toBe(5)
  const between = ackedAt.slice(1).map((ms, i) => ms - (ackedAt[i] as number))
  expect(Math.min(...between)).toBeGreaterThan(50)
  expect(ackedAt[0]).toBeGreaterThanOrEqual(750)
})

test('a member acknowledges what it has saved while the handshakes were under way', () => {
  const net = network(pnCounter(), ['ann', 'bob'], 'arrival', { isReliable: true })
  net.change('ann', edit => edit.increment(1))
  net.step('ann', { kind: 'connected', peer: 'bob' })
  net.step('bob', { kind: 'connected', peer: 'ann' })
  net.saved('ann')
  net.advance(20)
  net.pass(20)
  expect(net.state('bob').peers.get('ann')?.saved).toEqual(versionOf(net.replica('ann').seen))
})
