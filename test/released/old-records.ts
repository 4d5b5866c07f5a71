// Writes the records with which release 0ea9a66 retired writers, and set versions of another edition aside.

import { type AnyCrdt, type Delta, encode, merge, type ReplicaId, replicaId } from 'meldkit'
import { rangeContext } from '../../src/clocks/causal-context'
import { emptyReplicaMap, getOf, mapReplicas, type ReplicaMap, setOf } from '../../src/clocks/replica-map'
import { isSummary } from '../../src/protocol/storage/old-editions'
import { recordKey } from '../../src/protocol/storage/record-log'
import { leafFieldsOf, withLeafField } from '../../src/protocol/sync/core/leaf-fields'
import { withBlobs } from '../../src/protocol/wire/blobs'
import { makeDelta } from '../../src/replica/replica'
import { type CounterState, countOf, isFoldable, makeRow } from '../../src/types/counter-rows'

type Version = Delta<AnyCrdt>

export interface Edition {
  readonly number: number
  /** The data with the summary writer in place of the retired ones. */
  readonly version: Version
  /** The dots, marks and counts of the retired writers. */
  readonly past: Version
}

function withCounts(type: AnyCrdt, state: unknown, from: unknown, rowsOf: (rows: CounterState) => CounterState) {
  return leafFieldsOf(type, from).reduce(
    (all, place) => (isFoldable(place.type) ? withLeafField(all, place, rowsOf(place.get(from) as CounterState)) : all),
    state,
  )
}

const only = <Value>(map: ReplicaMap<Value>, isKept: (id: ReplicaId) => boolean) =>
  mapReplicas(map, (value, id) => (isKept(id) ? value : undefined))

/** Returns the part of a version that some writers have left. They must have changed only counters. */
function partOf(type: AnyCrdt, { seen, chains, stamp, state }: Version, has: (id: ReplicaId) => boolean): Version {
  const counts = withCounts(type, type.bottom, state, rows => only(rows, has))
  return makeDelta<AnyCrdt>(true, only(seen, has), emptyReplicaMap(), only(chains, has), stamp, counts)
}

/** Replaces some writers, and the summary writer of the previous edition, by the summary writer `~retired#<number>`. */
export function retire(type: AnyCrdt, version: Version, number: number, retires: (id: ReplicaId) => boolean): Edition {
  const isGone = (id: ReplicaId) => isSummary(id) || retires(id)
  const stays = (id: ReplicaId) => !isGone(id)
  const summary = replicaId('~retired', number)
  const past = partOf(type, version, isGone)
  const state = withCounts(type, version.state, version.state, rows => {
    const sum = countOf(only(rows, isGone))
    return sum === 0 ? only(rows, stays) : setOf(only(rows, stays), summary, makeRow(1, sum, 0, 0))
  })
  const seen = setOf(only(version.seen, stays), summary, getOf(rangeContext(summary, 1, 1), summary)!)
  const stamp = past.chains.values.reduce((latest, marks) => Math.max(latest, marks.at(-1)?.stamp ?? 0), 1)
  const chains = setOf(only(version.chains, stays), summary, [{ counter: 1, hash: 0, stamp }])
  return { number, past, version: makeDelta<AnyCrdt>(false, seen, version.ahead, chains, version.stamp, state) }
}

/**
 * Returns the version on which a retired writer goes on. Its old sums are baselines, because the summary writer has
 * them.
 */
export function withReturned(type: AnyCrdt, { version, past }: Edition, writer: ReplicaId): Version {
  const own = partOf(type, past, id => id === writer)
  const closed = (rows: CounterState) => mapReplicas(rows, ({ at, sum }) => makeRow(at, sum, at, sum))
  return merge(type, version, { ...own, state: withCounts(type, own.state, own.state, closed) })
}

/** Returns the records of eventual data: a snapshot and, on a server, the retired part of each edition. */
export function recordsOf(type: AnyCrdt, version: Version, editions: readonly Edition[] = [], snapshot = 1) {
  return new Map([
    [recordKey('eventual', snapshot, true), encode(type, version)],
    ...editions.map(({ number, past }) => [`eventual/past/${number}`, encode(type, past)] as const),
  ])
}

/** Returns the value of a record `eventual/aside/<number>`. `lacks` are the fields that its store could not read. */
export const deferredRecord = (type: AnyCrdt, version: Version, lacks: readonly string[] = []): Uint8Array =>
  withBlobs(to => {
    to.head.list(lacks, name => to.head.value(name))
    to.blob(encode(type, version))
  })
