/** The page on `buckets` in docs/benchmarks/. */
import { figure, markdown } from '../shared/figures'
import { paragraphs, type RunInfo, runLine } from '../shared/run-line'
import { large, type Stored, usual } from './carts'
import { callers, type Measured } from './rounds'
import { connections } from './setups'
import type { RepairRates } from './upkeep'

/** The figures of one setup of servers. */
export interface Results {
  readonly title: string
  readonly usual: readonly Measured[]
  readonly large: readonly Measured[]
  readonly hot: readonly Measured[]
  readonly stored: Readonly<Record<'usual' | 'large', readonly Stored[]>>
  readonly repair: Readonly<Record<'eventual' | 'strong', RepairRates>>
  readonly instanceBytes: number
}

export interface Run extends RunInfo {
  readonly results: readonly Results[]
  readonly rounds: number
  readonly roundMs: number
  readonly repairKeys: number
}

function callTables(results: readonly Results[], shape: 'usual' | 'large' | 'hot'): string {
  const tables = results.map(({ title, [shape]: rows }) => {
    const hasLosses = shape === 'hot' || rows.some(row => row.unknownPercent + row.failedPercent > 0)
    const head = [title, 'calls/s', 'share', 'p99, ms', 'requests', 'CPU, µs']
    const cellsOf = (row: Measured): readonly string[] => [
      row.title,
      figure(row.rate),
      row.share?.toFixed(2) ?? '–',
      figure(row.p99Ms),
      row.requests.toFixed(1),
      figure(row.cpuMicros),
      ...(hasLosses ? [figure(row.unknownPercent), figure(row.failedPercent)] : []),
    ]
    return markdown(hasLosses ? [...head, '`unknown`, %', '`failed`, %'] : head, rows.map(cellsOf))
  })
  return paragraphs(...tables)
}

/** A table with a column for each setup. */
function bySetup(
  results: readonly Results[],
  unit: string,
  rowsOf: (results: Results) => readonly (readonly [title: string, cell: string])[],
): string {
  const columns = results.map(rowsOf)
  const rows = (columns[0] ?? []).map(([title], at) => [title, ...columns.map(column => column[at]?.[1] ?? '')])
  return markdown([unit, ...results.map(({ title }) => title)], rows)
}

export function bucketsPage({ results, rounds, roundMs, repairKeys, ...run }: Run): string {
  return paragraphs(
    '# Buckets',
    runLine({ ...run, part: 'buckets' }),
    `This page compares the calls of [\`buckets\`](../buckets.md) with the bare clients, ioredis and pg. \
Each key is a shopping cart, an \`orMap(pnCounter())\`. A change increments the counter of one product.`,
    `The *hand-written change* reads the cart as JSON, edits it, and stores it with a compare-and-set. \
It retries at once after a conflict. Like the bare get and set, it uses only the first server.`,
    `| column | meaning |
|---|---|
| calls/s | successful calls per second |
| share | that rate divided by the hand-written change's, or for a read by the bare get's |
| p99 | the time within which 99% of the calls had their outcome |
| requests | the commands or statements that the drivers sent for each successful call |
| CPU | the client's processor time for each successful call |`,
    '## Reads and changes',
    `Each caller has its own cart of ${usual.products} products. All callers share one instance, except in the rows \
with *new instance*. Those call \`buckets(…)\` for each call, with the same backends.`,
    callTables(results, 'usual'),
    '## Larger and older values',
    `These carts have ${large.products} products. Each counter was changed in ${large.runs} runs of the servers \
instead of one, with simulated restarts between them. On several servers, each run adds a writer to an eventual or \
quorum key.`,
    callTables(results, 'large'),
    '## One hot key',
    `All callers change the same cart. A shared instance runs the changes of a key in turn, and batches strong \
ones on several servers. New instances compete, \
as separate processes do. A round lasts until its last call has ended, so long backoffs lower the rate.`,
    callTables(results, 'hot'),
    '## Stored bytes and memory',
    `Each cell has the size of one cart's text on one server. In parentheses is the size with the key and the server's \
overhead: \`MEMORY USAGE\` in Redis, and the row after compression in PostgreSQL. The carts have had enough changes \
to fill their list of recent ones.`,
    bySetup(results, 'bytes', ({ stored }) =>
      [usual, large].flatMap(({ name, products }) =>
        stored[name as keyof typeof stored].map(
          ({ title, bytes }) =>
            [`${title}, ${products} products`, `${figure(bytes[0])} (${figure(bytes[1])})`] as const,
        ),
      ),
    ),
    'An instance keeps no values. This is its size on the heap, after it has read a key of each guarantee.',
    bySetup(results, 'KB', ({ instanceBytes }) => [['one instance', figure(instanceBytes / 1000)]]),
    '## Repair',
    `\`repair\` checks ${figure(repairKeys)} carts of one product. Quorum keys take the same steps as eventual ones. \
With an emptied server, it also copies every key there. That row is from one run, and the other is a median of three.`,
    bySetup(results, 'keys/s', ({ repair }) =>
      Object.entries(repair).flatMap(([guarantee, { agreeing, emptied }]) => [
        [`\`${guarantee}\`, all servers agree`, figure(agreeing)],
        [`\`${guarantee}\`, one server was emptied`, figure(emptied)],
      ]),
    ),
    '## Method',
    `- One process runs the built package with its default options, and has ${callers} concurrent callers. \
Each caller awaits the outcome and \`done\` before its next call. So the rate includes the background copying of \
eventual and quorum keys, and p99 includes the wait behind other callers.
- The rows of a table take turns, for ${rounds} rounds of ${roundMs} ms after a warm-up. Rates, shares and processor \
times are medians of the rounds. The other columns cover all their calls.
- The servers run on the same machine and share its cores. They do not wait for a disk, which maximizes Meldkit's \
part of the time. Each Redis has one connection, and each PostgreSQL a pool of ${connections}. No statement is prepared.
- Afterwards, the counters must add up to the number of changes.`,
  )
}
