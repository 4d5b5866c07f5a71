/**
 * The functions below recover missing changes from a state alone, without a log.
 *
 * A state does not record which change removed a write. But a delta that covers a change must have exactly its
 * removals, or replicas diverge. So the result is always the exact join of some changes. docs/internals/replica.md
 * explains both methods.
 */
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
import type { ReplicaId } from '../clocks/replica-id'
import { countReplicas, eachReplica, getOf, mapReplicas } from '../clocks/replica-map'
import { aheadIn, hashChange } from '../codec/hash-writer'
import type { AnyCrdt, State } from '../types/contract'
import { latestStamp, type Mark, marksWithin, noMark } from './chain'
import { type Delta, emptyDelta, makeDelta } from './replica'
import { stateDots } from './state-dots'
import { merge } from './verbs'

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
  let safeStamp = Number.POSITIVE_INFINITY
  eachReplica(removed, ([first = 0], id) => {
    const marks = getOf(chains, id) ?? []
    const own = marks.find(mark => mark.counter === first)
    safeStamp = Math.min(safeStamp, own ? own.stamp - 1 : lastMark(marks, mark => mark.counter < first).stamp)
  })

  // 2. For each writer, send everything from the first change that is missing or may be later. Marks are at change
  // boundaries.
  const dots = mapReplicas(seen, (runs, id) => {
    const marks = getOf(chains, id) ?? []
    const firstMissing = getOf(missing, id)?.[0] ?? Number.POSITIVE_INFINITY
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
