/** Rolls back the work of a step that has failed, such as the handling of a malformed message. */

import { DecodeError } from '../../../codec/format'
import { ForkedReplicaError } from '../../../replica/chain'
import { classes } from '../../base/data-class'
import { disconnect, moveLink } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { asked } from '../../state/link'
import { markNeedsUpgrade } from '../../sync/core/receive-changes'
import type { SyncState } from '../../sync/core/sync-state'
import type { ClassMessage, Shortened } from '../../wire/node-message'
import type { OutboxMessage } from '../../wire/outbox-messages'

export type Message = (ClassMessage | OutboxMessage) & Shortened

/** Returns a function that rolls the step back to this point. */
export function checkpoint(context: StepContext): () => void {
  const { eventual, causal, outbox, partial, token } = context
  const effects = context.effects.length
  const gained = context.gained.length
  return () => {
    Object.assign(context, { eventual, causal, outbox, partial, token })
    context.effects.length = effects
    context.gained.length = gained
    context.joined.length = 0
  }
}

/** Runs the step for a peer's message. If that is malformed or forged, nothing changes and the peer is disconnected. */
export function guarded(context: StepContext, from: string, run: () => void, message?: Message): void {
  const restore = checkpoint(context)
  try {
    run()
  } catch (error) {
    if (!(error instanceof DecodeError || error instanceof ForkedReplicaError)) throw error
    restore()
    const of = message?.to === 'outbox' ? 'of' in message.body && message.body.of : message?.to
    if (error instanceof DecodeError && error.code === 'upgrade') {
      // The peer has a newer schema, so block its later entries too.
      for (const each of of ? [of] : classes) {
        moveLink(context, from, each, asked)
        const sync = context[each].sync as SyncState<never>
        if (sync.peers.has(from)) context[each] = { ...context[each], sync: markNeedsUpgrade(sync, from) }
      }
    } else disconnect(context, from, error.message)
  }
}
