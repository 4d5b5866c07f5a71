// `npm run simulate -- outbox`: schedules of the model until the time is up. Fails if one goes wrong.
// `--write` runs the schedules of the guarantee matrix instead, and saves their numbers. With `--from 2000001`, it
// renews only those about rows.

import { writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import combined from './combined.json'
import { allFeatures, firstSeedOfApps, firstSeedOfSeveral, firstSeedWithLines, firstSeedWithRows } from './schedule'
import { replay, search, seedsFrom, summaryOf } from './search'

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    from: { type: 'string' },
    count: { type: 'string', default: 'Infinity' },
    without: { type: 'string', default: '' },
    seed: { type: 'string' },
    kind: { type: 'string' },
    write: { type: 'boolean' },
  },
})
const [minutes, first, count] = [Number(values.minutes), Number(values.from ?? 1), Number(values.count)]
const without = values.without.split(',').filter(Boolean)
const features = allFeatures.filter(feature => !without.includes(feature))
if (
  !(minutes >= 0 && count >= 0 && Number.isSafeInteger(first)) ||
  features.length + without.length > allFeatures.length
) {
  console.error(`--minutes, --from and --count take numbers, and --without some of: ${allFeatures.join(',')}`)
  process.exit(2)
}

/** Without `--from`, every fourth schedule has finite lines, and every eighth is that of a whole application. */
function* seedsInTime(): Iterable<number> {
  const untilMs = Date.now() + minutes * 60_000
  let next = first
  for (let turn = 1; turn <= count; turn++) {
    if (Date.now() >= untilMs) return
    if (values.from !== undefined) yield next++
    else if (turn % 4 === 0) yield firstSeedWithLines + turn / 4 - 1
    else yield turn % 8 === 7 ? firstSeedOfApps + Math.floor(turn / 8) : next++
  }
}

/** 150 for each topology, and 60 more with rules per row. */
const matrixSeeds = [
  ...seedsFrom(1, 450),
  ...seedsFrom(firstSeedOfSeveral, 600),
  ...seedsFrom(firstSeedWithRows, 420),
].filter(seed => first < firstSeedWithRows || seed >= firstSeedWithRows)

if (values.seed !== undefined)
  for (const seed of values.seed.split(','))
    console.log(await replay(Number(seed), minutes * 60_000, features, values.kind))
else {
  const result = await search(values.write ? matrixSeeds : seedsInTime(), features, (seed, { kind, text }) =>
    console.log(`Seed ${seed}, ${kind}: ${text}`),
  )
  for (const [what, times] of [...result.statistics].sort()) console.log(`${String(times).padStart(9)} ${what}`)
  console.log([...summaryOf(result), `${result.wrong.size} of ${result.schedules} schedules wrong`].join('\n'))
  if (values.write && result.wrong.size === 0)
    writeFileSync(
      'test/system/outbox-model/combined.json',
      `${JSON.stringify({ ...combined, ...result.combined }, null, 2)}\n`,
    )
  process.exitCode = result.wrong.size > 0 ? 1 : 0
}
