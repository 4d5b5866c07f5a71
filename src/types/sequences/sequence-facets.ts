/**
 * The reasons of a text or a list of values.
 */

import { dotText } from '../../clocks/dot'
import type { Facets } from '../contract'
import type { Content } from './span'
import { mapVisible } from './span-tree'
import type { SequenceState } from './state'

/** Implements `why` for texts and lists of values: every visible element is a winner. */
export function whySequence<C extends Content>(state: SequenceState<C>): ReturnType<Facets<unknown>['why']> {
  return { winners: mapVisible(state.root, (dot, value) => ({ dot: dotText(dot), value })), losers: [] }
}
