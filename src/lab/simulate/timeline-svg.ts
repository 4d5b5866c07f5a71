/**
 * Renders a timeline as a stack of SVG tiles, called sheets.
 *
 * Browsers skip off-screen sheets, so long runs scroll smoothly. All sheets share one coordinate system.
 */
import { escapeHtml } from '../check/html'
import { cutText, durationText } from '../check/report-text'
import { entryWords, momentText } from './entry-text'
import type { TraceEntry } from './run'
import { messagePiece, operationPiece, type Piece, stretchPiece } from './timeline-draw'
import { placeOf, stretchesOf } from './timeline-faults'
import { type Lane, rulerWidth } from './timeline-lanes'
import type { Layout, Row } from './timeline-layout'
import type { MessagePath } from './timeline-messages'
import type { ClientOperation } from './timeline-operations'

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
  const words = wordsOf(layout, edges)
  const { width } = layout.lanes
  const sheets = edges.map((top, sheet) => {
    const bottom = edges[sheet + 1] ?? layout.height
    const [under = '', ...over] = layers.map(layer => layer[sheet]?.join('\n'))
    const open = `<svg class="sheet" width="${width}" height="${bottom - top}" viewBox="0 ${top} ${width} ${bottom - top}" style="contain-intrinsic-size:${width}px ${bottom - top}px">`
    return [open, lanesSvg(layout, top, bottom), under, ...over, words[sheet]?.join('\n'), '</svg>'].join('\n')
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
  let low = 0
  let high = edges.length
  while (high - low > 1) {
    const middle = (low + high) >> 1
    if (edges[middle]! <= y) low = middle
    else high = middle
  }
  return low
}

/** An unanswered operation extends to the next request in its lane, so this iterates backwards. */
function barsOf(layout: Layout, operations: readonly ClientOperation[]): readonly Piece[] {
  const nextOf = new Map<number, number>()
  const bars = [...operations].reverse().map((operation, at) => {
    const lane = layout.lanes.ofClient(operation.client)
    const bar = operationPiece(layout, operation, operations.length - at, nextOf.get(lane) ?? layout.height)
    const row = operation.attempts[0]?.left
    if (row !== undefined) nextOf.set(lane, layout.rows[row]!.y)
    return bar
  })
  return bars.reverse().filter(bar => bar !== undefined)
}

function lanesSvg({ lanes }: Layout, top: number, bottom: number): string {
  const lines = lanes.all.map(({ x }) => `M${x} ${top}V${bottom}`)
  return `<path class="lane" d="${lines.join('')}"/>`
}

/** Draws each piece on its first sheet, and repeats it with `<use>` on the later ones. */
function spread(pieces: readonly Piece[], edges: readonly number[]): readonly (readonly string[])[] {
  const parts: string[][] = edges.map(() => [])
  for (const { id, className, inner, top, bottom } of pieces) {
    const [first, last] = [sheetAt(edges, top), sheetAt(edges, bottom)]
    parts[first]!.push(`<g class="${className}" id="${id}">${inner}</g>`)
    for (let sheet = first + 1; sheet <= last; sheet++) parts[sheet]!.push(`<use href="#${id}"/>`)
  }
  return parts
}

/** Draws the labels, the time axis and the step markers of each sheet. */
function wordsOf(layout: Layout, edges: readonly number[]): readonly (readonly string[])[] {
  const parts: string[][] = edges.map(() => [])
  const beads: string[] = edges.map(() => '')
  let ruled = Number.NEGATIVE_INFINITY
  for (const row of layout.rows) {
    const sheet = sheetAt(edges, row.y)
    const part = parts[sheet]!
    const svg = silenceSvg(layout, row) + rowSvg(layout, row)
    if (svg !== '') part.push(svg)
    if (row.y - ruled >= 62 || row.silenceUs !== undefined) {
      part.push(`<text class="time" x="${rulerWidth - 20}" y="${row.y + 4}">${momentText(row.atUs)}</text>`)
      ruled = row.y
    }
    if (row.quiet) continue
    const nodes = new Set(
      row.entries.flatMap(({ kind, node }) =>
        node === undefined || kind === 'drop' || kind === 'reply' ? [] : [node],
      ),
    )
    for (const node of nodes) beads[sheet] += `M${layout.lanes.all[layout.lanes.ofNode(node)]?.x ?? 0} ${row.y}h0`
  }
  return parts.map((part, sheet) => [`<path class="bead" d="${beads[sheet]}"/>`, ...part])
}

/** The patterns and the tips of arrows that all sheets share. */
export const sharedSvg = `<svg class="shared" width="0" height="0" aria-hidden="true"><defs>
${tip('plain', 'M0 0L8 4L0 8z')}${tip('copy', 'M1 1L7 4L1 7z')}${tip('late', 'M0 0L8 4L0 8L3 4z')}${tip('ask', 'M1 1L7 4L1 7')}

${pattern('down', 7, '<path d="M-2 2l4 -4M0 7l7 -7M5 9l4 -4"/>')}${pattern('pause', 6, '<path d="M0 3h6"/>')}
${pattern('slow', 6, '<path d="M3 2v2"/>')}${pattern('clock', 8, '<path d="M0 4l2 -3l4 6l2 -3"/>')}
<linearGradient id="tail" x2="0" y2="1"><stop class="from"/><stop class="to" offset="1"/></linearGradient>
${pattern('cut', 5, '<path d="M-1 1l2 -2M0 5l5 -5M4 6l2 -2M-1 4l2 2M0 0l5 5M4 -1l2 2"/>')}
${pattern('one-way', 9, '<path d="M2 1l4 3l-4 3"/>')}${pattern('clog', 6, '<circle cx="3" cy="3" r="1.4"/>')}
</defs></svg>`

function tip(name: string, d: string): string {
  return `<marker id="t-${name}" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="8" markerHeight="8" markerUnits="userSpaceOnUse" orient="auto"><path d="${d}"/></marker>`
}

function pattern(name: string, size: number, inner: string): string {
  return `<pattern id="p-${name}" width="${size}" height="${size}" patternUnits="userSpaceOnUse"><g class="pattern">${inner}</g></pattern>`
}

/** Draws a minimap with the faults, their end, and links to the violation. */
export function mapHtml(layout: Layout, operations: readonly ClientOperation[]): string {
  const place = (y: number) => `top:${((100 * y) / layout.height).toFixed(2)}%`
  const marks: string[] = []
  for (const stretch of stretchesOf(layout).slice(0, mapMarksMax)) {
    const [top, bottom] = [layout.rows[stretch.from]!.y, layout.rows[stretch.to]!.y]
    marks.push(
      `<i class="span" style="${place(top)};height:${((100 * (bottom - top)) / layout.height).toFixed(2)}%"></i>`,
    )
  }
  const calm = layout.rows.find(({ entries }) => entries.some(({ kind }) => kind === 'calm'))
  if (calm !== undefined) marks.push(`<i class="calm" style="${place(calm.y)}"></i>`)
  for (const { illegal, attempts } of operations) {
    const row = attempts[0]?.left
    if (illegal > 0 && row !== undefined)
      marks.push(
        `<a href="#bad${illegal}" style="${place(layout.rows[row]!.y)}" aria-label="illegal operation ${illegal}">${illegal}</a>`,
      )
  }
  const { problem } = layout
  if (problem !== undefined) marks.push(`<a href="#problem" style="${place(problem.y)}" aria-label="the problem">!</a>`)
  return `<nav class="map" aria-label="Overview">${marks.join('')}</nav>`
}

/** The most faults that the overview shows. */
const mapMarksMax = 200


/** Draws the labels of a row, or tick marks if it has only timers and disk writes. */
function rowSvg(layout: Layout, row: Row): string {
  const byLane = new Map<number, TraceEntry[]>()
  for (const entry of row.entries) {
    const lane = laneOf(layout, entry)
    const found = byLane.get(lane)
    if (found === undefined) byLane.set(lane, [entry])
    else found.push(entry)
  }
  const parts: string[] = []
  for (const [lane, entries] of byLane) {
    const found = layout.lanes.all[lane]
    if (found !== undefined) parts.push(row.quiet ? signSvg(entries, found.x, row.y) : labelSvg(found, entries, row.y))
  }
  return parts.join('') + bannerSvg(layout, row)
}

/** An entry without a node is drawn in the first node's lane. */
function laneOf({ lanes }: Layout, entry: TraceEntry): number {
  const node = placeOf(entry)
  if (node !== undefined) return lanes.ofNode(node)
  return lanes.all.findIndex(({ kind }) => kind === 'node')
}

function signSvg(entries: readonly TraceEntry[], x: number, y: number): string {
  const words = entries.map(entryWords).join('\n')
  return `<path class="sign" d="M${x - 5} ${y}h10"><title>${escapeHtml(cutText(words, 200))}</title></path>`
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
    spans.push(look === '' ? escapeHtml(shown) : `<tspan class="${look}">${escapeHtml(shown)}</tspan>`)
  }
  const whole = words.map(({ text }) => text).join('\n')
  const title = whole.length > characters ? `<title>${escapeHtml(cutText(whole, 600))}</title>` : ''
  const fault = entries.some(({ kind }) => kind === 'fault' || kind === 'stop')
  const sign = fault ? `<path class="diamond" d="M${x - 7} ${y}l7 -7l7 7l-7 7z"/>` : ''
  return `${sign}<text x="${x + 15}" y="${y + 4}">${title}${spans.join('')}</text>`
}

