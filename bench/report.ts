/** Results as Markdown that also reads well on a terminal. */

import type { Verdicts } from './convergence'
import type { Lookup } from './jobs/goal'
import type { Job, Measured } from './jobs/job'
import { type Peer, peers, titleOf } from './peers'
import { markdown } from './shared/figures'
import { goalsLine, paragraphs, type Verdict, verdictOf } from './shared/run-line'

/** By job, then by peer. */
export type Results = ReadonlyMap<string, Map<string, Measured>>
export type Laws = ReadonlyMap<string, Verdicts>

type ByPeer = ReadonlyMap<string, Measured>

/** Notes that are shown as a mark after the library's name. `page.ts` explains the marks. */
const marks = new Map([
  ['3 samples', '†'],
  ['1 sample', '‡'],
])

/** The table of one job and, below, its notes and goals. */
export function report(job: Job, results: Results, laws: Laws): string {
  const measured: ByPeer = results.get(job.name) ?? new Map()
  const rows = peers.filter(({ name }) => measured.has(name))
  const head = ['', ...job.columns.map(({ title, unit }) => (title === '' ? unit : `${title}, ${unit}`))]
  const body = rows.map(peer => [
    label(peer, job, measured, laws),
    ...job.columns.map(({ id, unit }) => {
      const value = measured.get(peer.name)?.values[id]
      if (value === undefined) return '–'
      const shown = unit === 'bytes' ? value.toLocaleString('en') : figure(value)
      return winnersOf(measured, id).some(winner => winner.peer === peer) ? `**${shown}**` : shown
    }),
  ])
  return paragraphs(
    `## ${job.title}`,
    `\`${job.name}\`: ${job.about}`,
    rows.length === 0 ? 'Nothing was measured: no library takes part, or a trace is missing.' : markdown(head, body),
    noteLines(job, rows, measured),
    goalsLine(goalsOf(job, rows, measured)),
  )
}

/** The best figure of Meldkit's public types in a column. */
export const bestOfOurs = (measured: ByPeer, column: string): number =>
  Math.min(
    ...peers
      .filter(({ kind, internal }) => kind === 'ours' && !internal)
      .map(({ name }) => measured.get(name)?.values[column] ?? Number.POSITIVE_INFINITY),
  )

/** The CRDT libraries that beat it. */
export function winnersOf(measured: ByPeer, column: string): readonly { peer: Peer; value: number }[] {
  const best = bestOfOurs(measured, column)
  return peers.flatMap(peer => {
    const value = measured.get(peer.name)?.values[column] ?? Number.POSITIVE_INFINITY
    return peer.kind === 'crdt' && value < best && Number.isFinite(best) ? [{ peer, value }] : []
  })
}

/** The result of the convergence check for each library, with the reasons of failures. */
export function lawTable(laws: Laws): string {
  const shapes = ['map', 'set', 'counter', 'text', 'text, states'].filter(shape =>
    [...laws.values()].some(verdicts => shape in verdicts),
  )
  const checked = peers.filter(({ name }) => Object.keys(laws.get(name) ?? {}).length > 0)
  const lawOf = (peer: Peer, shape: string): string | undefined => laws.get(peer.name)?.[shape]
  const body = checked.map(peer => [
    peer.title,
    ...shapes.map(shape => {
      const verdict = lawOf(peer, shape)
      return verdict === undefined || verdict === 'passed' ? (verdict ?? '–') : 'failed'
    }),
  ])
  const failures = checked.flatMap(peer =>
    shapes.flatMap(shape => {
      const verdict = lawOf(peer, shape)
      return verdict === undefined || verdict === 'passed' ? [] : [`- ${peer.title}, ${shape}: ${verdict}`]
    }),
  )
  const below = failures.length === 0 ? [] : ['', ...failures]
  return [markdown(['', ...shapes], body), ...below].join('\n')
}

/** True if the library keeps the laws of the type that a job uses. */
function converges(peer: Peer, job: Job, laws: Laws): boolean {
  const verdicts = laws.get(lawsOf(peer)) ?? {}
  if (job.shape !== 'list') return verdicts[job.shape] === 'passed'
  // Lists have no laws of their own here: a library has to keep those of its text and of its map.
  const found = [verdicts.text, verdicts.map].filter(verdict => verdict !== undefined)
  return found.length > 0 && found.every(verdict => verdict === 'passed')
}

/** The adapter with decoded replicas uses the same type, so it shares the verdict. */
const lawsOf = ({ name }: Peer): string => (name === 'meldkit-apart' ? 'meldkit' : name)

const notesOf = (peer: Peer, measured: ByPeer): readonly string[] => measured.get(peer.name)?.note?.split('; ') ?? []

function label(peer: Peer, job: Job, measured: ByPeer, laws: Laws): string {
  const title = titleOf(peer, job.shape)
  const samples = notesOf(peer, measured)
    .map(note => marks.get(note) ?? '')
    .join('')
  if (peer.kind === 'scale') return `*${title}*${samples}`
  return `${title}${samples}${peer.internal || converges(peer, job, laws) ? '' : '✗'}`
}

/** Each note once, after the libraries that it applies to. */
function noteLines(job: Job, rows: readonly Peer[], measured: ByPeer): string {
  const notes = new Set(rows.flatMap(peer => notesOf(peer, measured)).filter(note => !marks.has(note)))
  return [...notes]
    .map(note => {
      const names = rows.filter(peer => notesOf(peer, measured).includes(note)).map(peer => titleOf(peer, job.shape))
      return `- ${names.length === rows.length ? 'All' : names.join(', ')}: ${note}`
    })
    .join('\n')
}

/** Two significant digits below 10, whole numbers from 100. */
function figure(value: number): string {
  if (value >= 100) return Math.round(value).toLocaleString('en')
  if (value >= 10) return value.toFixed(1)
  return value >= 0.1 ? value.toFixed(2) : value.toPrecision(2)
}

/** A goal that only some of our types miss names them. */
function goalsOf(job: Job, rows: readonly Peer[], measured: ByPeer): readonly (readonly [string, Verdict])[] {
  return job.goals.flatMap(({ text, limit, peer: only, of }): (readonly [string, Verdict])[] => {
    const rated = rows.filter(({ kind, name }) => kind === 'ours' && (only === undefined || only === name))
    const verdicts = rated.map(peer => {
      const lookup: Lookup = (column, rival = peer.name) => measured.get(rival)?.values[column]
      return verdictOf(of(lookup), limit)
    })
    if (rated.length === 0) return []
    const missing = rated.filter((_, i) => verdicts[i] === 'missed')
    if (missing.length === 0) return [[text, verdicts.includes('not measured') ? 'not measured' : 'met']]
    const names = missing.map(peer => titleOf(peer, job.shape).replace('Meldkit ', ''))
    return [[missing.length === rated.length ? text : `${text} (only ${names.join(', ')})`, 'missed']]
  })
}
