/**
 * `npm run bench -- buckets`: the calls of `buckets` beside the bare clients, on one and three servers.
 *
 * It takes about three minutes. `--write` writes its page, and `--scale 0.2` shortens the rounds to a fifth.
 * Further words select setups, such as `redis` or `postgres-1`.
 */
import { readFileSync } from 'node:fs'
import { loadavg } from 'node:os'
import { parseArgs } from 'node:util'
import { chosen } from '../shared/chosen'
import { flagsWithRounds } from '../shared/flags'
import { writePage } from '../shared/pages'
import { cartsOf, guarantees, hot, large, usual } from './carts'
import { bucketsPage, type Results } from './report'
import { type Job, measure } from './rounds'
import { onPostgres, onRedis, type Setup } from './setups'
import { instanceBytes, repairRates } from './upkeep'

const setups = [
  { name: 'redis-1', title: 'one Redis', start: () => onRedis(1) },
  { name: 'redis-3', title: 'three Redis', start: () => onRedis(3) },
  { name: 'postgres-1', title: 'one PostgreSQL', start: () => onPostgres(1) },
  { name: 'postgres-3', title: 'three PostgreSQL', start: () => onPostgres(3) },
]

const { write, scale, rounds: roundsFlag } = flagsWithRounds
const { values, positionals } = parseArgs({ allowPositionals: true, options: { write, scale, rounds: roundsFlag } })
const all = { of: 'of buckets', jobs: setups.map(({ name }) => name), peers: [], kind: 'setups' }
const { isWanted } = chosen(all, positionals.slice(1), values)
const rounds = Number(values.rounds)
const roundMs = Math.ceil(250 * Number(values.scale))
const repairKeys = Math.ceil(500 * Number(values.scale))

async function resultsOf(title: string, setup: Setup): Promise<Results> {
  const run = (jobs: readonly Job[]) => measure(jobs, { rounds, roundMs, requests: setup.requests })
  const [small, big, one] = [await cartsOf(setup, usual), await cartsOf(setup, large), await cartsOf(setup, hot)]
  const each = (jobOf: typeof small.read, isNew = false) => guarantees.map(guarantee => jobOf(guarantee, isNew))
  const reads = [small.get, ...each(small.read), ...each(small.read, true)]
  const results = {
    title,
    usual: await run([...reads, small.set, small.byHand, ...each(small.change), ...each(small.change, true)]),
    large: await run([big.get, ...each(big.read), big.byHand, ...each(big.change)]),
    hot: await run([one.byHand, ...each(one.change), ...each(one.change, true)]),
    stored: { usual: await small.stored(), large: await big.stored() },
    instanceBytes: await instanceBytes(setup, usual.name),
    repair: {
      eventual: await repairRates(setup, 'eventual', repairKeys),
      strong: await repairRates(setup, 'strong', repairKeys),
    },
  }
  for (const carts of [small, big, one]) await carts.check()
  return results
}

const [begunMs, loadBefore] = [performance.now(), loadavg()[0]]
const versionOf = (name: string): string =>
  JSON.parse(readFileSync(`node_modules/${name}/package.json`, 'utf8')).version
const versions = new Map(['ioredis', 'pg'].map(name => [name, versionOf(name)]))
const results: Results[] = []
for (const { name, title, start } of setups.filter(({ name }) => isWanted(name))) {
  const setup = await start()
  versions.set(name.startsWith('redis') ? 'Redis' : 'PostgreSQL', setup.version)
  results.push(await resultsOf(title, setup).finally(setup.stop))
  process.stderr.write(`${title}: done after ${Math.round((performance.now() - begunMs) / 1000)} s\n`)
}

const minutes = (performance.now() - begunMs) / 60_000
const page = bucketsPage({ results, rounds, roundMs, repairKeys, versions, loadBefore, minutes })
console.log(page)
if (values.write) writePage(values, 'buckets', page)
