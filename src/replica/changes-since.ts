/** Finds the changes that a peer is missing, from the log, from saved deltas or from the state. */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextLeq,
  contextOfDots,
  contextsDisjoint,
  eachDotRange,
  emptyContext,
  joinContexts,
  rangeContext,
  subtractContexts,
  subtractRuns,
} from '../clocks/causal-context'
import { type Dot, isCounter } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { countReplicas, eachReplica, getOf, mapReplicas, type ReplicaMap } from '../clocks/replica-map'
import { aheadIn, hashChange } from '../codec/hash-writer'
import { invariant, show } from '../core/base/error'
import { findLast } from '../core/collections/arrays'
import { type Champ, champEach } from '../core/collections/champ'
import type { AnyCrdt, State } from '../types/contract'
import { deletionsOf } from '../types/sequences/delete-log'
import type { Content } from '../types/sequences/span'
import { eachSpan } from '../types/sequences/span-tree'
import type { SequenceState } from '../types/sequences/state'
import { isStruct } from '../types/shape'
import { latestStamp, type Mark, marksWithin, noMark } from './chain'
import { isUsable, usable } from './copies'
import { type Changes, loggedChanges } from './diff'
import { type Delta, emptyDelta, loggedDeltas, makeDelta, type Replica } from './replica'
import { merge } from './verbs'

// `storedChanges` infers which writes were removed from the dots (write ids) that a state still holds.
//
// The code that lists them is separate from the types, so that stores do not bundle it. It treats unknown types as
// opaque.

/** The dots of a state, grouped by what they reveal about past changes. */
export interface StateDots {
  /** The dots that occur in the state. */
  held: CollectedDots
  /** Dots that occur, but whose content was removed by a change that the state does not name. */
  cleared: CollectedDots
  /** The dots of each row that uses a dot more than once. One use can be removed while another stays. */
  readonly rows: CollectedDots[]
  /** True if the type removes dots without a trace, so that a dot that does not occur may have been removed. */
  forgets: boolean
  /** True if the state has content that cannot be traced to the change that wrote it. */
  isOpaque: boolean
}

/** Where trees and maps keep their `onConflict`. */
interface WithRule {
  readonly rule?: string
  readonly cell?: WithRule
}

type Parts = readonly unknown[]
type Store = readonly (Dot & { readonly value?: unknown })[]

const storeTags: readonly string[] = [
  'disableWinsFlag',
  'enableWinsFlag',
  'lwwRegister',
  'maxRegister',
  'minRegister',
  'mvRegister',
  'presence',
  'register',
]

/** Collects the dots of a state that has no pending removals. O(n). */
function stateDots(type: AnyCrdt, state: unknown): StateDots {
  const dots: StateDots = { held: undefined, cleared: undefined, rows: [], forgets: false, isOpaque: false }
  addState(dots, type, state)
  return dots
}

function addState(dots: StateDots, shown: AnyCrdt, state: unknown): void {
  const type = shown.lens?.stored ?? shown
  const { tag, children, bottom } = type
  const child = children[0]?.[1]
  const parts = state as Parts
  if (isStruct(type)) {
    // Fields of other schema versions follow the declared ones.
    if (parts.length > children.length) dots.isOpaque = true
    children.forEach(([, field], i) => addState(dots, field, parts[i]))
  } else if (tag === 'gCounter' || tag === 'pnCounter' || tag === 'resettableCounter') addCounter(dots, state)
  else if (tag === 'text' || tag === 'list') addSequence(dots, state, child, child !== undefined)
  else if (storeTags.includes(tag)) addStore(dots, state)
  else if (tag === 'addWinsSet' || tag === 'removeWinsSet' || tag === 'lwwMap' || tag === 'mvMap')
    eachEntry(dots, state, store => addStore(dots, store))
  else if (tag.startsWith('richText[') || tag === 'richDocument') {
    addSequence(dots, parts[0], undefined, false)
    eachEntry(dots, parts[1], store => addStore(dots, store))
  } else if (tag === 'orMap' || tag === 'tree') {
    const { rule, cell } = type as WithRule
    const hasRule = (rule ?? cell?.rule) !== undefined
    eachEntry(dots, state, row => addRow(dots, row, child, hasRule || isMarked(row)))
  } else if (tag === 'movableList') {
    addSequence(dots, parts[0], undefined, true)
    eachEntry(dots, parts[1], row => addRow(dots, row, child, true))
  } else if (state !== bottom || shown.kind === 'causal') dots.isOpaque = true
}

