/**
 * Finds the versions against which an entry is rebased after a rejection.
 *
 * Tabs make entries concurrently, so an entry can follow a rejected change that its author never saw. Rebasing a
 * counter reset past that change would make it remove too much. Such an author gets versions with only the entries that
 * it saw.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  highestOf,
  joinContexts,
  rangeContext,
} from '../../../clocks/causal-context'
import { counterMax } from '../../../clocks/dot'
import type { ReplicaId } from '../../../clocks/replica-id'
import { countReplicas, emptyReplicaMap, getOf, mapReplicas, type ReplicaMap, setOf } from '../../../clocks/replica-map'
import { emptyLog, type Log, logItems, logPush } from '../../../core/collections/log'
import { merge } from '../../../replica/merge'
import type { Delta } from '../../../replica/replica'
import { authorOf } from '../../../replica/settle'
import { mayHideVoid, withLastWrites } from '../../../replica/undo-after-void'
import type { AnyCrdt } from '../../../types/contract'
import { dotsOf, type Entry } from '../../state/entry'

/** Two versions that start from the same confirmed state. */
export interface Versions {
  /** With each entry in its original form. */
  readonly was: Delta<AnyCrdt>
  /** With the placeholder or the rebased form of each entry. */
  readonly now: Delta<AnyCrdt>
  /** The last writes to plain registers in `was`, from the first void on. */
  readonly lastWrites?: unknown
}

/** The versions with all entries of a pass. */
export interface SharedVersions extends Versions {
  /** False if no undo can revert a change of this pass. */
  readonly hasUndo: boolean
}

/** An entry in its original form, and in its form after the rebase, unless it is dropped. */
type Step = readonly [made: Delta<AnyCrdt>, settled: Delta<AnyCrdt> | undefined]

interface OwnVersions extends Versions {
  /** The number of steps of each writer that these versions include. */
  readonly counts: ReplicaMap<number>
}

/** The history of a rebasing pass from the point where `was` and `now` began to differ. */
export interface Trail {
  readonly base: Delta<AnyCrdt>
  readonly steps: ReplicaMap<Log<Step>>
  /**
   * For each writer, the range from the first to the last step whose two forms differ, or that may hide void content
   * from an undo.
   */
  readonly changed: CausalContext
  /** The dots that each author is known to have seen. */
  readonly seenBy: ReplicaMap<CausalContext>
  readonly versions: ReplicaMap<OwnVersions>
}

export function startTrail(base: Delta<AnyCrdt>): Trail {
  const none = emptyReplicaMap<never>()
  return { base, steps: none, changed: emptyContext(), seenBy: none, versions: none }
}

/** A store receives the changes of a writer in order, so the highest dot stands for all earlier ones. */
const withEarlier = (dots: CausalContext): CausalContext => mapReplicas(dots, runs => [1, runs.at(-1) as number])

function seenByAuthor({ seenBy, changed }: Trail, entry: Entry): CausalContext {
  const id = authorOf(entry.delta)
  return joinContexts(getOf(seenBy, id) ?? rangeContext(id, 1, counterMax), withEarlier(entry.saw ?? changed))
}

/** Returns the entries of one writer and those that it has seen, in the order in which it saw them. */
export function asSeenBy(id: ReplicaId, entries: readonly Entry[]): readonly Entry[] {
  const ordered: Entry[] = []
  let unseen: Entry[] = []
  for (const entry of entries) {
    if (authorOf(entry.delta) !== id) {
      unseen.push(entry)
      continue
    }
    const gained = entry.saw && withEarlier(entry.saw)
    if (gained === undefined || countReplicas(gained) > 0) {
      const earlier = unseen
      unseen = []
      for (const other of earlier) (!gained || contextLeq(dotsOf(other.delta), gained) ? ordered : unseen).push(other)
    }
    ordered.push(entry)
  }
  return ordered
}

/** Returns true if some dots are among the changed steps, and the author of an entry saw none of them. */
export function hasMissed(trail: Trail | undefined, entry: Entry, dots: CausalContext): boolean {
  return trail !== undefined && contextLeq(dots, trail.changed) && contextsDisjoint(dots, seenByAuthor(trail, entry))
}

/** Returns `shared` if the author saw all changed steps. */
export function versionsFor(type: AnyCrdt, trail: Trail, shared: SharedVersions, entry: Entry): Versions | OwnVersions {
  const seen = seenByAuthor(trail, entry)
  if (contextLeq(trail.changed, seen)) return shared
  if (contextsDisjoint(trail.changed, seen)) return { was: trail.base, now: trail.base }
  const own = getOf(trail.versions, authorOf(entry.delta))
  let {
    was,
    now,
    counts,
    lastWrites = type.bottom,
  }: OwnVersions = own ?? { was: trail.base, now: trail.base, counts: emptyReplicaMap<number>() }
  for (const id of seen.ids) {
    let count = getOf(counts, id) ?? 0
    for (const [made, settled] of logItems(getOf(trail.steps, id) ?? emptyLog<Step>(), count)) {
      if (!contextLeq(dotsOf(made), seen)) break
      const isSame = was === now && made === settled
      was = merge(type, was, made)
      now = isSame ? was : settled === undefined ? now : merge(type, now, settled)
      if (shared.hasUndo) lastWrites = withLastWrites(type, lastWrites, made.state)
      counts = setOf(counts, id, ++count)
    }
  }
  return { was, now, counts, lastWrites }
}

export function withStep(
  type: AnyCrdt,
  trail: Trail,
  shared: SharedVersions,
  made: Entry,
  settled: Entry | undefined,
): Trail {
  const { delta } = made
  const { steps, changed, seenBy, versions } = trail
  const id = authorOf(delta)
  const own = versionsFor(type, trail, shared, made)
  const first = (getOf(changed, id) ?? getOf(delta.seen, id))?.[0] as number
  const isHarmless =
    delta === settled?.delta && !(shared.hasUndo && mayHideVoid(type, delta.state, shared.was.state, shared.now.state))
  return {
    base: trail.base,
    steps: setOf(steps, id, logPush(getOf(steps, id) ?? emptyLog<Step>(), [delta, settled?.delta])),
    changed: isHarmless ? changed : joinContexts(changed, rangeContext(id, first, highestOf(delta.seen, id))),
    seenBy: setOf(seenBy, id, seenByAuthor(trail, made)),
    versions: 'counts' in own ? setOf(versions, id, own) : versions,
  }
}
