/**
 * Renders a timeline as a stack of SVG tiles, called sheets.
 *
 * Browsers skip off-screen sheets, so long runs scroll smoothly. All sheets share one coordinate system.
 *
 * A *lane* is the column of one client or node.
 */

import { countWhere, groupBy } from '../check/collections'
import { escapeHtml, pathSvg, tag, textSvg, textTag } from '../check/html'
import { cutText, durationText } from '../check/report-text'
import type { TraceEntry } from './run'
import { diamondSvg, messagePiece, operationPiece, type Piece, stretchPiece, titleSvg } from './timeline-draw'
import { type ClientOperation, type MessagePath, stretchesOf } from './timeline-items'
import { hasEntry, type Lane, type Layout, nodeX, type Row, rulerWidth } from './timeline-layout'
import { entryWords, momentText } from './trace-text'

/** The minimum height of a sheet. */
const sheetHeight = 1400

export function timelineSvg(
  layout: Layout,
  messages: readonly MessagePath[],
  operations: readonly ClientOperation[],
): string {
  const edges = edgesOf(layout)
  const stretches = stretchesOf(layout).map((stretch, at) => stretchPiece(layout, stretch, at + 1))
  const arrows = messages.map(message => messagePiece(layout, message))
  const layers = [stretches, arrows, barsOf(layout, operations)].map(pieces => spread(pieces, edges))
  layers.push(wordsOf(layout, edges))
  const { width, lanes } = layout
  const sheets = edges.map((top, sheet) => {
    const bottom = edges[sheet + 1] ?? layout.height
    const height = bottom - top
    const lines = pathSvg('lane', lanes.map(({ x }) => `M${x} ${top}V${bottom}`).join(''))
    const content = ['', lines, ...layers.map(layer => layer[sheet]!.join('\n')), ''].join('\n')
    const style = `contain-intrinsic-size:${width}px ${height}px`
    return tag('svg.sheet', { width, height, viewBox: `0 ${top} ${width} ${height}`, style }, content)
  })
  return sheets.join('\n')
}

/** Where the sheets begin, always between two rows. */
function edgesOf({ rows }: Layout): readonly number[] {
  const edges = [0]
  for (const { top } of rows) if (top - edges.at(-1)! >= sheetHeight) edges.push(top)
  return edges
}

function sheetAt(edges: readonly number[], y: number): number {
  return Math.max(0, countWhere(edges, edge => edge <= y) - 1)
}

/** An unanswered operation extends to the next request in its lane, so this iterates backwards. */
function barsOf(layout: Layout, operations: readonly ClientOperation[]): readonly Piece[] {
  const nextOf = new Map<number, number>()
  const bars = [...operations].reverse().map((operation, at) => {
    const lane = layout.ofClient(operation.client)
    const bar = operationPiece(layout, operation, operations.length - at, nextOf.get(lane) ?? layout.height)
    const [first] = operation.attempts
    if (first) nextOf.set(lane, first.sent.y)
    return bar
  })
  return bars.reverse().filter(bar => bar !== undefined)
}

/** Draws each piece on its first sheet, and repeats it with `<use>` on the later ones. */
function spread(pieces: readonly Piece[], edges: readonly number[]): readonly (readonly string[])[] {
  const parts: string[][] = edges.map(() => [])
  for (const { id, svg, top, bottom } of pieces) {
    const first = sheetAt(edges, top)
    const last = sheetAt(edges, bottom)
    parts[first]!.push(svg)
    for (let sheet = first + 1; sheet <= last; sheet++) parts[sheet]!.push(`<use href="#${id}"/>`)
  }
  return parts
}

/** Draws the labels, the time axis and the step markers of each sheet. */
function wordsOf(layout: Layout, edges: readonly number[]): readonly (readonly string[])[] {
  const parts: string[][] = edges.map(() => [])
  const beads: string[] = edges.map(() => '')
  let ruled = -Infinity
  for (const row of layout.rows) {
    const sheet = sheetAt(edges, row.y)
    const part = parts[sheet]!
    const svg = silenceSvg(layout, row) + rowSvg(layout, row)
    if (svg !== '') part.push(svg)
    if (row.y - ruled >= 62 || row.silenceUs !== undefined) {
      part.push(textSvg('time', rulerWidth - 20, row.y + 4, momentText(row.atUs)))
      ruled = row.y
    }
    if (row.quiet) continue
    const nodes = new Set(
      row.entries.flatMap(({ kind, node }) =>
        node === undefined || kind === 'drop' || kind === 'reply' ? [] : [node],
      ),
    )
    for (const node of nodes) beads[sheet] += `M${nodeX(layout, node) ?? 0} ${row.y}h0`
  }
  return parts.map((part, sheet) => [pathSvg('bead', beads[sheet]!), ...part])
}

/** The patterns and the tips of arrows that all sheets share. */
export const sharedSvg = `<svg class="shared" width="0" height="0" aria-hidden="true"><defs>
${tip('plain', 'M0 0L8 4L0 8z')}${tip('copy', 'M1 1L7 4L1 7z')}\
${tip('late', 'M0 0L8 4L0 8L3 4z')}${tip('ask', 'M1 1L7 4L1 7')}

${pattern('down', 7, '<path d="M-2 2l4 -4M0 7l7 -7M5 9l4 -4"/>')}${pattern('pause', 6, '<path d="M0 3h6"/>')}
${pattern('slow', 6, '<path d="M3 2v2"/>')}${pattern('clock', 8, '<path d="M0 4l2 -3l4 6l2 -3"/>')}
<linearGradient id="tail" x2="0" y2="1"><stop class="from"/><stop class="to" offset="1"/></linearGradient>
${pattern('cut', 5, '<path d="M-1 1l2 -2M0 5l5 -5M4 6l2 -2M-1 4l2 2M0 0l5 5M4 -1l2 2"/>')}
${pattern('one-way', 9, '<path d="M2 1l4 3l-4 3"/>')}${pattern('clog', 6, '<circle cx="3" cy="3" r="1.4"/>')}
</defs></svg>`

