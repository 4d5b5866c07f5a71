/**
 * Applies the messages of a relay stream, finds the local changes that it lacks, and paces messages and snapshots.
 *
 * The stream's content is kept as a state that shares its structure with the replica. A diff of the two finds the
 * missing changes, however long ago they were equal. `engine.ts` publishes and reads the messages.
 */

import {
  type CausalContext,
  contextLeq,
  countDots,
  emptyContext,
  hasSeen,
  highestOf,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { authoredDots } from '../../clocks/initial-writer'
import type { ReplicaId } from '../../clocks/replica-id'
import { InvariantError } from '../../core/base/error'
import { type ChangeFilter, incomingOf } from '../../protocol/base/change-filter'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { hasDots } from '../../protocol/base/ledger'
import { deadBytesMin, hasShrunk } from '../../protocol/storage/dead-content'
import { contentOf } from '../../protocol/storage/record-log'
import { changesFrom } from '../../protocol/sync/core/queries'
import { diff, loggedChanges } from '../../replica/diff'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf, emptyDelta, type Replica } from '../../replica/replica'
import type { StoreContext } from '../../runtime/context'
import type { RelayOptions } from '../../runtime/engine-adapter'
import { byClass } from '../../schema/schema'
import type { AnyCrdt } from '../../types/contract'

// A store publishes a single change immediately, and the changes that follow it in batches.
//
// The store whose message makes a snapshot due writes it. All stores read the same order, so they need no coordination.
// If that store fails, the snapshot is due again after a quarter of the interval. Of two snapshots, the engine keeps
// the later.

const gatherMsDefault = 5
/** Each message has a fixed cost, so a message with more changes than this stretches the next wait, up to tenfold. */
const manyChanges = 100
const stretchMax = 10
/** The minimum wait for changes that another store should publish. With jitter, usually only one store steps in. */
export const laterMs = 1000

/** Returns the pause after a message with this many changes. */
export const pauseAfter = (changes: number, { gatherMs = gatherMsDefault }: RelayOptions): number =>
  gatherMs * Math.min(Math.max(changes / manyChanges, 1), stretchMax)

/** Counts the messages and bytes since the last snapshot. */
export interface SnapshotDuty {
  /** Counts a message. Returns true if its sender must write a snapshot now. */
  readonly read: (bytes: number) => boolean
  /**
   * Returns true after an own message if the content is much smaller than the snapshot and messages. It then returns
   * true once more, because an engine keeps all messages since the second to last snapshot.
   */
  readonly hasShrunk: (versions: () => StreamContent, isOwn: boolean) => boolean
  /** Restarts the count after a snapshot, whose size may be unknown. */
  readonly saved: (size: number | undefined) => void
}

export function snapshotDuty({ snapshotBytes = 1024 * 1024, snapshotMessages = 2000 }: RelayOptions): SnapshotDuty {
  let bytes = 0
  let messages = 0
  let lastSize = 0
  /** The most content since the last deletion that caused a snapshot. So a low estimate cannot cause one each time. */
  let peak = Infinity
  let isRepeated = false
  /** The progress towards the next snapshot, in quarters of the interval. */
  const quarters = () =>
    Math.floor(4 * Math.max(bytes / Math.max(snapshotBytes, 2 * lastSize), messages / snapshotMessages))
  return {
    read(size) {
      const before = quarters()
      bytes += size
      messages++
      const now = quarters()
      return now >= 4 && now > before
    },
    hasShrunk(versions, isOwn) {
      if (isRepeated && isOwn) {
        isRepeated = false
        return true
      }
      const deadMax = lastSize + bytes - snapshotBytes / 4
      if (deadMax <= deadBytesMin) return false
      const content = Object.values(versions()).reduce((sum, version) => sum + (version ? contentOf(version) : 0), 0)
      peak = Math.max(peak, content)
      if (!isOwn) return false
      isRepeated = deadMax > 3 * content && hasShrunk(peak, content)
      if (isRepeated) peak = content
      return isRepeated
    },
    saved(size) {
      lastSize = size ?? lastSize
      bytes = 0
      messages = 0
    },
  }
}

/** A delta or a full state, for eventual and for causal data. Undefined means empty. */
export type StreamContent = { readonly [of in DataClass]?: Delta<AnyCrdt> | undefined }

/** The known content of a stream. */
export interface EngineStream {
  /** The other stores that write to the stream. Changes that came from them are left for them to publish. */
  readonly writers: Set<string>
  /** Returns `now` if this store must publish changes, and `later` if another store is expected to publish them. */
  readonly isBehind: () => 'no' | 'later' | 'now'
  /** Returns the changes that the stream lacks, and the states that it will hold once it has them. */
  readonly lacking: () => readonly [content: StreamContent, versions: StreamContent]
  /** Records content of the stream that the local replicas have already merged. */
  readonly holds: (content: StreamContent) => void
  /** Records full states in the stream. Their content may differ under known change ids. */
  readonly joins: (versions: StreamContent) => void
  /** Resets the known content to empty. */
  readonly forget: () => void
  readonly hasDot: (of: DataClass, id: ReplicaId, counter: number) => boolean
  readonly versions: () => StreamContent
}

/** The progress of scanning the change log, which starts over when the node restarts with a new `session`. */
interface Scan {
  readonly session: number
  /** The number of the first change that was not scanned yet. */
  readonly next: number
  /** The changes to publish immediately, unless the stream has them by now. */
  readonly due: CausalContext
}

