/** The figures of the store as tables, with the goals below, and the page around them. */

import { type Figures, figure, markdown } from '../shared/figures'
import { runLine } from '../shared/run-line'
import { type Table, type TablesPage, tableText } from '../shared/tables'
import { storePeers } from './peers'

/** Medians by job, then by store. */
export type Measured = Map<string, ReadonlyMap<string, Figures>>
/** The points of each store's curve. */
export type LoadCurves = ReadonlyMap<string, readonly Figures[]>

const of = (id: string) => (figures: Figures) => figures[id]
const kib = 1024

const tables: { readonly [job: string]: Table } = {
  local: {
    title: 'Local changes',
    about:
      '50,000 increments (automerge-repo: 5,000) with a subscriber and no connection, yielding after every 100. ' +
      'Only Meldkit also saves them, to `memoryStorage`. CPU time includes garbage collector threads.',
    columns: [
      { title: 'elapsed µs', of: of('wall') },
      { title: 'CPU µs', of: of('cpu'), goal: { most: 8 } },
    ],
  },
  replicate: {
    title: 'Replication',
    about:
      'The client increments in memory for 2 s, yielding every 5 ms. Timing ends when the server has the sum. ' +
      'Latency is measured to the server’s listener, for 500 increments 5 ms apart: first in new ' +
      'processes, then again.',
    columns: [
      { title: 'increments/s', of: of('perSecond'), goal: { least: 100_000 } },
      { title: 'in transactions of 1,000', of: of('perSecondAtOnce') },
      { title: 'p50, ms', of: of('p50'), goal: { most: 3 } },
      { title: 'p99, ms', of: of('p99') },
      { title: 'warm: p50, ms', of: of('warmP50') },
      { title: 'p99, ms', of: of('warmP99') },
    ],
  },
  'first-sync': {
    title: 'First sync of 100,000 entries',
    about:
      'An empty client loads the map from the server’s memory. “Snapshot” is the exported size. ' +
      'Blocks include garbage collection, which causes Meldkit’s longest.',
    columns: [
      { title: 'ms', of: of('ms'), goal: { most: 1500 } },
      { title: 'bytes', of: of('bytes') },
      { title: '× snapshot', of: ({ bytes = Number.NaN, snapshot = 1 }) => bytes / snapshot, goal: { most: 1.3 } },
      { title: 'server block, ms', of: of('serverBlock'), goal: { most: 8 } },
      { title: 'client block, ms', of: of('clientBlock'), goal: { most: 8 } },
    ],
  },
  reconnect: {
    title: 'Reconnecting',
    about:
      'The server changes ten of 100,000 entries while the client is disconnected. ' +
      'Bytes include the WebSocket upgrade. Round trips count the server’s replies.',
    columns: [
      { title: 'bytes', of: of('bytes'), goal: { most: kib } },
      { title: 'round trips', of: of('turns') },
    ],
  },
  restart: {
    title: 'Reconnecting after a restart',
    about:
      'The same, but both processes restart from disk. Meldkit’s comparison takes two or three round trips (five ' +
      'at most); the handshake takes the rest.',
    columns: [
      { title: 'bytes', of: of('bytes'), goal: { most: 16 * kib } },
      { title: 'round trips', of: of('turns') },
    ],
  },
}

/** The table of one job and, below, Meldkit's goals. */
export function tableOf(job: string, measured: Measured): string {
  const byPeer = measured.get(job) ?? new Map<string, Figures>()
  const rows = storePeers.flatMap(({ name, title }) => {
    const figures = byPeer.get(name)
    return figures === undefined ? [] : [[title, figures] as const]
  })
  return tableText(tables[job] as Table, rows, byPeer.get('meldkit'))
}

/** The load curve in numbers. */
export function loadTable(curves: LoadCurves): string {
  const rows = storePeers.flatMap(({ name, title }) =>
    (curves.get(name) ?? []).map(point => [
      title,
      figure(point.offered),
      ...['p50', 'p90', 'p99', 'p999'].map(id => figure(point[id])),
      `${Math.floor((point.carried ?? 0) * 100)}%`,
    ]),
  )
  const head = ['', 'changes/s', 'p50, ms', 'p90', 'p99', 'p99.9', 'arrived']
  return ['## Latency under load', '', loadAbout, '', markdown(head, rows)].join('\n')
}

const loadAbout =
  'Changes are scheduled at a fixed rate for 2 s (open loop, 1 ms ticks). ' +
  'Latency counts from the scheduled time, so it includes queueing. A dash marks changes that had not arrived 7 s ' +
  'after the end. An overloaded store skips the higher rates.'

/** The page in docs/benchmarks/. */
export function storePage({ tables, rounds, ...run }: TablesPage): string {
  const peers = storePeers.map(({ title, about }) => `- **${title}**: ${about}`)
  const runs =
    rounds === 1
      ? 'Each job ran once.'
      : `Local changes and the first sync are medians of ${rounds} runs. The rest ran once.`
  return `# One client and one server

${runLine({ ...run, part: 'store' })}

A client and a server share a counter and a map of numbers. ${runs} All stores use the same HTTP server, and bytes \
are counted at its sockets. Convergence is checked before and after. The stores make different promises, so smaller \
is not always better:

${peers.join('\n')}

${tables.join('\n\n')}

![Latency under load](store.svg)`
}
