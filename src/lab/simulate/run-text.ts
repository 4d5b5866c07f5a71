/** Formats a run as a text table, with one column per client and node. */

import { escapeControls } from '../../core/base/log-text'
import { groupsOf } from '../check/collections'
import { countText, cutText, durationText, numberText } from '../check/report-text'
import { capacityText } from './capacity'
import type { Run, TraceEntry } from './run'
import { operationsOf } from './timeline-items'
import { type Layout, layoutOf, type Row } from './timeline-layout'
import { entryWords, momentText, plainWords } from './trace-text'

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
 * const likes = gossipScenario({
 *   name: 'likes',
 *   type: pnCounter(),
 *   edits: [1, 2],
 *   apply: (edit, by) => edit.increment(by),
 * })
 * runText(runSchedule(likes, scheduleOf(likes, 7), { trace: true })).startsWith('likes, seed 7') // => true
 * ```
 */
export function runText(run: Run): string {
  const layout = layoutOf(run)
  const lines = run.trace.length === 0 ? [] : ['', ...table(layout)]
  const isInTrace = run.trace.some(({ kind }) => kind === 'problem')
  const problem = run.problem === undefined || isInTrace ? [] : [`problem: ${run.problem.text}`]
  return [...head(run), ...lines, ...problem].map(line => escapeControls(line.replace(/[\r\n\t]+/g, ' '))).join('\n')
}

function head({ scenario, schedule, steps, messages, history, endUs, faults }: Run): readonly string[] {
  const effective = Object.entries(faults).map(([kind, count]) => `${kind} ${numberText(count)}`)
  return [
    `${scenario}, seed ${schedule.seed}: ${totalsText(steps, messages, history.length)}, ${durationText(endUs)}`,
    ...(schedule.capacity ? [`capacity: ${capacityText(schedule.capacity)}`] : []),
    ...(effective.length === 0 ? [] : [`faults: ${effective.join(', ')}`]),
  ]
}

export function totalsText(steps: number, messages: number, operations: number): string {
  return [countText(steps, 'step'), countText(messages, 'message'), countText(operations, 'operation')].join(', ')
}

/** A line of the table: cells by column, or one text across all of them. */
interface Line {
  readonly time: string
  readonly cells?: ReadonlyMap<number, string>
  readonly across?: string
}

function table(layout: Layout): readonly string[] {
  const { lanes, rows } = layout
  const names = lanes.map(({ names }) => names[0] ?? '')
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
  const print = ({ time, cells, across }: Line, max = most) => {
    const parts =
      across !== undefined ? [across] : widths.map((width, lane) => cutText(cells?.get(lane) ?? '·', max).padEnd(width))
    return [time.padStart(timeWidth + 1), ...parts].join('  ').replace(/[ ·]+$/, '')
  }
  const title = print({ time: '', cells: new Map(names.entries()) }, Infinity)
  const left = isLong ? [`  … ${numberText(rows.length - start.length - end.length)} lines omitted …`] : []
  return [title, ...startLines!.map(line => print(line)), ...left, ...endLines!.map(line => print(line))]
}

/** Global events span all columns. The rest go into the column of their client or node. */
function linesOf(layout: Layout, { entries, atUs }: Row, marks: ReadonlyMap<string, string>): readonly Line[] {
  const time = momentText(atUs)
  const across = entries.flatMap(entry => acrossOf(entry).map((text): Line => ({ time, across: text })))
  const cells = cellsOf(layout, entries, marks)
  return cells.size === 0 ? across : [{ time, cells }, ...across]
}

function acrossOf(entry: TraceEntry): readonly string[] {
  if (entry.kind === 'fault') return [`-- ${entryWords(entry)}`]
  if (entry.kind === 'calm') return ['-- calm: no more faults']
  return entry.kind === 'problem' ? [`** problem: ${entry.text}`] : []
}

function cellsOf({ ofNode, ofClient }: Layout, entries: readonly TraceEntry[], marks: ReadonlyMap<string, string>) {
  const cells = new Map<number, string>()
  const add = (lane: number, text: string) => {
    if (lane >= 0 && text !== '') cells.set(lane, cells.has(lane) ? `${cells.get(lane)}; ${text}` : text)
  }
  for (const entry of entries) {
    const { kind, node = '' } = entry
    if (kind === 'request')
      add(ofClient(entry.client), `${marks.get(entry.operation)}${plainWords(entry.text)} → ${entry.to}`)
    else if (kind === 'reply') add(ofClient(entry.client), `${node}: ${plainWords(entry.text)}`)
    else if (kind === 'deliver') add(ofNode(node), `${entry.from}: ${entryWords(entry)}`)
    else if (kind === 'drop') add(ofNode(node), `✗ ${entry.from}: ${entry.why}`)
    else if (kind !== 'fault') add(ofNode(node), entryWords(entry))
  }
  // Equal messages of a sender are grouped. Those that are dropped at once are marked.
  const lost = new Set(entries.flatMap(entry => (entry.kind === 'drop' ? [entry.message] : [])))
  const sends = entries.filter(entry => entry.kind === 'send')
  for (const group of groupsOf(sends, ({ node, text }) => JSON.stringify([node, text]))) {
    const { node = '', text } = group[0]!
    const targets = group.map(({ to, message }) => (lost.has(message) ? `${to}✗` : to))
    add(ofNode(node), `→ ${targets.join(' ')}: ${plainWords(text)}`)
  }
  return cells
}

/** Returns markers such as `[1]` for the operations of a violation, by operation id. */
function marksOf(layout: Layout): ReadonlyMap<string, string> {
  return new Map(operationsOf(layout).map(({ id, illegal }) => [id, illegal > 0 ? `[${illegal}] ` : '']))
}
