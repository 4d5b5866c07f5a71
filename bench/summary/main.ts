/** `npm run bench -- summary`: the main figures, each as a ratio to another library. Called by run.mjs. */
import { parseArgs } from 'node:util'
import { chosen } from '../store/chosen'
import { flags } from '../store/flags'
import { machineLoad } from '../store/machine-load'
import { measureRows } from './results'
import { groups } from './rows'
import { terminalTable } from './terminal'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    write: flags.write,
    scale: flags.scale,
    // Accepted because `all` passes it to every part. The order here is fixed.
    seed: flags.seed,
    rounds: { type: 'string', default: '5' },
    cpu: { type: 'boolean', default: false },
    bundles: { type: 'string' },
  },
})
const [scale, rounds] = [Number(options.scale), Number(options.rounds)]
if (!Number.isInteger(rounds) || rounds < 1) throw new Error(`--rounds takes a whole number, got ${options.rounds}.`)
if (options.cpu) process.env.MELDKIT_BENCH_CLOCK = 'cpu'

const all = groups.flatMap(({ rows }) => rows)
const offered = { of: 'of the summary', jobs: all.map(({ name }) => name), peers: [], kind: 'libraries' }
const { isWanted } = chosen(offered, positionals.slice(1), options)
const rows = all.filter(({ name }) => isWanted(name))

const startMs = performance.now()
const results = await measureRows(rows, rounds, { bundles: options.bundles as string, scale })
const minutes = (performance.now() - startMs) / 60_000
console.log(`\n${terminalTable(rows, results)}\n`)
console.log(`Medians of ${rounds} rounds at scale ${scale}, ${minutes.toFixed(1)} minutes. ${machineLoad()}`)
