/** The rules for texts, lists and trees. A store whose data has none of them never loads this. */

import { type CausalContext, emptyContext, subtractContexts } from '../clocks/causal-context'
import { countReplicas } from '../clocks/replica-map'
import { itemsOf } from '../core/collections/sorted'
import type { AnyCrdt } from '../types/contract'
import { hasDot } from '../types/sequences/dots'
import { childStateAt } from '../types/sequences/list/list-edit'
import { overlapping, piecesOf } from '../types/sequences/pending'
import { isEmptyTree } from '../types/sequences/span-tree'
import { makePending, noPending, patchDelta, type SequenceState, stateWith } from '../types/sequences/state'
import { blankSequence } from '../types/settle/blank-sequence'
import { rebaseMovableList, rebaseTree } from '../types/settle/rebase-moves'
import { rebaseSequence } from '../types/settle/sequences'
import type { SequenceRules } from '../types/settle/structure'

export const sequenceRules: SequenceRules = {
  rebaseSequence,
  rebaseMovableList,
  rebaseTree,
  blankSequence,
  returnedElements,
  withoutLost,
  waitsIn,
  piecesOf,
  childStateAt,
}

function returnedElements(type: AnyCrdt, was: SequenceState, now: SequenceState): SequenceState {
  const shown = (state: SequenceState): CausalContext => (type.clear(state) as SequenceState).pending.lost
  return patchDelta([], subtractContexts(shown(now), shown(was)))
}

function withoutLost(delta: SequenceState, own: CausalContext): SequenceState {
  const { root, pending } = delta
  const foreign = subtractContexts(pending.lost, own)
  const lost = subtractContexts(pending.lost, foreign)
  const gone = pending.gone && subtractContexts(pending.gone, foreign)
  const patches = pending.patches.filter(dot => hasDot(own, dot))
  const isEmpty = isEmptyTree(root) && pending.pieces.length + patches.length + countReplicas(lost) === 0
  const rest = isEmpty ? noPending<never>() : makePending(null, pending.pieces, gone, lost, emptyContext(), patches)
  return stateWith(delta, [], rest)
}

function waitsIn(delta: SequenceState, { pending: { pieces } }: SequenceState): boolean {
  return piecesOf(delta.pending).some(
    ({ id, counter, length }) => itemsOf(pieces, overlapping(id, counter, counter + length - 1)).length > 0,
  )
}
