/**
 * Lays out the rows and columns of a timeline.
 *
 * Time is not to scale, so a run of days is as readable as one of milliseconds. Long idle periods get a marker, and a
 * very long run is cropped.
 */

import { getOrAdd } from '../../core/base/objects'
import { findLast } from '../../core/collections/arrays'
import { compare, times } from '../check/collections'
import type { Run, TraceEntry } from './run'
import { plainWords } from './trace-text'

/** A column of the timeline. Clients are on the left, and nodes on the right. */
export interface Lane {
  readonly kind: 'client' | 'node'
  /** One node, or the successive names of one client. */
  readonly names: readonly string[]
  readonly x: number
  /** The most characters that fit beside it. */
  readonly characters: number
}

/** `ofNode` and `ofClient` return an index in `lanes`, or -1. */
interface Lanes {
  readonly lanes: readonly Lane[]
  readonly width: number
  readonly ofNode: (name: string) => number
  readonly ofClient: (name: string) => number
}

/** The width of the time axis on the left. */
export const rulerWidth = 92

/** The preferred width, which fits most windows. */
const pictureWidth = 1320

const characterWidth = 6.65
const textMargin = 32
const clientMargin = 30

function lanesOf(run: Run, trace: readonly TraceEntry[]): Lanes {
  const clients = clientLanes(trace)
  const nodes = nodeNames(run, trace)
  const clientPitch = clientPitchOf(trace, clients)
  const nodePitch = pitchOf(trace, nodes.length, pictureWidth - rulerWidth - clients.length * clientPitch)
  const start = rulerWidth + 14
  const ofClients = clients.map((names, at): Lane => laneAt('client', names, start + at * clientPitch, clientPitch))
  const firstNode = start + clients.length * clientPitch
  const ofNodes = nodes.map((name, at): Lane => laneAt('node', [name], firstNode + at * nodePitch, nodePitch))
  const clientAt = new Map(clients.flatMap((names, at) => names.map(name => [name, at] as const)))
  const nodeAt = new Map(nodes.map((name, at) => [name, clients.length + at]))
  return {
    lanes: [...ofClients, ...ofNodes],
    width: firstNode + nodes.length * nodePitch + 16,
    ofNode: name => nodeAt.get(name) ?? -1,
    ofClient: name => clientAt.get(laneName(name)) ?? -1,
  }
}

function laneAt(kind: Lane['kind'], names: readonly string[], x: number, pitch: number): Lane {
  return {
    kind,
    names,
    x,
    characters: Math.floor((pitch - (kind === 'node' ? textMargin : clientMargin)) / characterWidth),
  }
}

/** Returns the initial nodes and all nodes in the trace. */
function nodeNames(run: Run, trace: readonly TraceEntry[]): readonly string[] {
  const names = new Set(times(run.schedule.nodes, at => `n${at + 1}`))
  for (const entry of trace) {
    if (entry.node !== undefined) names.add(entry.node)
    if (entry.kind === 'send') names.add(entry.to)
    if (entry.kind === 'deliver' || entry.kind === 'drop') names.add(entry.from)
  }
  return [...names].sort(byNumber)
}

/** The clients of the load may be hundreds, so they appear as one. */
const laneName = (client: string): string => (/^load\d/.test(client) ? 'load' : client)

/** The successive names of a client, such as `c1`, `c1.2` and `c1.3`, share a lane. */
function clientLanes(trace: readonly TraceEntry[]): readonly (readonly string[])[] {
  const lanes = new Map<string, Set<string>>()
  for (const entry of trace) {
    if (entry.kind !== 'request' && entry.kind !== 'reply') continue
    const name = laneName(entry.client)
    const first = name.replace(/^(c\d+)\.\d+$/, '$1')
    getOrAdd(lanes, first, () => new Set()).add(name)
  }
  return [...lanes.keys()].sort(byNumber).map(first => [...lanes.get(first)!])
}

/** `n2` before `n10`. */
function byNumber(a: string, b: string): number {
  return a.length - b.length || (a < b ? -1 : 1)
}

/** Returns the width of a client lane. */
function clientPitchOf(trace: readonly TraceEntry[], clients: readonly (readonly string[])[]): number {
  const isClients = ({ kind }: TraceEntry) => kind === 'request' || kind === 'reply'
  const names = clients.flatMap(each => (each.length > 1 ? each.map(name => name.length + 2) : []))
  const needed = (usualLength(trace.filter(isClients)) + Math.max(0, ...names)) * characterWidth + clientMargin
  return Math.ceil(Math.max(84, Math.min(clients.length > 4 ? 134 : 170, needed)))
}

