/** The page. Each figure in it comes from the recorded results or from the settings of a job. */
import { figure, markdown } from '../shared/figures'
import { goalsLine, paragraphs, type Verdict, verdictOf } from '../shared/run-line'
import { clientsPerRoom } from './actions'
import {
  changesPerSecond,
  countedMs,
  editMs,
  fillMs,
  type OverloadRow,
  type ProcessesRow,
  roomCount,
  warmMs,
} from './jobs'
import { callers, deadlineMs, lagMs } from './open-loop'
import { buyers, connections, keys, systems } from './systems'

export interface Recorded<Row> {
  /** The day, the machine and the command. */
  readonly run: string
  readonly rows: readonly Row[]
}

const percent = (share: number): string => `${figure(100 * share)}%`
const seconds = (ms: number): string => `${ms / 1000} s`

/** A goal counts as met only if the load was really offered. */
function overloadGoal({ system, ok, offered, capacity, load }: OverloadRow): readonly [string, Verdict] {
  const text = `${systems[system].title}, ${percent(ok / capacity)} at ${figure(offered / capacity)} times`
  if (ok < 0.9 * capacity) return [text, 'missed']
  return [text, offered < 0.9 * load * capacity ? 'not measured' : 'met']
}

function overloadSection({ run, rows }: Recorded<OverloadRow>): string {
  const table = markdown(
    [
      'system',
      'capacity/s',
      'planned load',
      'offered/s',
      'ok/s',
      'of capacity',
      'p99, ms',
      'failed/s',
      'unknown or late/s',
    ],
    rows.map(row => [
      systems[row.system].title,
      figure(row.capacity),
      `${row.load} ×`,
      ...[row.offered, row.ok].map(figure),
      percent(row.ok / row.capacity),
      ...[row.p99Ms, row.failed, row.unknown + row.late].map(figure),
    ]),
  )
  const goals = goalsLine(rows.filter(({ load, system }) => load === 10 && system !== 'plain').map(overloadGoal))
  return `## Overload

![Successful calls and their latency by offered load](scale-overload.svg)

Calls arrive at a fixed rate, whatever the answers are. A call is successful if it is \`ok\` within its deadline of \
${seconds(deadlineMs)}, counted from its scheduled time. *Capacity* is the best rate of ${callers} callers that each \
wait for their answer. Larger batches can exceed it.

| system | one call |
|---|---|
| ticket sales | An [action](../actions.md) writes a seat, an order and the revenue. ${buyers} clients share one room \
on PostgreSQL. |
| strong register | One store increments one register, on the [PostgreSQL engine](../engines/postgres.md). |
| quorumKv | A [\`put\`](../quorums.md) writes one of ${figure(keys)} keys, on three PostgreSQL servers. |
| plain PostgreSQL | One prepared statement makes the writes of a sale, over ${connections} connections and without an \
application server. A call fails once it has waited half its deadline for a connection. |

${run}

${table}

The goal is 90% of capacity at ten times the load. ${goals}

Each row counts ${seconds(countedMs)}, after ${seconds(fillMs)} in which the queues fill. The generator skips a call \
that it cannot start within ${lagMs} ms, so it may offer less than planned. The chart shows what it has offered, and \
draws zero on the bottom line. Except for \`quorumKv\`, each run checks the stored count against the outcomes.`
}

function processesSection({ run, rows }: Recorded<ProcessesRow>): string {
  const aloneUs = rows[0]?.totalUs as number
  const table = markdown(
    [
      'routing',
      'processes',
      'changes',
      'total, µs',
      'main threads, µs',
      'busiest, µs',
      'its share of time',
      'of rooms',
      'against one process',
    ],
    rows.map(row => [
      row.isRouted ? 'by room' : 'at random',
      ...[row.processes, row.changes, row.totalUs, row.mainUs || undefined, row.busiestUs].map(figure),
      ...[row.busiestUs / row.totalUs, row.busiestRooms / roomCount, row.busiestUs / aloneUs].map(percent),
    ]),
  )
  const { busiestUs, totalUs } = rows.find(row => row.processes === 8 && row.isRouted) as ProcessesRow
  const goal = 'with routing by room, the busiest of eight processes does at most a sixth of their work'
  return `## Room processes

![Processor time per change by number of room processes](scale-processes.svg)

${roomCount} rooms have ${clientsPerRoom} clients each. Together they add ${changesPerSecond} rows a second to \
eventual maps. Each change is saved in PostgreSQL and reaches the other clients of its room. nginx picks a process for \
each connection, [by room](../deployment.md#route-by-room) or at random.

A figure is the processor time of room processes, divided by the changes of all rooms. It includes all their threads, \
but not PostgreSQL, nginx or the clients. Each row counts ${seconds(editMs)}. All rows use the same processes, \
which first warm up for ${seconds(warmMs)}. \
The threads beside the main one compile code and collect garbage. The rooms have numbered names, which nginx spreads \
more evenly than random ones.

Rooms that write at the same time share a statement, so a change [gets cheaper under load](postgres.md). \
A figure at this rate therefore does not give the capacity.

${run}

${table}

${goalsLine([[`${goal} (${percent(busiestUs / totalUs)})`, verdictOf(busiestUs / totalUs, 1 / 6)]])} \
It needs ${percent(busiestUs / aloneUs)} of the time of a process that has all rooms.`
}

const limits = `## What two cores can show

They show whether throughput holds under overload, how evenly processes share the work, and what forwarding costs. \
They cannot show:

- **The throughput of eight processes.** These take turns on the cores, so the chart has processor time at a fixed load.
- **The cost on separate machines.** Processes evict each other's caches here. Each also compiles its own code, and \
warms up more slowly with fewer changes. Both raise the total.
- **A server's own limit under overload.** Making and refusing the surplus calls takes time from the same cores.
- **The limits of PostgreSQL, a disk or a network.** All traffic uses loopback. The databases are in \`/dev/shm\` if \
that has space, where a sync costs almost nothing.

Each row is one run, so ignore small differences.`

export const pageOf = (calls?: Recorded<OverloadRow>, times?: Recorded<ProcessesRow>): string =>
  paragraphs(
    '# Overload and scaling',
    'This page measures Meldkit above its capacity, and with more room processes. ' +
      '[Deployment](../deployment.md#add-processes) has the advice that follows.',
    calls ? overloadSection(calls) : '',
    times ? processesSection(times) : '',
    limits,
  )
