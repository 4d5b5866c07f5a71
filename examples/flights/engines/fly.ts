// `npm run flights -- --engines`: the same schema and the same work as the full run, on real servers in place of peers.
// Servers are killed, too.

import { postgresStrong } from 'meldkit/engine/postgres'
import pg from 'pg'
import { kinds, missing } from '../../../scripts/servers/programs'
import { batchesOf, roundsOf } from '../batches'
import type { Flight } from '../flight'
import type { Section } from '../judged'
import { number } from '../number'
import { progressOn } from '../progress'
import { type RegionOf, regions } from '../regions'
import { reportOf } from '../report'
import { defaults, type Options, run } from '../run'
import { tasksOf } from '../tasks'
import { openLedger } from './ledger'
import { ledgerReport, outagesReport } from './report'
import { missingText, type Servers, startServers } from './servers'
import { troubleFor } from './trouble'
import { worldOn } from './world'

/**
 * Only a part of the 20,000 flights, because each booking needs etcd's consensus, and all servers share one machine.
 */
export const flightsMost = 3000

/** Prints the report, and returns the exit code. */
export async function flyOnEngines(
  flights: readonly Flight[],
  regionOf: RegionOf,
  seed = defaults.seed,
): Promise<number> {
  const started = performance.now()
  const lacking = missingText(kinds.filter(kind => missing(kind) !== undefined))
  if (lacking !== undefined) {
    console.error(`flights: ${lacking}`)
    return 2
  }
  const tasks = tasksOf(flights, regionOf)
  console.log(`${number(flights.length)} flights, ${number(tasks.length)} tasks on the replicas ${regions.join(', ')},`)
  console.log(`seed ${seed}; on 3 etcd, 3 NATS, 3 Redis, 1 memcached and 1 PostgreSQL, all local.`)
  const servers = await startServers()
  try {
    const progress = progressOn(process.stdout, tasks.length)
    const { lines, isRight } = await runOn(servers, flights, regionOf, { ...defaults, seed, progress })
    console.log(['', ...lines].join('\n'))
    console.log(`Time: ${((performance.now() - started) / 1000).toFixed(1)} s.`)
    return isRight ? 0 : 1
  } finally {
    await servers.stop()
  }
}

/** Runs all tasks and checks the results. */
async function runOn(
  servers: Servers,
  flights: readonly Flight[],
  regionOf: RegionOf,
  options: Options,
): Promise<Section> {
  const tasks = tasksOf(flights, regionOf)
  const trouble = troubleFor(servers, batchesOf(roundsOf(tasks, options.tasksPerRound)).length)
  const pool = new pg.Pool({ connectionString: servers.postgres.url, connectionTimeoutMillis: 2000 })
  // An idle connection may break. The pool replaces it on demand.
  pool.on('error', () => undefined)
  try {
    const ledger = await openLedger(() => postgresStrong(pool))
    const { makeWorld, figures } = worldOn({ servers, trouble, ledger, regionOf })
    const result = await run(makeWorld, tasks, regionOf, options)
    const blows = outagesReport(await trouble.over())
    const paid = ledgerReport(await ledger.close())
    const report = reportOf({ ...result, figures: figures() }, flights, regionOf, true)
    return { lines: [...report.lines, ...blows, ...paid.lines], isRight: report.isRight && paid.isRight }
  } finally {
    await pool.end()
  }
}
