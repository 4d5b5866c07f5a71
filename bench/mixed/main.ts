/** `npm run bench -- mixed`: rooms of ten clients that type and edit rows, beside y-websocket. Called by run.mjs. */
import { loadavg } from 'node:os'
import { parseArgs } from 'node:util'
import { attempt, inRounds } from '../shared/attempts'
import { chosen } from '../shared/chosen'
import { flagsWithCommit } from '../shared/flags'
import { machineLoad } from '../shared/machine-load'
import { writePage } from '../shared/pages'
import { random } from '../shared/random'
import { versionsOf } from '../shared/versions'
import { type Step, search } from './capacity'
import { costOf } from './cost'
import { mixedPeers, reference } from './peers'
import { withBusyRooms } from './processes'
import { mixedPage, mixedTables, type Result } from './tables'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { ...flagsWithCommit, rounds: { type: 'string', default: '1' } },
})
const [scale, rounds, seed] = [Number(options.scale), Number(options.rounds), Number(options.seed)]
const { against } = options
if (options.write && against !== undefined) throw new Error('The page shows no earlier commit: leave out --against.')

const sizes = [30, 300]
const jobs = ['cost', 'capacity'].flatMap(job => sizes.map(rooms => `${job}-${rooms}`))
const offered = { of: 'of the mixed load', jobs, peers: mixedPeers, kind: 'servers' }
const { isWanted, peers } = chosen(offered, positionals.slice(1), options)
const servers = peers.flatMap(({ name, title }) => {
  const now = { name, title, peer: name, file: options.side as string }
  if (against === undefined || name === reference) return [now]
  const file = options['earlier-side'] as string
  return [{ ...now, name: `${name}@${against}`, title: `${title}, ${against}`, file }, now]
})

const order = random(seed)
const [loadBefore] = loadavg()
const startMs = performance.now()
const results: Result[] = []
for (const rooms of sizes) {
  const [wantsCost, wantsCapacity] = [isWanted(`cost-${rooms}`), isWanted(`capacity-${rooms}`)]
  if (!wantsCost && !wantsCapacity) continue
  const searches = new Map<string, readonly Step[]>()
  // The search follows a server's first measurement of costs, so that its clients connect only once.
  const costs = await inRounds(wantsCost ? rounds : 1, servers, order, ({ name, peer, file }) =>
    attempt(`${rooms} rooms ${name}`, () =>
      withBusyRooms({ file, peer, scale }, rooms, async busy => {
        const cost = wantsCost ? await costOf(busy, scale) : {}
        if (wantsCapacity && !searches.has(name)) searches.set(name, await search(busy, scale, `  ${name}`))
        return cost
      }),
    ),
  )
  for (const { name, title } of servers)
    results.push({ name, title, rooms, cost: wantsCost ? costs.get(name) : undefined, steps: searches.get(name) })
}

const minutes = (performance.now() - startMs) / 60_000
console.log(`\n${mixedTables(results)}\n`)
if (scale !== 1) console.log(`Scale ${scale}: there were fewer rooms and changes than the tables name.`)
console.log(`${minutes.toFixed(1)} minutes; seed ${seed}. ${machineLoad(loadBefore)}`)
if (options.write) {
  if (process.exitCode) throw new Error('A measurement failed, so the page was not written.')
  const versions = versionsOf([...peers.flatMap(({ packages }) => packages), 'ws'])
  writePage(options, 'mixed', mixedPage(results, { seed, minutes, rounds, loadBefore, versions }))
}
