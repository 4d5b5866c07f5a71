/** `npm run bench -- scale [overload] [processes] [page]`: runs jobs, and makes the page from the recorded results. */
import { loadavg } from 'node:os'
import { parseArgs } from 'node:util'
import { answer } from '../shared/answer'
import { readResults, writeChart, writePage, writeResults } from '../shared/pages'
import { runLine } from '../shared/run-line'
import { newActions } from './actions'
import { overloadSvg, processesSvg } from './charts-svg'
import { type OverloadRow, overload, type ProcessesRow, processes } from './jobs'
import { systems } from './systems'
import { pageOf, type Recorded } from './tables'

const options = {
  side: { type: 'boolean' },
  write: { type: 'boolean', default: false },
  scale: { type: 'string', default: '1' },
  peer: { type: 'string', multiple: true },
} as const
const { values, positionals } = parseArgs({ allowPositionals: true, options })

function checkNames(given: readonly string[], known: readonly string[]): void {
  const wrong = given.find(name => !known.includes(name))
  if (wrong !== undefined) throw new Error(`There is no ${wrong}. Choose from ${known.join(', ')}.`)
}

async function main(): Promise<void> {
  const scale = Number(values.scale)
  const jobs = { overload: () => overload(scale, values.peer), processes: () => processes(scale) }
  const names = positionals.slice(1)
  checkNames(names, [...Object.keys(jobs), 'page'])
  checkNames(values.peer ?? [], Object.keys(systems))
  if (values.write && values.peer) throw new Error('--write needs all systems. Omit --peer.')
  const [loadBefore] = loadavg()
  for (const [name, job] of Object.entries(jobs)) {
    if (names.length > 0 && !names.includes(name)) continue
    const startMs = performance.now()
    const rows = await job()
    const run = runLine({ part: `scale ${name}`, minutes: (performance.now() - startMs) / 60_000, loadBefore })
    writeResults(values, `scale-${name}`, { run, rows })
  }
  const calls = readResults<Recorded<OverloadRow>>(values, 'scale-overload')
  const times = readResults<Recorded<ProcessesRow>>(values, 'scale-processes')
  const page = pageOf(calls, times)
  console.log(page)
  if (calls) writeChart(values, 'scale-overload', overloadSvg(calls.rows))
  if (times) writeChart(values, 'scale-processes', processesSvg(times.rows))
  if (values.write) writePage(values, 'scale', page)
}

if (values.side) answer(newActions())
else await main()
