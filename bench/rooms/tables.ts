/** The figures of many rooms as a table, and the page around it. */

import { type Figures, figure, markdown } from '../shared/figures'
import { runLine } from '../shared/run-line'
import type { TablesPage } from '../shared/tables'

const lines = [
  ['open all in a new process, ms', 'cold', '1,500 / 5,000'],
  ['reopen all from saved bytes, ms', 'warm', ''],
  ['heap per open document, KB', 'open', '12'],
  ['heap per closed document, KB', 'closed', ''],
  ['idle, % of a core', 'cpu', '1'],
  ['idle, bytes/s per client', 'bytes', ''],
  ['close and reopen one, ms', 'reopen', '6'],
] as const

/** `measured` has the figures by server for each of the `counts`. */
export function roomsTable(
  counts: readonly number[],
  servers: readonly { readonly name: string; readonly title: string }[],
  measured: readonly ReadonlyMap<string, Figures>[],
): string {
  return markdown(
    [`${counts.map(count => figure(count)).join(' / ')} documents`, ...servers.map(({ title }) => title), 'goal'],
    lines.map(([title, id, goal]) => [
      title,
      ...servers.map(({ name }) => measured.map(all => figure(all.get(name)?.[id])).join(' / ')),
      goal,
    ]),
  )
}

export function roomsPage({ tables, rounds, ...run }: TablesPage): string {
  return `# Many rooms

${runLine({ ...run, part: 'rooms' })}

Each document has one client and one map entry. The server loads it on demand, saves it in memory, and unloads it \
when the client leaves. Clients share one process and connect 50 at a time. \
A document is open when its client has the entry.

The server's heap includes connections and saved bytes. Figures for 1,000 documents are medians of ${rounds} runs, \
and the larger sizes ran once. Each run reopens one document 31 times. \
In one more run per size, the three servers idle for the same 30 s, and each counts its own CPU time.

${tables.join('\n\n')}`
}