function eachEntry(dots: StateDots, map: unknown, visit: (entry: Parts) => void): void {
  dots.forgets = true
  champEach(map as Champ<string, Parts>, visit)
}

function addStore(dots: StateDots, store: unknown): void {
  dots.forgets = true
  for (const { id, counter } of store as Store) dots.held = collectDot(dots.held, id, counter)
}

/**
 * With `onConflict`, an edit leaves a mark under the dot of the edit. Another version of the program may have that
 * option when this one does not. In a tree, marks and the deletions that replace them are moves without a parent.
 */
function isMarked(row: Parts): boolean {
  return (row[0] as Store).some(
    ({ value }) => typeof value === 'string' || (value as { parent?: unknown })?.parent === false,
  )
}

/** A row is a tuple of dot stores, followed by the state of its child if it has one. */
function addRow(dots: StateDots, row: Parts, child: AnyCrdt | undefined, sharesDots: boolean): void {
  const start = dots.held?.length ?? 0
  row.forEach((part, i) => (child && i === row.length - 1 ? addState(dots, child, part) : addStore(dots, part)))
  if (sharesDots) dots.rows.push(dots.held?.slice(start))
}

/** A row holds a writer's latest sum, which includes the earlier ones, and the sum that was cleared. */
function addCounter(dots: StateDots, state: unknown): void {
  eachReplica(state as ReplicaMap<{ readonly at: number; readonly baseAt: number }>, ({ at, baseAt }, id) => {
    if (at > 0) dots.held = collectDot(dots.held, id, at)
    if (baseAt > 0) dots.cleared = collectDot(dots.cleared, id, baseAt)
  })
}

/** @param losesContent True if deleting an element also discards data that it holds or refers to. */
function addSequence(dots: StateDots, state: unknown, child: AnyCrdt | undefined, losesContent: boolean): void {
  const { root, writerLogs, pending, floor, revivals } = state as SequenceState<Content>
  const waiting = pending.pieces.length + pending.patches.length + countReplicas(pending.lost)
  if (waiting + countReplicas(pending.dropped) + countReplicas(floor) + revivals.length > 0) dots.isOpaque = true
  if (losesContent) dots.forgets = true
  eachSpan(root, ({ run, offset, length, isLive, content }) => {
    const first = run.start + offset
    dots.held = collectDot(dots.held, run.id, first, first + length - 1)
    if (!isLive && (content === null || losesContent)) dots.cleared = collectDot(dots.cleared, run.id, first)
    else if (child) for (const item of content as Parts) addState(dots, child, item)
  })
  eachReplica(writerLogs, ({ deletes }, id) => {
    for (const deletion of deletionsOf(deletes))
      dots.held = collectDot(dots.held, id, deletion.counter, deletion.counter + deletion.dots - 1)
  })
}

// The functions below recover missing changes from a state alone, without a log.
//
// A state does not record which change removed a write. But a delta that covers a change must have exactly its
// removals, or replicas diverge. So the result is always the exact join of some changes. docs/internals/replica.md
// explains both methods.

/** Verifying a change by its hash reads the whole state, so only this many are tried. */
const verifiedMax = 8

/**
 * Returns a delta with at least the `missing` changes of a version, or undefined if only the whole version is safe. O(n
 * log n).
 */
export function storedChanges<T extends AnyCrdt>(
  type: T,
  version: Delta<T>,
  missing: CausalContext,
): Delta<T> | undefined {
  if (contextLeq(version.seen, missing)) return undefined
  const dots = dotsToSend(type, version, missing)
  const verified = contextLeq(dots, missing) ? undefined : verifiedChanges(type, version, missing)
  if (verified !== undefined || contextLeq(version.seen, dots)) return verified
  const state = contentOf(type, version, dots)
  const chains = marksWithin(version.chains, version.chains, dots)
  return makeDelta<T>(false, dots, aheadIn(type, state), chains, latestStamp(chains), state)
}

