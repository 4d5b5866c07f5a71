// `npm run uses`: runs the use cases of docs/uses.md on concurrent stores, with or without an engine.

import { existsSync, readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { type Use, uses } from './index'
import { type EngineName, embedded, inEngine } from './places'

const usage = `npm run uses                              all, without servers
npm run uses -- transfer seats            only these
npm run uses -- --engine etcd             those that fit etcd, on the servers of \`npm run servers\`
npm run uses -- --engine etcd --address 127.0.0.1:2379 --address 127.0.0.1:22379
   --stores 4 --rounds 50                 the number of stores, and of operations per store

Uses: ${Object.keys(uses).join(', ')}. Engines: memcached, redis, nats, etcd, postgres.`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    engine: { type: 'string' },
    address: { type: 'string', multiple: true },
    stores: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '50' },
    help: { type: 'boolean' },
  },
})
const all: readonly (readonly [string, Use])[] = Object.entries(uses)
const chosen = all.filter(
  ([name, { engines }]) =>
    (positionals.length === 0 || positionals.includes(name)) &&
    (values.engine === undefined || engines.includes(values.engine as EngineName)),
)
const addresses = values.address ?? runningServers()[values.engine ?? ''] ?? []
if (values.help || chosen.length === 0) {
  console.log(usage)
  process.exitCode = values.help ? 0 : 2
} else if (values.engine !== undefined && addresses.length === 0) {
  console.error(
    `${values.engine} is not running. Start it with npm run servers -- --only ${values.engine}, or pass its --address.`,
  )
  process.exitCode = 2
} else {
  const place = values.engine === undefined ? embedded : inEngine(values.engine as EngineName, addresses)
  for (const [name, { run, promise }] of chosen) {
    const begunMs = performance.now()
    const problems = await run(place, Number(values.stores), Number(values.rounds))
    const took = `${((performance.now() - begunMs) / 1000).toFixed(1)} s`
    console.log(
      `${name.padEnd(10)} ${took.padStart(7)}  ${problems.length === 0 ? promise : `BROKEN: ${problems.join('; ')}`}`,
    )
    if (problems.length > 0) process.exitCode = 1
  }
}

/** Returns the addresses that `npm run servers` recorded. */
function runningServers(): { readonly [engine: string]: readonly string[] } {
  const file = '.generated/servers.json'
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')).addresses : {}
}
