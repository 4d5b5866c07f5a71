/** The load curve as a picture: offered load to the right, latency upwards. */
import { chartSvg, type Point } from '../shared/chart'
import { storePeers } from './peers'
import type { LoadCurves } from './tables'

export function loadSvg(loads: LoadCurves): string {
  const curves = storePeers.flatMap(({ name, title }) => {
    const points = loads.get(name) ?? []
    const line = (id: string): readonly Point[] =>
      points.flatMap(point => (point[id] === undefined ? [] : [[point.offered as number, point[id]] as const]))
    return points.length === 0 ? [] : [{ title, bold: line('p99'), thin: line('p50') }]
  })
  return chartSvg({
    label: 'Replication latency by offered load',
    lines: ['p99', 'p50'],
    panels: [
      {
        x: { title: 'offered changes/s', least: 1_000, most: 200_000, ticks: [1_000, 10_000, 100_000] },
        y: { title: 'ms', least: 0.1, most: 10_000, ticks: [0.1, 1, 10, 100, 1_000, 10_000] },
        curves,
      },
    ],
  })
}
