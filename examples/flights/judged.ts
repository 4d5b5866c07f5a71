// A part of the report: what was seen of one guarantee, and whether it was kept.

/** The lines, and whether everything was as promised. */
export interface Section {
  readonly lines: readonly string[]
  readonly isRight: boolean
}

const titleWidth = 12

/** The lines with a title before the first. */
export function titled(title: string, lines: readonly string[]): readonly string[] {
  return lines.map((line, i) => (i === 0 ? title : '').padEnd(titleWidth) + line)
}
