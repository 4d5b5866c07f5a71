/**
 * The reasons of a text or a list of values.
 */

import { dotText } from '../../clocks/dot'
import type { Contribution, Facets } from '../contract'
import type { Content } from './span'
import { eachSpan } from './span-tree'
import type { SequenceState } from './state'

/** Implements `why` for texts and lists of values: every visible element is a winner. */
export function whySequence<C extends Content>(state: SequenceState<C>): ReturnType<Facets<unknown>['why']> {
  const winners: Contribution[] = []
  eachSpan(state.root, ({ run, offset, length, isLive, content }) => {
    if (!isLive || content === null) return
    for (let i = 0; i < length; i++)
      winners.push({ dot: dotText({ id: run.id, counter: run.start + offset + i }), value: content[i] })
  })
  return { winners, losers: [] }
}
