/** docs/benchmarks.md, as `npm run bench -- --write` writes it. */
import { cpus, totalmem } from 'node:os'
import { jobs } from './jobs'
import { peers } from './peers'
import { bestOfOurs, type Laws, lawTable, type Results, winnersOf } from './report'
import { runLine } from './store/run-line'

export interface Run {
  readonly tables: string
  readonly laws: Laws
  readonly results: Results
  readonly versions: ReadonlyMap<string, string>
  readonly seed: number
  readonly minutes: number
}

// Written by hand, without figures. Check it against the tables after each run.
const summary = `- **Faster than Yjs** at editing, merging and opening text, and at decoding maps. Stored documents are smaller, and snapshots are far cheaper.
- **Slower than Yjs** at writing and encoding maps. Map updates are larger, and text uses more memory.
- **json-joy is faster** at single map writes and most text editing. diamond-types is faster at local text edits.
- **Compared with y-websocket**, a [store](#the-store) handles more changes per second, but has higher latency under light [load](#load). Servers need more memory per client, and open [rooms](#rooms) more slowly.
- **Past visitors** [do not slow down](#growth) the first sync, unless they typed into a shared text. Then Meldkit is slower than y-websocket.`

export function page(run: Run): string {
  const wasm = peers.filter(peer => peer.wasm).map(({ title }) => title)
  return `# Benchmarks

<!-- Written by \`npm run bench -- all --write\`; do not edit. -->

This page compares Meldkit with other CRDT libraries and sync servers. In short:

${summary}

## Method

${machine()}

\`npm run bench -- all --write\` repeats everything and writes this page. \`npm run bench -- fill\` runs one job, and \`--seed\` repeats a random order. See \`bench/README.md\`.

Results vary by 10 to 40% on a quiet machine, and are useless on a busy one. Treat times below 30 ms as equal unless they differ by a factor of two.

Servers and clients run in new processes, connected by WebSocket on loopback. Traffic counts both directions. A *block* is the longest stall of an event loop. *Goals* are targets that we set for Meldkit.

## Data types

${runLine({ ...run, part: '' })}

Each library runs each job in its own process, through an adapter that follows normal usage. Meldkit is bundled from source. A figure is the median of 5 to 15 samples after one warm-up, with garbage collection before each. Setup and result checks are not timed.

- **Bold**: a CRDT library beats Meldkit's best type.
- *Italic*: not a CRDT, shown for scale.
- †, ‡: as few as three samples (a run took over 1 s with setup), or one (over 4 s).
- ✗: failed the [convergence check](#convergence).
- Scaled: extrapolated from fewer steps.

The WASM libraries (${wasm.join(', ')}) keep data outside the JavaScript heap, so reads cost extra. Text jobs replay [editing traces](https://github.com/josephg/editing-traces) by Joseph Gentle (CC BY 4.0). Martin Kleppmann recorded automerge-paper.

### Where other libraries are better

These CRDT libraries beat Meldkit in at least one column. The factor is the largest lead in that job.

${losses(run)}

### Convergence

Three replicas make random edits to three keys or a text. Updates arrive late, early and twice, in causal order where required. Replicas are also merged, saved and reloaded. After a full exchange in every order, all must be equal. No data may be lost, counted twice or reordered, and redelivery must change nothing.

For “text”, replicas receive every update, as in the jobs. In the other columns they exchange what they lack. A failure applies to this usage, version and adapter only.

${lawTable(run.laws)}

${run.tables}
`
}

function machine(): string {
  const processors = cpus()
  const date = new Date().toISOString().slice(0, 10)
  return `Measured on ${date}: ${processors[0]?.model.trim()}, ${processors.length} cores, ${Math.round(totalmem() / 2 ** 30)} GB memory, Node ${process.version}, ${process.platform} ${process.arch}.`
}

/** A line for each job in which a CRDT library beats the best of ours, even one that does not converge. */
function losses({ results }: Run): string {
  const rows = jobs.flatMap(job => {
    const measured = results.get(job.name) ?? new Map()
    const leads = job.columns
      .flatMap(({ id }) =>
        winnersOf(measured, id).map(({ peer, value }) => ({ peer, factor: bestOfOurs(measured, id) / value })),
      )
      .sort((a, b) => b.factor - a.factor)
    if (leads[0] === undefined) return []
    const [first, ...rest] = new Set(leads.map(({ peer }) => peer.title))
    const anchor = job.title
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-')
    const names = [
      `${first} (${leads[0].factor.toPrecision(leads[0].factor < 1.1 || leads[0].factor >= 99.5 ? 3 : 2)}×)`,
      ...rest,
    ]
    return [`- [${job.title}](#${anchor}): ${names.join(', ')}`]
  })
  return rows.length === 0 ? 'None in this run.' : rows.join('\n')
}
