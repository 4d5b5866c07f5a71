/** Finds the changes that a peer is missing, from the log, from saved deltas or from the state. */

import {
  type CausalContext,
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
import { isCounter } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { countReplicas, eachReplica, getOf, mapReplicas } from '../clocks/replica-map'
import { aheadIn, hashChange } from '../codec/hash-writer'
import { invariant, show } from '../core/base/error'
import type { AnyCrdt, State } from '../types/contract'
import { latestStamp, type Mark, marksWithin, noMark } from './chain'
import { isUsable, usable } from './copies'
import { type Changes, loggedChanges } from './diff'
import { type Delta, emptyDelta, loggedDeltas, makeDelta, type Replica } from './replica'
import { stateDots } from './state-dots'
import { merge } from './verbs'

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
  // Any change may have made a pending removal.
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

  // 2. For each writer, send everything from the first change that is missing or may be later. Marks are at change
  // boundaries.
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
  return marks.findLast(fits) ?? noMark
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
  // The log of a copy may hold deltas that cannot be repaired. The answer does not depend on them.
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