export function engineStream(context: StoreContext): EngineStream {
  const { plan } = context
  const replica = (of: DataClass): Replica<AnyCrdt> => context.state()[of].sync.replica
  const empty = () => byClass(of => emptyDelta<AnyCrdt>(plan[of]))
  const writers = new Set<string>()
  const scans: { [of in DataClass]?: Scan } = {}
  let held = empty()
  /** Caches the last version that was fully in the stream, because most batches change nothing. */
  let equal: { [of in DataClass]?: CausalContext | undefined } = {}

  function isLacking(of: DataClass): boolean {
    const { seen } = replica(of)
    if (equal[of] === seen) return false
    if (!contextLeq(seen, held[of].seen)) return true
    equal[of] = seen
    return false
  }

  function lackingOf(of: DataClass): Delta<AnyCrdt> | undefined {
    if (!isLacking(of)) return undefined
    const { kind, delta } = loggedChanges(plan[of], replica(of), held[of].seen)
    return kind === 'delta' ? delta : diff(plan[of], replica(of), held[of])
  }

  /** Returns true if the stream lacks a change that no other store is about to publish. */
  function isNow(of: DataClass): boolean {
    const { sync } = context.state()[of]
    const { session } = sync
    const { id, seen } = sync.replica
    const published = held[of].seen
    const last = scans[of]?.session === session ? scans[of] : { next: 1, due: emptyContext() }
    const { changes, isWhole, next } = changesFrom(sync, last.next)
    let due = isWhole ? last.due : seen
    for (const { from, delta } of changes)
      if (!(from && writers.has(from)) && !contextLeq(delta.seen, published)) due = joinContexts(due, delta.seen)
    const isDue = !contextLeq(due, published)
    scans[of] = { session, next, due: isDue ? due : emptyContext() }
    // The second check finds earlier local changes that the engine has lost.
    return isDue || highestOf(seen, id) > highestOf(published, id)
  }

  return {
    writers,
    isBehind() {
      const lacking = classes.filter(isLacking)
      return lacking.some(isNow) ? 'now' : lacking.length > 0 ? 'later' : 'no'
    },
    lacking: () => [byClass(lackingOf), byClass(of => deltaOf(replica(of)))],
    holds(content) {
      for (const of of classes) {
        const more = content[of]
        if (more === undefined) continue
        // Usually the replica now equals the stream, which saves a second merge.
        const isAll = contextLeq(replica(of).seen, joinContexts(held[of].seen, more.seen))
        held[of] = isAll ? deltaOf(replica(of)) : merge<AnyCrdt>(plan[of], held[of], more)
      }
    },
    joins(versions) {
      for (const of of classes) {
        const ours = held[of]
        const theirs = versions[of]
        if (theirs === undefined) continue
        const state: unknown = plan[of].join(ours.state, theirs.state, ours.seen, theirs.seen, null)
        held[of] = { ...merge<AnyCrdt>(plan[of], ours, theirs), state }
      }
    },
    forget() {
      held = empty()
      equal = {}
    },
    hasDot: (of, id, counter) => hasSeen(held[of].seen, id, counter),
    versions: () => ({ ...held }),
  }
}

/** Counts the changes. */
export function countOf(content: StreamContent): number {
  return classes.reduce((sum, of) => sum + countDots(content[of]?.seen ?? emptyContext()), 0)
}

const andLater = ', and so are all later ones until this store restarts'

/**
 * Returns a function that applies a message: first the ids of rejected changes (`voids`), then its content. Forbidden
 * content is reported, and its writer is blocked if it has only one. The function throws only if the store is closed.
 */
export function streamReceiver(
  context: StoreContext,
  label: string,
  changeFilter: ChangeFilter | undefined,
  refused: (reason: string) => void,
): (content: StreamContent, voids?: Readonly<Record<DataClass, CausalContext>>) => void {
  const { plan } = context
  const forbidden = new Set<ReplicaId>()

  function reasonAgainst(of: DataClass, delta: Delta<AnyCrdt>, news: readonly ReplicaId[]): string | undefined {
    const { replica } = context.state()[of].sync
    const { id, seen } = replica
    if (highestOf(delta.seen, id) > highestOf(seen, id))
      return `A message has changes that ${id} never made. It is forged, or two stores use the same name.`
    const known = news.find(writer => forbidden.has(writer))
    if (known !== undefined) return `Changes of ${known} are rejected${andLater}.`

    const reason = changeFilter?.(incomingOf(of, label, plan[of], replica, merge(plan[of], deltaOf(replica), delta)))
    if (reason === undefined) return undefined
    // The change stays in the stream, and the writer's later changes would depend on it.
    const hasOneWriter = news.length === 1
    if (hasOneWriter) forbidden.add(news[0] as ReplicaId)
    return `Changes of ${news.join(', ')} are rejected${hasOneWriter ? andLater : ''}. ${reason}`
  }

  function take(of: DataClass, delta: Delta<AnyCrdt> | undefined, voids: CausalContext | undefined): void {
    const news = delta ? authoredDots(subtractContexts(delta.seen, context.state()[of].sync.replica.seen)).ids : []
    const reason = delta && news.length > 0 ? reasonAgainst(of, delta, news) : undefined
    if (reason !== undefined) {
      refused(reason)
      return
    }
    try {
      if (voids && hasDots(voids))
        context.take({ kind: 'relayed', notice: { kind: 'voids', of, dots: voids, version: delta } })
      if (delta && news.length > 0) context.take({ kind: 'join', of, delta })
    } catch (error) {
      if (!(error instanceof InvariantError) || error.code === 'closed') throw error
      refused(error.message)
    }
  }

  return (content, voids) => {
    for (const of of classes) take(of, content[of], voids?.[of])
  }
}
