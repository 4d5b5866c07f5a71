/** Renders a run as an HTML page with its problem, its schedule and a timeline. */

import { historyLayout, historyStyle, historySvg, scrollScript, verdictHtml } from '../check/history-html'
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
  textTag,
} from '../check/html'
import { durationText, numberText } from '../check/report-text'
import { undecided } from '../check/verdict'
import { capacityText } from './capacity'
import { type FaultKind, faultKinds } from './fault'
import type { Problem, Run } from './run'
import { diamondSvg, markSvg } from './timeline-draw'
import { type ClientOperation, hasArrived, type MessagePath, messagesOf, operationsOf } from './timeline-items'
import { type Layout, layoutOf, type Row } from './timeline-layout'
import { mapHtml, sharedSvg, timelineSvg } from './timeline-svg'

// O(n log n) in the number of entries; about 150 bytes per entry. The output is deterministic and follows the reader's
// color scheme.
/**
 * Renders a run as a self-contained HTML timeline, with clients and nodes as columns and messages as arrows.
 *
 * Needs a run with `{ trace: true }`; otherwise the page shows only the clients' history. Above 12,000 trace entries,
 * it shows the part around the problem.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { gossipScenario, runSchedule, scheduleOf, timelineHtml } from 'meldkit/simulate'
 *
 * const likes = gossipScenario({
 *   name: 'likes',
 *   type: pnCounter(),
 *   edits: [1, 2],
 *   apply: (edit, by) => edit.increment(by),
 * })
 * timelineHtml(runSchedule(likes, scheduleOf(likes, 7), { trace: true })).startsWith('<!doctype html>') // => true
 * ```
 */
export function timelineHtml(run: Run): string {
  const { scenario, schedule, problem, trace } = run
  const isTraced = trace.length > 0
  const heading = headingOf(problem)
  const layout = layoutOf(run)
  const drawn = layout.entries.length
  const cropped =
    `The run has ${numberText(trace.length)} entries; ` +
    `${numberText(drawn)} of them are drawn, those around the ${problem ? 'problem' : 'end'}.`
  const hasEvidence = problem?.verdict?.kind === 'violation' && problem.verdict.operations.length > 0
  const body = [
    headerHtml(
      `${scenario} · seed ${schedule.seed}`,
      heading,
      problem ? problemHtml(problem, isTraced) : '',
      factsOf(run),
      faultsHtml(run),
      repeatHtml(run),
      legendHtml(),
      noteHtml(drawn < trace.length ? cropped : ''),
    ),
    hasEvidence || !isTraced ? historySection(run, isTraced) : '',
    isTraced ? pictureHtml(layout) : '',
  ].join('\n')
  const script = scrollScript + (isTraced ? timelineScript : '')
  return htmlPage({ title: `${scenario}: ${heading[0]}`, body, style: historyStyle + timelineStyle, script })
}

const titles: Readonly<Record<Problem['kind'], string>> = {
  check: 'The history violates the guarantee',
  always: 'An invariant broke',
  settle: 'The nodes did not settle',
  throw: 'A step threw an error',
  corruption: 'A corrupted message was accepted',
  unknown: 'The check gave up',
}

function headingOf(problem: Problem | undefined): Heading {
  if (problem === undefined) return ['No problem found', 'good']
  const { kind, verdict } = problem
  return [verdict?.kind === 'violation' ? `Violated: ${verdict.anomaly} (${verdict.guarantee})` : titles[kind], 'bad']
}

function problemHtml({ verdict, text, step }: Problem, isTraced: boolean): string {
  const link = `<p class="note"><a href="#problem">Detected after step ${numberText(step)}.</a></p>`
  if (verdict?.kind !== 'violation') return textTag('p', text) + link
  return (text.includes(verdict.explanation) ? '' : textTag('p', text)) + verdictHtml(verdict, isTraced) + link
}

function factsOf({ schedule, steps, messages, endUs, history, hash }: Run): string {
  return factsHtml({
    nodes: schedule.nodes,
    steps,
    messages,
    operations: history.length,
    'virtual time': durationText(endUs),
    ...(schedule.capacity && { capacity: escapeHtml(capacityText(schedule.capacity)) }),
    ...(hash !== 0 && { 'hash of the trace': `<code>${hash}</code>` }),
  })
}

