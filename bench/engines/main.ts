/**
 * `npm run bench -- engines`: the overhead of our engines over each system's own client, and scaling with replicas.
 *
 * It takes about two minutes. `--write` writes its page and chart, and `--scale 0.2` takes a fifth of the time.
 */
import { cpus } from 'node:os'
import { parseArgs } from 'node:util'
import { isMainThread } from 'node:worker_threads'
import { fitScalability } from 'meldkit/quorum'
import { type Kind, missing } from '../../scripts/servers/programs'
import { startServers } from '../../scripts/servers/start'
import { writeChart, writePage } from '../shared/pages'
import { batches, type Edits, type What } from './batches'
import type { Medians } from './pairs'
import { real, runReplica, serviceTimes, simulate } from './replicas'
import { enginesPage } from './report'
import { scalingSvg } from './scaling-svg'
import { swaps } from './swaps'

if (isMainThread) await main()
else await runReplica()

async function main(): Promise<void> {
  const options = { write: { type: 'boolean', default: false }, scale: { type: 'string', default: '1' } } as const
  const { values } = parseArgs({ allowPositionals: true, options })
  const scale = Number(values.scale)
  const begunMs = performance.now()
  const note = (text: string) => process.stderr.write(`${text}\n`)

  // Start with the jobs that need idle cores.
  const times = await serviceTimes(Math.ceil(200 * scale))
  const simulated = Array.from({ length: 8 }, (_, at) => ({ n: at + 1, throughput: simulate(at + 1, times) }))
  const measured: { readonly n: number; readonly throughput: number }[] = []
  for (let n = 1; n <= Math.min(8, cpus().length); n++) {
    const runs = [await real(n, 2000 * scale), await real(n, 2000 * scale), await real(n, 2000 * scale)]
    measured.push({ n, throughput: runs.toSorted((a, b) => a - b)[1] as number })
    note(`${n} replicas: ${Math.round(measured.at(-1)?.throughput as number)} writes/s`)
  }
  const scaling = { simulated, measured, fit: fitScalability(simulated) }

  const swapped = new Map<Kind, Medians>()
  const edits = new Map<What, Edits>()
  for (const kind of ['etcd', 'nats', 'postgres'] as const) {
    const reason = missing(kind)
    if (reason !== undefined) {
      note(`skipped: ${reason}`)
      if (values.write) throw new Error(`--write takes all engines. ${reason}`)
      continue
    }
    const group = await startServers(kind)
    try {
      const addresses = group.nodes.map(({ address }) => address)
      swapped.set(kind, await swaps(kind, addresses[0] as string, 12_000 * scale))
      note(`${kind}: ${JSON.stringify(swapped.get(kind))}`)
      if (kind === 'nats') {
        for (const what of ['count', 'map'] as const) {
          edits.set(what, await batches(addresses, what, 5, 2000 * scale))
          note(`${what}, edits a second: ${JSON.stringify(edits.get(what))}`)
        }
      }
    } finally {
      await group.stop()
    }
  }

  const page = enginesPage({ swapped, edits, times, scaling, minutes: (performance.now() - begunMs) / 60_000 })
  console.log(page)
  writeChart(values, 'engines', scalingSvg(scaling))
  if (values.write) writePage(values, 'engines', page)
}
