/**
 * Lets a follower continue its patches after a break. From its first long patch on, a stream is a series: its portions
 * are numbered, and the sender keeps the latest patches with their versions. `progress.ts` is the follower's side.
 */

import { type CausalContext, contextLeq } from '../../clocks/causal-context'
import { champDelete, champGet } from '../../core/collections/champ'
import { encode } from '../../replica/encode'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { classes, type DataClass } from '../base/data-class'
import { setTimer } from '../kernel/effects'
import type { NodeEffect } from '../kernel/node-event'
import { baseOf, byClass } from '../kernel/outbox-context'
import type { Filter } from '../selection/filter'
import { mayRead, rightsIn } from '../selection/rights'
import type { Version } from '../selection/version'
import { copyFor, hiddenFor } from '../state/partial-state'
import type { Resume, RowsBody, RowsMessage } from '../wire/row-messages'
import { knowsSeries } from './earlier-releases'
import { cellsIn, eachCell, type RowMap, type RowsSettings, stateOf } from './fields'
import { versionOf } from './selectors'
import type { PinnedPatch, Series, Sink, Stream, Unsent } from './sink-state'
import { filtersOf, type RowsContext, setRows } from './state'
import { type Reader, readerOf } from './updates'

/** Both sides forget a series that was not in use for this long. */
export const seriesMs = 300_000
/** A shorter patch is simply made again. */
export const longBytes = 16 * 1024
/** A full connection gets no new patches, so few are in flight. */
const patchesMax = 64
const parkedMax = 1024

/** The session changes whenever known dots get other content, as in a repair or a reset. */
const termsOf = (context: RowsContext, peer: string, of: DataClass): string =>
  JSON.stringify([context[of].sync.session, hiddenFor(context, peer), copyFor(context, of, peer)?.cutoff])

const endOf = ({ first, portions }: PinnedPatch): number => first + portions.length

function effectOf(to: string, body: RowsBody): NodeEffect {
  const message: RowsMessage = { to: 'rows', body }
  return { kind: 'send', to, message }
}

export interface Queued {
  readonly stream: Stream
  readonly queue: Sink['queue']
}

/** Adds a new patch to the series of its stream, or starts one if the patch or its other fields are long. */
export function pin(
  context: RowsContext,
  peer: string,
  { of, now: version }: { readonly of: DataClass; readonly now: Delta<AnyCrdt> },
  { stream, portions }: { readonly stream: Stream; readonly portions: readonly Unsent[] },
  hasLongFields: boolean,
): Queued {
  const { round, needed, served, holdings, series } = stream
  const { random: id, monotonicMs: usedMs } = context.moment
  if (series !== undefined) {
    if (portions.length === 0) return { stream, queue: portions }
    const first = endOf(series.patches.at(-1) as PinnedPatch)
    const patches = [...series.patches.slice(1 - patchesMax), { first, portions, version, needed, served, holdings }]
    return { stream: { ...stream, series: { ...series, patches, usedMs } }, queue: portions }
  }
  const isLong = hasLongFields || portions.some(({ bytes, end }) => bytes + (end?.edits?.length ?? 0) >= longBytes)
  if (!isLong || stream.mode !== 'next' || !context.outbox.decides || !knowsSeries(context, peer))
    return { stream, queue: portions }
  scheduleExpiry(context)
  const patches = [{ first: 0, portions, version, needed, served, holdings }]
  return {
    stream: { ...stream, series: { id, terms: termsOf(context, peer, of), patches, usedMs } },
    queue: [effectOf(peer, { kind: 'series', of, round, id, count: 0 }), ...portions],
  }
}

/** Keeps the series of a follower whose streams end. */
export function park(context: RowsContext, peer: string): void {
  for (const of of classes) {
    const series = context.rows.sinks.get(peer)?.streams?.[of]?.series
    if (series === undefined) continue
    const parked = context.rows.parked.with(`${of} ${peer}`, { ...series, usedMs: context.moment.monotonicMs })
    setRows(context, {
      parked: parked.size > parkedMax ? parked.without(parked.keys().next().value as string) : parked,
    })
  }
}

/** Returns the patch at which a follower has asked to continue, if it may. */
function interruptedPatch(context: RowsContext, peer: string, of: DataClass): PinnedPatch | undefined {
  const series = context.rows.parked.get(`${of} ${peer}`)
  const asked = context.rows.sinks.get(peer)?.resumes[of]
  if (series === undefined || asked?.id !== series.id || series.terms !== termsOf(context, peer, of)) return undefined
  const found = series.patches.filter(({ first }) => first <= asked.count).at(-1)
  return found && asked.count <= endOf(found) && contextLeq(found.version.seen, baseOf(context, of).seen)
    ? found
    : undefined
}

export function canResume(context: RowsContext, peer: string, of: DataClass, fields: CausalContext): boolean {
  const patch = interruptedPatch(context, peer, of)
  return patch !== undefined && contextLeq(fields, patch.needed)
}

/**
 * Continues a parked series in a new stream, with the rest of the interrupted patch. The next patch then leads from its
 * version to the current one. Returns undefined if the follower has to start over.
 */
