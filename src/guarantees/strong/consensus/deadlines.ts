/**
 * Lets a member refuse the clients that it cannot serve in time. With many clients, the queue is at the member, so
 * each request names the time that it has left.
 */

import { overloaded, type Timing } from '../../../core/base/admission'
import { show } from '../../../core/base/error'
import { note, nowMs } from '../../../protocol/kernel/effects'
import type { StepContext } from '../../../protocol/kernel/part'
import type { AskName, QueuedAtStorage } from '../../../protocol/wire/node-message'
import { connectionOf, deny } from '../../membership/operations'
import { roundTripMs, type Timed } from '../../membership/round-trips'
import type { StrongMessage } from '../wire/messages'
import { knowsDeadlines } from './earlier-releases'

/** Adds the time that a member has for a request, if there is a limit and its release can read it. */
export function withDeadline<Request extends StrongMessage>(
  context: StepContext,
  member: string,
  request: Request,
  { answerByMs = Infinity }: Timed,
): Request {
  if (answerByMs > Number.MAX_SAFE_INTEGER) return request
  const handshakeMs = connectionOf(context, member)?.roundTripMs ?? 0
  // Answers include the member's queue, and the handshake includes `authorize`.
  const travelMs = Math.min(handshakeMs, roundTripMs(context, member))
  const leftMs = Math.max(0, Math.floor(answerByMs - nowMs(context) - travelMs))
  return { ...request, leftMs: knowsDeadlines(context, member) ? leftMs : undefined }
}

type TimedRequest = QueuedAtStorage & { readonly leftMs?: number | undefined }

/** Returns the time until which a request that has just arrived may wait. It leaves time for a stall of the process. */
export function deadlineOf(context: StepContext, { leftMs = Infinity, arrival }: TimedRequest): number {
  return (arrival?.sinceMs ?? nowMs(context)) + leftMs - Math.min(arrival?.stallMs ?? 0, leftMs / 3)
}

export const checkMsOf = ({ checkMs }: TimedRequest): number | undefined => checkMs

/** The rules of one round may block the process for this long. */
const checksMsMax = 100

/** Returns how many writes a round may have under the rules that the latest of some requests has met. */
export const writesPerStep = (requests: readonly TimedRequest[]): number =>
  Math.ceil(checksMsMax / (requests.at(-1)?.checkMs ?? 0))

/** How often a member looks for waiting requests that are about to expire. */
export const sweepMs = 50

/** Returns true if a waiting request would expire before the next look. A refusal now still reaches its caller. */
export function isExpiring(context: StepContext, { sinceMs, deadlineAtMs }: Timing): boolean {
  const leftMs = deadlineAtMs - nowMs(context)
  return leftMs <= Math.min(sweepMs, nowMs(context) - sinceMs)
}

/** Returns true if a client's new operation has missed its deadline, or would behind the writes of other rooms. */
export function isTooLate(context: StepContext, message: StrongMessage & TimedRequest): boolean {
  const { name, leftMs = Infinity, queueMs = 0, arrival } = message
  const now = nowMs(context)
  const { sinceMs = now, readMs = now, stallMs = 0 } = arrival ?? {}
  // While the process keeps stalling, the work that was ahead of this request will also be ahead of its answer.
  const aheadMs = Math.min(stallMs, now - readMs)
  return name.call === 1 && leftMs < now - sinceMs + aheadMs + queueMs
}

export function refuseOverloaded(context: StepContext, peer: string, key: string, name: AskName): void {
  note(context, 'client refused as overloaded')
  deny(context, peer, 'strong', name, overloaded(show(key)))
}
