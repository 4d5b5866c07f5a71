/** Renders a history and its verdict as an HTML page, with one lane per process. */

import { compare, unique } from './collections'
import { byKey, byProcess, endOf, type History, type Operation, operationParts, operationText } from './history'
import {
  escapeHtml,
  factsHtml,
  type Heading,
  headerHtml,
  htmlPage,
  noteHtml,
  pathSvg,
  rectSvg,
  tag,
  textSvg,
  textTag,
} from './html'
import { capitalized, countText, cutText, labelText, numberText } from './report-text'
import type { Verdict } from './verdict'

// Lays out the diagram of a history.
//
// Time is not to scale: calls and returns keep their order, and each bar is as wide as its label needs. A long history
// is reduced to the operations around the violation.

interface HistoryBar {
  readonly operation: Operation
  readonly label: string
  readonly lane: number
  x: number
  end: number
  readonly open: boolean
  /** Its number in the violation, from 1, or 0 if it is not part of it. */
  readonly illegal: number
  /** Its number in the valid order, from 1, or 0 if there is none. */
  readonly rank: number
  /** The x at which it takes effect. Absent if the order does not respect real time. */
  point?: number
}

interface HistoryLayout {
  readonly processes: readonly string[]
  readonly bars: readonly HistoryBar[]
  readonly width: number
  /** The horizontal extent of the violation. */
  readonly region?: readonly [x: number, end: number]
  /** A note about omitted operations, or an empty string. */
  readonly note: string
}

/** More operations would be unreadable. */
const drawnMax = 240

/** Unique, because a process calls one operation at a time. */
function operationKey(operation: Pick<Operation, 'process' | 'call'>): string {
  return `${operation.call} ${operation.process}`
}

export function historyLayout(history: History, verdict: Verdict): HistoryLayout {
  const illegal = verdict.kind === 'violation' ? verdict.operations : []
  const { drawn, note } = selection(history, illegal)
  const processes = unique(drawn.map(operation => operation.process))
  const severalKeys = byKey(drawn).length > 1
  const inViolation = numbering(illegal)
  const inOrder = numbering(verdict.kind === 'ok' ? verdict.order : [])
  const bars = drawn.map(
    (operation): HistoryBar => ({
      operation,
      label: operationLabel(operation, severalKeys).join(''),
      lane: processes.indexOf(operation.process),
      x: 0,
      end: 0,
      open: endOf(operation) === Infinity,
      illegal: inViolation(operation),
      rank: inOrder(operation),
    }),
  )
  const width = spread(bars)
  addPoints(bars)
  const marked = bars.filter(bar => bar.illegal > 0)
  const extent = marked.flatMap(({ x, end, open }) => [x, x + 40, open ? x : end])
  const region = marked.length > 0 && { region: [Math.min(...extent), Math.max(...extent)] as const }
  return { processes, bars, width, note, ...region }
}

/** Returns a lookup of each operation's number in a list, from 1. It is 0 for any other operation. */
export function numbering(operations: History = []): (operation: Pick<Operation, 'process' | 'call'>) => number {
  const numbers = new Map(operations.map((operation, at) => [operationKey(operation), at + 1]))
  return operation => numbers.get(operationKey(operation)) ?? 0
}

/** Returns short labels, such as `read x` and ` → 3`. */
export function operationLabel(operation: Operation, withKey: boolean): readonly [call: string, result: string] {
  const [call, result] = operationParts(withKey ? operation : { ...operation, key: '' }, labelText)
  return [cutText(call, 24), cutText(result, 20)]
}

/** Selects the operations to draw: the violation first, then those closest to it in time. */
function selection(history: History, illegal: readonly Operation[]) {
  const byCall = [...history].sort((a, b) => a.call - b.call)
  const keys = new Set(illegal.map(operation => operation.key))
  const ofKeys = keys.size === 0 || byCall.length <= drawnMax / 4 ? byCall : byCall.filter(({ key }) => keys.has(key))
  const first = illegal.reduce((least, { call }) => Math.min(least, call), Infinity)
  const last = illegal.reduce((most, { call }) => Math.max(most, call), -Infinity)
  const distance = ({ call }: Operation) => (illegal.length === 0 ? call : Math.max(first - call, call - last, 0))
  const isMarked = numbering(illegal)
  const near = [
    ...ofKeys.filter(isMarked),
    ...ofKeys.filter(each => !isMarked(each)).sort((a, b) => distance(a) - distance(b)),
  ]
  const drawn = near.slice(0, drawnMax).sort((a, b) => a.call - b.call)
  if (drawn.length === history.length) return { drawn, note: '' }
  const omitted = (count: number, where: string) =>
    count > 0 ? ` Not drawn: ${countText(count, 'operation')} ${where}.` : ''
  const rest =
    omitted(history.length - ofKeys.length, 'on other keys') +
    omitted(ofKeys.length - drawn.length, 'further from the violation')
  const which = illegal.length === 0 ? 'the first.' : `the violation and the operations closest to it in time.${rest}`
  return { drawn, note: `${drawn.length} of ${countText(history.length, 'operation')} are drawn: ${which}` }
}

