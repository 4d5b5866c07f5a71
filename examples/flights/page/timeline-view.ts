// The last minute and a half of each replica: when it was stopped or cut off, when data were stale, and the outcomes of
// requests.

import { type Region, regions } from '../regions'
import type { Kind, TimelineEvent } from './chronicle'
import { drawing, element, write } from './elements'
import type { World } from './world'

/** The timeline, and the latest events in words. */
export interface TimelineView {
  readonly node: HTMLElement
  readonly show: (now: number) => void
}

const shownMs = 90_000
/** Sizes in pixels: the names at the left, a replica's row, its bar, and the scale below. */
const [nameWidth, rowHeight, barHeight, scaleHeight] = [64, 40, 10, 20]
const narrowPx = 480
const height = regions.length * rowHeight + scaleHeight
/** Where spans lie beside the bar, from its middle. */
const lanes: Partial<Record<Kind, number>> = { down: 0, cut: 0, stale: 9, wait: 14 }
const signs: Partial<Record<Kind, string>> = { refused: '–', failed: '×', unknown: '?', back: '↩' }
const wordsMax = 7

const legend: readonly (readonly [Kind, string])[] = [
  ['cut', 'cut off'],
  ['down', 'killed'],
  ['stale', 'figures stale'],
  ['wait', 'user waits'],
  ['assigned', 'gate assigned'],
  ['refused', 'refused'],
  ['failed', 'failed'],
  ['unknown', 'unknown'],
]

/** Draws it as wide as there is room. */
export function timelineView(world: World): TimelineView {
  const surface = drawing('svg', {
    height,
    class: 'timeline',
    role: 'img',
    'aria-label': 'What happened to each replica',
  })
  const words = element('ol', 'words')
  const key = legend.map(([kind, text]) => {
    const sign = element('i', `sign ${kind}`, signs[kind] ?? '')
    return element('span', '', sign, text)
  })
  const chart = element('div', 'chart', surface, element('p', 'legend', ...key))
  const node = element('section', 'history', chart, words)
  // Cached, because reading it would force a layout on every update.
  let width = 0
  new ResizeObserver(([entry]) => {
    width = entry?.contentRect.width ?? 0
  }).observe(chart)
  return {
    node,
    show(now) {
      const x = (atMs: number) => Math.max(nameWidth, width - 8 - ((now - atMs) / shownMs) * (width - nameWidth - 8))
      const happenings = world.chronicle.happenings().filter(({ to }) => to === undefined || to > now - shownMs)
      surface.replaceChildren(
        ...scale(now, x, width < narrowPx),
        ...regions.flatMap(region => rowOf(region, happenings, now, x)),
      )
      listEvents(words, happenings, now)
    },
  }
}

type Place = (atMs: number) => number

function rowOf(region: Region, all: readonly TimelineEvent[], now: number, x: Place): readonly Node[] {
  const middle = regions.indexOf(region) * rowHeight + rowHeight / 2
  const name = drawing('text', { x: 0, y: middle + 4, class: 'name' })
  name.textContent = region
  const bar = (from: number, to: number, at: number, size: number, kind: string) =>
    drawing('rect', {
      x: from,
      y: at - size / 2,
      width: Math.max(2, to - from),
      height: size,
      rx: size / 2,
      class: kind,
    })
  const own = all.filter(happening => happening.region === region)
  const spans = own.filter(({ kind }) => lanes[kind] !== undefined)
  const moments = own.filter(({ kind }) => lanes[kind] === undefined)
  return [
    name,
    bar(x(Math.max(0, now - shownMs)), x(now), middle, barHeight, `alive ${region}`),
    ...spans.map(({ kind, from, to }) => {
      const lane = lanes[kind] ?? 0
      return bar(x(from), x(to ?? now), middle + lane, lane === 0 ? barHeight : 3, `span ${kind}`)
    }),
    ...moments.map(({ kind, from }) => {
      if (kind === 'assigned') return drawing('circle', { cx: x(from), cy: middle, r: 2, class: 'moment assigned' })
      const sign = drawing('text', { x: x(from), y: middle - 8, class: `moment ${kind}` })
      sign.textContent = signs[kind] ?? ''
      return sign
    }),
  ]
}

/** A line for each quarter of a minute, or for each half where there is little room. */
function scale(now: number, x: Place, isNarrow: boolean): readonly Node[] {
  return (isNarrow ? [0, 30, 60, 90] : [0, 15, 30, 45, 60, 75, 90]).flatMap(seconds => {
    const at = x(now - seconds * 1000)
    const text = drawing('text', { x: at, y: height - 4, class: seconds === 0 ? 'scale now' : 'scale' })
    text.textContent = seconds === 0 ? 'now' : `${seconds} s ago`
    return [drawing('line', { x1: at, x2: at, y1: 0, y2: height - scaleHeight, class: 'scale' }), text]
  })
}

/** Lists the latest notable events. Successful gate assignments are routine, and left out. */
function listEvents(list: HTMLElement, happenings: readonly TimelineEvent[], now: number): void {
  const latest = happenings.filter(({ kind }) => kind !== 'assigned').slice(-wordsMax)
  while (list.childElementCount > latest.length) list.lastElementChild?.remove()
  latest.reverse().forEach(({ region, kind, text, from, to }, i) => {
    const item = list.children[i] ?? list.appendChild(element('li', '', element('i', ''), element('span', '')))
    const [sign, words] = item.children
    if (sign === undefined || words === undefined) return
    sign.className = `sign ${kind}`
    write(sign, signs[kind] ?? '')
    const lasted =
      to === undefined
        ? `, for ${Math.floor((now - from) / 1000)} s`
        : to > from
          ? `, ${((to - from) / 1000).toFixed(1)} s`
          : ''
    write(words, `${region}: ${text}${lasted}`)
  })
}
