/** The summary for contributors, with the spread and the limits of each ratio. */
import { figure, markdown } from '../shared/figures'
import { compared, type Results } from './results'
import type { Row } from './rows'

export function terminalTable(rows: readonly Row[], results: Results): string {
  const lines = rows.flatMap(row => [
    ...linesOf(row.name, row, results),
    ...(row.parts ?? []).flatMap(part => linesOf(`  ${part}`, { ...row, figure: part }, results)),
  ])
  return markdown(['', 'Meldkit', 'peer', '', 'ratio', 'range', 'must', 'goal', ''], lines)
}

function linesOf(name: string, { contest, figure: id, unit, limits }: Row, results: Results): string[][] {
  return compared(results, contest, id).map(({ peer, ours, theirs, ratio, range }, i) => [
    ...(i === 0 ? [name, `${figure(ours)} ${unit}`] : ['', '']),
    `${figure(theirs)} ${unit}`,
    peer,
    figure(ratio),
    range.map(end => Number(end.toPrecision(2))).join('–'),
    ...(i === 0 && limits !== undefined ? [...limits.map(String), verdict(ratio, limits)] : ['', '', '']),
  ])
}

function verdict(ratio: number, [must, goal]: readonly [number, number]): string {
  if (Number.isNaN(ratio)) return 'FAILED'
  return ratio <= goal ? 'goal met' : ratio <= must ? 'must met' : 'MISSED'
}
