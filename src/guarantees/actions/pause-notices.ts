/** Reports which queued calls a server cannot run for now, so that later changes do not wait for them. */

import { champGet } from '../../core/collections/champ'
import type { Part } from '../../protocol/kernel/part'
import { pauseOf } from './batch'
import { takesNotices } from './call-results'
import { type ActionsMessage, isFollowUp, sendNotice } from './messages'
import type { ActionsRequest, RunMessage } from './part'
import type { ActionsContext, WithActions } from './state'

type ActionsPart = Part<WithActions, ActionsMessage | RunMessage, ActionsRequest>

const stoppedField = 'A queued call uses a strong field that the server has stopped.'

/** A call is paused if a batch has seen it and left it in the queue. Each copy of it gets the notice again. */
export function withPauseNotices(part: ActionsPart): ActionsPart {
  return {
    ...part,
    message(context: ActionsContext, from, message) {
      const before = context.actions.unseen
      part.message?.(context, from, message)
      const { unseen, loads, first } = context.actions
      for (let position = Math.max(before, first); position < unseen; position++) notify(context, position)
      const operation = first < unseen && 'ask' in message ? message.ask?.operation : undefined
      const load = operation && champGet(loads, from)
      const position = load ? champGet(load.positions, operation as string) : undefined
      if (position !== undefined && position < unseen) notify(context, position)
    },
  }
}

function notify(context: ActionsContext, position: number): void {
  const waiting = champGet(context.actions.waiting, position)
  const reason = pauseOf(context) ?? (context.voting.stopped && stoppedField)
  if (waiting === undefined || !reason) return
  const { operation } = waiting.ask
  if (!isFollowUp(operation) && takesNotices(context, waiting.from))
    sendNotice(context, waiting.from, { kind: 'paused', operation, reason })
}
