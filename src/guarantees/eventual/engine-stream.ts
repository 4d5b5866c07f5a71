/**
 * What a stream is known to hold, so that a message has all that is here and not there, and nothing else.
 *
 * It is kept as a version of each class of data, which shares its structure with the replica: what is lacking is their
 * difference, however long ago they were equal. Left out: sending and following (`engine.ts`).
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

/** A delta or a version of each class of data; undefined where there is nothing. */
export type StreamContent = { readonly [of in DataClass]: Delta<AnyCrdt> | undefined }

/** What a stream is known to hold. */
export interface EngineStream {
  /**
   * Whether something is here that the stream lacks, and if so whether to write it now, or later if nobody else does.
   */
  readonly isBehind: () => 'no' | 'later' | 'now'
  /** What the stream lacks, and the versions that it will hold with it. */
  readonly lacking: () => { readonly content: StreamContent; readonly versions: StreamContent }
  /** The stream holds this, too; the replicas have taken it in. */
  readonly holds: (content: StreamContent) => void
  /** The stream holds whole states, whose content may differ under known dots. */
  readonly joins: (versions: StreamContent) => void
  /** Nobody knows any more what the stream holds. */
  readonly forget: () => void
  readonly hasDot: (of: DataClass, id: ReplicaId, counter: number) => boolean
  readonly versions: () => StreamContent
}

const classes = ['eventual', 'causal'] as const

/** A stream of which nothing is known. */
export function engineStream(
  plan: Plan,
  view: (of: DataClass) => SyncView<AnyCrdt>,
  { isDue }: Pick<StreamWriters, 'isDue'>,
): EngineStream {
  const replica = (of: DataClass): Replica<AnyCrdt> => view(of).replica
  const nothing = { eventual: emptyDelta<AnyCrdt>(plan.eventual), causal: emptyDelta<AnyCrdt>(plan.causal) }
  const held = { ...nothing }
  /** What was compared last and found to be in the stream: most batches change nothing here. */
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
    // Also what was there before, and the engine has lost.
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
        // Mostly the replica is what the stream holds now, and nothing needs to be joined a second time.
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

/** How many changes there are. */
export function countOf(content: StreamContent): number {
  return classes.reduce((sum, of) => sum + countDots(content[of]?.seen ?? emptyContext()), 0)
}