/** Sets `x` and `end`, so that each bar has room for its number and label. Returns the total width. */
function spread(bars: readonly HistoryBar[]): number {
  // Touching operations are concurrent, so calls come first at equal times. The sort is stable.
  const moments = [
    ...bars.map(bar => [bar.operation.call, bar, 'call'] as const),
    ...bars.map(bar => [endOf(bar.operation), bar, 'return'] as const),
  ].sort(([a], [b]) => compare(a, b))
  let x = 12
  for (const [, bar, kind] of moments) {
    if (kind === 'call') bar.x = x
    else {
      x = Math.max(x, bar.x + Math.ceil(bar.label.length * 6.7) + (bar.open ? 66 : 36))
      bar.end = x
    }
    x += 12
  }
  for (const bar of bars) if (bar.open) bar.end = x
  return x + 12
}

/**
 * Sets the earliest x at which each operation can take effect in the valid order. Sets none if that order contradicts
 * real time, which sequential consistency allows.
 */
function addPoints(bars: readonly HistoryBar[]): void {
  const points = new Map<HistoryBar, number>()
  let last = 0
  for (const bar of bars.filter(({ rank }) => rank > 0).sort((a, b) => a.rank - b.rank)) {
    last = Math.max(last + 1, bar.x + 5)
    if (last > bar.end) return
    points.set(bar, last)
  }
  for (const [bar, point] of points) bar.point = point
}

// O(n log n); about 500 bytes per operation drawn. The output is deterministic and follows the reader's color scheme.
/**
 * Renders a history and its verdict as a self-contained HTML page, with the operations of a violation highlighted.
 *
 * The page shows the order of calls and returns, not durations. It draws at most 240 operations, those closest to the
 * violation.
 *
 * @example
 * ```ts
 * import { checkRegister, type History, historyHtml } from 'meldkit/check'
 *
 * const history: History = [{ process: 'bob', key: 'x', name: 'read', output: 7, outcome: 'ok', call: 0, return: 1 }]
 * historyHtml(history, checkRegister(history)).includes('value out of thin air') // => true
 * ```
 */
export function historyHtml(history: History, verdict: Verdict): string {
  const { guarantee, steps } = verdict
  const layout = historyLayout(history, verdict)
  const heading = verdictHeading(verdict)
  const facts = factsHtml({
    operations: history.length,
    processes: byProcess(history).length,
    keys: byKey(history).length,
    'steps of the check': steps,
  })
  const note = noteHtml(`${readingText(verdict)} ${layout.note}`)
  const body =
    `${headerHtml(guarantee, heading, verdictHtml(verdict), facts, note)}\n` + `<main>${historySvg(layout)}</main>`
  return htmlPage({ title: `${guarantee}: ${heading[0]}`, body, style: historyStyle, script: scrollScript })
}

function verdictHeading(verdict: Verdict): Heading {
  if (verdict.kind === 'ok') return [`${capitalized(verdict.guarantee)} holds`, 'good']
  return verdict.kind === 'unknown' ? ['The check gave up', ''] : [`Violated: ${verdict.anomaly}`, 'bad']
}

/** Renders the explanation and the numbered operations of a violation, optionally with links into a timeline. */
export function verdictHtml(verdict: Verdict, hasLinks = false): string {
  if (verdict.kind === 'ok') return ''
  if (verdict.kind === 'unknown') return textTag('p', verdict.reason)
  const listed = verdict.operations.slice(0, listedMax).map((operation, at) => {
    const text = textTag('code', operationText(operation))
    return `<li><span class="number">${at + 1}</span>${hasLinks ? linkTo(at + 1, text) : text}</li>`
  })
  const more = verdict.operations.length - listed.length
  const rest = more > 0 ? noteHtml(`And ${numberText(more)} more.`) : ''
  return `${textTag('p', verdict.explanation)}\n<ol>${listed.join('\n')}</ol>${rest}`
}

const linkTo = (number: number, html: string): string => `<a href="#bad${number}">${html}</a>`

const listedMax = 12

/** Scrolls to the violation if the diagram is wider than the window. */
export const scrollScript = `const wide = document.querySelector('.scroll'), marked = document.querySelector('.region')
if (wide && marked) wide.scrollLeft = marked.getAttribute('x') - 60
`

