/** The figures of the mixed load as tables, and the page around them. Every statement follows from the figures. */
import { type Figures, figure, markdown } from '../shared/figures'
import { goalsLine, paragraphs, type RunInfo, runLine, type Verdict } from '../shared/run-line'
import { tableText } from '../shared/tables'
import { boundsOf, limitMs, precision, type Step, stepMs } from './capacity'
import { rowsPerRoom } from './peer'
import { mixedPeers, reference } from './peers'
import { changeCount } from './processes'

/** One server with one number of rooms. A job that has not run, or has failed, leaves its part undefined. */
export interface Result {
  readonly name: string
  readonly title: string
  readonly rooms: number
  readonly cost: Figures | undefined
  readonly steps: readonly Step[] | undefined
}

/** Meldkit on LevelDB aims for this share of y-websocket's changes per processor second. */
const goalRatio = 0.75
/** A thread or machine that is busy for this percentage of the time counts as saturated. */
const saturated = 85

const labelOf = ({ title, rooms }: Result): string => `${title}, ${rooms} rooms`

function costTable(results: readonly Result[]): string {
  const ratioOf = ({ cost, rooms }: Result): number | undefined => {
    const theirs = results.find(each => each.name === reference && each.rooms === rooms)?.cost?.perCpuSecond
    return theirs && cost?.perCpuSecond && cost.perCpuSecond / theirs
  }
  const measured = results.filter(({ cost }) => cost !== undefined)
  if (measured.length === 0) return ''
  const columns = Object.entries({
    perCpuSecond: 'changes per CPU second',
    ratio: 'ratio to y-websocket',
    perSecond: 'changes/s',
    sent: 'bytes sent',
    received: 'bytes received',
    batches: 'synced batches',
    roomKb: 'heap KB/room',
    residentMb: 'resident MB',
  }).map(([id, title]) => ({ title, of: (figures: Figures) => figures[id] }))
  const about =
    `After a warm-up of the same length, the clients make ${figure(changeCount)} changes, up to 1,000 a second. ` +
    'They slow down if they or the server fall behind, and “changes/s” is the rate that they reached. ' +
    'CPU time is that of all threads of the server. Bytes and batches are per change. ' +
    'The heap is its growth since the start, so it includes connections and compiled code.'
  const goals = measured
    .filter(({ name }) => name === 'meldkit')
    .map((result): [string, Verdict] => {
      const ratio = ratioOf(result)
      const verdict = ratio === undefined ? 'not measured' : ratio >= goalRatio ? 'met' : 'missed'
      return [`ratio ≥${goalRatio} on LevelDB with ${result.rooms} rooms`, verdict]
    })
  const rows = measured.map(result => [labelOf(result), { ...result.cost, ratio: ratioOf(result) }] as const)
  return paragraphs(tableText({ title: 'The cost of a change', about, columns }, rows), goalsLine(goals))
}

/** Names what was saturated at a rate that failed. */
function limitOf({ server, generator, machine }: Step): string {
  if (server >= saturated) return generator >= saturated ? 'server and generator' : 'server'
  if (generator >= saturated) return 'generator'
  return machine >= saturated ? 'all cores' : 'none'
}

const shares = ['server, %', 'all its threads, %', 'generator, %', 'machine, %']
const cellsOf = (step: Step | undefined): string[] => [step?.rate, step?.p99, step?.receiptP99].map(figure)
const sharesOf = (step: Step): string[] =>
  [step.server, step.serverAll, step.generator, step.machine].map(share => figure(Math.round(share)))

function capacityTables(results: readonly Result[]): string {
  const searched = results.flatMap(result => (result.steps ? [[labelOf(result), result.steps] as const] : []))
  if (searched.length === 0) return ''
  const head = ['', 'changes/s', 'p99, ms', 'receipt p99, ms']
  const best = searched.map(([label, steps]) => {
    const { held, failed } = boundsOf(steps)
    return [label, ...cellsOf(held), figure(held && Math.round(held.server)), failed ? limitOf(failed) : '–']
  })
  const all = searched.flatMap(([label, steps]) =>
    steps.toSorted((a, b) => a.rate - b.rate).map((step, i) => [i ? '' : label, ...cellsOf(step), ...sharesOf(step)]),
  )
  return paragraphs(
    '## The capacity of one process',
    `The table shows the highest rate with a p99 latency under ${limitMs} ms. Each rate runs for ${stepMs / 1000} s ` +
      `on a fixed schedule. The search doubles the rate, and then narrows it to ${100 * precision}%. ` +
      'Latency runs from a change’s scheduled time to its arrival at the room’s last client. ' +
      'The receipt’s p99 starts at the same time, and does not affect the search.',
    markdown([...head, 'server, %', 'limit'], best),
    `“Limit” names what was at least ${saturated}% busy at the next higher rate. That is the main thread of the ` +
      'server or of the load generator, or else all cores together. With “none”, the delay came from pauses or ' +
      'from the disk. **Unless the server alone was the limit, the rate is a lower bound** for a server with its ' +
      'own machine.',
    '### All rates',
    'The shares of the server and the generator are those of their main threads, as a percentage of one core. ' +
      'The machine’s share covers all cores and programs, including PostgreSQL.',
    markdown([...head, ...shares], all),
  )
}

/** The tables of the jobs that have run. */
export const mixedTables = (results: readonly Result[]): string =>
  paragraphs(costTable(results), capacityTables(results))

/** The page in docs/benchmarks/. */
export const mixedPage = (results: readonly Result[], { rounds, ...run }: RunInfo & { readonly rounds: number }) =>
  paragraphs(
    '# A mixed load',
    runLine({ ...run, part: 'mixed' }),
    `One server process has rooms of ten clients, each with a text and ${rowsPerRoom} rows of eight fields. ` +
      'In each room, one client types and two edit rows. Half of the changes are keystrokes. ' +
      'One more process, the load generator, runs all clients. They are the libraries’ real clients, without a ' +
      'storage, and at most one per room subscribes to changes.',
    `${rounds === 1 ? 'Each server ran once' : `Costs are medians of ${rounds} runs, and each search ran once`}. ` +
      'The clients of every room converged.',
    mixedPeers.map(({ title, about }) => `- **${title}**: ${about}`).join('\n'),
    mixedTables(results),
  )
