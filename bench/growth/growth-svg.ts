/** Charts times and bytes against the number of page views. */
import { type Axis, type Curve, chartSvg, type Point } from '../shared/chart'
import { growthPeers } from './peers'
import { over } from './steps'
import type { Measured } from './tables'

const x: Axis = { title: 'page views', least: 200, most: 200_000, ticks: [200, 2_000, 20_000, 200_000] }

export function growthSvg(measured: Measured): string {
  const line = (peer: string, id: string, unit: number): readonly Point[] =>
    [...measured].flatMap(([job, byPeer]) => {
      const value = byPeer.get(peer)?.[id]
      const [of, size] = job.split('-')
      return of !== 'views' || value === undefined || value === over ? [] : [[Number(size), value / unit] as const]
    })
  const curves = (sync: string, change: string, unit = 1): readonly Curve[] =>
    growthPeers.map(({ name, title }) => ({ title, bold: line(name, sync, unit), thin: line(name, change, unit) }))
  return chartSvg({
    label: 'Cost of a first sync and a change by number of page views',
    lines: ['sync', 'edit'],
    panels: [
      {
        x,
        y: { title: 'ms', least: 0.001, most: 10_000, ticks: [0.001, 0.01, 0.1, 1, 10, 100, 1_000, 10_000] },
        curves: curves('sync', 'change'),
      },
      {
        x,
        y: { title: 'KB', least: 0.1, most: 100_000, ticks: [0.1, 1, 10, 100, 1_000, 10_000, 100_000] },
        curves: curves('syncBytes', 'firstBytes', 1024),
      },
    ],
  })
}