function tip(name: string, d: string): string {
  return (
    `<marker id="t-${name}" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="8" ` +
    `markerHeight="8" markerUnits="userSpaceOnUse" orient="auto"><path d="${d}"/></marker>`
  )
}

function pattern(name: string, size: number, inner: string): string {
  return (
    `<pattern id="p-${name}" width="${size}" height="${size}" patternUnits="userSpaceOnUse">` +
    `<g class="pattern">${inner}</g></pattern>`
  )
}

/** Draws a minimap with the faults, their end, and links to the violation. */
export function mapHtml(layout: Layout, operations: readonly ClientOperation[]): string {
  const { rows, problem, height } = layout
  const percent = (y: number) => `${((100 * y) / height).toFixed(2)}%`
  const link = (id: string, row: Row | undefined, label: string, text: string | number) =>
    row && tag('a', { href: `#${id}`, style: `top:${percent(row.y)}`, 'aria-label': label }, text)
  const calm = rows.find(row => hasEntry(row, 'calm'))
  const marks = [
    ...stretchesOf(layout)
      .slice(0, mapMarksMax)
      .map(({ top, bottom }) => `<i class="span" style="top:${percent(top)};height:${percent(bottom - top)}"></i>`),
    calm && `<i class="calm" style="top:${percent(calm.y)}"></i>`,
    ...operations.map(({ illegal, attempts }) =>
      illegal > 0 ? link(`bad${illegal}`, attempts[0]?.sent, `illegal operation ${illegal}`, illegal) : '',
    ),
    link('problem', problem, 'the problem', '!'),
  ]
  return `<nav class="map" aria-label="Overview">${marks.join('')}</nav>`
}

/** The most faults that the overview shows. */
const mapMarksMax = 200

/** Draws the labels of a row, or tick marks if it has only timers and disk writes. */
function rowSvg(layout: Layout, row: Row): string {
  const parts = [...groupBy(row.entries, entry => laneOf(layout, entry))].map(([lane, entries]) => {
    if (lane === undefined) return ''
    if (!row.quiet) return labelSvg(lane, entries, row.y)
    return tag('path.sign', { d: `M${lane.x - 5} ${row.y}h10` }, titleSvg(entries.map(entryWords).join('\n'), 200))
  })
  return parts.join('') + bannerSvg(layout, row)
}

/** An entry without a node is drawn in the first node's lane. */
function laneOf({ lanes, ofNode }: Layout, entry: TraceEntry): Lane | undefined {
  const node = entry.node ?? (entry.kind === 'fault' ? entry.nodes[0] : undefined)
  return node === undefined ? lanes.find(({ kind }) => kind === 'node') : lanes[ofNode(node)]
}

function labelSvg({ x, characters }: Lane, entries: readonly TraceEntry[], y: number): string {
  const words = entries
    .map(entry => ({ text: entryWords(entry), look: lookOf(entry) }))
    .filter(({ text }) => text !== '')
    // Important labels come first, because the end may be truncated.
    .sort((a, b) => looks.indexOf(a.look) - looks.indexOf(b.look))
  if (words.length === 0) return ''
  let room = characters
  const spans: string[] = []
  for (const { text, look } of words) {
    if (room < 4) break
    const shown = (spans.length === 0 ? '' : ' · ') + cutText(text, room)
    room -= shown.length
    spans.push(look === '' ? escapeHtml(shown) : textTag(`tspan.${look}`, shown))
  }
  const whole = words.map(({ text }) => text).join('\n')
  const title = whole.length > characters ? titleSvg(whole, 600) : ''
  const sign = entries.map(lookOf).includes('fault') ? diamondSvg(x, y) : ''
  return `${sign}<text x="${x + 15}" y="${y + 4}">${title}${spans.join('')}</text>`
}

/** The CSS classes of labels, by priority. A received message has none. */
const looks = ['fault', '', 'noted', 'soft'] as const

function lookOf({ kind }: TraceEntry): (typeof looks)[number] {
  if (kind === 'fault' || kind === 'stop') return 'fault'
  return kind === 'note' ? 'noted' : kind === 'deliver' ? '' : 'soft'
}

/** Draws full-width lines at the end of the faults and below the problem. */
function bannerSvg({ width, run, problem }: Layout, row: Row): string {
  const line = (y: number, text: string, textY: number) =>
    pathSvg('', `M${rulerWidth - 12} ${y}H${width}`) +
    textSvg('', rulerWidth + 26, textY, cutText(text, Math.floor((width - rulerWidth) / 7.8)))
  const { y } = row
  const calm = hasEntry(row, 'calm')
    ? tag('g.banner good', {}, line(y, 'calm: no more faults from here on', y - 6))
    : ''
  if (row !== problem) return calm
  return calm + tag('g.banner bad', { id: 'problem' }, line(y + 11, `problem: ${run.problem?.text ?? ''}`, y + 27))
}

/** Marks a long idle period. */
function silenceSvg({ width }: Layout, { y, quiet, silenceUs }: Row): string {
  if (silenceUs === undefined) return ''
  const at = y - (quiet ? 4 : 10) - 13
  return pathSvg('silence', `M0 ${at}H${width}`) + textSvg('soft', 12, at + 4, `${durationText(silenceUs)} of silence`)
}
