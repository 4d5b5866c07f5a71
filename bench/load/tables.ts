/** The figures under load as tables with their goals, and the page around them. */

import { type Figures, figure } from '../shared/figures'
import { goalsLine, paragraphs, runLine, verdictOf } from '../shared/run-line'
import { type Table, type TablesPage, tableText } from '../shared/tables'
import { loadPeers } from './peers'

/** Medians by job, then by server. */
export type Measured = Map<string, ReadonlyMap<string, Figures>>

interface Goal {
  readonly text: string
  readonly job: string
  readonly id: string
  readonly most: number
  /** Makes the goal a ratio to the same figure of this job and server. */
  readonly over?: readonly [job: string, peer: string]
}

/** `#` in a text stands for the limit. */
const goals: readonly Goal[] = [
  { text: 'p50 # ms', job: 'typing-1000', id: 'p50', most: 8 },
  { text: 'p99 # ms', job: 'typing-1000', id: 'p99', most: 20 },
  { text: 'p50 with ten typists # ms', job: 'typing-1000', id: 'tenP50', most: 500 },
  { text: 'server time # ms', job: 'typing-1000', id: 'cpu', most: 20 },
  {
    text: 'server time #× that of 100 clients',
    job: 'typing-1000',
    id: 'cpu',
    most: 12,
    over: ['typing-100', 'meldkit'],
  },
  { text: '# bytes', job: 'typing-1000', id: 'bytes', most: 30 },
  { text: 'p99 #× that of y-websocket', job: 'keystrokes', id: 'p99', most: 1.5, over: ['keystrokes', 'y-websocket'] },
  { text: 'one document #% of a core', job: 'idle-clients', id: 'cpu', most: 1 },
  { text: '5,000 documents #% of a core', job: 'idle-documents', id: 'cpu', most: 1 },
  { text: '# KB per document', job: 'idle-documents', id: 'heap', most: 12 },
  { text: 'text # ms', job: 'join-text', id: 'ms', most: 2300 },
  { text: 'other server p50 # ms', job: 'relay', id: 'p50', most: 15 },
  { text: 'p99 # ms', job: 'relay', id: 'p99', most: 40 },
  { text: 'none failed or unknown at 200/s', job: 'register', id: 'lost', most: 0 },
  { text: 'no client below half the mean at full speed', job: 'register', id: 'full-poor', most: 0 },
]

const of = (id: string) => (figures: Figures) => figures[id]

const typing: Table = {
  title: 'One document with many clients',
  about:
    'One client types 10 keystrokes per second, then ten clients do. Latency runs from a keystroke’s scheduled ' +
    'time to ten observers, spread evenly over the connection order. Observers and typists share a process; the ' +
    'remaining clients share another, which competes with the server for CPU. ' +
    'Server time and bytes are per keystroke, counted until 1.2 s after delivery. ' +
    'One second of warm-up comes first. One typist makes 30 keystrokes, so p99 is about the slowest of them. ' +
    'Goals apply to 1,000 clients.',
  columns: [
    { title: 'p50, ms', of: of('p50') },
    { title: 'p99, ms', of: of('p99') },
    { title: 'server ms', of: of('cpu') },
    { title: 'bytes/client', of: of('bytes') },
    { title: 'ten typists: p50, ms', of: of('tenP50') },
    { title: 'p99, ms', of: of('tenP99') },
    { title: 'server ms', of: of('tenCpu') },
  ],
}

const keystrokes: Table = {
  title: 'The first keystroke, and 1,000 later ones',
  about:
    'One of 700 clients types 10 keystrokes per second. Latency is measured at ten of the first clients. ' +
    'The first keystroke runs code that V8 has not compiled yet, so it has its own column. ' +
    'The other columns leave out the first ten keystrokes.',
  columns: [
    { title: 'first, ms', of: of('first') },
    { title: 'later: p50, ms', of: of('p50') },
    { title: 'p99, ms', of: of('p99') },
    { title: 'server ms', of: of('cpu') },
  ],
}

const joining: Table = {
  title: 'Clients that join within two seconds',
  about:
    '1,000 empty clients load a 100 KB text, or 250 load a map of 10,000 entries. ' +
    'The clients share one process, which can be the bottleneck.',
  columns: [
    { title: 'ms', of: of('ms') },
    { title: 'server ms/client', of: of('cpu') },
    { title: 'KB/client', of: ({ bytes = Number.NaN }) => bytes / 1024 },
    { title: 'server block, ms', of: of('block') },
  ],
}

