// Runs a range comparison between two versions, without a network.

import type { AnyCrdt, Delta } from 'meldkit'
import type { RangeAsker } from '../../../../src/protocol/sync/core/transfer-state'
import { encodeHead } from '../../../../src/protocol/sync/fragments/fragment'
import {
  answerRanges,
  askRanges,
  isAsking,
  rangeAsker,
  reconciled,
  withAnswer,
} from '../../../../src/protocol/sync/ranges/range-comparison'

export interface Found<T extends AnyCrdt> {
  /** The reconstructed version, if the comparison succeeded. */
  readonly theirs: Delta<T> | undefined
  readonly asker: RangeAsker<T>
  readonly rounds: number
  readonly bytes: number
  readonly longest: number
}

/** Steps that a test may replace by wrong ones. */
export interface RangeSteps {
  readonly answer: typeof answerRanges
  readonly take: typeof withAnswer
  readonly found: typeof reconciled
}

export const rightSteps: RangeSteps = { answer: answerRanges, take: withAnswer, found: reconciled }

/** Reconstructs `other` from `own`. `other` may have another schema. */
export function findOut<T extends AnyCrdt>(
  type: T,
  own: Delta<T>,
  other: Delta<T>,
  steps: RangeSteps = rightSteps,
  otherType: T = type,
): Found<T> {
  let asker = rangeAsker(type, own)
  let [rounds, bytes, longest] = [0, 0, 0]
  while (isAsking(asker) && rounds < 200) {
    const head = rounds === 0 ? encodeHead(otherType, other) : undefined
    const ask = askRanges(asker)
    const answer = steps.answer(otherType, other, ask)
    asker = steps.take(asker, answer, head)
    rounds++
    bytes += ask.length + answer.length + (head?.length ?? 0)
    longest = Math.max(longest, ask.length, answer.length)
  }
  return { theirs: steps.found(asker), asker, rounds, bytes, longest }
}
