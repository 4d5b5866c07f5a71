// The content of a replica's panel: a row for each guarantee, with its value and status.

import type { Guarantee } from 'meldkit'
import { endsOf, nameOf } from '../aircraft'
import { type Region, regions } from '../regions'
import type { Flights } from '../schema'
import type { Asked } from './desk'
import type { DispatcherState } from './dispatcher'
import type { Request } from './gate-desk'
import type { World } from './world'

/** How good a status is: `good`, `old`, `bad`, `open` when nobody knows. */
export type Tone = 'good' | 'old' | 'bad' | 'open'

/** A status in words. */
export interface Status {
  readonly tone: Tone
  readonly text: string
}

/** One field, or several similar ones. */
export interface Row {
  readonly guarantee: Guarantee
  readonly title: string
  readonly lines: readonly string[]
  readonly status: Status
  /** The gates, each with who has it. */
  readonly cells?: readonly Cell[]
}

/** A gate as one replica last read it. */
export interface Cell {
  readonly name: string
  readonly text: string
  readonly tone: Tone | 'free'
}

/** Positions of this age no longer count as live. */
export const liveMs = 1000

/** The rows of a living replica, the weakest guarantee first. */
export function rowsOf(region: Region, store: Flights, world: World, now: number): readonly Row[] {
  const others = regions.filter(other => other !== region)
  return [
    positionsRow(store, others, now),
    countsRow(store, others),
    logRow(store),
    watchedRow(region, store, world.dispatcher.state(), now),
    delaysRow(store),
    briefingRow(world.desks[region].briefing()),
    gatesRow(region, world),
  ]
}

function positionsRow({ positions }: Flights, others: readonly Region[], now: number): Row {
  const shown = [...positions.value.values()].reduce((sum, { aircraft }) => sum + aircraft.length, 0)
  const ages = others.map(name => [name, ageOf(positions.value.get(name)?.atMs, now)] as const)
  return { guarantee: 'weak', title: 'Aircraft', lines: [`${shown} in the air`], status: positionsStatus(ages) }
}

/** Describes the age of the peers' positions. The age is undefined for a peer without any. */
export function positionsStatus(ages: readonly (readonly [name: string, ageMs: number | undefined])[]): Status {
  const gone = ages.filter(([, age]) => age === undefined).map(([name]) => name)
  const old = ages.filter(([, age]) => age !== undefined && age > liveMs)
  const parts = [
    ...old.map(([name, age]) => `${name} ${secondsText(age ?? 0)} old`),
    ...(gone.length > 0 ? [`${gone.join(', ')} expired`] : []),
  ]
  if (parts.length === 0) return { tone: 'good', text: 'live' }
  return { tone: gone.length > 0 ? 'bad' : 'old', text: parts.join(', ') }
}

function countsRow({ airports, status }: Flights, others: readonly Region[]): Row {
  const all = [...airports.value.values()]
  const [departures, arrivals] = (['departures', 'arrivals'] as const).map(name =>
    all.reduce((sum, airport) => sum + airport[name], 0),
  )
  const { peers } = status()
  const lines = [`${departures} departures, ${arrivals} arrivals`]
  const known = others.map(name => ({
    name,
    isConnected: peers[name]?.isConnected === true,
    behind: peers[name]?.behind ?? 0,
  }))
  return { guarantee: 'eventual', title: 'Flights', lines, status: countsStatus(known) }
}

/** How many changes wait to be sent to replicas that are not connected. */
export function countsStatus(
  peers: readonly { readonly name: string; readonly isConnected: boolean; readonly behind: number }[],
): Status {
  const apart = peers.filter(({ isConnected }) => !isConnected)
  const [first] = apart
  if (first === undefined) return { tone: 'good', text: 'synced with all' }
  if (apart.length === 1) return { tone: 'old', text: `${first.behind} unsent to ${first.name}` }
  return { tone: 'old', text: `${Math.max(...apart.map(({ behind }) => behind))} unsent to peers` }
}

function logRow({ log, status }: Flights): Row {
  const lines = log.value.split('\n').slice(0, -1)
  const { isSynced = false } = status().data.log ?? {}
  const linesText = lines.length === 1 ? '1 line' : `${lines.length} lines`
  const hasPeers = Object.values(status().peers).some(({ isConnected }) => isConnected)
  return {
    guarantee: 'causal',
    title: 'Log',
    lines:
      lines.length === 0
        ? ['no late arrival yet']
        : lines.slice(-2).map(line => line.replace(/^\S+ (\S+) \w+: /, '$1 ')),
    status:
      isSynced || hasPeers ? { tone: 'good', text: linesText } : { tone: 'old', text: `${linesText}, some unsent` },
  }
}