export function resume(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  peer: string,
  stream: Stream,
  asked: Resume | undefined,
): Queued | undefined {
  const { round, maps, mode } = stream
  const series = context.rows.parked.get(`${of} ${peer}`)
  if (series === undefined) return undefined
  const found = interruptedPatch(context, peer, of)
  setRows(context, { parked: context.rows.parked.without(`${of} ${peer}`) })
  if (found === undefined || asked?.round !== round || mode !== 'first') return undefined
  const { id, count } = asked
  const { type } = settings[of]
  const now = versionOf(context, settings, of)
  const from = count - found.first
  const patch = maps.reduce((all, map) => withoutUnreadable(type, readerOf(context, peer, map), now, all, from), found)
  const { version: base, served, holdings, portions } = patch
  return {
    stream: { ...stream, mode: 'next', base, served, holdings, series: { ...series, patches: [patch] } },
    queue: [
      effectOf(peer, { kind: 'resumed', of, round, id, count: endOf(patch) }),
      ...portions.slice(from).map(portion => ({ ...portion, round })),
    ],
  }
}

/** Withdraws the rows that the follower may no longer read, from the portions that it lacks. */
function withoutUnreadable(
  type: AnyCrdt,
  { map, rule, isRuled }: Reader,
  now: Version,
  patch: PinnedPatch,
  from: number,
): PinnedPatch {
  const holding = patch.holdings.get(map)
  if (!isRuled || holding === undefined || from >= patch.portions.length) return patch
  const rights = rightsIn(now, rule)
  const isHidden = (key: string): boolean => {
    const cell = champGet(now.cellsOf(map.name), key)
    const row = map.rowIn(cell, key)
    return row === undefined || !mayRead(now, rights, key, row, cell)
  }
  const withdrawn: string[] = []
  const readable = (delta: Delta<AnyCrdt>): Delta<AnyCrdt> => {
    const { length } = withdrawn
    eachCell(delta.state, map, (_, key) => isHidden(key) && withdrawn.push(key))
    return withoutRows(type, delta, map, withdrawn.slice(length))
  }
  // A cut names a row too. Its window is incomplete until the next patch.
  const isValid = ({ field, cut }: Filter): boolean => field !== map.name || !cut?.last || !isHidden(cut.last.key)
  const served = [...patch.served.values()]
  const invalid = served.filter(filter => !isValid(filter))
  const portions = patch.portions.map((portion, at): Unsent => {
    if (at < from) return portion
    const rows = readable(portion.rows)
    const edits = portion.edits && readable(portion.edits)
    const { end } = portion
    if (end === undefined || withdrawn.length + invalid.length === 0) return { ...portion, rows }
    // A first patch clears the buckets of its rows anyway.
    const dropped = end.mode === 'first' ? end.dropped : [...end.dropped, { map: map.name, keys: withdrawn }]
    const filters = { added: end.added.filter(isValid), removed: [...end.removed, ...invalid] }
    return { ...portion, rows, edits, end: { ...end, ...filters, dropped, edits: edits && encode(type, edits) } }
  })
  // The next patch must know that the follower lacks them, in case they become readable again.
  const lacking = { ...holding, withdrawn: new Set([...(holding.withdrawn ?? []), ...withdrawn]) }
  return {
    ...patch,
    portions,
    served: filtersOf(served.filter(isValid)),
    holdings: new Map(patch.holdings).set(map, lacking),
  }
}

function withoutRows(type: AnyCrdt, delta: Delta<AnyCrdt>, map: RowMap, keys: readonly string[]): Delta<AnyCrdt> {
  if (keys.length === 0) return delta
  const cells = keys.reduce((all, key) => champDelete(all, key), cellsIn(delta.state, map))
  return {
    ...delta,
    state: stateOf(type, Object.assign([...delta.state], { [map.at]: cells.size > 0 ? cells : undefined })),
  }
}

function scheduleExpiry(context: RowsContext): void {
  if (context.rows.isExpiring) return
  setRows(context, { isExpiring: true })
  setTimer(context, ['rows', 'series'], seriesMs / 5)
}

/** Forgets the series that are not in use, and so releases their versions. */
export function expireSeries(context: RowsContext): void {
  const { monotonicMs: nowMs } = context.moment
  const isOld = ({ usedMs }: Series): boolean => nowMs - usedMs >= seriesMs
  let { parked, sinks } = context.rows
  let isLeft = false
  for (const [key, series] of parked) if (isOld(series)) parked = parked.without(key)
  for (const [peer, sink] of sinks) {
    if (classes.every(of => sink.streams?.[of]?.series === undefined)) continue
    const isInUse = sink.isHeld || context.traffic.isBusy(peer, 'data')
    const streams = byClass(of => {
      const stream = sink.streams?.[of]
      return stream?.series && isOld(stream.series) && !isInUse ? { ...stream, series: undefined } : stream
    })
    sinks = sinks.with(peer, { ...sink, streams })
    isLeft = true
  }
  context.hasNewDemand ||= parked !== context.rows.parked
  setRows(context, { parked, sinks, isExpiring: false })
  if (isLeft || parked.size > 0) scheduleExpiry(context)
}