function faultsHtml({ faults, notes }: Run): string {
  const chip = (html: string, count: number, title = '') =>
    `<li title="${escapeHtml(title)}">${html} ${numberText(count)}</li>`
  const effective = Object.entries(faults).filter(([, count]) => count > 0)
  const chips = [
    ...effective.map(([kind, count]) => chip(textTag('b', kind), count, faultKinds[kind as FaultKind])),
    ...Object.entries(notes).map(([note, count]) => chip(escapeHtml(note), count, 'noted by a node')),
  ]
  return chips.length === 0
    ? noteHtml('No fault took effect.')
    : `<ul class="chips" aria-label="Faults that took effect, and notes">${chips.join('')}</ul>`
}

function detailsHtml(summary: string, note: string, html: string): string {
  return tag('details', {}, textTag('summary', summary), noteHtml(note), html)
}

function repeatHtml({ scenario, schedule }: Run): string {
  return detailsHtml(
    'How to repeat it',
    'runSchedule(scenario, schedule, { trace: ' +
      `true }) with the scenario “${scenario}” and this schedule repeats this run exactly.`,
    `<button type="button">Copy the schedule</button>${textTag('pre', JSON.stringify(schedule))}`,
  )
}

function historySection({ history, problem }: Run, isTraced: boolean): string {
  if (history.length === 0) return ''
  const layout = historyLayout(history, problem?.verdict ?? undecided('', 0, ''))
  const untraced = isTraced ? '' : noteHtml('This run kept no trace, so its steps cannot be shown.')
  const intro = tag('div.intro', {}, '<h2>What the clients saw</h2>', untraced, noteHtml(layout.note))
  return tag('section', {}, intro, historySvg(layout, isTraced))
}

function pictureHtml(layout: Layout): string {
  const { lanes, width } = layout
  const messages = messagesOf(layout)
  const operations = operationsOf(layout)
  const heads = lanes.map(({ kind, names, x }, at) => {
    const room = (lanes[at + 1]?.x ?? width) - x - 12
    const title = escapeHtml(names.join(' → '))
    return tag(`span.${kind}`, { style: `left:${x}px;max-width:${room}px`, title }, title)
  })
  const fullWidth = { style: `width:${width}px` }
  return [
    `<main aria-label="Every step of the run, time downwards">${tag('div.heads', fullWidth, heads.join(''))}`,
    sharedSvg,
    `${tag('div.picture', fullWidth, timelineSvg(layout, messages, operations))}</main>`,
    mapHtml(layout, operations),
    `<script type="application/json" id="data">${dataJson(layout, messages, operations)}</script>`,
  ].join('\n')
}

/** Returns coordinates and causal edges for the script. They are only numbers, so they need no escaping. */
function dataJson(layout: Layout, messages: readonly MessagePath[], operations: readonly ClientOperation[]): string {
  const { lanes, rows, width, height, ofNode, ofClient } = layout
  const edges: (readonly [from: number, sent: number, to: number, arrived: number])[] = []
  const add = (from: number, to: number, sent?: Row, arrived?: Row) => {
    if (from >= 0 && to >= 0 && sent && arrived) edges.push([from, sent.index, to, arrived.index])
  }
  for (const { from, to, sent, copies } of messages)
    for (const { row } of copies.filter(hasArrived)) add(ofNode(from), ofNode(to), sent, row)
  for (const { client, attempts, answers } of operations) {
    for (const { node, sent, arrived } of attempts) add(ofClient(client), ofNode(node), sent, arrived)
    for (const { node, sent, arrived } of answers) add(ofNode(node), ofClient(client), sent, arrived)
  }
  edges.sort((a, b) => b[3] - a[3])
  return JSON.stringify({ width, height, lanes: lanes.map(({ x }) => x), rows: rows.map(({ y }) => y), edges })
}

// The legend uses the same classes and patterns as the timeline.

const sign = (svg: string) => `<svg width="64" height="18" aria-hidden="true">${svg}</svg>`
const group = (classes: string, ...parts: readonly string[]) => sign(tag(`g.${classes}`, {}, ...parts))
const arrow = (fate: string, d = 'M2 6L58 12') => group('m', pathSvg(fate, d))
const strip = (look: string) =>
  group(
    `f ${look}`,
    rectSvg('', 2, 2, 58, 14, { fill: 'none' }),
    rectSvg('', 2, 2, 58, 14, { rx: 2, fill: `url(#p-${look})` }),
  )
const bar = (classes: string, mark = '') => group(classes, rectSvg('', 2, 3, 56, 12, { rx: 3 }), mark)