/**
 * Returns what the state holds under some dots. With `resend`, `since` includes claimed dots even if both states have
 * them.
 */
function contentOf<T extends AnyCrdt>(type: T, { state, seen }: Delta<T>, claimed: CausalContext): State<T> {
  const gap = { claimed, resend: true, selects: true, seenByNewer: seen, seenByOlder: seen }
  return type.since(state, state, gap) as State<T>
}

/**
 * Returns the missing dots, the removed dots, and the dots of every change that may have removed one. A delta with
 * these dots and their remaining content has exactly the effect of those changes.
 */
function dotsToSend(
  type: AnyCrdt,
  { seen, ahead, chains, state }: Delta<AnyCrdt>,
  missing: CausalContext,
): CausalContext {
  // The state removes a write that has not arrived yet. Any change may have done that, so send them all.
  if (countReplicas(ahead) > 0) return seen
  const { held, cleared, rows, forgets, isOpaque } = stateDots(type, state)
  const absent = forgets ? subtractContexts(seen, contextOfDots(held)) : emptyContext()
  const removed = joinContexts(absent, contextOfDots(cleared))
  const hasRemovals = countReplicas(removed) > 0
  if (isOpaque || !contextLeq(removed, seen) || (hasRemovals && rows.length > 0)) return seen

  // 1. A change can only remove what its writer has seen, so it is later than the earliest removed write.
  let safeStamp = Infinity
  eachReplica(removed, ([first = 0], id) => {
    const marks = getOf(chains, id) ?? []
    const own = marks.find(mark => mark.counter === first)
    safeStamp = Math.min(safeStamp, own ? own.stamp - 1 : lastMark(marks, mark => mark.counter < first).stamp)
  })

  // 2. For each writer, send everything from the first change that is missing or may be later. The checkpoints in
  //    `chains` show where changes end.
  const dots = mapReplicas(seen, (runs, id) => {
    const marks = getOf(chains, id) ?? []
    const firstMissing = getOf(missing, id)?.[0] ?? Infinity
    // If all removed dots are missing dots of this writer, its earlier changes cannot have removed them.
    const isOwnOnly = countReplicas(removed) === 1 && (getOf(removed, id)?.[0] ?? 0) >= firstMissing
    const safe = hasRemovals && !isOwnOnly ? lastMark(marks, mark => mark.stamp <= safeStamp).counter : firstMissing
    const skipped = Math.min(firstMissing - 1, safe)
    const rest = skipped === 0 ? runs : subtractRuns(runs, [1, skipped])
    return rest.length === 0 ? undefined : rest
  })

  // 3. A change to a row with shared dots may have removed one use of an older dot of that row.
  const isSplit = (row: CausalContext): boolean => !contextsDisjoint(row, dots) && !contextLeq(row, dots)
  return rows.some(row => isSplit(contextOfDots(row))) ? seen : dots
}

function lastMark(marks: readonly Mark[], fits: (mark: Mark) => boolean): Mark {
  return findLast(marks, fits) ?? noMark
}

/**
 * Returns the missing changes if each has the hash of its remaining content, which proves that it removed nothing. This
 * needs the hash of the writer's previous change, which is always known for a writer's first change.
 */
function verifiedChanges<T extends AnyCrdt>(type: T, version: Delta<T>, missing: CausalContext): Delta<T> | undefined {
  const ranges: (readonly [id: ReplicaId, from: number, to: number])[] = []
  eachDotRange(missing, (...range) => ranges.push(range))
  if (ranges.length > verifiedMax) return undefined
  let all = emptyDelta(type)
  for (const [id, from, to] of ranges) {
    const marks = getOf(version.chains, id) ?? []
    const before = lastMark(marks, mark => mark.counter < from)
    const mark = lastMark(marks, mark => mark.counter <= to)
    if (before.counter !== from - 1 || mark.counter !== to) return undefined
    const dots = rangeContext(id, from, to)
    const state = contentOf(type, version, dots)
    const writer = hashChange(type, before.hash, to, mark.stamp, state)
    if (writer.hash() !== mark.hash) return undefined
    const chains = { ids: [id], values: [before === noMark ? [mark] : [before, mark]] }
    all = merge(type, all, makeDelta<T>(true, dots, writer.ahead(), chains, mark.stamp, state))
  }
  return all
}

