// Servers, clients and tabs write while their connections break. They must converge, and then stop sending.
// @module-tag long

import { expect, test } from 'vitest'
import { asClient, type NodeOptions } from '../../protocol/support/full-node'
import { byDepth, slow } from '../../support/depth'
import { connectionMutants } from './mutants/connections'
import { connections } from './support/connections'
import { Page, reliableRun, savedBy } from './support/reliable-run'

/** Returns the first failing seed and its problem. */
function firstWrong(seeds: number, from = 1, mistake = {}): string | undefined {
  for (let seed = from; seed < from + seeds; seed++) {
    const { problem } = reliableRun(seed, mistake)
    if (problem !== undefined) return `seed ${seed}: ${problem}`
  }
  return undefined
}

test(
  'broken connections neither lose nor duplicate changes, and traffic stops afterwards',
  { ...slow, timeout: 3_600_000 },
  () => expect(firstWrong(byDepth(8, 400, 20_000), byDepth(6, 1, 1))).toBeUndefined(),
)

test.each(connectionMutants)('is found: $name', { ...slow, timeout: 600_000 }, ({ within, from = 2, ...mistake }) =>
  expect(firstWrong(within, byDepth(from, 1, 1), mistake)).toBeDefined(),
)

/**
 * A member server with clients. Those in `old` act like an earlier release: no compression, and repeated handshakes.
 */
function pair(clients: readonly string[], old: readonly string[] = []) {
  const options = (name: string): NodeOptions => ({
    eventual: Page,
    causal: Page,
    strong: [],
    sync: { isReliable: !old.includes(name) },
    ...(name !== 'server' && !old.includes(name) && { topology: asClient }),
  })
  const net = connections({ draw: () => 0, options, isEarlier: name => old.includes(name) })
  let asked = 0
  for (const name of ['server', ...clients]) net.start(name, ['server'])
  for (const client of clients) net.connect(client, 'server', 5)
  net.run(100)
  return {
    ...net,
    write(name: string) {
      const recipe = (edit: { readonly likes: { increment(): void } }) => edit.likes.increment()
      const request = { kind: 'change', of: 'eventual', recipe } as const
      const [reply] = net
        .dispatch(name, { kind: 'request', operation: `user/${++asked}`, request, isRetry: false } as never)
        .flatMap(effect => (effect.kind === 'reply' ? [effect.outcome] : []))
      return reply?.kind === 'ok' && reply.value.kind === 'changed' ? reply.value.operation : undefined
    },
  }
}

test('an acknowledgement that was pending at a disconnect is sent on the next connection', () => {
  const net = pair(['ann', 'bob'])
  net.write('bob')
  net.run(50)
  for (const wire of net.wires) if (wire.ends[0].name === 'ann') net.end(wire)
  net.run(3000)
  net.connect('ann', 'server', 5)
  net.run(100)
  net.write('bob')
  net.run(60_000)
  expect(net.notes.get('sent again')).toBeUndefined()
  expect(net.timers()).toEqual([])
})

test('a client of an earlier release is not forgotten while nothing changes', slow, () => {
  const net = pair(['ann'], ['ann'])
  net.run(1_000_000)
  net.write('ann')
  net.run(1000)
  expect(net.state('server').eventual.sync.replica.seen.ids).toHaveLength(1)
})

test('a change that arrives during a disk write of the server still gets its receipt', () => {
  const net = pair(['ann', 'bob'])
  net.write('bob')
  net.run(7)
  const operation = net.write('ann')
  net.run(500)
  expect(savedBy(net.state('ann'), operation as never)).toEqual(['server'])
})

test('an edge with many clients sets no timers while nothing changes', slow, () => {
  const options = (name: string): NodeOptions => ({
    eventual: Page,
    causal: Page,
    strong: [],
    sync: { isReliable: true },
    topology: name === 'server' ? {} : name === 'edge' ? { dials: 1 } : asClient,
  })
  const net = connections({ draw: () => 0, options })
  const clients = Array.from({ length: 20 }, (_, i) => `c${i}`)
  for (const name of ['server', 'edge', ...clients]) net.start(name, ['server'])
  net.connect('edge', 'server', 5)
  for (const client of clients) net.connect(client, 'edge', 5)
  net.run(60_000)
  expect(net.timers()).toEqual([])
})
