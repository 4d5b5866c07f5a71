// `npm run simulate -- year`: prints what a room costs in month 2 and in month 12. Fails if a figure exceeds its bound.

import { parseArgs } from 'node:util'
import { simulated, type Thresholds } from '../../../src/store/make-node'
import { liveDay, type Setting, startYear } from './calendar'
import { exceeded, type Month, type Report, tableOf } from './figures'
import { endMonth, probe, probeHeap, probeReconnects, startMonth } from './probes'

const settings = {
  open: { title: 'A room that never closes', isAlwaysOpen: true, hasKeptRows: false },
  brief: { title: 'A room with brief visits, whose server restarts', isAlwaysOpen: false, hasKeptRows: false },
  kept: { title: 'Rows with counters and texts, which have no bound', isAlwaysOpen: true, hasKeptRows: true },
}

/** Each fault sets thresholds so that some tidying never happens. With `edits`, devices lose their offline edits. */
const faults: Record<string, Thresholds> = {
  snapshots: { snapshotBytes: Infinity },
  compaction: { compactDots: 1e9, compactAgainMs: 1e12 },
  writers: { pastWritersMin: Infinity },
  edits: {},
}

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(settings).join() },
    months: { type: 'string', default: '12' },
    visits: { type: 'string', default: '1' },
    seed: { type: 'string', default: '1' },
    without: { type: 'string', default: '' },
    causes: { type: 'boolean' },
    json: { type: 'boolean' },
  },
})
const [months, visitsPerDay, seed] = [Number(values.months), Number(values.visits), Number(values.seed)]
const names = values.only.split(',') as (keyof typeof settings)[]
const without = values.without.split(',').filter(Boolean)
if (
  ![months - 3, visitsPerDay - 1, seed].every(count => Number.isInteger(count) && count >= 0) ||
  !names.every(name => Object.hasOwn(settings, name)) ||
  !without.every(name => Object.hasOwn(faults, name))
) {
  console.error('--months takes at least 3, and --visits at least 1 a day.')
  console.error(`--only takes some of ${Object.keys(settings)}, and --without some of ${Object.keys(faults)}.`)
  process.exit(2)
}
simulated.thresholds = Object.assign({}, ...without.map(name => faults[name]))

// The clock of `testRooms` also follows real time, which would make each run different.
process.uptime = () => 0
Date.now = () => 1_800_000_000_000

/** The bytes below each path, in the last heap of a month. It is a text, so that the next snapshot stays small. */
type Paths = string

async function simulate(setting: Setting): Promise<Report> {
  const year = await startYear(setting)
  const [early, late] = [2, months].map((number): Month => ({ number, peaks: {}, writers: 0 })) as [Month, Month]
  const paths = new Map<Month, Paths>()
  for (let day = 0; day < 30 * months; day++) {
    const month = [early, late].find(({ number }) => number === Math.floor(day / 30) + 1)
    if (month && day % 30 === 0) startMonth(year)
    await liveDay(year, day, async () => {
      if (month && day % 10 === 9) await probe(year, month)
      else if (month && day % 30 >= 20) await probeReconnects(year, month)
      if (!month || day % 15 !== 14) return
      const held = await probeHeap(year, month)
      if (!values.causes) return
      const sizes = [...held].flatMap(([figure, { paths }]) =>
        [...paths].map(([path, bytes]) => [figure + path, bytes] as const),
      )
      paths.set(month, JSON.stringify(sizes.filter(([, bytes]) => bytes > 500)))
    })
    if (month && day % 30 === 29) endMonth(year, month)
  }
  if (values.causes) printCauses(paths.get(early)!, paths.get(late)!)
  for (const { store } of Object.values(year.lasting)) void store.close()
  await year.team.site.app.close()
  return { early, late }
}

/** Prints the paths below which the heap has grown. */
function printCauses(early: Paths, late: Paths): void {
  const before = new Map<string, number>(JSON.parse(early))
  const grown = (JSON.parse(late) as [string, number][]).map(
    ([path, bytes]) => [path, bytes - (before.get(path) ?? 0)] as const,
  )
  for (const [path, bytes] of grown.sort(([a], [b]) => (a < b ? -1 : 1)))
    if (bytes > 4000 && !grown.some(([other, its]) => other.startsWith(`${path}.`) && its > 0.9 * bytes))
      console.log(String(bytes).padStart(9), path)
}

for (const name of names) {
  const { title, ...setting } = settings[name]
  const report = await simulate({
    ...setting,
    visitsPerDay,
    launchVisits: 252,
    seed,
    losesEdits: without.includes('edits'),
  })
  console.log(values.json ? JSON.stringify(report) : `${title}\n\n${tableOf(report, !setting.hasKeptRows)}\n`)
  if (!setting.hasKeptRows && exceeded(report).length > 0) process.exitCode = 1
}
