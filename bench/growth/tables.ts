/** The figures after page views as tables with their targets, and the page around them. */

import { type Figures, figure, markdown } from '../shared/figures'
import { goalsLine, paragraphs, runLine, type Verdict } from '../shared/run-line'
import type { TablesPage } from '../shared/tables'
import { growthPeers } from './peers'
import { over } from './steps'

/** Medians by job, then by library. After `views-` and `text-` a job has the number of page views. */
export type Measured = ReadonlyMap<string, ReadonlyMap<string, Figures>>

interface Row {
  readonly title: string
  readonly job: string
  readonly id: string
  /** The divisor of the figure. */
  readonly unit?: number
  /** Meldkit's target, as an upper limit. */
  readonly target?: number
}

const kb = 1024
const mb = kb * kb
const micros = 0.001

const costs: readonly Row[] = [
  { title: 'idle traffic, KB/s', job: 'views', id: 'idle', unit: kb, target: 0.05 },
  { title: 'first increment, KB', job: 'views', id: 'firstBytes', unit: kb, target: 0.5 },
  { title: 'later increment, KB', job: 'views', id: 'changeBytes', unit: kb, target: 0.5 },
  { title: 'first sync, ms', job: 'views', id: 'sync', target: 60 },
  { title: 'first sync, warm, ms', job: 'views', id: 'syncWarm' },
  { title: 'first sync, KB', job: 'views', id: 'syncBytes', unit: kb, target: 20 },
  { title: 'first sync with text, ms', job: 'text', id: 'sync', target: 500 },
  { title: 'first sync with text, warm, ms', job: 'text', id: 'syncWarm' },
  { title: 'first sync with text, KB', job: 'text', id: 'syncBytes', unit: kb },
  { title: 'server start, ms', job: 'views', id: 'start', target: 100 },
  { title: 'server start with text, ms', job: 'text', id: 'start' },
  { title: 'change, µs', job: 'views', id: 'change', unit: micros, target: 10 },
  { title: 'first change, µs', job: 'views', id: 'firstChange', unit: micros },
]

const memory: readonly Row[] = [
  { title: 'server heap, MB', job: 'views', id: 'serverHeap', unit: mb },
  { title: 'server heap with text, MB', job: 'text', id: 'serverHeap', unit: mb },
  { title: 'client heap, MB', job: 'views', id: 'clientHeap', unit: mb },
  { title: 'client heap with text, MB', job: 'text', id: 'clientHeap', unit: mb },
  { title: 'on disk, MB', job: 'views', id: 'disk', unit: mb },
  { title: 'on disk with text, MB', job: 'text', id: 'disk', unit: mb },
]

const large: readonly Row[] = [
  { title: 'server block, ms', job: 'readers', id: 'serverBlock', target: 50 },
  { title: 'reader block, ms', job: 'readers', id: 'readerBlock', target: 50 },
  { title: 'reading the text, ms', job: 'readers', id: 'read' },
  { title: 'opening the map, ms', job: 'map', id: 'start', target: 3_000 },
]

/** All tables that have figures. */
export function tablesOf(measured: Measured, limitMs: number): string {
  const sizes = [...measured.keys()].map(job => Number(job.split('-')[1])).filter(size => size > 0)
  const ascending = [...new Set(sizes)].sort((a, b) => a - b)
  const bySize = ascending.map(size => [size.toLocaleString('en'), `-${size}`] as const)
  const tables = [
    ['Cost by number of page views', '', [...costs, ...memory], bySize],
    ['Large documents', largeAbout, large, [['measured', '']]],
  ] as const
  const texts = tables.flatMap(([title, about, rows, columns]) => {
    const table = tableOf(measured, rows, columns, limitMs)
    return table === undefined ? [] : [paragraphs(`## ${title}`, about, table)]
  })
  return [...texts, ...unmade(measured, limitMs)].join('\n\n')
}

