/** The costs as a table with their limits, and the page around it. */
import { type Figures, figure, markdown } from '../shared/figures'
import { paragraphs, type RunInfo, runLine, verdictOf } from '../shared/run-line'
import { type JobName, reloads } from './jobs'

/** Medians by job. A version that failed has none. */
export type Measured = ReadonlyMap<
  JobName,
  { readonly baseline?: Figures | undefined; readonly now?: Figures | undefined }
>

const rows: readonly (readonly [title: string, job: JobName, id: string, limit?: number])[] = [
  ['First edit after reloading 100,000 rows, ms', 'reload', 'firstEditMs', 16],
  ['Storage writes per keystroke: author', 'keystrokes', 'authorWrites', 1.25],
  ['Storage writes per keystroke: server', 'keystrokes', 'serverWrites', 1.25],
  ['Storage writes per row edit: author', 'row-edits', 'authorWrites', 1.25],
  ['Storage writes per row edit: server', 'row-edits', 'serverWrites', 1.25],
  ['A reader’s storage writes per second', 'keystrokes', 'readerWritesPerSecond', 3],
  ['Synced LevelDB batches per change, 30 rooms', 'busy-rooms', 'batches', 0.5],
  ['Wire bytes: an author’s keystroke', 'keystrokes', 'authorBytes', 45],
  ['Wire bytes: an author’s row edit', 'row-edits', 'authorBytes'],
  ['Wire bytes: a change to ten clients', 'busy-rooms', 'sent', 600],
  ['Typing with pauses: server reads per keystroke', 'pauses', 'reads'],
  ['Typing with pauses: server ms per keystroke', 'pauses', 'cpu'],
]

/** The rows whose jobs have run. */
export function costsTable(measured: Measured, baselineTitle: string): string {
  const lines = rows.flatMap(([title, job, id, limit]) => {
    const both = measured.get(job)
    if (both === undefined) return []
    const now = both.now?.[id]
    const verdict = limit === undefined ? '' : verdictOf(now, limit).replace('missed', '**missed**')
    return [[title, figure(both.baseline?.[id]), figure(now), figure(limit), verdict]]
  })
  return markdown(['', baselineTitle, 'now', 'limit', ''], lines)
}

interface CostsRun extends RunInfo {
  readonly rounds: number
  readonly commit: string
}

/** The page in docs/benchmarks/. */
export function costsPage(measured: Measured, { rounds, commit, ...run }: CostsRun): string {
  return paragraphs(
    '# The costs of an edit',
    runLine({ ...run, part: 'costs' }),
    'The table compares Meldkit with a baseline, which is one of its earlier commits. They take turns, each in new ' +
      `processes. ${rounds === 1 ? 'Each job ran once.' : `Figures are medians of ${rounds} runs.`} ` +
      'The limits are targets that we set for Meldkit.',
    costsTable(measured, 'baseline'),
    'This command names the baseline:',
    `\`\`\`sh\nnpm run bench -- costs --against ${commit}\n\`\`\``,
    '## What the rows measure',
    [
      '**First edit.** A client syncs and stores 100,000 rows of eight fields. A new Node process loads them as a ' +
        'page does, and waits until it has been idle for a second. Then it edits one field. The figure is the ' +
        `processor time of the main thread, as the median of ${reloads} reloads.`,
      '**Storage writes and an author’s bytes.** An author makes 200 edits, 25 a second, and waits for each receipt. ' +
        'The room has 1,000 rows, a write rule and one reader. Each replica has a storage in memory, which counts ' +
        'its writes. The reader’s row is for keystrokes. Bytes are WebSocket payloads in both directions.',
      '**Batches and a change to ten clients.** These come from the [mixed load](mixed.md) with 30 rooms on one ' +
        'LevelDB. Bytes are all that the server sends, with WebSocket frame headers. Batches depend on the speed ' +
        'of the disk and on the rate of changes.',
      '**Typing with pauses.** One of 200 clients types 100 keystrokes, ten a second. It pauses for 2 s after every ' +
        'ten, so the figures include the readers’ acknowledgements. Reads are system calls, and the time is the ' +
        'processor time of all threads. This server has no storage.',
    ]
      .map(text => `- ${text}`)
      .join('\n'),
  )
}
