/** Log-log charts as SVG. Each curve has its own color and point marker. */

export interface Axis {
  readonly title: string
  readonly least: number
  readonly most: number
  readonly ticks: readonly number[]
}

export type Point = readonly [x: number, y: number]

/** The curves of one product, under one name: `bold` with marks, and `thin` beside it. */
export interface Curve {
  readonly title: string
  readonly bold: readonly Point[]
  readonly thin?: readonly Point[]
}

export interface Panel {
  readonly x: Axis
  readonly y: Axis
  readonly curves: readonly Curve[]
}

export interface Chart {
  /** The text for screen readers. */
  readonly label: string
  /** Shown side by side. */
  readonly panels: readonly Panel[]
  /** The legend of the bold and the thin curves. Omit it if there are no thin ones. */
  readonly lines?: readonly [bold: string, thin: string]
}

const [height, left, right, top, bottom] = [420, 64, 164, 24, 48]
/** The total width of all panels. */
const across = 532

export function chartSvg({ label, panels, lines }: Chart): string {
  const each = (across - (panels.length - 1) * left) / panels.length
  const width = left + across + right
  const titles = panels[0]?.curves.map(({ title }) => title) ?? []
  return svgOf({ label, width, height, style: curveStyle }, [
    ...panels.flatMap((panel, i) => drawn(panel, left + i * (each + left), each)),
    ...titles.flatMap((title, i) => legend(title, i, left + across + 16, lines)),
  ])
}

interface Frame {
  readonly label: string
  readonly width: number
  readonly height: number
  readonly style: string
}

const colourStyle = (colour: string, i: number): string =>
  `.curve${i} path { stroke: ${colour}; } .curve${i} .mark { fill: ${colour}; stroke: var(--paper); }`

/** A picture with its own background, in light and dark. */
export const svgOf = ({ label, width, height, style }: Frame, elements: readonly string[]): string =>
  [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" ` +
      `role="img" aria-label="${label}">`,
    `<style>${baseStyle}${style}</style>`,
    `<rect class="paper" width="${width}" height="${height}"/>`,
    ...elements,
    '</svg>\n',
  ].join('\n')

function drawn({ x, y, curves }: Panel, from: number, wide: number): string[] {
  const xOf = (value: number): number => tenths(from + share(value, x) * wide)
  const yOf = (value: number): number => tenths(height - bottom - share(value, y) * (height - top - bottom))
  const path = (points: readonly Point[]): string =>
    points.map(([x, y], i) => `${i === 0 ? 'M' : 'L'}${xOf(x)} ${yOf(y)}`).join('')
  return [
    ...x.ticks.map(
      tick =>
        `<path class="rule" d="M${xOf(tick)} ${top}V${height - bottom}"/>` +
        `<text x="${xOf(tick)}" y="${height - bottom + 18}" ` +
        `text-anchor="middle">${tick.toLocaleString('en')}</text>`,
    ),
    ...y.ticks.map(
      tick =>
        `<path class="rule" d="M${from} ${yOf(tick)}H${from + wide}"/>` +
        `<text x="${from - 8}" y="${yOf(tick) + 4}" text-anchor="end">${tick.toLocaleString('en')}</text>`,
    ),
    `<text x="${from + wide / 2}" y="${height - 10}" text-anchor="middle">${x.title}</text>`,
    `<text x="${from}" y="${top - 10}">${y.title}</text>`,
    ...curves.flatMap(({ bold, thin = [] }, i) => [
      `<g class="curve${i}"><path class="thin" d="${path(thin)}"/><path class="bold" d="${path(bold)}"/>`,
      ...bold.map(([x, y]) => mark(i, xOf(x), yOf(y))),
      '</g>',
    ]),
  ]
}

function legend(title: string, i: number, x: number, lines: Chart['lines']): string[] {
  const y = top + 18 + i * 44
  return [
    `<g class="curve${i}">`,
    `${mark(i, x + 8, y - 4)}<text class="name" x="${x + 22}" y="${y}">${title}</text>`,
    lines === undefined
      ? ''
      : `<path class="bold" d="M${x} ${y + 14}h16"/><text x="${x + 22}" y="${y + 18}">${lines[0]}</text>` +
        `<path class="thin" d="M${x + 54} ${y + 14}h16"/><text x="${x + 76}" y="${y + 18}">${lines[1]}</text>`,
    '</g>',
  ]
}

/** A disc, a square, a diamond, a triangle. */
function mark(i: number, x: number, y: number): string {
  if (i === 0) return `<circle class="mark" cx="${x}" cy="${y}" r="4"/>`
  if (i === 3) return `<path class="mark" d="M${x} ${tenths(y - 5)}l5 9h-10z"/>`
  const turned = i === 1 ? '' : ` transform="rotate(45 ${x} ${y})"`
  return `<rect class="mark" x="${tenths(x - 3.5)}" y="${tenths(y - 3.5)}" width="7" height="7"${turned}/>`
}

const share = (value: number, { least, most }: Axis): number =>
  Math.log10(Math.min(most, Math.max(least, value)) / least) / Math.log10(most / least)
const tenths = (value: number): number => Math.round(value * 10) / 10

const colours = ['#2f6fde', '#c4631a', '#2c8a57', '#8a5bc7']
const baseStyle = `
svg { --ink: #1c2430; --soft: #667085; --line: #e4e7ec; --paper: #fff; }
@media (prefers-color-scheme: dark) { svg { --ink: #e6e9ef; --soft: #98a2b3; --line: #2f3744; --paper: #14181f; } }
text { font: 12px ui-sans-serif, system-ui, sans-serif; fill: var(--soft); }
.name { fill: var(--ink); font-weight: 600; }
.paper { fill: var(--paper); }
.rule { stroke: var(--line); fill: none; }
`
const curveStyle = `.thin { stroke-width: 1.2; fill: none; stroke-dasharray: 4 3; }
.bold { stroke-width: 2.4; fill: none; }
.mark { stroke: var(--paper); }
${colours.map(colourStyle).join('\n')}
`