function readingText(verdict: Verdict): string {
  const bars =
    'A bar is one operation, from its call to its return; ' +
    'its length is not to scale. A bar that fades out has an unknown outcome.'
  if (verdict.kind !== 'ok' || verdict.order === undefined) return bars
  return `${bars} The numbers are an order that explains all results. A pin marks where an operation takes effect.`
}

// The diagram has one lane per process and one bar per operation.
//
// Nothing relies on color alone: violating operations have a number and a thick border, unknown ones fade out, and
// failed ones are dashed. If there is a valid order, each bar shows its rank and a pin where it takes effect.

const laneHeight = 38
const barHeight = 22
const top = 12

/** The process names stay fixed while the lanes scroll sideways. */
export function historySvg(layout: HistoryLayout, links = false): string {
  const { processes, bars, width, region } = layout
  const height = top + processes.length * laneHeight + 12
  const marked = bars.some(bar => bar.illegal > 0)
  const names = processes.map((name, lane) =>
    textTag('span', name, { style: `top:${top + lane * laneHeight}px`, title: escapeHtml(name) }),
  )
  const lines = processes.map((_, lane) => `M0 ${centre(lane)}H${width}`).join('')
  const shade = region && tag('rect.region', { x: region[0] - 8, width: region[1] - region[0] + 16, height })
  return [
    `<div class="history${marked ? ' marked' : ''}">` +
      `<div class="names" style="height:${height}px">${names.join('')}</div>`,
    `<div class="scroll"><svg width="${width}" height="${height}" role="img" aria-label="Operations as bars, ` +
      'one lane for each process">',
    '<defs><linearGradient id="fade"><stop stop-color="#fff"/><stop offset=".35" stop-color="#fff"/>' +
      '<stop offset="1" stop-color="#fff" stop-opacity="0"/></linearGradient>',
    `<mask id="open" maskContentUnits="objectBoundingBox"><rect width="1" height="1" fill="url(#fade)"/></mask></defs>`,
    shade ?? '',
    pathSvg('track', lines),
    bars.map(bar => barSvg(bar, links)).join('\n'),
    '</svg></div></div>',
  ].join('\n')
}

function barSvg(bar: HistoryBar, links: boolean): string {
  const { operation, lane, x, end, open, illegal, rank, point, label } = bar
  const y = centre(lane) - barHeight / 2
  const kind = `op${illegal > 0 ? ' bad' : ''}${open ? ' open' : ''}${operation.outcome === 'failed' ? ' failed' : ''}`
  const number = illegal || rank
  const disc = tag('g.disc', {}, tag('circle', { cx: x + 13, cy: y + 11, r: 8.5 }), textSvg('', x + 13, y + 15, number))
  const svg = tag(
    `g.${kind}`,
    {},
    textTag('title', operationText(operation)),
    rectSvg('', x, y, end - x, barHeight, { rx: 3, mask: open ? 'url(#open)' : undefined }),
    point === undefined ? '' : pathSvg('pin', `M${point} ${y - 4}v${barHeight + 8}`),
    number > 0 ? disc : '',
    textSvg('', x + (number > 0 ? 26 : 8), y + 15, label),
  )
  return links && illegal > 0 ? linkTo(illegal, svg) : svg
}

function centre(lane: number): number {
  return top + lane * laneHeight + laneHeight / 2
}

export const historyStyle = `.history { display: flex; margin: 10px 0 22px; \
max-width: 100vw; position: sticky; left: 0; }
.names { position: relative; flex: none; width: 118px; border-right: 1px solid var(--line); }
.names span { position: absolute; right: 12px; left: 10px; line-height: ${laneHeight}px; \
text-align: right; font-size: 13px; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.scroll { overflow-x: auto; flex: 1; min-width: 0; }
.track { stroke: var(--faint); fill: none; }
.region { fill: var(--badwash); }
.op rect { fill: var(--bar); stroke: var(--baredge); }
.op text { stroke: none; }
.op.failed rect { fill: none; stroke-dasharray: 4 3; }
.op.failed > text { fill: var(--soft); }
.marked .op:not(.bad) { opacity: .5; }
.op.bad rect { fill: var(--paper); stroke: var(--bad); stroke-width: 2px; }
.disc circle { fill: var(--soft); }
.bad .disc circle { fill: var(--bad); }
.disc text { fill: var(--paper); text-anchor: middle; font: 600 10.5px ui-sans-serif, system-ui, sans-serif; }
.pin { stroke: var(--good); stroke-width: 2px; fill: none; }
.op:hover rect { stroke: var(--ink); }
`
