/** Restarts the sync of a follower that waits for something and makes no progress. */

import { contextLeq, countDots } from '../../../clocks/causal-context'
import { classes } from '../../base/data-class'
import { commonDots, hasDots } from '../../base/ledger'
import {
  allContacts,
  followerOf,
  isResetting,
  setOutbox,
  startTimer,
  syncedOf,
  upstreamOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Contact, Follower } from '../../state/outbox-state'
import type { OutboxSettings } from '../common/settings'

const stallMs = 10_000

const stallDoublingsMax = 5

/** Returns a fingerprint of a follower's sync progress, or an empty string if it waits for nothing. */
function progressOf(context: StepContext): string {
  const upstream = upstreamOf(context)
  const isAsking = allContacts(context).some(({ source }) => source?.isOpen === false)
  const { role, path } = upstream?.hello ?? {}
  // An edge server that is cut off from its own server can only accept entries provisionally.
  const isOpen = ({ outbox, provisional }: Follower): boolean =>
    role === 'follower' && path?.length === 0 ? !contextLeq(outbox.dots, provisional) : hasDots(outbox.dots)
  const isWaiting = upstream !== undefined && classes.some(of => isOpen(followerOf(context, of)))
  if (!isAsking && !isWaiting) return ''
  const decided = classes.map(of => {
    const { outbox, reset } = followerOf(context, of)
    return `${outbox.first} ${countDots(commonDots(outbox.dots, syncedOf(context, of).seen))} ${!reset}`
  })
  // A slow connection may still be delivering.
  const nowMs = context.moment.monotonicMs
  const isDelivering = ({ event, source, isSlow, upload }: Contact): boolean =>
    source !== undefined && (isSlow || context.traffic.isBusy(event.peer, 'data') || nowMs < (upload?.dueMs ?? nowMs))
  const isBusy = isResetting(context) || context.outbox.fence?.awaitsResult || allContacts(context).some(isDelivering)
  return `${isAsking} ${decided} ${upstream?.queue.length} ${isBusy ? nowMs : ''}`
}

/** Starts the stall timer if the follower waits for something. */
export function watchStall(context: StepContext): void {
  if (context.outbox.timers.stall) return
  const mark = progressOf(context)
  const { count } = context.outbox.stall
  if (mark === '' && count === 0) return
  setOutbox(context, { stall: { mark, count: mark === '' ? 0 : count } })
  if (mark !== '') startTimer(context, 'stall', stallMs << Math.min(count, stallDoublingsMax))
}

/** Restarts the sync if there was no progress since the timer was set. */
export function checkStall(context: StepContext, settings: OutboxSettings): void {
  const { stall } = context.outbox
  const mark = progressOf(context)
  const isStalled = mark !== '' && mark === stall.mark
  setOutbox(context, { stall: { mark, count: isStalled ? stall.count + 1 : 0 } })
  if (isStalled) settings.settling().restartSync(context, settings)
}
