// `npm start -- --engines` on fewer flights, and that its checks find an engine that is broken.
// @module-tag search

import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { etcd } from 'meldkit/engine/etcd'
import type { StrongEngine } from 'meldkit/store'
import { expect, test } from 'vitest'
import { readRegions } from '../../../examples/flights/airports'
import { gatesReport } from '../../../examples/flights/gates-report'
import { datasetFile, readFlights } from '../../../examples/flights/records'
import { defaults, run } from '../../../examples/flights/run'
import { tasksOf } from '../../../examples/flights/tasks'
import { startEtcd } from '../../../scripts/servers/etcd'
import { haveServers, kinds } from '../../../scripts/servers/programs'
import { inProcess } from '../flights/in-process'
import { mistakes, sleep } from './support/strong-race'

const patience = { timeout: 300_000 }

test.skipIf(!haveServers(...kinds))('the flights run on all engines, of which some are killed', patience, () => {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-flights-test-'))
  const input = join(folder, 'few.json')
  const records = JSON.parse(readFileSync(datasetFile('flights-20k.json'), 'utf8')) as readonly object[]
  writeFileSync(input, JSON.stringify(records.slice(0, 300)))
  const { status, stdout, stderr } = spawnSync('node', ['scripts/start.mjs', '--engines', '--input', input], {
    encoding: 'utf8',
  })
  rmSync(folder, { recursive: true })
  expect([status, stderr], stdout).toEqual([0, ''])
  for (const line of [
    /all are correct/,
    /Double bookings: 0/,
    /compare-and-sets are linearizable/,
    /all of them in the stream/,
    /each payment applied once/,
    /etcd-\d +down for/,
    /nats-\d +down for/,
    /postgres +down for/,
  ])
    expect(stdout).toMatch(line)
  expect(stdout).not.toContain('WRONG')
})

test.skipIf(!haveServers('etcd'))(
  'the checks detect an etcd engine that ignores revisions',
  // Two writers must collide, which does not happen in every run.
  { ...patience, retry: 3 },
  async () => {
    const parsed = readFlights(datasetFile('flights-20k.json'))
    if (parsed.kind === 'failed') throw new Error(parsed.fault)
    const regionOf = readRegions()
    const busy = new Set(['LAX', 'ORD', 'ATL'])
    const flights = parsed.flights.filter(({ origin, destination }) => busy.has(origin) && busy.has(destination))
    const cluster = await startEtcd()
    try {
      const hosts = cluster.nodes.map(({ address }) => address)
      const mistaken = mistakes['writes whatever the revision is'] as (engine: StrongEngine) => StrongEngine
      const engine = () => ({ strong: late(mistaken(etcd({ hosts }))) })
      const world = inProcess(regionOf, { engine })
      const { gates } = await run(world, tasksOf(flights, regionOf), regionOf, defaults)
      const { lines, isRight } = gatesReport(gates)
      expect([isRight, lines.join('\n')]).toEqual([false, expect.stringContaining('WRONG')])
    } finally {
      await cluster.stop()
    }
  },
)

/** Delays between a read and its write, so that other writers get in between. */
function late(engine: StrongEngine): StrongEngine {
  return {
    ...engine,
    async compareAndSet(writes, deadline) {
      await sleep(150)
      return engine.compareAndSet(writes, deadline)
    },
  }
}
