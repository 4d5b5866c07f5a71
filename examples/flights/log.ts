// The log that all three replicas write: whether it is whole, and in order.

import type { Moment } from './course'
import type { Section } from './judged'
import { counted, number } from './number'
import type { Values } from './oracle'
import { regions } from './regions'

/** Checks that converged replicas have the same log, with each line once, intact, and in its writer's order. */
export function logFaults({ shown, written }: Pick<Moment, 'shown' | 'written'>): readonly string[] {
  const known = new Set(written)
  return regions.flatMap(region => {
    const lines = linesIn(shown[region])
    const torn = lines
      .filter(line => !known.has(line))
      .map(line => `${region} has a line that was never written: ${line}`)
    const off = regions.filter(writer => {
      const isBy = (line: string): boolean => line.includes(` ${writer}: `)
      return lines.filter(isBy).join('\n') !== written.filter(isBy).join('\n')
    })
    const isOther = lines.join('\n') !== linesIn(shown.west).join('\n')
    return [
      ...(isOther ? [`${region} has a different log than west`] : []),
      ...torn,
      ...off.map(writer => `${region} has wrong or reordered lines from ${writer}`),
    ]
  })
}

/** Reports on the log at the three snapshots. */
export function logReport(before: Moment, after: Moment, end: Moment): Section {
  const [west, east] = [new Set(linesIn(before.shown.west)), new Set(linesIn(before.shown.east))]
  const merged = linesIn(after.shown.west)
  const lacking = (side: ReadonlySet<string>): string => number(merged.filter(line => !side.has(line)).length)
  const faults = [after, end].flatMap(logFaults)
  const causeless = [before, after, end].flatMap(moment => moment.causeless)
  return {
    lines: [
      `Log: ${counted(merged.length, 'line')} when east reconnected. ` +
        `East was missing ${lacking(east)}, west and central ${lacking(west)}.`,
      faults.length === 0
        ? 'All three have the same text. Each line appears once, intact and in order.'
        : `WRONG: ${faults[0]}.`,
      causeless.length === 0
        ? 'No line was ever visible before the lines that its writer had seen.'
        : `WRONG: an effect without its cause: ${causeless[0]}.`,
    ],
    isRight: faults.length === 0 && causeless.length === 0,
  }
}

function linesIn(values: Values): readonly string[] {
  return [...values.keys()].filter(path => path.startsWith('log/')).map(path => String(values.get(path)))
}
