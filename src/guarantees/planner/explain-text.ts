/** Formats predictions: one as aligned text, several as a Markdown table. */

import type { Guaranteed } from '../../schema/catalog'
import { type ExplainOptions, explain } from './explain'
import type { Explained, InSplit, Loss, OperationCost, SplitSide, Staleness } from './explained'
import { msText, percentText, rangeText, rounded } from './number-text'
import type { Topology } from './topology'
import type { QuantilesMs } from './trials'

/**
 * Formats the result of `explain` as aligned text.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { explain, explainText } from 'meldkit/planner'
 *
 * const text = explainText(explain(eventual(pnCounter()), { members: ['fra', 'nyc'], latency: 40 }))
 * text.split('\n')[0] // => 'eventual(pnCounter)'
 * text.split('\n')[2] // => '  read       immediate, always available'
 * ```
 */
export function explainText(explained: Explained): string {
  const { cap, pacelc, read, write, staleness, crash, split, givesUp } = explained
  const rows = [
    ['class', `${cap === 'neither' ? 'neither AP nor CP' : cap}, ${pacelc}`],
    ['read', costText(read)],
    ['write', costText(write)],
    ['visible', seenText(staleness)],
    ...(staleness.provenMs === undefined ? [] : [['max age', `${msText(staleness.provenMs.p99)} (p99)`]]),
    [
      'data lost',
      `process crash: ${lossText(crash.process)}; ` +
        `disk loss: ${lossText(crash.disk)}; machine loss: ${lossText(crash.machine)}`,
    ],
    ['partition', `${sideText(split.larger)}${split.smaller.members === 0 ? '' : `; ${sideText(split.smaller)}`}`],
    ['trade-off', givesUp],
  ]
  return `${labelOf(explained)}\n${rows.map(([name = '', text]) => `  ${name.padEnd(11)}${text}\n`).join('')}`
}

/** A prediction with the name of its field. */
export interface Compared extends Explained {
  /** The name in the schema. For a list of declarations, the guarantee and type. */
  readonly name: string
}

/**
 * Runs `explain` for each field of a schema or list. All use the same seed, so the results are comparable.
 *
 * @throws InvariantError `argument` in the same cases as `explain`.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter, register, strong } from 'meldkit'
 * import { compare } from 'meldkit/planner'
 *
 * const rows = compare(
 *   { likes: eventual(pnCounter()), stock: strong(register(0)) },
 *   { members: ['fra', 'ams', 'nyc'], latency: 40 },
 * )
 * rows.map(({ name, cap }) => [name, cap]) // => [['likes', 'AP'], ['stock', 'CP']]
 * ```
 */
export function compare(
  data: readonly Guaranteed[] | { readonly [name: string]: Guaranteed },
  topology: Topology,
  options: ExplainOptions = {},
): readonly Compared[] {
  return Object.entries(data).map(([name, field]) => {
    const explained = explain(field, topology, options)
    return { name: Array.isArray(data) ? labelOf(explained) : name, ...explained }
  })
}

/**
 * Formats the result of `compare` as a Markdown table.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { compare, compareText } from 'meldkit/planner'
 *
 * const table = compareText(compare({ likes: eventual(pnCounter()) }, { members: ['fra', 'nyc'], latency: 40 }))
 * table.includes('| likes | eventual') // => true
 * ```
 */
export function compareText(rows: readonly Compared[]): string {
  const head = ['', 'guarantee', 'class', 'read', 'write', 'visible elsewhere', 'in a minority', 'lost with a machine']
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
  const time = latencyMs.p99 === 0 ? 'immediate' : msText(latencyMs.p50)
  return availability === 1 ? time : `${time}, ${percentText(availability)}`
}

function costText({ roundTrips, messages, latencyMs, availability }: OperationCost): string {
  const trips = `${rounded(roundTrips)} round ${roundTrips === 1 ? 'trip' : 'trips'}, ${rounded(messages)} messages, `
  const time = latencyMs.p99 === 0 ? 'immediate' : timeText(latencyMs)
  const answered = availability === 1 ? 'always available' : `${percentText(availability)} available`
  return `${roundTrips === 0 ? '' : trips}${time}, ${answered}`
}

function seenText({ fresh, freshAfterMs }: Staleness): string {
  const isImmediate = freshAfterMs.p99 === 0 && fresh.every(({ probability }) => probability === 1)
  return isImmediate ? 'immediately' : `after ${timeText(freshAfterMs)}`
}

const timeText = (time: QuantilesMs): string => (time.p99 > time.p50 ? rangeText(time) : msText(time.p50))

function lossText(loss: Loss): string {
  if (loss.kind === 'newest') return `the last ${msText(loss.withinMs)}`
  return loss.kind
}

function sideText({ members, read, write }: SplitSide): string {
  return `${members} ${members === 1 ? 'member' : 'members'}: ${sideWords(read, write)}`
}

function sideWords(read: InSplit, write: InSplit): string {
  const words = { works: 'work', old: 'are marked stale', waits: 'wait', fails: 'fail' }
  return read === write ? `reads and writes ${words[read]}` : `reads ${words[read]}, writes ${words[write]}`
}

/** Formats an aligned Markdown table. The first row is the header. */
function markdownTable(rows: readonly (readonly string[])[]): string {
  const cells = rows.map(row => row.map(cell => cell.replaceAll('|', '\\|')))
  const widths = (cells[0] ?? []).map((_, at) => Math.max(3, ...cells.map(row => (row[at] ?? '').length)))
  const line = (row: readonly string[]) =>
    `| ${row.map((cell, at) => cell.padEnd(widths[at] as number)).join(' | ')} |\n`
  const [head = [], ...body] = cells
  return line(head) + line(widths.map(width => '-'.repeat(width))) + body.map(line).join('')
}
