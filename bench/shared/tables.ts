/** Tables of figures, with Meldkit's goals below them. */

import { type Figures, figure, markdown } from './figures'
import { goalsLine, paragraphs, type RunInfo, type Verdict } from './run-line'

export interface Column {
  readonly title: string
  readonly of: (figures: Figures) => number | undefined
  /** Meldkit's target. */
  readonly goal?: { readonly most: number } | { readonly least: number }
}

export interface Table {
  readonly title: string
  readonly about: string
  readonly columns: readonly Column[]
}

/** A table with a row for each of the figures and, below, the goals of `ours`. */
export function tableText(
  { title, about, columns }: Table,
  measured: readonly (readonly [title: string, figures: Figures])[],
  ours?: Figures,
): string {
  const rows = measured.map(([title, figures]) => [title, ...columns.map(column => figure(column.of(figures)))])
  const goals = columns.flatMap(({ title, of, goal }): (readonly [string, Verdict])[] => {
    if (goal === undefined || ours === undefined) return []
    const value = of(ours) ?? Number.NaN
    const [sign, limit, isMet] =
      'most' in goal ? ['≤', goal.most, value <= goal.most] : ['≥', goal.least, value >= goal.least]
    const [, name, unit = title] = /^(.*), (.*)$/.exec(title) ?? []
    return [[[name, `${sign}${figure(limit)}`, unit].filter(Boolean).join(' '), isMet ? 'met' : 'missed']]
  })
  return paragraphs(`## ${title}`, about, markdown(['', ...columns.map(({ title }) => title)], rows), goalsLine(goals))
}

export interface TablesPage extends RunInfo {
  readonly tables: readonly string[]
  readonly rounds: number
}
