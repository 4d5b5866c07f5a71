/** Medians, and the formatting of numbers and tables. */

export function median(values: readonly number[]): number | undefined {
  return values.toSorted((a, b) => a - b)[values.length >> 1]
}

/** The median of each figure, over the runs that have it. */
export function medians(all: readonly Figures[]): Figures {
  const ids = [...new Set(all.flatMap(figures => Object.keys(figures)))]
  return Object.fromEntries(ids.map(id => [id, median(all.flatMap(figures => figures[id] ?? []))]))
}

/** Formats with three significant digits and thousands separators. */
export function figure(value: number | undefined): string {
  if (value === undefined) return '–'
  if (value >= 100) return Math.round(value).toLocaleString('en')
  return String(Number(value.toPrecision(3)))
}

export function markdown(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((title, i) => Math.max(3, title.length, ...rows.map(row => (row[i] as string).length)))
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, i) => cell[i === 0 ? 'padEnd' : 'padStart'](widths[i] as number)).join(' | ')} |`
  const rule = `|${widths.map((width, i) => '-'.repeat(width + 1) + (i === 0 ? '-' : ':')).join('|')}|`
  return [line(head), rule, ...rows.map(line)].join('\n')
}

export type Figures = Readonly<Record<string, number | undefined>>