/** The CSS classes of labels, by priority. A received message has none. */
const looks = ['fault', '', 'noted', 'soft'] as const

function lookOf({ kind }: TraceEntry): (typeof looks)[number] {
  if (kind === 'fault' || kind === 'stop') return 'fault'
  return kind === 'note' ? 'noted' : kind === 'deliver' ? '' : 'soft'
}

/** Draws full-width lines at the end of the faults and below the problem. */
function bannerSvg({ lanes, run, problem }: Layout, row: Row): string {
  const line = (attributes: string, y: number, text: string, textY: number) =>
    `<g ${attributes}><path d="M${rulerWidth - 12} ${y}H${lanes.width}"/><text x="${rulerWidth + 26}" y="${textY}">${escapeHtml(cutText(text, Math.floor((lanes.width - rulerWidth) / 7.8)))}</text></g>`
  const { y } = row
  const calm = row.entries.some(({ kind }) => kind === 'calm')
  const parts = calm ? [line('class="banner good"', y, 'calm: no more faults from here on', y - 6)] : []
  if (row === problem)
    parts.push(line('class="banner bad" id="problem"', y + 11, `problem: ${run.problem?.text ?? ''}`, y + 27))
  return parts.join('')
}

/** Marks a long idle period. */
function silenceSvg({ lanes }: Layout, { y, quiet, silenceUs }: Row): string {
  if (silenceUs === undefined) return ''
  const at = y - (quiet ? 4 : 10) - 13
  return `<path class="silence" d="M0 ${at}H${lanes.width}"/><text class="soft" x="12" y="${at + 4}">${durationText(silenceUs)} of silence</text>`
}
