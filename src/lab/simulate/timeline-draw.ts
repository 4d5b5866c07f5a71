/** Draws the messages, operations and faults of a run as SVG. */
import { escapeHtml, pathSvg, rectSvg, tag, textSvg } from '../check/html'
import { cutText, durationText } from '../check/report-text'
import {
  type ClientOperation,
  type Copy,
  hasArrived,
  type MessagePath,
  type Stretch,
  type Transfer,
} from './timeline-items'
import { type Layout, nodeX } from './timeline-layout'
import { plainWords } from './trace-text'

/** An SVG group with its vertical extent. Other tiles of the timeline reuse it by its id. */
export interface Piece {
  readonly id: string
  readonly svg: string
  readonly top: number
  readonly bottom: number
}

/** An arrow longer than this is drawn as its two ends only. */
const arrowMax = 460

/** Renders a tooltip of at most `max` characters. */
export const titleSvg = (text: string, max: number): string => `<title>${escapeHtml(cutText(text, max))}</title>`

/** Groups `parts` under a tooltip. The piece spans all the coordinates `ys`. */
function piece(id: string, classes: string, title: string, ys: readonly number[], parts: readonly string[]): Piece {
  const svg = `<g class="${classes}" id="${id}">${titleSvg(title, 400)}${parts.join('')}</g>`
  return { id, svg, top: Math.min(...ys), bottom: Math.max(...ys) }
}

/** Draws one arrow per copy of a message. */
export function messagePiece(layout: Layout, message: MessagePath): Piece {
  const { number, from, to, sent, copies } = message
  const away = nodeX(layout, to) ?? 0
  const x = nodeX(layout, from) ?? away
  const paths = copies.map(copy => copySvg(copy, number, [x, sent?.y], [away, copy.row.y]))
  if (copies.length === 0 && sent) paths.push(pathSvg('open', `M${x} ${sent.y}l${Math.sign(away - x || 1) * 40} 14`))
  // A message is only known from its send or from a copy, and copies are in the order of their rows.
  const ys = [(sent ?? copies[0]!.row).y - 26, (copies.at(-1)?.row ?? sent!).y + 26]
  return piece(`m${number}`, 'm', messageTitle(message), ys, paths)
}

type Point = readonly [x: number, y: number]

function copySvg(
  copy: Copy,
  number: number,
  [x, y]: readonly [number, number | undefined],
  [away, end]: Point,
): string {
  const side = Math.sign(away - x || -1)
  const path = (d: string) => pathSvg(copy.fate, d)
  if (!hasArrived(copy)) return path(stopped(copy.fate, [x, y ?? end], [away, end], side))
  const tip = away - side * 5
  if (y !== undefined && end - y <= arrowMax)
    return path(
      away === x ? `M${x} ${y}C${x - 21} ${y + 3} ${x - 21} ${end - 3} ${x - 5} ${end}` : `M${x} ${y}L${tip} ${end}`,
    )
  const start = y === undefined ? '' : `M${x} ${y}l${side * 40} 13`
  const label = (at: number, row: number) => textSvg('far', at, row, `#${number}`)
  const texts =
    (y === undefined ? '' : label(x + side * 46 - (side < 0 ? 20 : 0), y + 22)) +
    label(away - side * 52 - (side < 0 ? 0 : 20), end - 14)
  return path(`${start}M${away - side * 45} ${end - 14}L${tip} ${end}`) + texts
}

/** A lost message ends in a cross, and a corrupted one in a zigzag and a cross. */
function stopped(fate: Copy['fate'], [x, y]: Point, [away, end]: Point, side: number): string {
  // The cross is near the sender if the message was dropped at once, otherwise near the receiver.
  const [crossX, crossY] = end - y < 30 ? [x + side * 58, y + 15] : [away - side * 22, end]
  const start = end - y > arrowMax ? `M${crossX - side * 30} ${crossY - 10}` : `M${x} ${y}`
  const line =
    fate === 'lost'
      ? `L${crossX} ${crossY}`
      : `L${crossX - side * 22} ${crossY - 5}l${side * 5} -5l${side * 4} 9l${side * 5} -9l${side * 8} 10`
  return `${start}${line}M${crossX - 4} ${crossY - 4}l8 8m0 -8l-8 8`
}

