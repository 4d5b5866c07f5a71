// The invariants of partial sync. The reasons stand at the fields, in
// src/protocol/partial-sync/state.ts, sink-state.ts beside it, and src/protocol/state/partial-state.ts.

import { contextLeq, contextsDisjoint, sameContexts } from '../../../src/clocks/causal-context'
import { getOf } from '../../../src/clocks/replica-map'
import { champGet, emptyChamp } from '../../../src/core/collections/champ'
import { logItems } from '../../../src/core/collections/log'
import { classes, type DataClass } from '../../../src/protocol/base/data-class'
import { sameFields } from '../../../src/protocol/base/field-set'
import { confirmedOf, findContact, syncedOf } from '../../../src/protocol/kernel/outbox-context'
import { staleHashOf } from '../../../src/protocol/kernel/row-hooks'
import { cellsIn, type RowMap } from '../../../src/protocol/partial-sync/fields'
import { servedOf } from '../../../src/protocol/partial-sync/selectors'
import type { Sink, Stream } from '../../../src/protocol/partial-sync/sink-state'
import { filtersIn } from '../../../src/protocol/partial-sync/sinks'
import { type Cache, rowId, streamsOf, type WithRows } from '../../../src/protocol/partial-sync/state'
import { omittedFor } from '../../../src/protocol/replicated/kept-writers'
import { basicOf, type Filter, type Filters, withoutLimit } from '../../../src/protocol/selection/filter'
import { type Cells, changedCells } from '../../../src/protocol/selection/version'
import { dotsOf } from '../../../src/protocol/state/entry'
import type { NodeState } from '../../../src/protocol/state/node-state'
import type { Delta } from '../../../src/replica/replica'
import type { AnyCrdt } from '../../../src/types/contract'
import { hasTrueCuts, type Rows } from './cuts'
import type { Area, Check, Invariants } from './invariant'

type Node = NodeState & WithRows

/** A step, as it concerns one class. If the step has added the state for rows, `before` has the same as `node`. */
interface Step {
  readonly node: Node
  readonly before: Node
  readonly of: DataClass
}

const hasRowsState = (node: NodeState): node is Node => 'rows' in node

const ofRows =
  (holds: (node: Node, before: Node) => boolean): Check =>
  (node, before) =>
    !hasRowsState(node) || holds(node, hasRowsState(before) ? before : node)

/** Checks the caches of a follower. A reset suspends their updates, and ends with one. */
const ofCache = (holds: (cache: Cache, step: Step) => boolean): Check =>
  ofRows((node, before) =>
    classes.every(of => {
      const { follower } = node.outbox[of]
      return follower === undefined || follower.reset !== undefined || holds(node.rows[of], { node, before, of })
    }),
  )

/** Checks the sinks whose peers follow. No patch updates the other sinks. */
const ofSink = (holds: (sink: Sink, peer: string, node: Node, before: Node) => boolean): Check =>
  ofRows((node, before) =>
    [...node.rows.sinks].every(([peer, sink]) => !findContact(node, peer)?.isSink || holds(sink, peer, node, before)),
  )

const ofStream = (holds: (stream: Stream, sink: Sink, step: Step & { readonly peer: string }) => boolean): Check =>
  ofSink((sink, peer, node, before) =>
    classes.every(of => {
      const stream = sink.streams?.[of]
      return stream === undefined || holds(stream, sink, { node, before, of, peer })
    }),
  )

const hasKey = (cells: unknown, key: string): boolean =>
  cells !== undefined && champGet(cells as Cells, key) !== undefined

/** Returns the entries of the outbox. A page stands for all of its entries. */
function changesIn({ outbox }: Node, of: DataClass): Delta<AnyCrdt>[] {
  const { pages, recent } = outbox[of].follower!.outbox
  return [...pages, ...logItems(recent)].map(({ delta }) => delta)
}

function isRunning(node: Node, { from, round }: { readonly from: string; readonly round: number }): boolean {
  const source = findContact(node, from)?.source
  return source?.isOpen === true && source.round === round
}

