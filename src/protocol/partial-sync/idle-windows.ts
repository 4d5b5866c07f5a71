/**
 * Keeps the windows that nobody shows from costing a count. A follower marks them as *idle*. Its upstream serves one as
 * usual while that is cheap. Otherwise it reports the window as *uncounted*, and updates only the rows that the
 * follower holds (`../selection/stand-ins.ts`). The window is then incomplete until it has a subscriber again.
 */

import { memoByIdentity } from '../../core/base/memo'
import { send } from '../kernel/effects'
import type { NodeEffect } from '../kernel/node-event'
import { contactOf, isFollower } from '../kernel/outbox-context'
import { windowKeysMax } from '../selection/budget'
import { compareIn, type Filter, type Filters, matches, rankOf } from '../selection/filter'
import { heldHashOf, windowIdOf } from '../selection/stand-ins'
import { liveRow } from '../selection/version'
import type { AskHeld, Held, IdleChange, RowsMessage, Uncounted } from '../wire/row-messages'
import { eachCell, type RowMap, type RowsSettings } from './fields'
import type { Sink, Stream } from './sink-state'
import { receiveFilters, setSink } from './sinks'
import { onlyIn, type RowsContext, setRows, streamsOf } from './state'

/** Returns the message for a change of the idle windows, or undefined if they are the same. */
export function idleChange(before: Filters, idle: Filters): IdleChange | undefined {
  const added = onlyIn(idle, before)
  const removed = onlyIn(before, idle).map(({ id }) => id)
  return added.length + removed.length > 0 ? { kind: 'idle', added, removed } : undefined
}

export function receiveIdle(context: RowsContext, peer: string, { added, removed }: IdleChange): void {
  receiveFilters(context, peer, { kind: 'filters', added, removed: [] })
  const sink = context.rows.sinks.get(peer)
  // An edge server need not hold the rows of its client, so it loads such a window like any other.
  if (sink === undefined || (isFollower(context) && !contactOf(context, peer).event.isTab)) return
  const idle = new Map([...sink.idle].filter(([id]) => sink.wanted.has(id)))
  for (const id of removed) idle.delete(id)
  const uncounted = sink.uncounted.filter(id => idle.has(id))
  for (const { id } of added) if (sink.wanted.has(id)) idle.set(id, [])
  setSink(context, peer, { idle, uncounted })
}

/** Returns the ids of the windows that have stand-ins. */
const standInsOf = (holdings: Stream['holdings']): string[] =>
  [...holdings.values()].flatMap(({ selection }) => selection.filters.flatMap(filter => windowIdOf(filter) ?? []))

/** Returns the question that a first patch must ask before it keeps the rows of uncounted windows, if it has any. */
export function askHeld({ wanted }: Sink, stream: Stream, holdings: Stream['holdings']): AskHeld | undefined {
  if (stream.mode !== 'first' || stream.comparison.state !== 'none') return undefined
  const ids = standInsOf(holdings).filter(id => wanted.get(id)?.limit !== 0)
  return ids.length > 0 ? { kind: 'ask held', ids } : undefined
}

export function answerHeld(context: RowsContext, settings: RowsSettings, from: string, { ids }: AskHeld): void {
  if (from !== context.outbox.upstream) return
  const rowsIn = memoByIdentity((map: RowMap) => liveRows(context, map))
  const windows = [...new Set(ids)].flatMap(id => {
    const filter = context.rows.asked?.idle.get(id)
    const map = settings.maps.find(({ name }) => name === filter?.field)
    return filter && map ? { id, keyHashes: heldKeys(rowsIn(map), filter).map(heldHashOf) } : []
  })
  send<RowsMessage>(context, from, { to: 'rows', body: { kind: 'held', windows } })
}

interface HeldRow {
  readonly key: string
  readonly row: unknown
}

function liveRows({ rows }: RowsContext, map: RowMap): HeldRow[] {
  const held: HeldRow[] = []
  eachCell(rows[map.of].table, map, (cell, key) => held.push({ key, row: liveRow(map, cell, key) }))
  return held.filter(({ row }) => row !== undefined)
}

/** Returns the keys of the first rows of a window, among those that this store holds. */
function heldKeys(held: readonly HeldRow[], filter: Filter): string[] {
  return held
    .filter(({ key, row }) => matches(filter, key, row))
    .map(({ key, row }) => ({ key, rank: rankOf(filter, key, row) }))
    .sort((a, b) => compareIn(filter, a, b))
    .slice(0, filter.limit)
    .map(({ key }) => key)
}

/** The hashes stay in memory, so they have the limit of a client's windows. */
export function receiveHeld(context: RowsContext, peer: string, { windows }: Held): void {
  const sink = context.rows.sinks.get(peer)
  if (sink === undefined) return
  const idle = new Map(sink.idle)
  let room = [...idle.values()].reduce((left, { length }) => left - length, windowKeysMax)
  for (const { id, keyHashes } of windows) {
    if (idle.get(id)?.length !== 0) continue
    const kept = keyHashes.slice(0, Math.min(room, sink.wanted.get(id)?.limit ?? 0))
    idle.set(id, kept)
    room -= kept.length
  }
  setSink(context, peer, { idle })
}

/** Returns the message for the windows of a sink that have got a stand-in since its last one, if there are any. */
export function uncountedNews(
  peer: string,
  sink: Sink,
): { readonly effect: NodeEffect; readonly all: string[] } | undefined {
  if (sink.idle.size === 0) return undefined
  const all = streamsOf(sink).flatMap(({ holdings }) => standInsOf(holdings).filter(id => sink.idle.has(id)))
  const ids = all.filter(id => !sink.uncounted.includes(id))
  const message: RowsMessage = { to: 'rows', body: { kind: 'uncounted', ids } }
  return ids.length > 0 ? { effect: { kind: 'send', to: peer, message }, all } : undefined
}

/** A window that has gained a subscriber meanwhile is counted anyway. */
export function receiveUncounted(context: RowsContext, from: string, { ids }: Uncounted): void {
  const { asked, uncounted } = context.rows
  if (from !== context.outbox.upstream) return
  setRows(context, { uncounted: new Set([...uncounted, ...ids.filter(id => asked?.idle.has(id))]) })
}