const legendRows = (): readonly (readonly [picture: string, text: string])[] => [
  [arrow('plain'), 'a message, from where it was sent to where it arrived, labeled at the receiver'],
  [arrow('copy'), 'a duplicate of a message that had already arrived'],
  [arrow('late'), 'a message with an unusually long delay'],
  [arrow('lost', 'M2 6L46 12M42 8l8 8m0 -8l-8 8'), 'a message that did not arrive'],
  [arrow('damaged', 'M2 4L24 7l5 -5l4 9l5 -9l8 10M42 8l8 8m0 -8l-8 8'), 'a message that was corrupted and rejected'],
  [arrow('open', 'M2 6L44 12'), 'a message still in transit at the end'],
  ['<code>#12</code>', 'the two ends of an arrow that would be too long to follow'],
  [bar('o'), 'an operation of a client, from the call to the answer; one that was never answered fades out'],
  [bar('o bad', markSvg(12, 9, 8, 1)), 'an operation of the violation, with its number'],
  [strip('down'), 'a node is down'],
  [strip('pause'), 'a node is paused'],
  [strip('slow'), 'a node is slow'],
  [strip('clock'), 'the clock of a node is frozen'],
  [strip('cut'), 'lanes that cannot reach each other'],
  [strip('one-way'), 'lanes that are connected in one direction only'],
  [strip('clog'), 'a path that delays its messages'],
  [sign(diamondSvg(9, 9)), 'a fault begins'],
  [sign(pathSvg('silence', 'M0 9H60')), 'a long idle period; time is not drawn to scale'],
]

function legendHtml(): string {
  const rows = legendRows().map(([picture, text]) => picture + textTag('span', text))
  return detailsHtml(
    'How to read the picture',
    'Time runs downwards. Click a step to dim all events that cannot have influenced it. ' +
      'Click again, or press Escape, to reset.',
    tag('div.legend', {}, rows.join('\n')),
  )
}

const timelineStyle = `.heads { position: sticky; top: 0; z-index: 2; height: 34px; \
background: var(--paper); border-bottom: 1px solid var(--line); }
.heads span { position: absolute; top: 6px; font-size: 13px; font-weight: 620; \
transform: translateX(-6px); overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.heads .client { color: var(--soft); font-weight: 500; }
.picture { position: relative; padding-bottom: 40px; cursor: crosshair; }
.sheet { content-visibility: auto; overflow: hidden; }
.shared { position: absolute; }
.lane { stroke: var(--line); fill: none; }
.bead { stroke: var(--soft); stroke-width: 6px; stroke-linecap: round; }
.sign { stroke: var(--line); stroke-width: 2px; }
.time { text-anchor: end; fill: var(--soft); }
.soft { fill: var(--soft); }
.fault { fill: var(--fault); font-weight: 600; }
.noted { fill: var(--good); font-style: italic; }
.silence { stroke: var(--line); stroke-dasharray: 1 5; stroke-linecap: round; fill: none; }
.diamond { fill: var(--fault); stroke: var(--paper); stroke-width: 1.5px; }
.banner path { stroke-width: 1.5px; fill: none; }
.banner text { font: 600 12px ui-sans-serif, system-ui, sans-serif; }
.banner.good path { stroke: var(--good); }
.banner.good text { fill: var(--good); }
.banner.bad path { stroke: var(--bad); stroke-width: 2.5px; }
.banner.bad text { fill: var(--bad); }
.m path { fill: none; stroke: var(--message); stroke-width: 1.2px; marker-end: url(#t-plain); marker-mid: none; }
.m .copy { stroke: var(--copy); stroke-dasharray: 5 3; marker-end: url(#t-copy); }
.m .late { stroke: var(--late); stroke-dasharray: 9 3 1.5 3; marker-end: url(#t-late); }
.m .lost, .m .damaged { stroke: var(--lost); stroke-width: 1.5px; marker-end: none; }
.m .open { stroke-dasharray: 2 3; marker-end: none; }
.far { fill: var(--soft); font-size: 9.5px; }
#t-plain path { fill: var(--message); }
#t-copy path { fill: var(--paper); stroke: var(--copy); }
#t-late path { fill: var(--late); }
#t-ask path { fill: none; stroke: var(--soft); }
#t-far { fill: var(--message); }
.m:hover path { stroke-width: 3px; }
.m:hover .far { fill: var(--ink); font-weight: 700; }
.o rect { fill: var(--bar); stroke: var(--baredge); }
.o .tail { stroke: none; fill: url(#tail); }
.ask, .answer { fill: none; stroke: var(--soft); stroke-dasharray: 1.5 3; marker-end: url(#t-ask); }
.o text { font-weight: 600; }
.ask.open, .answer.open { marker-end: none; }
.o.bad rect { fill: var(--paper); stroke: var(--bad); stroke-width: 2.5px; }
.o.bad .tail { stroke: none; fill: url(#tail); }
#tail .from { stop-color: var(--baredge); stop-opacity: .55; }
#tail .to { stop-color: var(--baredge); stop-opacity: 0; }
.o.bad circle { fill: var(--bad); }
.o.bad text { fill: var(--bad); }
.o.bad .mark { fill: var(--paper); stroke: none; text-anchor: middle; \
font: 600 11px ui-sans-serif, system-ui, sans-serif; }
.o:hover rect, .o:target rect { stroke: var(--ink); }
.o, .banner { scroll-margin: 120px; }
.under { fill: var(--paper); }
.f > rect + rect { stroke: var(--fault); stroke-opacity: .55; }
.pattern { stroke: var(--fault); fill: none; stroke-width: 1.1px; }
.map { position: fixed; right: 0; top: 0; bottom: 0; width: 16px; \
z-index: 3; background: var(--raised); border-left: 1px solid var(--faint); }
.map i, .map a { position: absolute; right: 0; left: 0; }
.map .span { left: 4px; right: 4px; min-height: 2px; background: var(--fault); opacity: .3; }
.map .calm { height: 2px; background: var(--good); }
.map a { height: 15px; margin-top: -7px; border-radius: 8px; background: var(--bad); color: var(--paper); \
font: 600 10px/15px ui-sans-serif, system-ui, sans-serif; text-align: center; text-decoration: none; }
.veil { position: absolute; background: var(--paper); opacity: .8; pointer-events: none; }
.cone { position: absolute; width: 16px; height: 16px; margin: -8px; \
border: 2.5px solid var(--ink); border-radius: 50%; pointer-events: none; }
section .intro { padding-top: 6px; }
.legend { display: grid; grid-template-columns: 64px 1fr; gap: 5px 14px; \
align-items: center; font-size: 13px; max-width: 72ch; margin: 10px 0 14px; }
@media print { .map, .heads { position: static; } .sheet { content-visibility: visible; } }
`

