// `npm run soak:retiring`: schedules of `retiringRun` until the time is up. Fails if one goes wrong, or if a known mistake is not found.

import { parseArgs } from 'node:util'
import { retiringRunMutants } from './mutants/retiring'
import { retiringRun } from './support/retiring-run'

const { values } = parseArgs({
  options: { minutes: { type: 'string', default: '10' }, from: { type: 'string', default: '1' } },
})
const [minutes, first] = [Number(values.minutes), Number(values.from)]
if (!(minutes >= 0) || !Number.isSafeInteger(first) || first < 1) {
  console.error('--minutes must be a number of at least 0, and --from a positive integer.')
  process.exit(2)
}

const reached = new Map(
  ['writers retired', 'other edition taken', 'retired writers back', 'version set aside', 'removed', 'compacted'].map(
    note => [note, 0],
  ),
)
let [schedules, violations] = [0, 0]
for (const untilMs = Date.now() + minutes * 60_000; Date.now() < untilMs; schedules++) {
  const { problem, notes } = retiringRun(first + schedules)
  for (const [note, times] of reached) reached.set(note, times + (notes.get(note) ?? 0))
  if (problem === undefined) continue
  console.error(`Seed ${first + schedules}: ${problem}`)
  violations++
}
console.log(`${schedules} schedules in ${minutes} minutes from seed ${first}: ${violations} violations`)
for (const [note, times] of reached) console.log(`${String(times).padStart(9)} ${note}`)
if (violations > 0) process.exitCode = 1

const seeds = Array.from({ length: 2000 }, (_, i) => i + 1)
for (const [name, mistake, features] of retiringRunMutants) {
  const isWrong = (seed: number, made = {}) => retiringRun(seed, made, features).problem !== undefined
  const found = seeds.find(seed => isWrong(seed, mistake) && !isWrong(seed))
  console.log(`${found === undefined ? 'Not found' : `Found with seed ${found}`}: ${name}`)
  if (found === undefined) process.exitCode = 1
}
