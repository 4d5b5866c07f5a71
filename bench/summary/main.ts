/** `npm run bench -- summary`: the main figures, each as a ratio to another library. Called by run.mjs. */
import { parseArgs } from 'node:util'
import { traceWarning } from '../jobs/traces'
import { chosen } from '../shared/chosen'
import { flags } from '../shared/flags'
import { machineLoad } from '../shared/machine-load'
import { writeChart, writeSummary } from '../shared/pages'
import { versionsOf } from '../shared/versions'
import { sectionsOf, summaryText } from './page'
import { ratiosSvg } from './ratios-svg'
import { measureRows } from './results'
import { groups } from './rows'
import { terminalTable } from './terminal'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    write: flags.write,
    scale: flags.scale,
    rounds: { type: 'string', default: '5' },
    cpu: { type: 'boolean', default: false },
    bundles: { type: 'string' },
  },
})
const [scale, rounds] = [Number(options.scale), Number(options.rounds)]
if (!Number.isInteger(rounds) || rounds < 1) throw new Error(`--rounds takes a whole number, got ${options.rounds}.`)
if (options.write && options.cpu) throw new Error('The page shows elapsed times: leave out --cpu.')
if (options.write && traceWarning() !== undefined) throw new Error(`--write needs all traces. ${traceWarning()}`)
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

if (options.write) {
  if (process.exitCode) throw new Error('A measurement failed, so the page was not written.')
  const sections = sectionsOf(results)
  const versions = versionsOf(['yjs', 'json-joy', 'immer', 'y-websocket', '@y/websocket-server', 'ws'])
  writeChart(options, 'summary', ratiosSvg(sections))
  writeSummary(options, summaryText(sections, { minutes, rounds, versions }))
}
