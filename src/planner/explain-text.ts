/**
 * Predictions for people: one as a few aligned lines, several as a table in Markdown.
 */

import type { Guaranteed } from '../guarantees/catalog'
import { type ExplainOptions, explain } from './explain'
import type { Explained, InSplit, Loss, OperationCost, SplitSide, Staleness } from './explained'
import { msText, percentText, rounded } from './number-text'
import type { Topology } from './topology'

/**
 * What `explain` gives, as a few aligned lines.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { explain, explainText } from 'meldkit/planner'
 *
 * const text = explainText(explain(eventual(pnCounter()), { members: ['fra', 'nyc'], latency: 40 }))
 * text.split('\n')[0] // => 'eventual(pnCounter)'
 * text.split('\n')[2] // => '  read      at once, always answered'
 * ```
 */
export function explainText(explained: Explained): string {
  const { cap, pacelc, read, write, staleness, crash, split, givesUp } = explained
  const rows = [
    ['class', `${cap === 'neither' ? 'neither AP nor CP' : cap}, ${pacelc}`],
    ['read', costText(read)],
    ['write', costText(write)],
    ['seen', seenText(staleness)],
    ...(staleness.provenMs === undefined ? [] : [['proven', `to be at most ${msText(staleness.provenMs.p99)} old`]]),
    [
      'lost',
      `with a process: ${lossText(crash.process)}; with its disk: ${lossText(crash.disk)}; with a machine: ${lossText(crash.machine)}`,
    ],
    ['split', `${sideText(split.larger)}${split.smaller.members === 0 ? '' : `; ${sideText(split.smaller)}`}`],
    ['gives up', givesUp],
  ]
  return `${labelOf(explained)}\n${rows.map(([name = '', text]) => `  ${name.padEnd(10)}${text}\n`).join('')}`
}

/** A prediction with the name of its datum. */
export interface Compared extends Explained {
  /** Its name in the schema; in a list, its guarantee and type. */
  readonly name: string
}

/**
 * What several declarations give and cost in one topology: a schema, or alternatives for one datum.
 *
 * As `explain` for each, with the same seed, so what differs is the guarantee and not chance.
 *
 * @throws InvariantError `argument` as `explain`.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter, register, strong } from 'meldkit'
 * import { compare, compareText } from 'meldkit/planner'
 *
 * const rows = compare([eventual(pnCounter()), strong(register(0))], { members: ['fra', 'ams', 'nyc'], latency: 40 })
 * rows.map(({ name, cap }) => [name, cap]) // => [['eventual(pnCounter)', 'AP'], ['strong(register)', 'CP']]
 * compareText(rows).split('\n').length // => 5
 * ```
 */
export function compare(
  data: readonly Guaranteed[] | { readonly [name: string]: Guaranteed },
  topology: Topology,
  options: ExplainOptions = {},
): readonly Compared[] {
  const isList = (given: typeof data): given is readonly Guaranteed[] => Array.isArray(given)
  if (isList(data)) {
    return data.map(datum => {
      const explained = explain(datum, topology, options)
      return { name: labelOf(explained), ...explained }
    })
  }
  return Object.entries(data).map(([name, datum]) => ({ name, ...explain(datum, topology, options) }))
}

/** What `compare` gives, as a table in Markdown. */
export function compareText(rows: readonly Compared[]): string {
  const head = ['', 'guarantee', 'class', 'read', 'write', 'seen elsewhere', 'cut off', 'lost with a machine']
  const body = rows.map(row => {
    const { name, guarantee, pacelc, read, write, staleness, split, crash } = row
    const { smaller } = split
    const cutOff = smaller.members === 0 ? '' : sideWords(smaller.read, smaller.write)
    return [
      name,
      guarantee,
      pacelc,
      shortText(read),
      shortText(write),
      seenText(staleness),
      cutOff,
      lossText(crash.machine),
    ]
  })
  return markdownTable([head, ...body])
}

function labelOf({ guarantee, type }: Explained): string {
  return `${guarantee}(${type})`
}

function shortText({ latencyMs, availability }: OperationCost): string {
  const time = latencyMs.p99 === 0 ? 'at once' : msText(latencyMs.p50)
  return availability === 1 ? time : `${time}, ${percentText(availability)}`
}

function costText({ roundTrips, messages, latencyMs, availability }: OperationCost): string {
  const trips = `${rounded(roundTrips)} round ${roundTrips === 1 ? 'trip' : 'trips'}, ${rounded(messages)} messages, `
  const { p50, p99 } = latencyMs
  const time = p99 === 0 ? 'at once' : `${msText(p50)}${p99 > p50 ? `, one in a hundred ${msText(p99)} or more` : ''}`
  const answered = availability === 1 ? 'always answered' : `answered ${percentText(availability)} of the time`
  return `${roundTrips === 0 ? '' : trips}${time}, ${answered}`
}

function seenText({ fresh, freshAfterMs: { p50, p99 } }: Staleness): string {
  if (p99 === 0 && fresh.every(({ probability }) => probability === 1)) return 'at once'
  return p50 === p99 ? `after ${msText(p50)}` : `half after ${msText(p50)}, 99 % after ${msText(p99)}`
}

function lossText(loss: Loss): string {
  if (loss.kind === 'newest') return `the last ${msText(loss.withinMs)}`
  return loss.kind
}

function sideText({ members, read, write }: SplitSide): string {
  return `${members} ${members === 1 ? 'member' : 'members'}: ${sideWords(read, write)}`
}

function sideWords(read: InSplit, write: InSplit): string {
  const words = { works: 'work', old: 'say that they are old', waits: 'wait', fails: 'fail' }
  return read === write ? `reads and writes ${words[read]}` : `reads ${words[read]}, writes ${words[write]}`
}

/** Rows as a table in Markdown whose columns also stand below each other as text. The first row is the head. */
function markdownTable(rows: readonly (readonly string[])[]): string {
  const cells = rows.map(row => row.map(cell => cell.replaceAll('|', '\\|')))
  const widths = (cells[0] ?? []).map((_, at) => Math.max(3, ...cells.map(row => (row[at] ?? '').length)))
  const line = (row: readonly string[]) =>
    `| ${row.map((cell, at) => cell.padEnd(widths[at] as number)).join(' | ')} |\n`
  const [head = [], ...body] = cells
  return line(head) + line(widths.map(width => '-'.repeat(width))) + body.map(line).join('')
}
