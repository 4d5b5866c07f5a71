/** The table and the page on old rooms. */
import { type Figures, figure, markdown } from '../../shared/figures'
import { paragraphs, type RunInfo, runLine } from '../../shared/run-line'
import { newestCount, replacingVisits, rowCount } from './peer'

export interface Column {
  readonly age: number | 'replaced'
  readonly meldkit: Figures
  readonly yjs: Figures
}

const rows: readonly (readonly [id: string, title: string, unit: number])[] = [
  ['stored', 'stored, KB', 1000],
  ['serverHeap', 'server heap, MB', 1e6],
  ['clientHeap', 'client heap, MB', 1e6],
  ['loadBytes', 'first load, KB', 1000],
  ['loadCpu', 'first load, CPU ms', 1],
  ['newest', `newest ${newestCount}, KB`, 1000],
  ['newestReconnect', 'and a reconnect, KB', 1000],
  ['named', `newest ${newestCount} with a name, KB`, 1000],
  ['namedReconnect', 'and a reconnect, KB', 1000],
  ['reconnectUp', 'reconnect, KB up', 1000],
  ['reconnectDown', 'reconnect, KB down', 1000],
  ['firstReconnectCpu', 'first reconnect, CPU ms', 1],
  ['reconnectCpu', 'reconnect, CPU ms', 1],
  ['firstWriteCpu', 'first write, CPU ms', 1],
  ['writeCpu', 'write, CPU ms', 1],
  ['writeBytes', 'write, bytes', 1],
]

export function tableOf(columns: readonly Column[]): string {
  const titles = columns.map(({ age }) => (age === 'replaced' ? 'rows replaced' : `${figure(age)} writers`))
  const cells = rows.map(([id, title, unit]) => {
    const text = (value: number | undefined): string => figure(value === undefined ? undefined : value / unit)
    return [title, ...columns.map(({ meldkit, yjs }) => `${text(meldkit[id])} (${text(yjs[id])})`)]
  })
  return markdown(['Meldkit (Yjs)', ...titles], cells)
}

const method = [
  '- **Writers**: each visit is a new writer, or a new client id in Yjs, and sets the title and date of a row. ' +
    'A team with 30 visits a day has 20,000 after two years. Each library’s core generated this data. ' +
    'Meldkit’s writers come from 60 devices, which keep their names.',
  `- **Rows replaced**: ${replacingVisits} visits each delete all rows and add new ones. ` +
    'Meldkit’s visitors are real clients, and the room closes after each.',
  '- **Stored**: the records of Meldkit’s room. For Yjs it is one snapshot with garbage collection, its best case.',
  '- **Heap**: the growth when a process loads the room, after a small one. Meldkit’s server includes its storage.',
  '- **First load**: the traffic of an empty client in both directions, with the WebSocket upgrade.',
  `- **Newest ${newestCount}**: a client that loads [rows on demand](../rows.md). ` +
    '“With a name”, the schema also has an ordinary field. Yjs always loads the whole document.',
  '- **Reconnect**: the median of three, or one above 3 s. The client has all rows, and has missed nothing. ' +
    'Yjs exchanges state vectors and delete sets.',
  '- **Write**: the mean of up to 40 changes of a title, 20 ms apart. Only Meldkit confirms and saves each, to memory.',
  '- **CPU**: the processor time of the server and the client together, until both are quiet.',
].join('\n')

export const agedPage = (table: string, run: RunInfo): string =>
  paragraphs(
    '# Old rooms',
    runLine({ part: 'aged', ...run }),
    `A room has ${rowCount} tasks in every column; only its history differs. ` +
      'Meldkit keeps them in an eventual `orMap` of structs. Yjs has a `Y.Map` of maps, and syncs with y-websocket.',
    table,
    method,
    'Every writer [stays in the history](../limits.md#what-grows) of both libraries.',
  )
