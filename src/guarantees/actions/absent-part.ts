/** The part that answers calls in a store without actions. */

import type { Part } from '../../node/part'
import { isFollowUp } from './ids'
import { type ActionsMessage, actionsCodec, failure, sendAnswers, unknownResult } from './messages'

const noActions = 'The server has no actions. Pass the option actions to rooms or open.'

/** Answers calls in a store without actions. */
export function absentPart(): Part<{ hadActions: boolean }, ActionsMessage> {
  return {
    name: 'actions',
    initial: { hadActions: false },
    codec: actionsCodec,
    start(context) {
      context.hadActions = true
    },
    message(context, from, { ask }) {
      // If the storage has action records, the call may have run before. A queued call gets no answer, so it waits
      // until the server has actions again.
      if (ask === undefined || isFollowUp(ask.operation) || (context.hadActions && ask.isQueued)) return
      const answers = [{ operation: ask.operation, ...(context.hadActions ? unknownResult : failure)(noActions) }]
      sendAnswers(context, from, answers)
    },
  }
}
