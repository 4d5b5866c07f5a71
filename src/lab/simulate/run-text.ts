/** Formats a run as a text table, with one column per client and node. */
import { escapeControls } from '../../core/base/escape'
import { countText, cutText, durationText, numberText } from '../check/report-text'
import { entryWords, momentText, plainWords } from './entry-text'
import type { Run, TraceEntry } from './run'
import { type Layout, layoutOf, type Row } from './timeline-layout'
import { operationsOf } from './timeline-operations'

/** How many lines of a long run are kept at its start and at its end. */
const linesAtStart = 60
const linesAtEnd = 140

// O(n log n) in the number of trace entries.
/**
 * Formats a run as a text timeline, with one column per client and node. Needs a run with `{ trace: true }`; otherwise
 * returns only the summary.
 *
 * `→ n2: query` is a sent message, `n1: query` a received one, and `✗` a lost one. `[1]` marks the first operation of a
 * violation. Long runs and long texts are abbreviated.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { gossipScenario, runSchedule, runText, scheduleOf } from 'meldkit/simulate'
 *
 * const likes = gossipScenario({ name: 'likes', type: pnCounter(), edits: [1, 2], apply: (edit, by) => edit.increment(by) })
 * runText(runSchedule(likes, scheduleOf(likes, 7), { trace: true })).startsWith('likes, seed 7') // => true
 * ```
 */
export function runText(run: Run): string {
  const layout = layoutOf(run)
  const lines = run.trace.length === 0 ? [] : ['', ...table(layout)]
  const isTold = run.trace.some(({ kind }) => kind === 'problem')
  const problem = run.problem === undefined || isTold ? [] : [`problem: ${run.problem.text}`]
  return [...head(run), ...lines, ...problem].map(line => escapeControls(line.replace(/[\r\n\t]+/g, ' '))).join('\n')
}

function head({ scenario, schedule, steps, messages, history, endUs, faults }: Run): readonly string[] {
  const counts = [countText(steps, 'step'), countText(messages, 'message'), countText(history.length, 'operation')]
  const effective = Object.entries(faults).map(([kind, count]) => `${kind} ${numberText(count)}`)
  return [
    `${scenario}, seed ${schedule.seed}: ${counts.join(', ')}, ${durationText(endUs)}`,
    ...(effective.length === 0 ? [] : [`faults: ${effective.join(', ')}`]),
  ]
}

/** A line of the table: cells by lane, or one text across all of them. */
interface Line {
  readonly time: string
  readonly cells?: ReadonlyMap<number, string>
  readonly across?: string
}

function table(layout: Layout): readonly string[] {
  const { lanes, rows } = layout
  const names = lanes.all.map(({ names }) => names[0] ?? '')
  const most = Math.max(14, Math.min(56, Math.floor(170 / Math.max(1, names.length))))
  const marks = marksOf(layout)
  const isLong = rows.length > linesAtStart + linesAtEnd + 1
  const start = isLong ? rows.slice(0, linesAtStart) : rows
  const end = isLong ? rows.slice(-linesAtEnd) : []
  const [startLines, endLines] = [start, end].map(part => part.flatMap(row => linesOf(layout, row, marks)))
  const all = [...startLines!, ...endLines!]
  const timeWidth = Math.max(...all.map(({ time }) => time.length))
  const widths = names.map((name, lane) =>
    Math.max(name.length, ...all.map(({ cells }) => Math.min(most, cells?.get(lane)?.length ?? 1))),
  )
  const print = ({ time, cells, across }: Line) => {
    const parts =
      across !== undefined
        ? [across]
        : widths.map((width, lane) => cutText(cells?.get(lane) ?? '·', most).padEnd(width))
    return [time.padStart(timeWidth + 1), ...parts].join('  ').replace(/[ ·]+$/, '')
  }
  const title = [' '.repeat(timeWidth + 1), ...names.map((name, lane) => name.padEnd(widths[lane]!))]
    .join('  ')
    .trimEnd()
  const left = isLong ? [`  … ${numberText(rows.length - start.length - end.length)} lines omitted …`] : []
  return [title, ...startLines!.map(print), ...left, ...endLines!.map(print)]
}

/** Global events span all columns. The rest go into the column of their client or node. */
function linesOf(layout: Layout, { entries, atUs }: Row, marks: ReadonlyMap<string, string>): readonly Line[] {
  const time = momentText(atUs)
  const across = entries.flatMap(entry => acrossOf(entry).map((text): Line => ({ time, across: text })))
  const cells = new Map<number, string>()
  for (const [lane, words] of cellsOf(layout, entries, marks)) cells.set(lane, words.join('; '))
  return cells.size === 0 ? across : [{ time, cells }, ...across]
}

function acrossOf(entry: TraceEntry): readonly string[] {
  if (entry.kind === 'fault') return [`-- ${entryWords(entry)}`]
  if (entry.kind === 'calm') return ['-- calm: no more faults']
  return entry.kind === 'problem' ? [`** problem: ${entry.text}`] : []
}

function cellsOf({ lanes }: Layout, entries: readonly TraceEntry[], marks: ReadonlyMap<string, string>) {
  const cells = new Map<number, string[]>()
  const add = (lane: number, text: string) => {
    if (lane >= 0 && text !== '') cells.set(lane, [...(cells.get(lane) ?? []), text])
  }
  for (const entry of entries) {
    const node = lanes.ofNode(entry.node ?? '')
    if (entry.kind === 'request')
      add(lanes.ofClient(entry.client), `${marks.get(entry.operation) ?? ''}${plainWords(entry.text)} → ${entry.to}`)
    else if (entry.kind === 'reply') add(lanes.ofClient(entry.client), `${entry.node ?? ''}: ${plainWords(entry.text)}`)
    else if (entry.kind === 'deliver') add(node, `${entry.from}: ${entryWords(entry)}`)
    else if (entry.kind === 'drop' && node >= 0) add(node, `✗ ${entry.from}: ${entry.why}`)
    else if (entry.kind !== 'fault') add(node, entryWords(entry))
  }
  for (const [from, text] of sendings(entries)) add(lanes.ofNode(from), text)
  return cells
}

/** Groups equal messages of a sender, and marks those that are dropped at once with `✗`. */
function sendings(entries: readonly TraceEntry[]): readonly (readonly [from: string, text: string])[] {
  const lost = new Set(entries.flatMap(entry => (entry.kind === 'drop' ? [entry.message] : [])))
  const groups = new Map<string, { from: string; to: string[]; text: string }>()
  for (const entry of entries) {
    if (entry.kind !== 'send') continue
    const from = entry.node ?? ''
    const key = JSON.stringify([from, entry.text])
    const group = groups.get(key) ?? { from, to: [], text: plainWords(entry.text) }
    groups.set(key, group)
    group.to.push(entry.to + (lost.has(entry.message) ? '✗' : ''))
  }
  return [...groups.values()].map(({ from, to, text }) => [from, `→ ${to.join(' ')}: ${text}`])
}

/** Returns markers such as `[1]` for the operations of a violation, by operation id. */
function marksOf(layout: Layout): ReadonlyMap<string, string> {
  return new Map(
    operationsOf(layout).flatMap(({ id, illegal }) => (illegal > 0 ? [[id, `[${illegal}] `] as const] : [])),
  )
}
