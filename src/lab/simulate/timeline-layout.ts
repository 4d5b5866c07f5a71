/**
 * Lays out the rows and columns of a timeline.
 *
 * Time is not to scale, so a run of days is as readable as one of milliseconds. Long idle periods get a marker, and a
 * very long run is cropped.
 */
import type { Run, TraceEntry } from './run'
import { type Lanes, lanesOf, quantile } from './timeline-lanes'

/** The entries with the same time and step. */
export interface Row {
  readonly index: number
  readonly entries: readonly TraceEntry[]
  readonly atUs: number
  /** The middle of the row, and where it begins. */
  readonly y: number
  readonly top: number
  /** True for a compact row without labels, which has only timers and disk writes. */
  readonly quiet: boolean
  /** The idle time before it, if that is long. */
  readonly silenceUs: number | undefined
}

export interface Layout extends Lanes {
  readonly run: Run
  readonly rows: readonly Row[]
  /** The entries that are drawn, each with its row. */
  readonly entries: readonly (readonly [TraceEntry, Row])[]
  readonly height: number
  /** The row in which the problem was detected. */
  readonly problem: Row | undefined
}

/** The most entries that are drawn; more would make the page slow. */
const entriesMax = 12_000

const rowHeight = 21
const quietHeight = 9
const silenceHeight = 26

export function layoutOf(run: Run): Layout {
  const trace = cropped(run)
  const rows = rowsOf(trace)
  return {
    ...lanesOf(run, trace),
    run,
    rows,
    entries: rows.flatMap(row => row.entries.map(entry => [entry, row] as const)),
    problem: problemRow(run, rows),
    height: (rows.at(-1)?.y ?? 0) + rowHeight * 2,
  }
}

export const hasEntry = ({ entries }: Row, kind: TraceEntry['kind']): boolean =>
  entries.some(entry => entry.kind === kind)

export const nodeX = ({ lanes, ofNode }: Layout, node: string): number | undefined => lanes[ofNode(node)]?.x

/** Crops a long trace to the part before the problem and a little after it. */
function cropped({ trace }: Run): readonly TraceEntry[] {
  if (trace.length <= entriesMax) return trace
  const problem = trace.findIndex(({ kind }) => kind === 'problem')
  const end = Math.min(trace.length, (problem < 0 ? trace.length : problem) + entriesMax / 10)
  const start = Math.max(0, end - entriesMax)
  return trace.slice(start, start + entriesMax)
}

/** The row of the problem: that of its entry, or else the last one of its step. */
function problemRow({ problem }: Run, rows: readonly Row[]): Row | undefined {
  return (
    rows.find(row => hasEntry(row, 'problem')) ??
    (problem && rows.findLast(({ entries }) => entries.some(({ step }) => step <= problem.step)))
  )
}

/** Entries of one moment share a row. */
function rowsOf(trace: readonly TraceEntry[]): readonly Row[] {
  const moments: TraceEntry[][] = []
  for (const entry of trace) {
    const last = moments.at(-1)
    if (last?.[0]?.atUs === entry.atUs && last[0].step === entry.step) last.push(entry)
    else moments.push([entry])
  }
  const long = silenceFrom(moments.map(entries => entries[0]!.atUs))
  const rows: Row[] = []
  let y = 16
  for (const entries of moments) {
    const { atUs } = entries[0]!
    const silenceUs = atUs - (rows.at(-1)?.atUs ?? atUs)
    const isSilence = silenceUs >= long
    const quiet = entries.every(isQuiet)
    const top = y
    y += isSilence ? silenceHeight : 0
    rows.push({
      index: rows.length,
      entries,
      atUs,
      quiet,
      top,
      y: y + (quiet ? quietHeight : rowHeight) / 2,
      silenceUs: isSilence ? silenceUs : undefined,
    })
    y += quiet ? quietHeight : rowHeight
  }
  return rows
}

/** Returns the threshold for an idle marker: eight times the 90th percentile of the gaps. */
function silenceFrom(times: readonly number[]): number {
  const pauses = times.slice(1).map((at, before) => at - times[before]!)
  return Math.max(1000, 8 * quantile(pauses, 0.9))
}

function isQuiet({ kind }: TraceEntry): boolean {
  return kind === 'timer' || kind === 'persist' || kind === 'persisted'
}
