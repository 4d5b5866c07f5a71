/**
 * Compares single rows after a reconnect. One changed row costs its whole hash bucket, so a changed membership would
 * send most rows again. The sender then requests a hash for each row in the buckets that differ.
 */

import { champEntries } from '../../core/collections/champ'
import { send } from '../kernel/effects'
import type { Compare, Compared, RowsMessage } from '../wire/row-messages'
import { knowsWindows } from './earlier-releases'
import { bucketOf, cellsIn, digestsOf, type RowMap, type RowsSettings, rowBuckets } from './fields'
import { isCurrent } from './progress'
import type { Serving } from './servable'
import type { Stream } from './sink-state'
import { setSink } from './sinks'
import { cachedMaps, type RowsContext, rowId, setCache } from './state'
import type { Entry, RowUpdate } from './updates'

export const rowsPerBucket = 8
/** Fewer rows are not worth a round trip. */
const comparedRowsMin = 64
/** Each takes 11 bytes. */
const comparedRowsMax = 100_000

/** Returns a request for finer hashes, if a first patch has many rows that the follower may hold. */
export function comparisonFor(serving: Serving, updates: readonly RowUpdate[]): Compare | undefined {
  const { context, peer, sink, stream } = serving
  if (stream.mode !== 'first' || stream.comparison.state !== 'none' || !knowsWindows(context, peer)) return undefined
  const large = updates.filter(({ map, whole }) => {
    const { hashes = [] } = sink.want?.held.find(each => each.map === map.name) ?? {}
    return hashes.length >= comparedRowsMin / rowsPerBucket && whole.length >= comparedRowsMin
  })
  if (large[0] === undefined) return undefined
  const maps = large.flatMap(({ cleared = [] }) => cleared)
  return { kind: 'compare', of: large[0].map.of, round: stream.round, maps }
}

/** Returns the rows that a follower reports as held. A kept row is not, because only a patch makes it stay. */
export function reportedRows({ rows }: RowsContext, map: RowMap): Entry[] {
  const { table, kept } = rows[map.of]
  return [...champEntries(cellsIn(table, map))].filter(([key]) => kept.size === 0 || !kept.has(rowId(map, key)))
}

export function answerComparison(context: RowsContext, settings: RowsSettings, from: string, request: Compare): void {
  const { of, round } = request
  if (!isCurrent(context, { from, round })) return
  // A long answer may never get through a line that keeps breaking. So each first patch gets only one attempt.
  const known = context.rows[of].hasCompared ? [] : cachedMaps(context, settings, of)
  const maps = known.flatMap(map => {
    const { count = 1, buckets = [] } = request.maps.find(each => each.map === map.name) ?? {}
    const wanted = new Set(buckets)
    const rows = reportedRows(context, map).filter(([key]) => wanted.has(bucketOf(key, count)))
    if (rows.length === 0 || rows.length > comparedRowsMax) return []
    const hashes = Array.from(digestsOf(map, rows, rowBuckets), ([bucket, hash]) => ({ bucket, hash }))
    return { map: map.name, buckets, hashes }
  })
  setCache(context, of, { hasCompared: true })
  send<RowsMessage>(context, from, { to: 'rows', body: { kind: 'compared', of, round, maps } })
}

export function receiveComparison(context: RowsContext, peer: string, { of, round, maps }: Compared): void {
  const streams = context.rows.sinks.get(peer)?.streams
  const stream = streams?.[of]
  if (streams === undefined || stream?.round !== round || stream.comparison.state !== 'requested') return
  const compared = stream.maps
    .flatMap(({ name }) => maps.find(({ map }) => map === name) ?? [])
    .filter(({ buckets, hashes }) => Math.max(buckets.length, hashes.length) <= comparedRowsMax)
  const answered: Stream = { ...stream, comparison: { state: 'answered', maps: compared } }
  setSink(context, peer, { streams: { ...streams, [of]: answered } })
}
