// A server that forgets writers who are gone, again and again, while clients restart and lose their connections: what each of them did counts
// exactly once, what was removed stays removed, and all end with the same bytes.

import { change, pnCounter, replica } from 'meldkit'
import { runSchedule, scheduleOf, usualFaults } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import { byDepth } from '../support/depth'
import { type MeshOptions, runMesh } from './support/mesh'
import { network } from './support/pair'
import { retiringRun } from './support/retiring-run'
import { ruleCluster } from './support/rule-cluster'

const retiring = { by: 'server', least: 1 }
const names = ['ann', 'bob', 'cat']
const clients = { ann: ['server'], bob: ['server'], cat: ['server'] }
const meshes: readonly (readonly [name: string, options: MeshOptions])[] = [
  ['clients that restart', { clients, restarting: names }],
  ['tabs that come back', { clients, tabs: ['ann', 'bob'], restarting: names, wandering: ['ann', 'bob'] }],
  ['a server that restarts', { clients, restarting: [...names, 'server'], wandering: ['ann', 'bob'] }],
  [
    'clients of an edge server',
    {
      servers: { server: [], edge: ['server'] },
      clients: { ann: ['edge'], bob: ['edge'], cat: ['server'] },
      restarting: [...names, 'edge'],
      wandering: ['ann', 'edge'],
    },
  ],
  [
    'a peer that is no client, and comes and goes',
    {
      clients: { ann: [], bob: ['server'], cat: ['server'] },
      tabs: ['ann', 'server'],
      restarting: ['server', 'ann'],
      wandering: ['ann'],
    },
  ],
  [
    'an edge server that begins anew, and has never heard of writers whom its clients know',
    {
      servers: { server: [], edge: ['server'] },
      clients: { ann: ['edge'], bob: ['edge'], cat: ['server'] },
      restarting: ['ann', 'edge', 'edge'],
      emptied: ['edge'],
      wandering: ['ann', 'bob', 'edge'],
    },
  ],
]

test.each(meshes)('%s', (_, options) => {
  const wrong: string[] = []
  const seeds = byDepth(4, 30, 2000)
  for (let seed = 1; seed <= seeds; seed++) {
    const problem = runMesh({ ...options, retiring, forbidden: { server: [], edge: [] }, edits: 60 }, seed)
    if (problem !== undefined) wrong.push(`seed ${seed}: ${problem}`)
  }
  expect(wrong).toEqual([])
})

test('crashes, clients that return, and members that change', () => {
  for (let seed = 1; seed <= byDepth(12, 40, 5000); seed++)
    expect(retiringRun(seed).problem, `seed ${seed}`).toBeUndefined()
})

test.each([
  [
    'a writer that an edge server knows is back, and its server does not yet',
    meshes[3]?.[1] as MeshOptions,
    100_078,
    45,
  ],
  ['an edge server whose first peer leaves before its data come', meshes[5]?.[1] as MeshOptions, 7_000_317, 97],
  [
    'data of another edition that reach an edge server which has just begun',
    meshes[5]?.[1] as MeshOptions,
    100_735,
    95,
  ],
])('%s', (_, options, seed, edits) => {
  const about = { ...options, retiring: { by: 'server', least: 1 + (seed % 3) }, forbidden: { server: [], edge: [] } }
  expect(runMesh({ ...about, edits }, seed)).toBeUndefined()
})

test.each([
  ['data that arrive before the handshake of their edition', {}, 12, 50_030],
  [
    'first data that are passed on to peers with another edition',
    { faults: [...usualFaults, 'join'] as const },
    40,
    50_538,
  ],
])('%s', (_, options, operations, seed) => {
  const scenario = ruleCluster('a server that forgets writers', { retires: true, operations, ...options })
  expect(runSchedule(scenario, scheduleOf(scenario, seed)).problem).toBeUndefined()
})

test('a server retires its visitors two minutes after the last one, also those it finds on its disk', () => {
  const Visits = pnCounter()
  const net = network({ eventual: Visits, causal: Visits, strong: [], sync: { isReliable: true } })
  const shown = () => {
    const { seen, state } = net.state('server').eventual.sync.replica
    return [seen.ids.length, Visits.view(state as never)]
  }
  const visit = (from: number, to: number) => {
    for (let page = from; page < to; page++) {
      const [, delta] = change(Visits, replica(Visits, `page-${page}`), visits => visits.increment())
      net.ask('server', { kind: 'join', of: 'eventual', delta })
    }
  }
  net.start('server', ['server'])
  visit(0, 300)
  net.run(30_000)
  net.stop('server')
  net.start('server', ['server'])
  expect(shown()).toEqual([300, 300])
  net.run(130_000)
  expect(shown()).toEqual([1, 300])
  visit(300, 600)
  net.run(130_000)
  expect(shown()).toEqual([1, 600])
  // Each edition replaces the one before on disk.
  expect([...net.disk('server').keys()].filter(key => key.startsWith('eventual/whole/'))).toHaveLength(1)
  // A peer that is no client brings all writers back, and may return: retiring pauses.
  for (const kind of ['connected', 'disconnected'] as const) net.happen('server', { kind, peer: 'other' })
  visit(600, 601)
  net.run(300_000)
  expect(shown()[0]).toBeGreaterThan(600)
})

test('messages that are lost, crashes, and disks that forget', () => {
  const scenario = ruleCluster('a server that forgets writers', { retires: true, operations: 16 })
  for (let seed = 1; seed <= byDepth(20, 60, 20_000); seed++) {
    const { problem } = runSchedule(scenario, scheduleOf(scenario, seed))
    if (problem !== undefined) expect.fail(`seed ${seed}: ${problem.text}`)
  }
})
