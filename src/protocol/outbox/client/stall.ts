/** Restarts the sync of a follower that waits for something and makes no progress. */

import { contextLeq, countDots } from '../../../clocks/causal-context'
import { classes, type DataClass } from '../../base/data-class'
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
import type { Contact } from '../../state/outbox-state'
import type { OutboxSettings } from '../common/settings'

const stallMs = 10_000

const stallDoublingsMax = 5

/**
 * Returns a fingerprint of a follower's sync progress, or an empty string if it waits for nothing. Two equal ones in a
 * row are a stall.
 */
function progressOf(context: StepContext): string {
  const awaitsAnswer = allContacts(context).some(({ source }) => source?.isOpen === false)
  if (!awaitsAnswer && !awaitsUpstream(context)) return ''
  const outboxes = classes.map(of => outboxProgress(context, of))
  // The time makes each fingerprint differ from the last.
  const busyAt = isBusy(context) ? context.moment.monotonicMs : ''
  return `${awaitsAnswer} ${outboxes} ${upstreamOf(context)?.queue.length} ${busyAt}`
}

/** Returns true if the outbox has an entry that the upstream could take further. */
function awaitsUpstream(context: StepContext): boolean {
  const upstream = upstreamOf(context)
  if (upstream === undefined) return false
  // An edge server that is cut off from its own server can only accept entries provisionally.
  const isCutOff = upstream.hello?.role === 'follower' && upstream.hello.path.length === 0
  return classes.some(of => {
    const { outbox, provisional } = followerOf(context, of)
    return isCutOff ? !contextLeq(outbox.dots, provisional) : hasDots(outbox.dots)
  })
}

/** Returns a text that changes when an entry is decided or leaves the outbox, and when a reset starts or ends. */
function outboxProgress(context: StepContext, of: DataClass): string {
  const { outbox, reset } = followerOf(context, of)
  return `${outbox.first} ${countDots(commonDots(outbox.dots, syncedOf(context, of).seen))} ${!reset}`
}

/** Returns true during a wait that may be long and is no stall: a reset, a call in flight, or a slow connection. */
function isBusy(context: StepContext): boolean {
  const nowMs = context.moment.monotonicMs
  const isDelivering = ({ event, source, isSlow, upload }: Contact): boolean =>
    source !== undefined && (isSlow || context.traffic.isBusy(event.peer, 'data') || nowMs < (upload?.dueMs ?? nowMs))
  return isResetting(context) || context.outbox.fence?.awaitsResult || allContacts(context).some(isDelivering)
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
