/** Writes a second against replicas: simulated points, the law that was fitted to them, and what was measured. */
import { type ScalabilityFit, throughputOf } from 'meldkit/quorum'

export interface Scaling {
  readonly simulated: readonly { readonly n: number; readonly throughput: number }[]
  readonly measured: readonly { readonly n: number; readonly throughput: number }[]
  readonly fit: ScalabilityFit
}

const [width, height] = [640, 360]
const [left, right, top, bottom] = [76, 24, 32, 48]
const tenths = (value: number): number => Math.round(value * 10) / 10

export function scalingSvg({ simulated, measured, fit }: Scaling): string {
  const last = simulated.at(-1)?.n ?? 1
  const most = Math.max(...[...simulated, ...measured].map(({ throughput }) => throughput))
  const step = 10 ** Math.floor(Math.log10(most / 2))
  const rules = Array.from({ length: Math.ceil(most / step) + 1 }, (_, at) => at * step).filter(
    (_, at, all) => all.length < 9 || at % 3 === 0,
  )
  const highest = Math.max(most, rules.at(-1) ?? 0)
  const xOf = (n: number) => tenths(left + ((n - 1) / (last - 1)) * (width - left - right))
  const yOf = (throughput: number) => tenths(height - bottom - (throughput / highest) * (height - top - bottom))
  const curve = Array.from({ length: 10 * (last - 1) + 1 }, (_, at) => 1 + at / 10)
    .map((n, at) => `${at === 0 ? 'M' : 'L'}${xOf(n)} ${yOf(throughputOf(fit.model, n))}`)
    .join('')
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" ` +
      'role="img" aria-label="Total eventual writes per second by number of replicas">',
    `<style>${style}</style>`,
    `<rect class="paper" width="${width}" height="${height}"/>`,
    ...rules.map(
      rule =>
        `<path class="rule" d="M${left} ${yOf(rule)}H${width - right}"/>` +
        `<text x="${left - 8}" y="${yOf(rule) + 4}" text-anchor="end">${rule.toLocaleString('en')}</text>`,
    ),
    ...simulated.map(({ n }) => `<text x="${xOf(n)}" y="${height - bottom + 18}" text-anchor="middle">${n}</text>`),
    `<text x="${(left + width - right) / 2}" y="${height - 10}" text-anchor="middle">replicas</text>`,
    `<text x="${left}" y="${top - 14}">writes/s: ● simulated, — fitted, ◇ measured</text>`,
    `<path class="fit" d="${curve}"/>`,
    ...simulated.map(({ n, throughput }) => `<circle class="point" cx="${xOf(n)}" cy="${yOf(throughput)}" r="4"/>`),
    ...measured.map(({ n, throughput }) => {
      const [x, y] = [xOf(n), yOf(throughput)]
      return `<rect class="real" x="${x - 5}" y="${y - 5}" width="10" height="10" transform="rotate(45 ${x} ${y})"/>`
    }),
    '</svg>\n',
  ].join('\n')
}

const style = `
svg { --ink: #2f6fde; --real: #c4631a; --soft: #667085; --line: #e4e7ec; --paper: #fff; }
@media (prefers-color-scheme: dark) { svg { --soft: #98a2b3; --line: #2f3744; --paper: #14181f; } }
text { font: 12px ui-sans-serif, system-ui, sans-serif; fill: var(--soft); }
.paper { fill: var(--paper); }
.rule { stroke: var(--line); fill: none; }
.fit { stroke: var(--ink); stroke-width: 2; fill: none; }
.point { fill: var(--ink); stroke: var(--paper); }
.real { fill: none; stroke: var(--real); stroke-width: 2; }
`
