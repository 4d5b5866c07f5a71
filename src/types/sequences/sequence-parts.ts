/** The CRDT operations that texts and all lists share. */
import { type CollectedDots, contextOfDots, joinContexts, subtractContexts } from '../../clocks/causal-context'
import { countReplicas, emptyReplicaMap } from '../../clocks/replica-map'
import type { Crdt } from '../contract'
import { compactSequence } from './compact'
import type { ContentKind, ElementRules } from './content'
import { remembersAll, sequenceAt, sequenceWithoutHistory } from './history'
import { joinSequences } from './join'
import { readSequence } from './read'
import { clearedRevivals, revivalDelta, withRevivals } from './revive'
import { sequenceSince } from './since'
import type { Content } from './span'
import { eachSpan, emptyTree } from './span-tree'
import { emptyState, goneOf, makePending, makeState, type SequenceState } from './state'
import { collectSpan, dotsOfPieces } from './tombstones'
import { writeSequence } from './write'

export type SequenceParts<C extends Content> = Omit<
  Crdt<SequenceState<C>, unknown, unknown>,
  'tag' | 'version' | 'kind' | 'children' | 'view' | 'edit' | 'facets'
>

export function sequenceParts<C extends Content>(content: ContentKind<C>): SequenceParts<C> {
  const { rules } = content
  return {
    bottom: emptyState<C>(),
    join: (a, b, seenByA, seenByB, owner) => joinSequences(a, b, seenByA, seenByB, owner, rules),
    clear: state => clearSequence(state, rules),
    alive: state => state.root.visible > 0,
    compact: (state, horizon) => compactSequence(state, horizon),
    since: (newer, older, gap) => sequenceSince(newer, older, gap, rules),
    withoutHistory: sequenceWithoutHistory,
    // Nested CRDTs keep no history, so their lists have no time travel.
    ...(rules === null ? { at: sequenceAt, remembersAll, selects: true } : {}),
    write: (writer, state) => writeSequence(writer, state, content),
    read: reader => readSequence(reader, content),
  }
}

/** Returns the delta that deletes all visible and pending elements. These deletions take no dots. */
function clearSequence<C extends Content>(state: SequenceState<C>, rules: ElementRules<C> | null): SequenceState<C> {
  let live: CollectedDots
  eachSpan(state.root, span => {
    if (span.isLive) live = collectSpan(live, span, 0, span.length)
  })
  const shown = subtractContexts(joinContexts(contextOfDots(live), dotsOfPieces(state.pending.pieces)), goneOf(state))
  const patches = rules?.clearPatches(state.pending.patches, shown) ?? []
  const endings = clearedRevivals(state)
  if (countReplicas(shown) === 0 && patches.length === 0) return revivalDelta(endings)
  const nothing = emptyReplicaMap<never>()
  const gone = patches.length === 0 ? null : shown
  const pending = makePending<C>(null, [], gone, shown, nothing, patches)
  return withRevivals(makeState<C>(emptyTree(), nothing, pending, nothing), endings)
}