function messageTitle({ number, text, from, to, sent, copies }: MessagePath): string {
  const fates = copies.map(({ fate, row, why }) => {
    const flight = sent ? ` after ${durationText(row.atUs - sent.atUs)}` : ''
    if (why !== undefined) return `${fate}: ${why}`
    return fate === 'plain' ? `arrives${flight}` : `${fate === 'copy' ? 'another copy' : 'late'}${flight}`
  })
  return (
    `#${number} ${from} → ${to}${text === '' ? '' : `: ${plainWords(text)}`}\n` +
    `${fates.join('\n') || 'still in transit'}`
  )
}

/** Draws a bar with one line per attempt and reply. Without a reply, it fades out up to the y coordinate `next`. */
export function operationPiece(
  layout: Layout,
  operation: ClientOperation,
  number: number,
  next: number,
): Piece | undefined {
  const { client, attempts, answers, text, reply, illegal } = operation
  const lane = layout.lanes[layout.ofClient(client)]
  if (lane === undefined) return undefined
  const { x, names, characters } = lane
  // The client is only known from a request or a reply, so one of them exists.
  const end = (reply?.row ?? attempts.at(-1)!.sent).y
  const top = attempts[0]?.sent.y ?? end
  const wait = Math.max(16, next - end - 22)
  const label = (y: number, words: string) => textSvg('', x + 13, y + 4, cutText(words, characters))
  const line = (kind: 'ask' | 'answer', { node, sent, arrived }: Transfer) => {
    const away = nodeX(layout, node)
    if (away === undefined) return ''
    const [from, to, stub] = kind === 'ask' ? [x + 7, away - 5, 46] : [away, x + 8, -46]
    const start = `M${from} ${sent.y}`
    return arrived ? pathSvg(kind, `${start}L${to} ${arrived.y}`) : pathSvg(`${kind} open`, `${start}l${stub} 10`)
  }
  const parts = [
    ...attempts.map(each => line('ask', each)),
    ...answers.map(each => line('answer', each)),
    rectSvg('', x - 6, top - 6, 12, end - top + 12, { rx: 3 }),
    reply ? '' : rectSvg('tail', x - 6, end + 6, 12, wait),
    label(top, names.length > 1 ? `${client}: ${text}` : text),
    ...attempts.slice(1).map(({ sent }) => label(sent.y, 'retries')),
    reply ? label(end === top ? end + 12 : end, `→ ${plainWords(reply.text)}`) : '',
    illegal > 0 ? markSvg(x, top, 9, illegal) : '',
  ]
  const rows = [...attempts, ...answers].flatMap(({ sent, arrived = sent }) => [sent.y - 12, arrived.y])
  const title = `${client}: ${text}\n${reply ? `→ ${reply.text}` : 'never answered'}`
  const [id, classes] = illegal > 0 ? [`bad${illegal}`, 'o bad'] : [`o${number}`, 'o']
  return piece(id, classes, title, [top - 12, end + (reply ? 18 : wait), ...rows], parts)
}

/** Draws the number of an operation in the violation. */
export function markSvg(x: number, y: number, r: number, number: number): string {
  return tag('circle', { cx: x, cy: y, r }) + textSvg('mark', x, y + 4, number)
}

/** Marks the start of a fault. */
export const diamondSvg = (x: number, y: number): string => pathSvg('diamond', `M${x - 7} ${y}l7 -7l7 7l-7 7z`)

/** Draws a fault as a patterned strip. */
export function stretchPiece(
  { lanes }: Layout,
  { look, lane, wall, top, bottom, text }: Stretch,
  number: number,
): Piece {
  const { x } = lanes[lane]!
  const [left, width, end] = wall === undefined ? [x - 9, 18, bottom] : [x - 28 - wall * 11, 9, bottom + 6]
  const height = Math.max(8, end - top)
  const strip = (classes: string, fill?: string) => rectSvg(classes, left, top, width, height, { rx: 2, fill })
  return piece(`f${number}`, `f ${look}`, text, [top, top + height], [strip('under'), strip('', `url(#p-${look})`)])
}
