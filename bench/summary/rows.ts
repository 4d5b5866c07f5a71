/** The rows of the summary. Each is one figure of Meldkit beside that of one or two other libraries. */
import { cold, dataTypes, importing, type Measure, manyClients, manyKeystrokes, manyRooms, storeChange } from './jobs'

/** One measurement, from which several rows may take a figure. */
export interface Contest {
  readonly measure: Measure
  /** Meldkit's adapter, then its peers. The limits of a row apply to the first peer. */
  readonly libraries: readonly [ours: string, peer: string, ...more: string[]]
  /** One run is enough: the figures count bytes, which do not vary, or come from a long run with many samples. */
  readonly runsOnce?: true
}

export interface Row {
  readonly name: string
  readonly title: string
  readonly contest: Contest
  readonly figure: string
  readonly unit: 'ms' | 'µs' | 'bytes' | 'KB' | 'MB'
  /** The ratio that Meldkit must not exceed, and the one that it aims for. Only the terminal shows them. */
  readonly limits?: readonly [must: number, goal: number]
  /** Figures that add up to this one. Only the terminal shows them. */
  readonly parts?: readonly string[]
}

export interface Group {
  readonly title: string
  /** How its rows are measured, for the page. */
  readonly about: string
  readonly rows: readonly Row[]
}

const contest = (measure: Measure, ...libraries: Contest['libraries']): Contest => ({ measure, libraries })

const row = (
  name: string,
  title: string,
  contest: Contest,
  [figure, unit]: readonly [string, Row['unit']],
  limits?: Row['limits'],
): Row => ({ name, title, contest, figure, unit, ...(limits && { limits }) })

const ms = ['ms', 'ms'] as const
const us = ['us', 'µs'] as const
const bytes = ['bytes', 'bytes'] as const

const code = ['rustcode', 'seph-blog1'] as const
const session = (action: Parameters<typeof cold>[0], ...libraries: Contest['libraries']): Contest =>
  contest(cold(action, code, 20_000), ...libraries)
const texts = ['meldkit-text', 'yjs', 'json-joy'] as const

const paperEdits = contest(dataTypes('text-edits', 'automerge-paper'), 'meldkit-text', 'json-joy')
const paperUpdates = contest(dataTypes('text-updates'), 'meldkit-text', 'json-joy')
const paperReceive = contest(dataTypes('text-receive', 'single'), 'meldkit-text', 'json-joy')
const paperBytes: Contest = { ...contest(dataTypes('text-open', 'bytes'), 'meldkit-text', 'yjs'), runsOnce: true }
const paperHeap: Contest = { ...contest(dataTypes('text-heap', 'mb'), 'meldkit-text', 'yjs'), runsOnce: true }
const firstUpdates = contest(cold('receive', ['automerge-paper'], 5_000), ...texts)
const value = contest(dataTypes('text-value'), 'meldkit-text', 'yjs')
const mapFill = contest(dataTypes('fill'), 'meldkit', 'yjs')
const mapEncode = contest(dataTypes('bytes', 'encode'), 'meldkit', 'yjs')
const mapDraft = contest(dataTypes('immer'), 'meldkit', 'immer-map')
const listDraft = contest(dataTypes('list-drafts'), 'meldkit-text', 'immer', 'immer-map')
const servers = ['meldkit', 'y-websocket'] as const
const clients = contest(manyClients, ...servers)
const keystrokes: Contest = { ...contest(manyKeystrokes, ...servers), runsOnce: true }
const rooms = contest(manyRooms, ...servers)

