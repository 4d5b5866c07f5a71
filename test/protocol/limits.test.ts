// The bounds on a node's registers, operations and records, and its status.

import { addWinsSet, operationId } from 'meldkit'
import { expect, test } from 'vitest'
import { status } from '../../src/protocol/status'
import { slow } from '../support/depth'
import type { NodeRequest } from './support/full-node'
import { type Network, network } from './support/pair'

const Tags = addWinsSet<string>()

const tag = (text: string, of: 'eventual' | 'causal' = 'eventual'): NodeRequest => ({
  kind: 'change',
  of,
  recipe: edit => (edit as { add(tag: string): void }).add(text),
})

function started(names: readonly string[], more: { strong?: readonly string[]; operationsMax?: number } = {}): Network {
  const net = network({ eventual: Tags, causal: Tags, strong: [], ...more })
  for (const name of names) net.start(name, names)
  net.run(50)
  return net
}

test('a member keeps at most 1,024 registers that it does not know for the other members', slow, () => {
  const net = started(['ann', 'bob'], { strong: ['stock'] })
  for (let i = 1; i <= 1200; i++) {
    const name = { operation: operationId('bob', i), attempt: i, call: 1 }
    const ask = { kind: 'prepare', ballot: { counter: 1, proposer: 'bob' } } as const
    const message = { to: 'strong', kind: 'ask', epoch: 1, key: `register ${i}`, name, ask } as const
    net.dispatch('ann', { kind: 'message', from: 'bob', message })
  }
  const { size } = net.state('ann').strong.acceptors
  expect(size).toBeGreaterThan(1000)
  expect(size).toBeLessThanOrEqual(1025)
})

test('the limit on operations also applies within one register', () => {
  const net = started(['ann', 'bob', 'cy'], { strong: ['stock'], operationsMax: 3 })
  for (const name of ['bob', 'cy']) net.cut.add(name)
  for (let i = 0; i < 10; i++) net.ask('ann', { kind: 'read', key: 'stock' })
  const { running, waiting } = net.state('ann').strong
  expect(running.length + waiting.length).toBe(3)
})

test('a node remembers as many records as its disk has', slow, () => {
  const net = started(['ann'])
  for (let i = 0; i < 200; i++) {
    net.ask('ann', tag(`${i}`))
    net.run(1)
  }
  const records = [...net.disk('ann').keys()].filter(key => key.startsWith('eventual/'))
  expect(net.state('ann').eventual.disk.records.length).toBe(records.length)
})

test('the status counts the changes that a peer lacks, and those missing here', () => {
  const net = started(['ann', 'bob'])
  net.cut.add('bob')
  for (const of of ['causal', 'eventual'] as const) net.ask('ann', tag('new', of))
  net.run(50)
  expect(status(net.state('ann')).peers.get('bob')).toMatchObject({
    behind: { eventual: 1, causal: 1 },
    ahead: { eventual: 0, causal: 0 },
  })
})
