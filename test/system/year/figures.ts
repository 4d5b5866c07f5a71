// The figures of the simulated year, their bounds, and the table that shows them.

/** The bytes of heap that a past writer may add. docs/limits.md states these numbers. */
const heapPerWriter = { server: 1000, client: 400 }

/** The amount that each past writer may add to a figure. */
export const allowances = {
  'stored bytes, server': 120,
  'stored bytes, backup': 120,
  'stored bytes, whole device': 120,
  'stored bytes, on-demand device': 120,
  'stored bytes, guest device': 120,
  'heap, server': heapPerWriter.server,
  'heap, whole tab': heapPerWriter.client,
  'heap, on-demand tab': heapPerWriter.client,
  'heap, guest tab': heapPerWriter.client,
  // The modules cache the last version that they have worked on, with its writers.
  'heap, modules': heapPerWriter.client,
  'first load, whole': 60,
  'first load, guest': 60,
  'first load, newest 50': 0,
  'reconnect bytes, whole': 0,
  'reconnect bytes, on demand': 0,
  'reconnect bytes, guest': 0,
  'reconnect steps, whole': 0,
  'reconnect steps, on demand': 0,
  'reconnect steps, guest': 0,
  'reopen bytes, whole': 0,
  'reopen bytes, on demand': 0,
  'reopen bytes, guest': 0,
  'mean reopen, whole': 0,
  'mean reopen, on demand': 0,
  'mean reopen, guest': 0,
  'write, bytes on the wire': 0,
  'write, bytes on disks': 0,
  'write, steps': 0,
} as const

export type Figure = keyof typeof allowances

export interface Month {
  /** The first month is 1. */
  readonly number: number
  readonly peaks: Partial<Record<Figure, number>>
  /** The writers in the room's data at the end of the month. */
  writers: number
}

export interface Report {
  readonly early: Month
  readonly late: Month
}

const figures = Object.keys(allowances) as Figure[]

export const boundOf = ({ early, late }: Report, figure: Figure): number =>
  Math.floor(1.25 * early.peaks[figure]! + allowances[figure] * (late.writers - early.writers))

/**
 * Returns the figures that exceed their bound, or were not measured. A fall to a tenth counts as that, since V8 nearly
 * stops counting steps when a debugger detaches.
 */
export const exceeded = (report: Report): Figure[] =>
  figures.filter(figure => {
    const peak = report.late.peaks[figure]!
    return !(peak > report.early.peaks[figure]! / 10 && peak <= boundOf(report, figure))
  })

export function tableOf(report: Report, hasBounds: boolean): string {
  const { early, late } = report
  const shown = (count: number): string => Math.round(count).toLocaleString('en')
  const rows = figures.map(figure => {
    const [before, after] = [early.peaks[figure]!, late.peaks[figure]!]
    const perWriter = allowances[figure] > 0 ? shown((after - before) / (late.writers - early.writers)) : ''
    const bound = hasBounds ? [shown(boundOf(report, figure)), exceeded(report).includes(figure) ? 'TOO HIGH' : ''] : []
    return [figure, shown(before), shown(after), (after / before).toFixed(2), perWriter, ...bound]
  })
  return [
    ['peak', `month ${early.number}`, `month ${late.number}`, 'ratio', 'per writer', ...(hasBounds ? ['bound'] : [])],
    ['writers', shown(early.writers), shown(late.writers)],
    ...rows,
  ]
    .map(row =>
      row
        .map((cell, i) => (i === 0 ? cell.padEnd(31) : cell.padStart(12)))
        .join('')
        .trimEnd(),
    )
    .join('\n')
}