export const groups: readonly Group[] = [
  {
    title: 'Short text sessions, from a cold start',
    about:
      'A new process replays the first 20,000 edits of rustcode, and another those of seph-blog1, without any ' +
      'warm-up. The times are added. Both traces include pastes. The stores share one process, batch their ' +
      'updates and yield every 100 edits. Beside them, Yjs edits a bare document, or applies each update to a ' +
      'second one. The 5,000 keystrokes are the start of automerge-paper.',
    rows: [
      ...[
        row('cold-edit', 'Make 40,000 edits', session('edit', ...texts), ms, [0.5, 0.25]),
        row('cold-update', 'Make them and encode each', session('update', ...texts), ms, [0.5, 0.25]),
        row('cold-receive', 'Receive them one by one', session('receive', ...texts), ms, [0.5, 0.25]),
        row('cold-store-edit', 'Make them in a store', session('edit', 'meldkit-store', 'yjs'), ms),
        row('cold-store-sync', 'Sync them between two stores', session('sync', 'meldkit-store', 'yjs'), ms),
      ].map(row => ({ ...row, parts: code })),
      row('cold-first', 'Receive 5,000 keystrokes', firstUpdates, ms, [0.5, 0.15]),
    ],
  },
  {
    title: 'A long text',
    about:
      'These rows replay automerge-paper after a warm-up, one transaction per keystroke. ' +
      'Only Meldkit produces an immutable version each time. The last row gets the whole string and reads the new ' +
      'character, so V8 must flatten the string.',
    rows: [
      row('paper-edit', 'Type 260,000 keystrokes', paperEdits, ['automerge-paper', 'ms'], [1.8, 1]),
      row('paper-update', 'Type them and encode each', paperUpdates, ms, [2, 1]),
      row('paper-receive', 'Receive them one by one', paperReceive, ['single', 'ms'], [1.6, 1]),
      row('value', 'Type once, then read all 100 KB', value, us, [0.2, 0.1]),
    ],
  },
  {
    title: 'Maps and lists',
    about:
      'A draft step assigns one number and produces an immutable version. Meldkit also computes the delta. ' +
      'Immer freezes its results by default, and is faster without that. ' +
      'A sample has 10,000 steps, or 500 to 1,000 where a step takes about a millisecond.',
    rows: [
      row('map-fill', 'Write 100,000 entries at once', mapFill, ms, [1.1, 0.6]),
      row('map-encode', 'Encode that map', mapEncode, ['encode', 'ms'], [1.9, 1]),
      row('draft-map', 'Edit a draft of a map of 10,000', mapDraft, us, [0.05, 0.01]),
      row('draft-list', 'Edit a draft of a list of 10,000', listDraft, us, [0.05, 0.01]),
    ],
  },
  {
    title: 'Stores and servers',
    about:
      'The import loads the built `meldkit` and `meldkit/store`. In the store, only Meldkit also saves each ' +
      'change, to memory. One of the 700 clients types 60 keystrokes in 6 s, without a warm-up. ' +
      'CPU is the server’s time per keystroke, and latency is measured at ten of the first clients. ' +
      'The first keystroke runs code that V8 has not compiled yet, so it has its own row. ' +
      'The p99 comes from a separate run of 1,000 keystrokes, after ten that are not counted. ' +
      'Each room has one client.',
    rows: [
      row('import', 'Import the library in Node', contest(importing, 'meldkit', 'yjs'), ms, [1.5, 1]),
      row('store-change', 'Change a store with a subscriber', contest(storeChange, ...servers), us, [1.8, 1]),
      row('clients-cpu', 'Send a keystroke to 700 clients: CPU', clients, ['cpu', 'ms'], [1.4, 0.9]),
      row('clients-p99', 'The same: p99 latency', keystrokes, ['p99', 'ms'], [2, 1.5]),
      row('clients-first', 'The same: first keystroke', clients, ['first', 'ms']),
      row('rooms', 'Open 1,000 rooms', rooms, ['cold', 'ms'], [1.6, 1]),
    ],
  },
  {
    title: 'Bytes and memory',
    about:
      'The text is stored with its history, in each library’s densest format. ' +
      'Memory is the growth of the heap and its buffers.',
    rows: [
      row('bytes-text', 'The long text, stored', paperBytes, bytes),
      row('bytes-updates', 'Its updates, sent', paperUpdates, bytes),
      row('bytes-map', 'The map, stored', mapEncode, bytes),
      row('memory-text', 'The long text, in memory', paperHeap, ['mb', 'MB']),
      row('memory-room', 'An open room, in memory', rooms, ['open', 'KB']),
    ],
  },
]

const titles: Readonly<Record<string, string>> = { yjs: 'Yjs', immer: 'Immer', 'immer-map': 'unfrozen Immer' }

export const titleOf = (library: string): string => titles[library] ?? library