/** Lists the jobs without figures, whose data took too long to generate. */
function unmade(measured: Measured, limitMs: number): readonly string[] {
  const names = [...measured].flatMap(([job, byPeer]) =>
    growthPeers.flatMap(({ name, title }) => (byPeer.get(name)?.made === over ? [`${title} (${job})`] : [])),
  )
  return names.length === 0
    ? []
    : [
        `Skipped because generating the data, or that of a smaller job, took over ${limitMs / 1000} s: ` +
          `${names.join(', ')}.`,
      ]
}

const largeAbout =
  'Ten client processes read a 5 MB text at the same time. A server opens a map of 1,000,000 entries from disk.'

/**
 * The rows that have figures, and their goals. A cell has Meldkit's figure, then the other library's in parentheses.
 */
function tableOf(
  measured: Measured,
  rows: readonly Row[],
  columns: readonly (readonly [title: string, ofJob: string])[],
  limitMs: number,
): string | undefined {
  const valuesOf = ({ job, id, unit = 1 }: Row, peer: string) =>
    columns.map(([, ofJob]) => measured.get(`${job}${ofJob}`)?.get(peer)?.[id]).map(value => value && value / unit)
  const shown = (value: number | undefined) => (value === over ? `over ${limitMs / 1000} s` : figure(value))
  const found = rows.filter(row =>
    growthPeers.some(({ name }) => valuesOf(row, name).some(value => value !== undefined)),
  )
  const lines = found.map(row => {
    const theirs = valuesOf(row, 'y-websocket').map(value => (value === undefined ? '' : ` (${shown(value)})`))
    return [row.title, ...valuesOf(row, 'meldkit').map((value, i) => `${shown(value)}${theirs[i]}`)]
  })
  const goals = found.flatMap(row =>
    row.target === undefined
      ? []
      : [
          [
            row.title.replace(/, (\S+)$/, ` ≤${figure(row.target)} $1`),
            verdictOf(valuesOf(row, 'meldkit'), row.target),
          ] as const,
        ],
  )
  const head = ['Meldkit (y-websocket)', ...columns.map(([title]) => title)]
  return lines.length === 0 ? undefined : paragraphs(markdown(head, lines), goalsLine(goals))
}

function verdictOf(values: readonly (number | undefined)[], target: number): Verdict {
  if (values.some(value => value !== undefined && value > target)) return 'missed'
  return values.includes(undefined) ? 'not measured' : 'met'
}

type GrowthPage = Omit<TablesPage, 'tables' | 'rounds'> & { readonly tables: string }

/** The page in docs/benchmarks/. */
export function growthPage({ tables, ...run }: GrowthPage): string {
  const peers = growthPeers.map(({ title, about }) => `- **${title}**: ${about}`)
  return `# Growth with page views

${runLine({ ...run, part: 'growth' })}

A page view is a new client that connects, increments a counter and closes. \
“With text”, it also appends a character to a shared text.

Real clients would take hours, so each library's core generated the data. \
Meldkit's visitors came in concurrent groups of 500, sequential within a group; Yjs's were all sequential. \
With 400 real clients (\`--real\`, December 2026), Meldkit's traffic and heaps matched within 12%, but disk use was \
five times higher.

Meldkit's server then restarted from disk. Times are medians of three new processes, or fewer above 5 s.

- **Server start**: from loaded modules until the server has the counter and listens.
- **First sync**: until an empty client has everything. “Warm” is three more clients in the last process.
- **Increment**: server traffic with two clients, for each client's first increment and three more. \
Traffic counts until 1.2 s after delivery, as for first sync.
- **Change**: connected increments with a listener for 1 s, half of it warm-up; the lower of CPU and elapsed time.
- **Idle**: ten clients for 30 s, in the busier direction. All sizes and libraries wait at the same time, after the \
timed jobs.

Every writer [stays in the history](../limits.md#what-grows), and adds to a first sync.

${peers.join('\n')}

![Cost of a first sync and a change by number of page views](growth.svg)

${tables}`
}
