/** The top of docs/benchmarks.md: one chart and one table. Every statement about speed follows from the results. */
import { figure } from '../shared/figures'
import { paragraphs, type RunInfo, runLine } from '../shared/run-line'
import { type Comparison, compared, type Results } from './results'
import { groups, type Row } from './rows'

/** A comparison as a reader sees it. */
export interface Line extends Comparison {
  /** Empty for a row's second peer. */
  readonly title: string
  readonly unit: Row['unit']
  readonly outcome: 'better' | 'equal' | 'worse'
  /** Such as “2.5× faster”. */
  readonly words: string
}

export interface Section {
  readonly title: string
  readonly lines: readonly Line[]
}

/** A smaller factor is within the noise of a time. */
const leastFactor = 1.1

export const sectionsOf = (results: Results): readonly Section[] =>
  groups.map(({ title, rows }) => ({
    title,
    lines: rows.flatMap(row =>
      compared(results, row.contest, row.figure).map((found, i) => lineOf(i === 0 ? row.title : '', row.unit, found)),
    ),
  }))

const isTime = (unit: Row['unit']): boolean => unit === 'ms' || unit === 'µs'

function lineOf(title: string, unit: Row['unit'], found: Comparison): Line {
  const factor = Math.max(found.ratio, 1 / found.ratio)
  if (factor < leastFactor) return { ...found, title, unit, outcome: 'equal', words: 'about equal' }
  const outcome = found.ratio < 1 ? 'better' : 'worse'
  const adjectives = isTime(unit) ? { better: 'faster', worse: 'slower' } : { better: 'smaller', worse: 'larger' }
  const times = factor < 9.95 ? factor.toFixed(1) : Number(factor.toPrecision(2)).toLocaleString('en')
  return { ...found, title, unit, outcome, words: `${times}× ${adjectives[outcome]}` }
}

function amount(value: number, unit: Row['unit']): string {
  if (unit !== 'bytes') return `${figure(value)} ${unit}`
  return value < 1e6 ? `${figure(value / 1e3)} KB` : `${figure(value / 1e6)} MB`
}

function tally(lines: readonly Line[]): string {
  const counts = [...new Set(lines.map(({ peer }) => peer))].map(peer => {
    const own = lines.filter(line => line.peer === peer)
    return `${peer} in ${own.filter(({ outcome }) => outcome === 'better').length} of ${own.length}`
  })
  return `Meldkit beats ${new Intl.ListFormat('en').format(counts)}.`
}

export function summaryText(sections: readonly Section[], run: RunInfo & { readonly rounds: number }): string {
  const table = sections.flatMap(({ title, lines }) => [
    `| **${title}** | | | |`,
    ...lines.map(
      ({ title, ours, theirs, peer, unit, words }) =>
        `| ${title} | ${title && amount(ours, unit)} | ${peer} ${amount(theirs, unit)} | ${words} |`,
    ),
  ])
  return paragraphs(
    `Each row compares Meldkit with another library in the same run. ${tally(sections.flatMap(({ lines }) => lines))}`,
    '![The table below as bars: how much better or worse Meldkit is than each library](benchmarks/summary.svg)',
    ['| | Meldkit | other library | Meldkit is |', '|---|--:|--:|---|', ...table].join('\n'),
    '## What the rows measure',
    `Figures are medians of ${run.rounds} rounds. In each round the libraries take turns, each in new processes. ` +
      `The long text's stored bytes and memory are measured once, and so is the p99 latency.`,
    groups.map(({ title, about }) => `- **${title}.** ${about}`).join('\n'),
    runLine({ ...run, part: 'summary' }),
  )
}
