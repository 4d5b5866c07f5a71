// Runs the rounds of `test/system/processes/rounds.test.ts` for longer: `--rounds 200` or `--minutes 10`. If a check
// fails, it prints the history and exits with 1.

import { parseArgs } from 'node:util'
import { program } from './bundle'
import { type EraResult, runEra } from './era'

const roundsAnEra = 5

const { values } = parseArgs({
  options: {
    rounds: { type: 'string' },
    minutes: { type: 'string' },
    seed: { type: 'string' },
    lying: { type: 'boolean' },
  },
})
const rounds = values.rounds === undefined ? (values.minutes === undefined ? 200 : Infinity) : Number(values.rounds)
const untilMs = values.minutes === undefined ? Infinity : performance.now() + Number(values.minutes) * 60_000
const first = values.seed === undefined ? Date.now() % 1_000_000 : Number(values.seed)

function add(a: Readonly<Record<string, number>>, b: Readonly<Record<string, number>>): Record<string, number> {
  const keys = new Set([...Object.keys(a), ...Object.keys(b)])
  return Object.fromEntries([...keys].map(key => [key, (a[key] ?? 0) + (b[key] ?? 0)]))
}

const plain = ({ rounds, kills, cuts, changes, saved, majority, strong }: EraResult) => ({
  ...{ rounds, kills, cuts, changes, saved, majority },
  ...strong,
})

const file = await program('worker')
let total: Record<string, number> = {}
let calmMs = 0
for (let era = 0; (total.rounds ?? 0) < rounds && performance.now() < untilMs; era++) {
  const seed = first + era
  const left = rounds - (total.rounds ?? 0)
  const result = await runEra({
    ...{ file, seed, isLying: values.lying === true, isReplacing: era % 2 === 1 },
    rounds: Math.min(roundsAnEra, left),
  })
  total = add(total, plain(result))
  calmMs = Math.max(calmMs, result.calmMs)
  console.log(
    `era ${era}, seed ${seed}: ${JSON.stringify(plain(result))}, ` +
      `all showed the same after ${Math.round(result.calmMs)} ms`,
  )
  if (result.problems.length > 0) {
    console.log(`Wrong, with --seed ${seed}:\n${result.problems.join('\n')}`)
    process.exit(1)
  }
}
console.log(`All is well: ${JSON.stringify(total)}; all showed the same within ${Math.round(calmMs)} ms.`)
process.exit(0)