const idle: Table = {
  title: 'Idle clients',
  about:
    '1,000 clients share one document, or 5,000 have one each. For 30 s they exchange only heartbeats. ' +
    'The three servers idle at the same time, and each counts its own CPU time. ' +
    'The server’s heap includes documents and connections.',
  columns: [
    { title: 'heap KB/client', of: of('heap') },
    { title: '% of a core', of: of('cpu') },
    { title: 'bytes/s per client', of: of('bytes') },
  ],
}

const relay: Table = {
  title: 'Two servers with a Redis relay',
  about: 'Each server has ten clients. One client types 10 keystrokes per second.',
  columns: [
    { title: 'same server: p50, ms', of: of('sameP50') },
    { title: 'p99, ms', of: of('sameP99') },
    { title: 'other server: p50, ms', of: of('p50') },
    { title: 'p99, ms', of: of('p99') },
  ],
}

const register: Table = {
  title: 'A hundred clients update one strong register',
  about: 'Each client decrements it sequentially for 3 s. The sum is checked.',
  columns: [
    { title: 'updates/s', of: of('perSecond') },
    { title: 'p50, ms', of: of('p50') },
    { title: 'p99, ms', of: of('p99') },
    { title: 'failed or unknown, %', of: of('lost') },
    { title: 'fewest per client', of: of('least') },
    { title: 'mean', of: of('mean') },
  ],
}

/** All tables whose jobs have run. */
export function tablesOf(measured: Measured): string {
  const rowsOf = (job: string, more = '') =>
    loadPeers.flatMap(({ name, title }) => {
      const figures = measured.get(job)?.get(name)
      return figures === undefined ? [] : [[`${title}${more}`, figures] as const]
    })
  const strong = measured.get('register')?.get('meldkit')
  const all = [
    [typing, 'typing', [100, 300, 1000].flatMap(n => rowsOf(`typing-${n}`, `, ${n.toLocaleString('en')}`))],
    [keystrokes, 'keystrokes', rowsOf('keystrokes')],
    [joining, 'join', [...rowsOf('join-text', ', text'), ...rowsOf('join-map', ', map')]],
    [idle, 'idle', [...rowsOf('idle-clients', ', 1,000'), ...rowsOf('idle-documents', ', 5,000')]],
    [relay, 'relay', rowsOf('relay')],
    [
      register,
      'register',
      strong === undefined ? [] : [['200/s', strong] as const, ['full speed', atFullSpeed(strong)] as const],
    ],
  ] as const
  return all
    .filter(([, , rows]) => rows.length > 0)
    .map(([table, jobs, rows]) => paragraphs(tableText(table, rows), goalsOf(jobs, measured)))
    .join('\n\n')
}

const atFullSpeed = (figures: Figures): Figures =>
  Object.fromEntries(Object.keys(figures).map(id => [id, figures[`full-${id}`]]))

/** The goals of the jobs whose names start with `prefix`. */
function goalsOf(prefix: string, measured: Measured): string {
  const found = ({ job, id, over }: Goal): number | undefined => {
    const value = measured.get(job)?.get('meldkit')?.[id]
    const base = over === undefined ? 1 : measured.get(over[0])?.get(over[1])?.[id]
    return value === undefined || base === undefined ? undefined : value / base
  }
  return goalsLine(
    goals
      .filter(({ job }) => job.startsWith(prefix) && measured.has(job))
      .map(goal => [goal.text.replace('#', `≤${figure(goal.most)}`), verdictOf(found(goal), goal.most)]),
  )
}

type LoadPage = Omit<TablesPage, 'tables'> & { readonly tables: string }

/** The page in docs/benchmarks/. */
export function loadPage({ tables, rounds, ...run }: LoadPage): string {
  const peers = loadPeers.map(({ title, about }) => `- **${title}**: ${about}`)
  return `# Servers under load

${runLine({ ...run, part: 'load' })}

The relay and the register show medians of ${rounds} runs. The rest ran once. Every client received all changes.

${peers.join('\n')}

![Latency and server time by number of clients](load.svg)

${tables}`
}