const ofCaches = {
  'Confirmed state has no rows of a map that has some in `table`.': ofCache(({ table }, { node, of }) =>
    table.every((cells, at) => cells === undefined || confirmedOf(node, of).state[at].size === 0),
  ),
  'A row that a pending change touches stays in `table` or in `kept`.': ofCache(
    ({ table, kept }, { node, before, of }) => {
      if (table === before.rows[of].table || before.outbox[of].follower?.reset) return true
      const { seen } = confirmedOf(node, of)
      const pending = changesIn(node, of).filter(delta => contextsDisjoint(dotsOf(delta), seen))
      return before.rows[of].table.every((cells = emptyChamp(), at) =>
        changedCells(cells, table[at] ?? emptyChamp()).every(
          ({ key, now }) =>
            now !== undefined ||
            kept.has(rowId({ of, at }, key)) ||
            pending.every(({ state }) => !hasKey(state[at], key)),
        ),
      )
    },
  ),
  'The row at the cut of a loaded window is in `table`.': ofCache(({ loaded, table }) =>
    [...loaded.values()].every(({ cut }) => !cut?.last || table.some(cells => hasKey(cells, cut.last!.key))),
  ),
  'A row is kept only while an entry in the outbox touches it, or `written` names it.': ofCache(
    ({ kept }, { node, before, of }) =>
      [...kept].every(
        ([id, [{ at }, key]]) =>
          [node, before].some(({ rows }) => rows.written.has(id)) ||
          changesIn(node, of).some(({ state }) => hasKey(state[at], key)),
      ),
  ),
  'Each kept row is stale.': ofCache(({ kept, stale }) =>
    [...kept.values()].every(([, key]) => stale === undefined || stale.keyHashes.includes(staleHashOf(key))),
  ),
  'Except during a reset, `seen` has exactly the dots of confirmed state.': ofCache(({ seen }, { node, of }) =>
    sameContexts(seen, confirmedOf(node, of).seen),
  ),
  'The cache is not written while a change of confirmed state waits for the next write.': ofCache(
    ({ disk }, { node, before, of }) =>
      before.life === 0 || disk === before.rows[of].disk || node[of].disk.gathered === undefined,
  ),
  'Except during a reset, each patch belongs to a handshake whose sync is running.': ofCache((_, { node, of }) =>
    node.rows.patches.every(patch => patch.of !== of || isRunning(node, patch)),
  ),
  'A series has `pause` exactly if the sync of its handshake has ended.': ofRows(node =>
    classes.every(of => {
      const { progress } = node.rows[of]
      return progress === undefined || isRunning(node, progress) === (progress.pause === undefined)
    }),
  ),
} satisfies Invariants

/** Returns the filters that were sent to the current upstream. */
function askedOf(node: Node): Filters | undefined {
  const { asked } = node.rows
  return asked?.round === findContact(node, node.outbox.upstream)?.source?.round ? asked?.filters : undefined
}

/** Returns the forms in which an upstream may be asked for a filter. */
const formsOf = (filter: Filter): string[] => [filter, withoutLimit(filter), basicOf(filter)].map(({ id }) => id)

/** Returns the filters that a node loads for its sinks and its neighbors. */
function filtersOfPeers({ rows }: Node): Filter[] {
  const served = [...rows.sinks.values()].flatMap(sink =>
    streamsOf(sink).flatMap(({ mode, maps }) => (mode === 'offer' ? [] : maps.flatMap(map => filtersIn(sink, map)))),
  )
  return [...served, ...[...rows.theirs.values()].flatMap(({ loaded, loading }) => [...loaded, ...loading])]
}

/** This filter selects no rows (`neighbor-dots.ts`). */
const namesNeighbors = (field: string): boolean => field === '\u0001neighbors'

const ofFilters = {
  'Each filter that a subscriber, a sink or a neighbor uses is asked for, or is in `refused`.': ofRows(node => {
    const { own, refused } = node.rows
    const asked = askedOf(node)
    if (asked === undefined) return true
    // The state does not list the maps that load on demand. Those with a filter here do.
    const onDemand = new Set(Array.from(asked.values(), ({ field }) => field))
    const subscribed = [...own.values()].flatMap(({ filter, subscribers }) => (subscribers > 0 ? filter : []))
    return [...subscribed, ...filtersOfPeers(node)]
      .filter(({ field }) => onDemand.has(field))
      .every(filter => formsOf(filter).some(id => asked.has(id) || refused.has(id)))
  }),
  'A filter is asked for only while it is in `own`, `written`, `theirs`, `sinks` or `parked`.': ofRows(node => {
    const { own, written, parked } = node.rows
    const asked = askedOf(node)
    if (asked === undefined) return true
    const ofParked = [...parked.values()].flatMap(({ patches }) => [...patches.at(-1)!.served.values()])
    const ofOwn = Array.from(own.values(), ({ filter }) => filter)
    const used = new Set([...ofOwn, ...written.values(), ...filtersOfPeers(node), ...ofParked].flatMap(formsOf))
    return [...asked.values()].every(({ id, field }) => used.has(id) || namesNeighbors(field))
  }),
} satisfies Invariants

