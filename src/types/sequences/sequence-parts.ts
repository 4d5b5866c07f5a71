/** The CRDT operations that texts and all lists share. */

import { joinContexts, subtractContexts } from '../../clocks/causal-context'
import { dotText } from '../../clocks/dot'
import { buildingBlock } from '../block'
import type { Crdt, Facets } from '../contract'
import { compactSequence } from './compact'
import type { ContentKind, ElementRules } from './content'
import { dotsOfPieces, dotsOfSpans } from './dots'
import { remembersAll, sequenceAt, sequenceWithoutHistory } from './history'
import { joinSequences } from './join'
import { readSequence } from './read'
import { clearedRevivals, withRevivals } from './revive'
import { sequenceSince } from './since'
import type { Content, Span } from './span'
import { eachLiveSpan, mapVisible } from './span-tree'
import { emptyState, goneOf, patchDelta, type SequenceState } from './state'
import { writeSequence } from './write'

/** Implements `why` (which writes won) for texts and lists of values: every visible element is a winner. */
export function whySequence<C extends Content>(state: SequenceState<C>): ReturnType<Facets<unknown>['why']> {
  return { winners: mapVisible(state.root, (dot, value) => ({ dot: dotText(dot), value })), losers: [] }
}

export type SequenceParts<C extends Content> = Omit<
  Crdt<SequenceState<C>, unknown, unknown>,
  'tag' | 'version' | 'kind' | 'children' | 'view' | 'edit' | 'facets'
>

export function sequenceParts<C extends Content>(content: ContentKind<C>): SequenceParts<C> {
  const { rules } = content
  return {
    ...buildingBlock('sequence', emptyState<C>()),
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

/** Returns the delta that deletes all visible and pending elements. These deletions get no ids and are not logged. */
function clearSequence<C extends Content>(state: SequenceState<C>, rules: ElementRules<C> | null): SequenceState<C> {
  const live: Span<C>[] = []
  eachLiveSpan(state.root, span => live.push(span))
  const shown = subtractContexts(joinContexts(dotsOfSpans(live), dotsOfPieces(state.pending.pieces)), goneOf(state))
  const patches = rules?.clearPatches(state.pending.patches, shown) ?? []
  return withRevivals(patchDelta<C>(patches, shown), clearedRevivals(state))
}
