/** Builds the patch that updates the rows of a follower. Each class has its own patches. */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  countDots,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { addWriters } from '../../codec/size-writer'
import { memoByIdentity, once } from '../../core/base/memo'
import { champOf } from '../../core/collections/champ'
import { encode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import { fieldSet } from '../base/field-set'
import { partialMaps } from '../base/pseudo-fields'
import { baseOf } from '../kernel/outbox-context'
import { type Filter, isSameCut } from '../selection/filter'
import { select } from '../selection/selection'
import type { Selector } from '../selection/selector'
import { eachInSlices, type Slices } from '../selection/slices'
import { windowIdOf } from '../selection/stand-ins'
import { type Change, changeBetween } from '../selection/version'
import type { NodeState } from '../state/node-state'
import { hiddenFor, syncWith } from '../state/partial-state'
import { bytesOf } from '../sync/core/item-size'
import type { PatchEnd } from '../wire/row-messages'
import { comparisonFor } from './compare'
import { extraWriters } from './extra-writers'
import {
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
import { askHeld } from './idle-windows'
import { neighborWriters } from './neighbor-dots'
import { withRowDiffs } from './row-diffs'
import { ensureSelector, servedOf, versionOf } from './selectors'
import { type Serving, servableFilters } from './servable'
import type { NextPatch, Sink, Stream, Unsent } from './sink-state'
import { cachedMaps, filtersOf, newIn, noFilters, onlyIn, type RowsContext } from './state'
import {
  type Entry,
  firstUpdate,
  type Holding,
  nextUpdate,
  offeredUpdate,
  type Reader,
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
  /** True if a field has changed. Any field can change the rights to a map. */
  readonly hasChanged: boolean
  readonly gain: Delta<AnyCrdt> | undefined
  /** The maps of which this store holds only some rows itself. */
  readonly cached: readonly RowMap[]
  readonly changeSince: (base: Delta<AnyCrdt>) => Change
  /** Followers that get the same rows share their bytes. */
  readonly made: Map<string, PatchContent>
}

interface PatchContent {
  readonly portions: readonly Pick<Unsent, 'rows' | 'bytes'>[]
  readonly delta: Delta<AnyCrdt> | undefined
  readonly edits: Uint8Array | undefined
}

export const haveChanged = (maps: readonly RowMap[], { before, now }: Pick<Step, 'before' | 'now'>): boolean =>
  maps.some(({ at }) => before.state[at] !== now.state[at])

export function stepOf(context: RowsContext, settings: RowsSettings, earlier: NodeState, of: DataClass): Step {
  const { type } = settings[of]
  const before = servedOf(earlier, of)
  const now = servedOf(context, of)
  const hasChanged = type.children.some((_, at) => before.state[at] !== now.state[at])
  const gain = haveChanged(mapsOf(settings, of), { before, now }) ? gainOf(context, type, of, before, now) : undefined
  const version = once(() => versionOf(context, settings, of, now))
  const changeSince = memoByIdentity((base: Delta<AnyCrdt>) =>
    changeBetween(versionOf(context, settings, of, base), version()),
  )
  return {
    of,
    type,
    before,
    now,
    editBytesMax: (settings.messageBytes ?? Infinity) / 2,
    hasChanged,
    gain,
    cached: cachedMaps(context, settings, of),
    changeSince,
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
  /** A patch may outlast its step, so it only reads this. */
  readonly context: RowsContext
  readonly peer: string
  /** True if more than the rows may have changed for this peer. */
  readonly isNamed: boolean
}

export function servingOf(
  { context, peer }: Omit<Sending, 'isNamed'>,
  step: Step,
  sink: Sink,
  stream: Stream,
): Serving {
  const { of, cached } = step
  const base = stream.base ?? step.before
  return {
    context,
    peer,
    sink,
    stream,
    cached,
    selector: ensureSelector(context, of),
    change: step.changeSince(base),
    gain: base === step.before ? step.gain : undefined,
  }
}

/** The rows and filters that a follower has after a patch, and the updates that lead there. */
interface Selected extends Pick<Stream, 'served' | 'holdings'> {
  readonly updates: readonly RowUpdate[]
}

/** A follower's filters on one map. */
type Wanted = readonly [reader: Reader, filters: readonly Filter[]]

function* selectRows(serving: Serving, wanted: readonly Wanted[], writers: Set<ReplicaId>): Slices<Selected> {
  const { context, sink, stream, selector, change } = serving
  const { maps, mode, served, comparison } = stream
  const holdings = new Map<RowMap, Holding>()
  const updates: RowUpdate[] = []
  const filters: Filter[] = []
  for (const [reader, given] of wanted) {
    const { map, rule, isRuled } = reader
    if (mode === 'offer' && !isRuled) {
      updates.push(offeredUpdate(map, cellsIn(baseOf(context, map.of).state, map)))
      filters.push(...given)
      continue
    }
    const last = mode === 'next' ? stream.holdings.get(map) : undefined
    const selection = yield* select(selector, change, rule, given, last?.selection, sink.idle)
    const digests = mode === 'first' ? sink.want?.held.find(each => each.map === map.name) : undefined
    const finer = comparison.state === 'answered' ? comparison.maps.find(each => each.map === map.name) : undefined
    const update = last
      ? yield* nextUpdate(reader, serving, last, selection, writers)
      : yield* firstUpdate(reader, serving, selection, digests, finer)
    if (update !== undefined) updates.push(update)
    holdings.set(map, last?.selection === selection && last.withdrawn === undefined ? last : { selection })
    for (const filter of selection.filters) if (windowIdOf(filter) === undefined) filters.push(filter)
  }
  const isServed = ({ id, cut }: Filter): boolean => served.has(id) && isSameCut(cut, served.get(id)?.cut)
  return {
    updates,
    served: filters.length === served.size && filters.every(isServed) ? served : filtersOf(filters),
    holdings: maps.every(map => holdings.get(map) === stream.holdings.get(map)) ? stream.holdings : holdings,
  }
}

/** Returns the work for the next patch of a stream. Undefined if that waits for rows of the upstream, or for hashes. */
export function makePatch(sending: Sending, step: Step, sink: Sink, stream: Stream): Slices<NextPatch> | undefined {
  const { context, peer, isNamed } = sending
  if (stream.comparison.state === 'requested') return undefined
  const serving = servingOf(sending, step, sink, stream)
  const wanted: Wanted[] = []
  for (const map of stream.maps) {
    const reader = readerOf(context, peer, map)
    const filters = (!isNamed && stream.holdings.get(map)?.selection.wanted) || servableFilters(serving, reader)
    if (filters === undefined) return undefined
    wanted.push([reader, filters])
  }
  return patchSlices(serving, step, wanted)
}

function* patchSlices(serving: Serving, step: Step, wanted: readonly Wanted[]): Slices<NextPatch> {
  const { context, peer, stream, selector } = serving
  const writers = new Set(stream.unsent.ids)
  const selected = yield* selectRows(serving, wanted, writers)
  const { updates, served, holdings } = selected
  const request = comparisonFor(serving, updates)
  const question = askHeld(serving.sink, stream, holdings)
  if (request || question) {
    // The answer to `compare` comes last, and ends the wait.
    const last = request ?? ({ kind: 'compare', of: step.of, round: stream.round, maps: [] } as const)
    return { kind: 'compare', requests: question ? [question, last] : [last] }
  }

  const { mode, maps, isDue, hasPatch } = stream
  const hasSameFilters = served === stream.served
  if (mode === 'offer' && !isDue && !haveChanged(maps, step) && hasSameFilters) return { kind: 'nothing' }
  if (mode === 'next' && hasPatch && updates.length + writers.size === 0 && hasSameFilters) {
    if (!isDue && holdings === stream.holdings) return { kind: 'nothing' }
    return { kind: 'patch', portions: [], stream: { ...stream, holdings, base: undefined, isDue: isPartial(holdings) } }
  }

  if (mode !== 'offer' && !hasPatch) for (const id of extraWriters(step.now, peer, stream)) writers.add(id)
  for (const id of neighborWriters(serving, step.now.seen)) writers.add(id)
  const diffed = withRowDiffs(step.type, stream.base ?? step.before, step.now, updates, step.editBytesMax)
  const content = diffed
    ? yield* buildContent(selector, { ...step, gain: diffed.delta }, diffed.updates, writers)
    : yield* contentFor(selector, step, updates, writers)
  const { seen: needed } = syncWith(context, step.of, peer).replica
  const end = patchEndOf(serving, step, stream, selected, needed, content.edits)
  const portions = unsentPortions(step.of, stream.round, content, end)
  return { kind: 'patch', portions, stream: streamAfter(stream, selected, needed, step.now) }
}

/** @param needed The dots that anti-entropy has for the follower. The patch waits for them. */
function patchEndOf(
  serving: Serving,
  { of, now, cached }: Step,
  stream: Stream,
  { updates, served }: Selected,
  needed: CausalContext,
  edits: Uint8Array | undefined,
): PatchEnd {
  const { mode, maps } = stream
  const cleared = updates.flatMap(update => update.cleared ?? [])
  // Anti-entropy forwards these dots in a later message. Waiting for it would show the other fields before their rows.
  const adopted = serving.context.adopted?.[of] ?? emptyContext()
  return {
    mode,
    position: cached.length > 0 ? serving.context.rows[of].position : countDots(now.seen),
    needs: subtractContexts(needed, joinContexts(stream.needed, adopted)),
    edits,
    dropped: updates.flatMap(({ map, dropped }) => (dropped.length > 0 ? { map: map.name, keys: dropped } : [])),
    cleared: mode === 'first' ? cleared.concat(withheld(serving, of, maps)) : cleared,
    added: newIn(served, mode === 'next' ? stream.served : noFilters),
    removed: mode === 'next' ? onlyIn(stream.served, served) : [],
  }
}

/** The last portion has the edits and the end. */
function unsentPortions(of: DataClass, round: number, { portions, delta }: PatchContent, end: PatchEnd): Unsent[] {
  let left = portions.reduce((sum, { bytes }) => sum + bytes, 0)
  return portions.map(({ rows, bytes }, at) => {
    const isLast = at === portions.length - 1
    left -= bytes
    return {
      kind: 'portion',
      of,
      round,
      rows,
      edits: isLast ? delta : undefined,
      bytes,
      bytesAfter: portions.length > 1 ? left : undefined,
      end: isLast ? end : undefined,
    }
  })
}

/** Returns true if some new filters are left to the next patch. */
export const isPartial = (holdings: Stream['holdings']): boolean =>
  [...holdings.values()].some(({ selection }) => selection.isPartial)

/** Returns a stream after a patch that leads to the version `now`. */
function streamAfter(
  { round, maps, mode, sent, unsent, series }: Stream,
  { served, holdings }: Selected,
  needed: CausalContext,
  now: Delta<AnyCrdt>,
): Stream {
  return {
    round,
    maps,
    mode: mode === 'offer' ? mode : 'next',
    hasPatch: true,
    served,
    holdings,
    base: undefined,
    isDue: isPartial(holdings),
    needed,
    unsent: emptyContext(),
    sent: joinContexts(sent, dotsBy(now.seen, unsent.ids)),
    searched: now.seen,
    series,
    comparison: { state: 'none' },
  }
}

/** Clears the private maps that this schema lacks. The follower's rows may be those of an earlier user. */
function withheld({ context, peer }: Serving, of: DataClass, known: readonly RowMap[]): PatchEnd['cleared'] {
  const partial = partialMaps(fieldSet(hiddenFor(context, peer)), of)
  return partial.flatMap(map => (hasMap(known, map) ? [] : { map, count: 1, buckets: [0] }))
}

const sharedRowsMax = 64
const portionBytes = 64 * 1024
/** Adding a row to a portion costs about as much as testing this many. */
const packCost = 4

function* contentFor(
  selector: Selector,
  step: Step,
  updates: readonly RowUpdate[],
  writers: Set<ReplicaId>,
): Slices<PatchContent> {
  if (updates.some(({ whole, edits }) => whole.length + edits.length > sharedRowsMax))
    return yield* buildContent(selector, step, updates, writers)
  const keysOf = (entries: readonly Entry[]): string[] => entries.map(([key]) => key)
  const rows = updates.map(({ map, isStripped, whole, edits }) => [map.at, isStripped, keysOf(whole), keysOf(edits)])
  const name = JSON.stringify([rows, ...writers])
  const content = step.made.get(name) ?? (yield* buildContent(selector, step, updates, writers))
  step.made.set(name, content)
  return content
}

/** Splits the whole rows into portions, and encodes the edits. The last portion has the dots of `writers`. */
function* buildContent(
  { sliceRows }: Selector,
  { type, now, gain }: Step,
  updates: readonly RowUpdate[],
  writers: Set<ReplicaId>,
): Slices<PatchContent> {
  const portions: PatchContent['portions'][number][] = []
  let table: Table = []
  let edited: Table = []
  let bytes: number = 0
  for (const { map, whole, edits } of updates) {
    let from = 0
    const endPortion = (to: number): void => {
      portions.push({ rows: versionOfCells(type, now, withCells(table, map, champOf(whole.slice(from, to)))), bytes })
      table = []
      from = to
      bytes = 0
    }
    let at = 0
    yield* eachInSlices(whole, sliceRows, ([key, cell]) => {
      const size = key.length + bytesOf(map.cell, cell)
      // A long row has its own portion, whose bytes then stay the same if another row is withdrawn after a break.
      if (size >= portionBytes && bytes > 0) endPortion(at)
      bytes += size
      at++
      if (bytes >= portionBytes) endPortion(at)
      return packCost
    })
    table = withCells(table, map, champOf(whole.slice(from)))
    edited = withCells(edited, map, champOf(edits))
  }
  const delta = gain && edited.length > 0 ? { ...gain, state: stateOf(type, edited) } : undefined
  if (delta !== undefined) addWriters(writers, type, delta.state)
  portions.push({ rows: versionOfCells(type, now, table, [...writers, ...(delta?.seen.ids ?? [])]), bytes })
  return { portions, delta, edits: delta && encode(type, delta) }
}