function rowsOf(maps: readonly RowMap[], { state }: Delta<AnyCrdt>): Rows {
  const infoOf = (name: string) => maps.find(map => map.name === name)!
  return { infoOf, cellsOf: name => cellsIn(state, infoOf(name)) }
}

const ofSinks = {
  'A sink with a queue or a due stream is in `due`, and one with a queue is held.': ofSink((sink, peer, { rows }) => {
    if (sink.queue.length > 0) return sink.isHeld && rows.due.includes(peer)
    return rows.due.includes(peer) || streamsOf(sink).every(({ isDue }) => !isDue)
  }),
  'Unless its sink is held, a stream in the mode `next` serves only filters that the sink wants.': ofStream(
    ({ mode, maps, served }, sink) => {
      if (sink.isHeld || mode !== 'next') return true
      const wanted = new Set(maps.flatMap(map => filtersIn(sink, map).map(({ id }) => id)))
      return [...served.keys()].every(id => wanted.has(id))
    },
  ),
  'Each window that this store counts has the right cut for `base`, or else for the current version.': ofStream(
    ({ maps, holdings, base }, sink, { node, before, of, peer }) => {
      const hasSameRows = syncedOf(node, of) === syncedOf(before, of) && node.rows[of].table === before.rows[of].table
      const hasSameKept = node.rows[of].kept === before.rows[of].kept
      if (hasSameRows && hasSameKept && sink === before.rows.sinks.get(peer)) return true
      const rows = rowsOf(maps, base ?? servedOf(node, of))
      return [...holdings.values()].every(({ selection }) => hasTrueCuts(rows, selection))
    },
  ),
  'The portions of a series are numbered without a gap.': ofStream(({ series }) => {
    const patches = series?.patches ?? []
    return patches.slice(1).every(({ first }, at) => first === patches[at]!.first + patches[at]!.portions.length)
  }),
  'If `holders` is set, it has the current selection of each sink for each of its maps.': ofRows(({ rows }) => {
    const { holders, sinks } = rows
    if (holders === undefined) return true
    return [...sinks].every(([peer, sink]) =>
      streamsOf(sink).every(({ maps, holdings }) =>
        maps.every(map =>
          holders.some(
            each => each.peer === peer && each.map === map && each.selection === holdings.get(map)?.selection,
          ),
        ),
      ),
    )
  }),
} satisfies Invariants

const ofCopies = {
  'A list has each writer of the copies that it has started.': ({ partial: { copies, lists } }) =>
    [...copies.values()].every(({ of, hidden, cutoff, sync }) =>
      lists
        .filter(list => list.of === of && list.cutoff === cutoff && sameFields(list.omitted, omittedFor(hidden, of)))
        .every(({ writers }) => sync.replica.seen.ids.every(id => getOf(writers, id) !== undefined)),
    ),
  'Each peer of a copy syncs its class with no other machine.': node =>
    [...node.partial.copies.values()].every(({ number, of, peers }, _, all) =>
      [...peers].every(
        peer =>
          !node[of].sync.peers.has(peer) &&
          all.every(other => other.number === number || other.of !== of || !other.peers.has(peer)),
      ),
    ),
  'A copy with peers has the dots of confirmed state, or some of them if it `isQuiet`.': node =>
    [...node.partial.copies.values()].every(
      ({ of, peers, isQuiet, sync }) =>
        peers.size === 0 || (isQuiet ? contextLeq : sameContexts)(sync.replica.seen, syncedOf(node, of).seen),
    ),
} satisfies Invariants

export const invariants = { ...ofCaches, ...ofFilters, ...ofSinks, ...ofCopies }

export const partialSync: Area = {
  invariants,
  reads: (node: NodeState & Partial<WithRows>) => {
    const { rows, partial, eventual, causal, outbox } = node
    return rows || partial.copies.size > 0 ? [rows, partial, eventual, causal, outbox] : []
  },
  statedIn: [
    'protocol/partial-sync/state.ts',
    'protocol/partial-sync/sink-state.ts',
    'protocol/state/partial-state.ts',
  ],
}
