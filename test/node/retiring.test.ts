// An old server that forgets writers who are gone, again and again, while clients restart and lose their connections: what each of them did counts
// exactly once, what was removed stays removed, and all end with the same bytes.

import { change, pnCounter, replica } from 'meldkit'
import { runSchedule, scheduleOf, usualFaults } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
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

describe('a server whose storage has two editions', () => {
  const Visits = pnCounter()
  function upgraded(alter: (disk: Map<string, Uint8Array>) => void = () => {}) {
    const options = { eventual: Visits, causal: Visits, strong: [], sync: { isReliable: true } }
    const old = network({ ...options, retireMin: 200 })
    old.start('server', ['server'])
    for (let page = 0; page < 600; page++) {
      const [, delta] = change(Visits, replica(Visits, `page-${page}`), visits => visits.increment())
      old.ask('server', { kind: 'join', of: 'eventual', delta })
      if (page % 300 === 299) old.run(130_000)
    }
    expect(old.state('server').eventual.sync.replica.seen.ids).toHaveLength(1)
    const net = network(options)
    net.start('server', ['server'])
    net.stop('server')
    for (const [key, value] of old.disk('server')) net.disk('server').set(key, value)
    alter(net.disk('server'))
    net.start('server', ['server'])
    const shown = () => {
      const { seen, state } = net.state('server').eventual.sync.replica
      return { writers: seen.ids.length, visits: Visits.view(state as never) }
    }
    return { net, shown }
  }

  test('restores all writers when it starts, saves them, and retires none', () => {
    const { net, shown } = upgraded()
    expect(shown()).toEqual({ writers: 600, visits: 600 })
    net.run(300_000)
    net.stop('server')
    for (const key of net.disk('server').keys()) if (key.includes('/past/')) net.disk('server').delete(key)
    net.start('server', ['server'])
    expect(shown()).toEqual({ writers: 600, visits: 600 })
  })

  test('keeps its counts and reports the damage if it cannot read the retired writers', () => {
    const { net, shown } = upgraded(disk => {
      for (const [key, value] of disk) if (key.includes('/past/')) disk.set(key, value.slice(0, 100))
    })
    expect(shown()).toEqual({ writers: 1, visits: 600 })
    expect(net.state('server').damaged).toEqual(['eventual/past/'])
  })
})

test('messages that are lost, crashes, and disks that forget', () => {
  const scenario = ruleCluster('a server that forgets writers', { retires: true, operations: 16 })
  for (let seed = 1; seed <= byDepth(20, 60, 20_000); seed++) {
    const { problem } = runSchedule(scenario, scheduleOf(scenario, seed))
    if (problem !== undefined) expect.fail(`seed ${seed}: ${problem.text}`)
  }
})
