/** Charts the latency and server time of a keystroke against the number of clients. */
import { type Axis, type Curve, chartSvg, type Point } from '../shared/chart'
import { loadPeers } from './peers'
import type { Measured } from './tables'

const x: Axis = { title: 'clients', least: 100, most: 1_000, ticks: [100, 300, 1_000] }

export function clientsSvg(measured: Measured): string {
  const sizes = [...measured].flatMap(([job, byPeer]) => (job.startsWith('typing-') ? [byPeer] : []))
  const line = (peer: string, id: string): readonly Point[] =>
    sizes.flatMap(byPeer => {
      const { clients, [id]: value } = byPeer.get(peer) ?? {}
      return clients === undefined || value === undefined ? [] : [[clients, value] as const]
    })
  const curves = (bold: string, thin?: string): readonly Curve[] =>
    loadPeers.map(({ name, title }) => ({
      title,
      bold: line(name, bold),
      ...(thin !== undefined && { thin: line(name, thin) }),
    }))
  return chartSvg({
    label: 'Latency and server time per keystroke by number of clients',
    lines: ['p99', 'p50'],
    panels: [
      {
        x,
        y: { title: 'latency, ms', least: 0.1, most: 1_000, ticks: [0.1, 1, 10, 100, 1_000] },
        curves: curves('p99', 'p50'),
      },
      { x, y: { title: 'server time, ms', least: 0.1, most: 100, ticks: [0.1, 1, 10, 100] }, curves: curves('cpu') },
    ],
  })
}
