/**
 * Builds the patch that updates the rows of a follower (a client, or a server that is the client of another). The
 * eventual and the causal maps each form a *class*, with separate patches. *Dots* are the ids of changes: a writer and
 * a counter.
 */

import {
  contextLeq,
  contextsDisjoint,
  countDots,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { memoByIdentity } from '../../core/base/memo'
import { champOf } from '../../core/collections/champ'
import { encode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { fieldSet } from '../field-set'
import type { DataClass } from '../node-message'
import type { NodeState } from '../node-state'
import { baseOf } from '../outbox/context'
import { isFollowing } from '../outbox/roles'
import { hiddenFor, syncWith } from '../replicated/partial-state'
import { type Filter, type Filters, isCovered } from '../selection/filter'
import { bytesOf } from '../sync/item-size'
import {
  addWriters,
  cellsIn,
  dotsBy,
  hasMap,
  mapsOf,
  type RowMap,
  type RowsSettings,
  stateOf,
  type Table,
  versionOfCells,
  withCells,
} from './fields'
import { markedMaps } from './markers'
import type { PatchEnd } from './messages'
import { withRowDiffs } from './row-diffs'
import { filtersIn } from './sinks'
import {
  cachedMaps,
  filtersOf,
  noFilters,
  onlyIn,
  type RowsContext,
  type Sink,
  type Stream,
  type Unsent,
} from './state'
import {
  type Difference,
  differenceOf,
  type Entry,
  firstUpdate,
  nextUpdate,
  offeredUpdate,
  type RowUpdate,
  readerOf,
} from './updates'

/** One class at the end of a step, with the work that its followers share. */
export interface Step {
  readonly of: DataClass
  readonly type: AnyCrdt
  readonly before: Delta<AnyCrdt>
  readonly now: Delta<AnyCrdt>
  readonly editBytesMax: number
  readonly hasChanged: boolean
  readonly gain: Delta<AnyCrdt> | undefined
  /** The maps of which this store holds only some rows itself. */
  readonly cached: readonly RowMap[]
  /** The differences of this step, by the position of their map. */
  readonly differences: readonly (Difference | undefined)[]
  readonly differenceTo: (base: Delta<AnyCrdt>) => (map: RowMap) => Difference
  /** Followers that get the same rows share their bytes. */
  readonly made: Map<string, PatchContent>
}

interface PatchContent {
  readonly parts: readonly Pick<Unsent, 'rows' | 'bytes'>[]
  readonly delta: Delta<AnyCrdt> | undefined
  readonly edits: Uint8Array | undefined
}

export function stepOf(context: RowsContext, settings: RowsSettings, earlier: NodeState, of: DataClass): Step {
  const { type } = settings[of]
  const [before, now] = [baseOf(earlier, of), baseOf(context, of)]
  const changed = mapsOf(settings, of).filter(map => before.state[map.at] !== now.state[map.at])
  const hasChanged = changed.length > 0
  const gain = hasChanged ? gainOf(context, type, of, before, now) : undefined
  const differenceTo = memoByIdentity((base: Delta<AnyCrdt>) =>
    memoByIdentity((map: RowMap) => differenceOf(map, base, now, base === before ? gain : undefined)),
  )
  const differences: Difference[] = []
  for (const map of changed) differences[map.at] = differenceTo(before)(map)
  return {
    of,
    type,
    before,
    now,
    editBytesMax: (settings.messageBytes ?? Infinity) / 2,
    hasChanged,
    gain,
    cached: cachedMaps(context, settings, of),
    differences,
    differenceTo,
    made: new Map(),
  }
}

/**
 * Returns the delta of a step, if a follower can apply it to single rows. It cannot if a removal has arrived before its
 * target.
 */
function gainOf(
  { rowGains }: RowsContext,
  type: AnyCrdt,
  of: DataClass,
  before: Delta<AnyCrdt>,
  now: Delta<AnyCrdt>,
): Delta<AnyCrdt> | undefined {
  const gains = [...(rowGains?.values() ?? [])].flatMap(gain => (gain.of === of ? [gain.delta] : []))
  if (gains.length === 0 || !gains.every(delta => delta?.names)) return undefined
  const gain = (gains as Delta<AnyCrdt>[]).reduce((all, delta) => merge(type, all, delta))
  const isNext = contextsDisjoint(gain.seen, before.seen) && contextsDisjoint(gain.seen, before.ahead)
  return isNext && contextLeq(gain.ahead, now.seen) ? gain : undefined
}

/** One follower in a step. */
export interface Sending {
  readonly context: RowsContext
  readonly peer: string
  /** True if more than the rows may have changed for this peer. */
  readonly isNamed: boolean
}

/** Returns the filters that a follower can get now. A store that holds only some rows must load them first. */
function servable({ context }: Sending, { of, cached }: Step, sink: Sink, stream: Stream): Filters | 'later' {
  const { loaded } = context.rows[of]
  if (stream.mode === 'offer') return loaded
  const wanted = filtersIn(sink, stream)
  const isHere = (filter: Filter): boolean => !hasMap(cached, filter.field) || isCovered(filter, loaded)
  const filters = wanted.filter(isHere)
  // Otherwise the follower would drop the rows of the remaining filters, only to receive them again.
  if (stream.mode === 'first' && filters.length < wanted.length && isFollowing(context)) return 'later'
  const { served } = stream
  return filters.length === served.size && filters.every(({ id }) => served.has(id)) ? served : filtersOf(filters)
}

/** Returns the next patch of a stream, `later` if that must wait, or undefined if there is nothing to send. */
export function patchFor(
  sending: Sending,
  step: Step,
  sink: Sink,
  stream: Stream,
): { readonly parts: readonly Unsent[]; readonly stream: Stream } | 'later' | undefined {
  const { context, peer } = sending
  const { of, now, cached } = step
  const { round, maps, mode, served, unsent } = stream
  const filters = sending.isNamed ? servable(sending, step, sink, stream) : served
  if (filters === 'later') return filters
  if (mode === 'offer' && !stream.isDue && !step.hasChanged && filters === served) return undefined
  const writers = new Set(unsent.ids)
  const updates = maps.flatMap(map => {
    const reader = readerOf(context, peer, map)
    const cells = cellsIn(now.state, map)
    if (mode === 'next')
      return nextUpdate(reader, [served, filters], step.differenceTo(stream.base ?? step.before)(map), writers) ?? []
    if (mode === 'offer' && reader.canRead === undefined) return offeredUpdate(map, cells)
    return firstUpdate(
      reader,
      filters,
      cells,
      mode === 'first' ? sink.want?.held.find(each => each.map === map.name) : undefined,
    )
  })
  if (mode === 'next' && stream.hasPatch && updates.length + writers.size === 0 && filters === served)
    return stream.isDue ? { parts: [], stream: { ...stream, base: undefined, isDue: false } } : undefined
  // The follower's next timestamps must be later than those of the deletions that it has missed.
  if (mode !== 'offer' && !stream.hasPatch) addLatestWriter(writers, now)
  const base = stream.base ?? step.before
  const diffed = withRowDiffs(step.type, base, now, updates, step.editBytesMax)
  const { parts, delta, edits } = diffed
    ? buildContent({ ...step, gain: diffed.delta }, diffed.updates, writers)
    : contentFor(step, updates, writers)
  const { seen: needed } = syncWith(context, of, peer).replica
  const end: PatchEnd = {
    mode,
    position: cached.length > 0 ? context.rows[of].position : countDots(now.seen),
    needs: subtractContexts(needed, stream.needed),
    edits,
    dropped: updates.flatMap(({ map, dropped }) => (dropped.length > 0 ? { map: map.name, keys: dropped } : [])),
    cleared: updates
      .flatMap(({ cleared }) => cleared ?? [])
      .concat(mode === 'first' ? withheld(sending, of, maps) : []),
    added: onlyIn(filters, mode === 'next' ? served : noFilters),
    removed: mode === 'next' ? onlyIn(served, filters) : [],
  }
  const sent = joinContexts(stream.sent, dotsBy(now.seen, unsent.ids))
  let left = parts.reduce((sum, { bytes }) => sum + bytes, 0)
  return {
    parts: parts.map(({ rows, bytes }, at) => {
      const isLast = at === parts.length - 1
      left -= bytes
      const bytesAfter = parts.length > 1 ? left : undefined
      return {
        kind: 'part',
        of,
        round,
        rows,
        edits: isLast ? delta : undefined,
        bytes,
        bytesAfter,
        end: isLast ? end : undefined,
      }
    }),
    stream: {
      round,
      maps,
      mode: mode === 'offer' ? mode : 'next',
      hasPatch: true,
      served: filters,
      base: undefined,
      isDue: false,
      needed,
      unsent: emptyContext(),
      sent,
      series: stream.series,
    },
  }
}

/** Clears the private maps that this schema lacks. The follower's rows may be those of an earlier user. */
function withheld({ context, peer }: Sending, of: DataClass, known: readonly RowMap[]): PatchEnd['cleared'] {
  const marked = markedMaps(fieldSet(hiddenFor(context, peer)), of)
  return marked.flatMap(map => (hasMap(known, map) ? [] : { map, count: 1, buckets: [0] }))
}

function addLatestWriter(writers: Set<ReplicaId>, { chains, stamp }: Delta<AnyCrdt>): void {
  const id = chains.ids.find((_, at) => chains.values[at]?.at(-1)?.stamp === stamp)
  if (id !== undefined) writers.add(id)
}

const sharedRowsMax = 64
const partBytes = 64 * 1024

function contentFor(step: Step, updates: readonly RowUpdate[], writers: Set<ReplicaId>): PatchContent {
  if (updates.some(({ whole, edits }) => whole.length + edits.length > sharedRowsMax))
    return buildContent(step, updates, writers)
  const keysOf = (entries: readonly Entry[]): string[] => entries.map(([key]) => key)
  const rows = updates.map(({ map, isStripped, whole, edits }) => [map.at, isStripped, keysOf(whole), keysOf(edits)])
  const name = JSON.stringify([rows, ...writers])
  const content = step.made.get(name) ?? buildContent(step, updates, writers)
  step.made.set(name, content)
  return content
}

/** Splits the whole rows into parts, and encodes the edits. The last part has the dots of `writers`. */
function buildContent({ type, now, gain }: Step, updates: readonly RowUpdate[], writers: Set<ReplicaId>): PatchContent {
  const parts: PatchContent['parts'][number][] = []
  let [table, edited, bytes]: [Table, Table, number] = [[], [], 0]
  for (const { map, whole, edits } of updates) {
    let from = 0
    const endPart = (to: number): void => {
      parts.push({ rows: versionOfCells(type, now, withCells(table, map, champOf(whole.slice(from, to)))), bytes })
      table = []
      from = to
      bytes = 0
    }
    whole.forEach(([key, cell], at) => {
      const size = key.length + bytesOf(map.cell, cell)
      // A long row has its own part, whose bytes then stay the same if another row is withdrawn after a break.
      if (size >= partBytes && bytes > 0) endPart(at)
      bytes += size
      if (bytes >= partBytes) endPart(at + 1)
    })
    table = withCells(table, map, champOf(whole.slice(from)))
    edited = withCells(edited, map, champOf(edits))
  }
  const delta = gain && edited.length > 0 ? { ...gain, state: stateOf(type, edited) } : undefined
  if (delta !== undefined) addWriters(writers, type, delta.state)
  parts.push({ rows: versionOfCells(type, now, table, [...writers, ...(delta?.seen.ids ?? [])]), bytes })
  return { parts, delta, edits: delta && encode(type, delta) }
}
