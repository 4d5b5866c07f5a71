/**
 * `npm run bench -- aged`: what the same 500 rows cost after years of visits, beside Yjs. Called by run.mjs, which
 * bundles this and `side.ts`.
 */
import { parseArgs } from 'node:util'
import { attempt } from '../../shared/attempts'
import type { Figures } from '../../shared/figures'
import { flags } from '../../shared/flags'
import { writePage } from '../../shared/pages'
import { versionsOf } from '../../shared/versions'
import { withProcesses } from '../processes'
import { type AgedRun, newestRows, type Process, wholeRoom } from './measure'
import { agedPage, type Column, tableOf } from './page'
import type { Stored } from './peer'

const { values: options } = parseArgs({
  allowPositionals: true,
  options: {
    ...flags,
    sizes: { type: 'string', default: '30,20000,200000' },
    limit: { type: 'string', default: '60' },
  },
})
const sizes = options.sizes.split(',').map(size => Math.ceil(Number(size) * Number(options.scale)))
if (!sizes.every(size => size > 0))
  throw new Error(`--sizes takes numbers of past writers, such as 30,20000, got ${options.sizes}.`)

/** A number of past writers, or the room whose rows are replaced. */
type Age = Column['age']

const runOf = (peer: string): AgedRun => ({ file: options.side as string, peer, limitMs: 1000 * Number(options.limit) })

const generate = (peer: string, age: Age, room = 'team'): Promise<Stored> =>
  withProcesses(runOf(peer), 1, (maker: Process) =>
    age === 'replaced' ? maker.call('replaced') : maker.call('edited', age, room),
  )

async function measure(peer: string, stored: Stored, young: Stored): Promise<Figures> {
  const run = runOf(peer)
  const whole = await wholeRoom(run, stored, young)
  // Yjs can only load the whole document.
  if (peer === 'yjs') return whole
  // These count only bytes, so they can share the machine.
  const [alone, named] = await Promise.all([newestRows(run, stored, false), newestRows(run, stored, true)])
  const reconnects = { newestReconnect: alone.reconnect, namedReconnect: named.reconnect }
  return { ...whole, newest: alone.load, named: named.load, ...reconnects }
}

const started = performance.now()
const young = await Promise.all([generate('meldkit', 30, 'young'), generate('yjs', 30, 'young')])
const columns: Column[] = []
for (const age of [...sizes, 'replaced'] as const) {
  const peers = ['meldkit', 'yjs']
  // A failure is reported when its library has its turn.
  const stored = peers.map(peer => generate(peer, age))
  await Promise.allSettled(stored)
  const figures: (Figures | undefined)[] = []
  for (const [i, peer] of peers.entries()) {
    const job = async () => measure(peer, (await stored[i]) as Stored, young[i] as Stored)
    figures.push(await attempt(`${age} ${peer}`, job))
  }
  columns.push({ age, meldkit: figures[0] ?? {}, yjs: figures[1] ?? {} })
}

const table = tableOf(columns)
const minutes = (performance.now() - started) / 60_000
console.log(`\n${table}\n\n${minutes.toFixed(1)} minutes`)
const versions = versionsOf(['yjs', 'y-websocket', '@y/websocket-server', 'ws'])
if (options.write) writePage(options, 'aged', agedPage(table, { minutes, versions }))
