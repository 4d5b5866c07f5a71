/**
 * Tracks the content of a stream, so that a message carries exactly the local changes that the stream lacks.
 *
 * The content is kept as a state that shares its structure with the replica. A diff of the two finds the missing
 * changes, however long ago they were equal. `engine.ts` publishes and reads the messages.
 */
import {
  type CausalContext,
  contextLeq,
  countDots,
  emptyContext,
  hasSeen,
  highestOf,
  joinContexts,
} from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import type { DataClass } from '../../node/node-message'
import type { SyncView } from '../../node/sync/sync'
import { diff, loggedChanges } from '../../replica/diff'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf, emptyDelta, type Replica } from '../../replica/replica'
import type { Plan } from '../../store/plan'
import type { AnyCrdt } from '../../types/contract'
import type { StreamWriters } from './engine-writers'

/** A delta or a full state, for eventual and for causal data. Undefined means empty. */
export type StreamContent = { readonly [of in DataClass]: Delta<AnyCrdt> | undefined }

/** The known content of a stream. */
export interface EngineStream {
  /** Returns `now` if this store must publish changes, and `later` if another store is expected to publish them. */
  readonly isBehind: () => 'no' | 'later' | 'now'
  /** Returns the changes that the stream lacks, and the states that it will hold once it has them. */
  readonly lacking: () => { readonly content: StreamContent; readonly versions: StreamContent }
  /** Records content of the stream that the local replicas have already merged. */
  readonly holds: (content: StreamContent) => void
  /** Records full states in the stream. Their content may differ under known change ids. */
  readonly joins: (versions: StreamContent) => void
  /** Resets the known content to empty. */
  readonly forget: () => void
  readonly hasDot: (of: DataClass, id: ReplicaId, counter: number) => boolean
  readonly versions: () => StreamContent
}

const classes = ['eventual', 'causal'] as const

export function engineStream(
  plan: Plan,
  view: (of: DataClass) => SyncView<AnyCrdt>,
  { isDue }: Pick<StreamWriters, 'isDue'>,
): EngineStream {
  const replica = (of: DataClass): Replica<AnyCrdt> => view(of).replica
  const nothing = { eventual: emptyDelta<AnyCrdt>(plan.eventual), causal: emptyDelta<AnyCrdt>(plan.causal) }
  const held = { ...nothing }
  /** Caches the last version that was fully in the stream, because most batches change nothing. */
  const equal: { [of in DataClass]?: CausalContext | undefined } = {}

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

  function isNow(of: DataClass): boolean {
    const { id, seen } = replica(of)
    // The second check finds earlier local changes that the engine has lost.
    return isDue(of, view(of), held[of].seen) || highestOf(seen, id) > highestOf(held[of].seen, id)
  }

  return {
    isBehind() {
      const lacking = classes.filter(isLacking)
      return lacking.some(isNow) ? 'now' : lacking.length > 0 ? 'later' : 'no'
    },
    lacking: () => ({
      content: { eventual: lackingOf('eventual'), causal: lackingOf('causal') },
      versions: { eventual: deltaOf(replica('eventual')), causal: deltaOf(replica('causal')) },
    }),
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
        const [ours, theirs] = [held[of], versions[of]]
        if (theirs === undefined) continue
        const state: unknown = plan[of].join(ours.state, theirs.state, ours.seen, theirs.seen, null)
        held[of] = { ...merge<AnyCrdt>(plan[of], ours, theirs), state }
      }
    },
    forget() {
      for (const of of classes) {
        held[of] = nothing[of]
        equal[of] = undefined
      }
    },
    hasDot: (of, id, counter) => hasSeen(held[of].seen, id, counter),
    versions: () => ({ ...held }),
  }
}

/** Counts the changes. */
export function countOf(content: StreamContent): number {
  return classes.reduce((sum, of) => sum + countDots(content[of]?.seen ?? emptyContext()), 0)
}