/**
 * Clicking a step dims everything outside its causal past. The script follows messages backwards, in linear time, and
 * covers each column below the last row that can have had an influence.
 */
export const timelineScript = `const data = JSON.parse(document.getElementById('data').textContent)
const picture = document.querySelector('.picture')
const clear = () => { for (const each of picture.querySelectorAll('.veil, .cone')) each.remove() }
const add = (kind, style) => { const made = document.createElement('div'); \
made.className = kind; Object.assign(made.style, style); picture.append(made) }
const px = value => value + 'px'
function know(lane, row) {
  const last = data.lanes.map(() => -1)
  last[lane] = row
  for (const [from, sent, to, got] of data.edges) if (got <= last[to] && sent > last[from]) last[from] = sent
  clear()
  data.lanes.forEach((x, at) => {
    const top = last[at] < 0 ? 0 : data.rows[last[at]] + 10
    add('veil', { left: px(x - 16), width: px((data.lanes[at + 1] || data.width) - x), \
top: px(top), height: px(data.height - top) })
  })
  add('cone', { left: px(data.lanes[lane]), top: px(data.rows[row]) })
}
picture.addEventListener('click', event => {
  if (picture.querySelector('.veil')) return clear()
  const box = picture.getBoundingClientRect(), x = event.clientX - box.left, y = event.clientY - box.top
  const nearest = (list, value) => \
list.reduce((best, each, at) => Math.abs(each - value) < Math.abs(list[best] - value) ? at : best, 0)
  if (x > data.lanes[0] - 20) \
know(Math.max(0, data.lanes.filter(each => each <= x + 16).length - 1), nearest(data.rows, y))
})
addEventListener('keydown', event => { if (event.key === 'Escape') clear() })
for (const button of document.querySelectorAll('button')) button.addEventListener('click', async () => {
  const text = button.parentElement.querySelector('pre')
  try { await navigator.clipboard.writeText(text.textContent); button.textContent = 'Copied' }
  catch { getSelection().selectAllChildren(text) }
})
`
