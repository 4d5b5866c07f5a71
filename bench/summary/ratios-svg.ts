/** The summary as bars on a logarithmic scale. A bar goes right where Meldkit is better, and left where it is worse. */
import { svgOf } from '../shared/chart'
import type { Line, Section } from './page'

const [width, lineHeight, top, left] = [800, 19, 34, 12]
/** The columns of the peers' names, and of the bars with their labels. */
const [peersAt, barsFrom, barsTo] = [262, 456, 700]
/** A longer bar is cut off, so that one outlier does not flatten the rest. Its label has the true factor. */
const mostFactor = 10

export function ratiosSvg(sections: readonly Section[]): string {
  const middle = (barsFrom + barsTo) / 2
  const xOf = (ratio: number): number =>
    Math.round(middle - Math.max(-1, Math.min(1, Math.log(ratio) / Math.log(mostFactor))) * (barsTo - middle))
  const bar = ({ title, peer, ratio, outcome, words }: Line, y: number): string => {
    const x = xOf(ratio)
    const label = outcome === 'worse' ? `x="${x - 5}" text-anchor="end"` : `x="${Math.max(x, middle) + 5}"`
    return [
      title && `<text class="ink" x="${left + 8}" y="${y}">${title}</text>`,
      `<text x="${peersAt}" y="${y}">${peer}</text>`,
      `<rect class="${outcome}" x="${Math.min(x, middle)}" y="${y - 10}" width="${Math.abs(x - middle)}" height="12"/>`,
      `<text class="ink" ${label} y="${y}">${words}</text>`,
    ].join('')
  }
  let y = top
  const body = sections.flatMap(({ title, lines }) => {
    y += lineHeight + 6
    const heading =
      `<path class="rule" d="M${left} ${y - 17}H${width - left}"/>` +
      `<text class="name" x="${left}" y="${y}">${title}</text>`
    const bars = lines.map((line, i) => bar(line, y + (i + 1) * lineHeight))
    y += lines.length * lineHeight
    return [heading, ...bars]
  })
  const height = y + 34
  return svgOf({ label: 'Meldkit compared with other libraries', width, height, style }, [
    `<text class="name" x="${peersAt}" y="${top - 4}">compared with</text>`,
    `<text class="name" x="${middle - 10}" y="${top - 4}" text-anchor="end">← Meldkit is worse</text>`,
    `<text class="name" x="${middle + 10}" y="${top - 4}">Meldkit is better →</text>`,
    ...body,
    `<path class="axis" d="M${middle} ${top - 16}V${y + 8}"/>`,
    `<text x="${middle}" y="${y + 24}" text-anchor="middle">The scale is logarithmic, and bars end at ` +
      `${mostFactor}×.</text>`,
  ])
}

const style = `.ink { fill: var(--ink); }
.axis { stroke: var(--soft); }
.better { fill: #3b7ceb; }
.worse { fill: #d9731f; }
.equal { fill: var(--soft); }`