function watchedRow(region: Region, { value }: Flights, dispatcher: DispatcherState, now: number): Row {
  const { watched, waitsSinceMs } = dispatcher
  const isHere = dispatcher.region === region
  const missing = [...watched].filter(flight => !value.watched.has(flight)).length
  const lines = [
    [...(isHere ? watched : value.watched)].map(flight => endsOf(flight).join('-')).join('  ') || 'nothing yet',
  ]
  const status = watchedStatus(isHere, missing, waitsSinceMs === undefined ? undefined : now - waitsSinceMs)
  return { guarantee: 'session', title: 'Watch list', lines, status }
}

/** Describes whether the user is here, and whether this replica lacks flights that the user has seen. */
export function watchedStatus(isHere: boolean, missing: number, waitsMs: number | undefined): Status {
  if (isHere && waitsMs !== undefined) return { tone: 'old', text: `user waits, ${secondsText(waitsMs)}` }
  if (isHere) return { tone: 'good', text: 'user is here' }
  if (missing > 0) return { tone: 'old', text: `${missing} missing` }
  return { tone: 'good', text: 'up to date' }
}

function delaysRow({ delays }: Flights): Row {
  const { kind, value, stalenessMs } = delays.value
  const figures = regions.map(region => {
    const { minutes = 0, arrivals = 0 } = value?.get(region) ?? {}
    return `${region} ${arrivals === 0 ? '–' : minusText(Math.round(minutes / arrivals))}`
  })
  const lines = [`${figures.join(', ')} min`]
  return { guarantee: 'bounded', title: 'Mean delay', lines, status: delaysStatus(kind, stalenessMs) }
}

export function delaysStatus(kind: 'fresh' | 'tooStale', ageMs: number | undefined): Status {
  if (kind === 'fresh') return { tone: 'good', text: `fresh, ${secondsText(ageMs ?? 0)} at most` }
  return { tone: 'old', text: ageMs === undefined ? 'stale, age unknown' : `stale, ${secondsText(ageMs)} old` }
}

function briefingRow(asked: Asked<string> | undefined): Row {
  const text = asked?.outcome.kind === 'ok' ? asked.outcome.value || 'none yet' : '–'
  return { guarantee: 'quorum', title: 'Briefing', lines: [text], status: briefingStatus(asked) }
}

/** Names the replicas that answered a read, or reports that too few did. */
export function briefingStatus(asked: Asked<unknown> | undefined): Status {
  if (asked === undefined) return { tone: 'open', text: 'asking' }
  const { outcome } = asked
  if (outcome.kind === 'ok')
    return { tone: 'good', text: `read from ${outcome.by?.length ?? outcome.got ?? 0} of ${regions.length}` }
  return { tone: 'bad', text: 'no majority' }
}

function gatesRow(region: Region, { gates, desks }: World): Row {
  const requests = gates.requests(region)
  const cells = gates.gates.map((name): Cell => {
    const { outcome } = desks[region].gate(name) ?? {}
    const mine = requests.find(({ gate, answer }) => gate === name && answer === 'unknown')
    if (mine !== undefined) return { name, text: `${mine.flight.origin}?`, tone: 'open' }
    if (outcome?.kind !== 'ok') return { name, text: '?', tone: outcome === undefined ? 'open' : 'bad' }
    const flight = outcome.value > 0 ? gates.flightOf(outcome.value) : undefined
    return flight === undefined ? { name, text: 'free', tone: 'free' } : { name, text: flight.origin, tone: 'good' }
  })
  const isAnswered = gates.gates.every(name => (desks[region].gate(name)?.outcome.kind ?? 'ok') === 'ok')
  return { guarantee: 'strong', title: 'Gates', lines: [], cells, status: gatesStatus(requests[0], isAnswered) }
}

const gateTones = { asked: 'open', assigned: 'good', refused: 'bad', failed: 'bad', unknown: 'open' } as const

/** Describes the latest request. An earlier assignment is not shown while the gates cannot be read. */
export function gatesStatus(request: Pick<Request, 'flight' | 'answer'> | undefined, isAnswered: boolean): Status {
  if (!isAnswered && (request === undefined || request.answer === 'assigned' || request.answer === 'refused'))
    return { tone: 'bad', text: 'read failed' }
  if (request === undefined) return { tone: 'good', text: 'no requests' }
  return { tone: gateTones[request.answer], text: `${nameOf(request.flight).split(' ')[0]} ${request.answer}` }
}

/** An age in words: tenths up to ten seconds. */
export function secondsText(ms: number): string {
  if (ms >= 90_000) return `${Math.round(ms / 60_000)} min`
  return ms < 1000 ? `${(ms / 1000).toFixed(1)} s` : `${Math.floor(ms / 1000)} s`
}

function ageOf(atMs: number | undefined, now: number): number | undefined {
  return atMs === undefined ? undefined : Math.max(0, now - atMs)
}

function minusText(value: number): string {
  return String(value).replace('-', '−')
}
