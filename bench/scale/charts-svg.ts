/** The two charts. Their vertical axes follow the results. */
import { type Axis, type Curve, chartSvg, type Panel, type Point } from '../shared/chart'
import { loads, type OverloadRow, type ProcessesRow, processCounts } from './jobs'
import { systems } from './systems'

/** Returns an axis of round numbers around the values. */
function axisOf(title: string, values: readonly number[]): Axis {
  const low = Math.max(1, Math.min(...values))
  const high = Math.max(2 * low, ...values)
  const steps = high / low > 300 ? [1] : [1, 2, 5]
  const round = [0, 1, 2, 3, 4, 5, 6, 7].flatMap(power => steps.map(step => step * 10 ** power))
  const least = round.findLast(tick => tick <= low) ?? 1
  const most = round.find(tick => tick >= high) ?? high
  return { title, least, most, ticks: round.filter(tick => tick >= least && tick <= most) }
}

export function overloadSvg(rows: readonly OverloadRow[]): string {
  const panel = (title: string, id: 'ok' | 'p99Ms'): Panel => ({
    x: { title: 'offered load / capacity', least: 0.4, most: 12, ticks: loads },
    y: axisOf(
      title,
      rows.flatMap(row => row[id] ?? []),
    ),
    curves: Object.entries(systems).map(([name, { title }]) => ({
      title,
      bold: rows
        .filter(row => row.system === name && row[id] !== undefined)
        .map((row): Point => [row.offered / row.capacity, row[id] as number])
        .sort(([a], [b]) => a - b),
    })),
  })
  return chartSvg({
    label: 'Successful calls and their latency by offered load',
    panels: [panel('successful calls/s', 'ok'), panel('p99 of successful calls, ms', 'p99Ms')],
  })
}

export function processesSvg(rows: readonly ProcessesRow[]): string {
  const aloneUs = rows[0]?.totalUs as number
  const split = (count: number): number => aloneUs / count
  const times = rows.flatMap(row => [row.totalUs, row.busiestUs, split(row.processes)])
  function panel(title: string, id: 'busiestUs' | 'totalUs', ideal: (count: number) => number): Panel {
    const curve = (title: string, isRouted: boolean): Curve => ({
      title,
      bold: rows.filter(row => row.isRouted === isRouted || row.processes === 1).map(row => [row.processes, row[id]]),
    })
    return {
      x: { title: 'room processes', least: 0.9, most: 9, ticks: processCounts },
      y: axisOf(title, times),
      curves: [
        curve('routed by room', true),
        curve('routed at random', false),
        { title: 'ideal (computed)', bold: [], thin: processCounts.map(count => [count, ideal(count)]) },
      ],
    }
  }
  return chartSvg({
    label: 'Processor time per change by number of room processes',
    panels: [
      panel('busiest process, µs per change', 'busiestUs', split),
      panel('all processes, µs per change', 'totalUs', () => aloneUs),
    ],
  })
}