/** Returns the 95th percentile of the label lengths. */
function usualLength(trace: readonly TraceEntry[]): number {
  const lengths = trace.flatMap(entry => ('text' in entry ? [plainWords(entry.text).length] : []))
  return quantile(lengths, 0.95)
}

/** Returns the width of a node lane: its share of `room`, but no more than the labels need. */
function pitchOf(trace: readonly TraceEntry[], nodes: number, room: number): number {
  const long = usualLength(trace.filter(({ kind }) => kind === 'deliver'))
  const needed = Math.min(300, Math.max(170, Math.ceil(long * characterWidth) + textMargin))
  return Math.max(164, Math.min(needed, Math.floor(room / Math.max(1, nodes))))
}

function quantile(values: number[], part: number): number {
  return values.sort(compare)[Math.floor(values.length * part)] ?? 0
}

/** The entries with the same time and step. */
export interface Row {
  readonly index: number
  readonly entries: readonly TraceEntry[]
  readonly atUs: number
  /** The middle of the row, and where it begins. */
  readonly y: number
  readonly top: number
  /** True for a compact row without labels, which has only timers and disk writes. */
  readonly quiet: boolean
  /** The idle time before it, if that is long. */
  readonly silenceUs: number | undefined
}

export interface Layout extends Lanes {
  readonly run: Run
  readonly rows: readonly Row[]
  /** The entries that are drawn, each with its row. */
  readonly entries: readonly (readonly [TraceEntry, Row])[]
  readonly height: number
  /** The row in which the problem was detected. */
  readonly problem: Row | undefined
}

/** The most entries that are drawn; more would make the page slow. */
const entriesMax = 12_000

const rowHeight = 21
const quietHeight = 9
const silenceHeight = 26

export function layoutOf(run: Run): Layout {
  const trace = cropped(run)
  const rows = rowsOf(trace)
  const entries: [TraceEntry, Row][] = []
  for (const row of rows) for (const entry of row.entries) entries.push([entry, row])
  return {
    ...lanesOf(run, trace),
    run,
    rows,
    entries,
    problem: problemRow(run, rows),
    height: (rows.at(-1)?.y ?? 0) + rowHeight * 2,
  }
}

export const hasEntry = ({ entries }: Row, kind: TraceEntry['kind']): boolean =>
  entries.some(entry => entry.kind === kind)

export const nodeX = ({ lanes, ofNode }: Layout, node: string): number | undefined => lanes[ofNode(node)]?.x

/** Crops a long trace to the part before the problem and a little after it. */
function cropped({ trace }: Run): readonly TraceEntry[] {
  if (trace.length <= entriesMax) return trace
  const problem = trace.findIndex(({ kind }) => kind === 'problem')
  const end = Math.min(trace.length, (problem < 0 ? trace.length : problem) + entriesMax / 10)
  const start = Math.max(0, end - entriesMax)
  return trace.slice(start, start + entriesMax)
}

/** The row of the problem: that of its entry, or else the last one of its step. */
function problemRow({ problem }: Run, rows: readonly Row[]): Row | undefined {
  return (
    rows.find(row => hasEntry(row, 'problem')) ??
    (problem && findLast(rows, ({ entries }) => entries.some(({ step }) => step <= problem.step)))
  )
}

/** Entries of one moment share a row. */
function rowsOf(trace: readonly TraceEntry[]): readonly Row[] {
  const moments: TraceEntry[][] = []
  for (const entry of trace) {
    const last = moments.at(-1)
    if (last?.[0]?.atUs === entry.atUs && last[0].step === entry.step) last.push(entry)
    else moments.push([entry])
  }
  const long = silenceFrom(moments.map(entries => entries[0]!.atUs))
  const rows: Row[] = []
  let y = 16
  for (const entries of moments) {
    const { atUs } = entries[0]!
    const silenceUs = atUs - (rows.at(-1)?.atUs ?? atUs)
    const isSilence = silenceUs >= long
    const quiet = entries.every(isQuiet)
    const top = y
    y += isSilence ? silenceHeight : 0
    rows.push({
      index: rows.length,
      entries,
      atUs,
      quiet,
      top,
      y: y + (quiet ? quietHeight : rowHeight) / 2,
      silenceUs: isSilence ? silenceUs : undefined,
    })
    y += quiet ? quietHeight : rowHeight
  }
  return rows
}

/** Returns the threshold for an idle marker: eight times the 90th percentile of the gaps. */
function silenceFrom(times: readonly number[]): number {
  const pauses = times.slice(1).map((at, before) => at - times[before]!)
  return Math.max(1000, 8 * quantile(pauses, 0.9))
}

function isQuiet({ kind }: TraceEntry): boolean {
  return kind === 'timer' || kind === 'persist' || kind === 'persisted'
}
