/** The page on engines in docs/benchmarks/. */
import { figure, markdown } from '../shared/figures'
import { runLine } from '../shared/run-line'
import type { Edits, What } from './batches'
import type { Medians } from './pairs'
import type { ServiceTimes } from './replicas'
import type { Scaling } from './scaling-svg'

export interface Measured {
  /** Milliseconds of a compare-and-set, by system. */
  readonly swapped: ReadonlyMap<string, Medians>
  /** Edits a second through a stream. */
  readonly edits: ReadonlyMap<What, Edits>
  readonly times: ServiceTimes
  readonly scaling: Scaling
  readonly minutes: number
}

/** The goals, and the reasons for missed ones. */
const swapGoal = 1.15
const editsGoal = 10

const titles: Readonly<Record<string, string>> = { etcd: 'etcd', nats: 'JetStream', postgres: 'PostgreSQL' }

export function enginesPage({ swapped, edits, times, scaling, minutes }: Measured): string {
  const rows = [...swapped].map(([system, { bare = 0, engine = 0, store = 0 }]) => {
    const ratio = engine / bare
    return (
      `| ${titles[system]} | ${figure(bare)} | ${figure(engine)} | ${ratio <= swapGoal ? 'met' : 'missed'} | ` +
      `${figure(store)} |`
    )
  })
  const micros = (ms: number) => figure(1000 * ms)
  const { fit, simulated, measured } = scaling
  const { alpha, beta } = fit.model
  const message = times.message.toSorted((a, b) => a - b)[times.message.length >> 1] as number
  return `# Engines and replicas

${runLine({ part: 'engines', minutes })}

## Compare-and-set

Median times of sequential 100-byte writes from a known revision. The bare client, the engine and a store alternate \
in one run. Servers are local and in memory (\`npm run servers\`), which maximizes Meldkit's share. \
Goal: engine ≤${swapGoal}× client.

| | client, ms | engine, ms | goal | store update, ms |
|---|---:|---:|---|---:|
${rows.join('\n')}

JetStream’s own compare-and-set [can let several writers win](../engines/nats.md). \
If another write reached the stream in between, the engine checks which came first. \
With that second round trip it takes ${figure(swapped.get('nats')?.among)} ms.
${edits.size === 0 ? '' : editsText(edits)}
## Eventual writes with more replicas

Each replica has its own core, writes continuously and applies all other writes. \
The simulation uses measured CPU times: ${micros(times.write)} µs per write, ${micros(message)} µs per message and \
${micros(times.entry)} µs per write in a message (both ends together). \
\`fitScalability\` fits the universal scalability law: contention ${figure(alpha)}, coherency \
${figure(beta)}${Number.isFinite(fit.peak) ? `, peak at ${Math.round(fit.peak)} replicas` : ''}.
Measured values are from real stores, one thread per core.

${markdown(
  ['replicas', ...simulated.map(({ n }) => String(n))],
  [
    ['simulated writes/s', ...simulated.map(({ throughput }) => figure(throughput))],
    ['measured writes/s', ...simulated.map(({ n }) => figure(measured.find(point => point.n === n)?.throughput))],
  ],
)}

![Eventual writes by number of replicas](engines.svg)`
}

function editsText(edits: ReadonlyMap<What, Edits>): string {
  const names = { count: 'counter increments', map: 'map writes, 10,000 keys' }
  const rows = [...edits].map(([what, { gathered, single }]) => {
    const ratio = gathered / single
    return `| ${names[what]} | ${figure(single)} | ${figure(gathered)} | ${ratio >= editsGoal ? 'met' : 'missed'} |`
  })
  return `
## Edits through a JetStream stream

Edits per second acknowledged by three servers, as medians of five alternating runs. A store batches edits. \
The bare client sends one message each, with 256 in flight. Goal: store ≥${editsGoal}× client.

| | client | store | goal |
|---|---:|---:|---|
${rows.join('\n')}
`
}