/**
 * Returns the changes that a peer is missing, based on the peer's `seen`.
 *
 * Returns a full snapshot if neither the recent deltas nor the state show what is missing. Merge the `delta` in
 * either case.
 *
 * @param recent Deltas that you saved with the data. They extend the log, which is empty after loading.
 * @throws InvariantError `argument` if `seen` is not the `seen` of a replica or delta.
 *
 * @example
 * ```ts
 * import { change, changesSince, merge, pnCounter, replica, view } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [alice] = change(Likes, replica(Likes, 'alice'), likes => likes.increment(4))
 * const bob = replica(Likes, 'bob')
 * view(Likes, merge(Likes, bob, changesSince(Likes, alice, bob.seen).delta)) // => 4
 * ```
 *
 * @remarks
 * It costs a log scan plus merges, or O(n log n) for n entries. In a text or list, it costs O(log n) per missing edit.
 *
 * Texts, lists of values and structs of only those keep their own history, so they return an exact delta for a peer of
 * any age. They switch to a log after compaction, or after merging bytes without history. A peer with changes that are
 * unknown here may still get a snapshot.
 *
 * Without a log, the size of the answer depends on the history:
 *
 * - If nothing was ever overwritten or removed, it has only the missing changes. This does not apply to a
 *   `growOnlySet`, `causalLengthSet`, `boundedCounter`, lattice or custom type. It also excludes texts after an undo or
 *   compaction, and edits of existing rows in a `movableList` or under `onConflict`.
 * - If the peer lacks up to 8 changes that remove nothing, each the first of its writer, it has only those.
 * - If something was overwritten or removed, it also has every change since that write. Deleted text does not count as
 *   removed. A writer's repeated increments count only if the type also has a set, map or register.
 *
 * @see docs/deltas-and-sync.md
 */
export function changesSince<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  seen: CausalContext,
  recent: Iterable<Delta<T>> = [],
): Changes<T> {
  invariant(
    isContext(seen),
    'argument',
    () => `changesSince: expected the \`seen\` of a replica, such as \`peer.seen\`, got ${show(seen)}.`,
  )
  const version = usable(type, replica)
  const missing = subtractContexts(version.seen, seen)
  if (countReplicas(missing) === 0) return { kind: 'delta', delta: emptyDelta(type) }
  // If the version was cloned, as by JSON, some logged deltas may be unusable (`copies.ts`). The result is correct
  // without them.
  const logged = [...loggedDeltas(version.log)].filter(
    entry => !contextsDisjoint(entry.seen, missing) && isUsable(type, entry),
  )
  const saved = [...recent].filter(entry => contextLeq(entry.seen, version.seen))
  const changes = loggedChanges(
    type,
    version,
    seen,
    [...logged, ...saved].map(entry => usable(type, entry)),
  )
  const delta = changes.kind === 'state' ? storedChanges(type, version, missing) : undefined
  return delta === undefined ? changes : { kind: 'delta', delta }
}

/** True if a value from a peer has the form of a causal context: ascending ids, each with ascending runs. */
function isContext(value: CausalContext | undefined): boolean {
  const { ids, values } = value ?? {}
  if (!Array.isArray(ids) || !Array.isArray(values) || ids.length !== values.length) return false
  const isRuns = (runs: readonly number[]): boolean =>
    Array.isArray(runs) &&
    runs.length % 2 === 0 &&
    runs.every((end, i) => isCounter(end) && end >= (runs[i - 1] ?? 0) + (i % 2 === 0 ? 1 : 0))
  return ids.every((id, i) => typeof id === 'string' && id > (ids[i - 1] ?? '') && isRuns(values[i]))
}
