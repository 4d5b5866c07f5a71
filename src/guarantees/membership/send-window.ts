/**
 * Bounds the unanswered requests to each member.
 *
 * A round ends with its quorum, so a slower member would fall behind without limit, and be useless when another fails.
 * Requests beyond its window wait here, where a field's newer request replaces the older one.
 */

import { afterRound, newPace } from '../../core/base/admission'
import { note, nowMs, send } from '../../protocol/kernel/effects'
import type { StepContext } from '../../protocol/kernel/part'
import type { PeerTiming, SendWindow } from '../../protocol/state/node-state'
import type { AskName, NodeMessage } from '../../protocol/wire/node-message'
import { isInTransit, openRequest } from './in-transit'
import { connectionOf } from './operations'
import { answerWaitMs, recordAnswer, recordRequest, setTiming, timingOf } from './round-trips'

type Request = NodeMessage & { readonly name: AskName }

const firstLimit = 32
const limitMin = 4
/** The window shrinks when answers take longer than this, and than twice the time of a lone request. */
const allowedMs = 250
/** A member may ignore requests. So one passes a full window after this long, and its answer empties it. */
const probeMs = 500

const windowOf = ({ window }: PeerTiming): SendWindow => window ?? { pace: newPace(firstLimit), held: new Map() }

const isFull = (timing: PeerTiming): boolean =>
  timing.sent - timing.answered >= Math.max(limitMin, windowOf(timing).pace.limit)

/**
 * Sends a request now, or once the member has answered enough earlier ones.
 *
 * @param topic a later request with the same topic makes this one obsolete.
 */
export function sendInWindow(context: StepContext, member: string, topic: string, request: Request): void {
  const timing = timingOf(context, member)
  // A strong request builds on the one before it. Quorum writes are independent, and a skipped one needs a repair.
  const mustWait =
    (request.to === 'strong' && isInTransit(context, member, topic)) ||
    (isFull(timing) &&
      connectionOf(context, member) !== undefined &&
      nowMs(context) - timing.sentMs < answerWaitMs(context, [member], 0, probeMs))
  if (mustWait) {
    const { pace, held } = windowOf(timing)
    setTiming(context, member, { ...timing, window: { pace, held: new Map(held).set(topic, request) } })
    note(context, 'request waits for a slow member')
    return
  }
  dropHeld(context, member, topic)
  sendNow(context, member, request, topic)
}

/** Forgets a waiting request, because a later one is sent. */
export function dropHeld(context: StepContext, member: string, topic: string): void {
  const timing = timingOf(context, member)
  if (!timing.window?.held.has(topic)) return
  const held = new Map(timing.window.held)
  held.delete(topic)
  setTiming(context, member, { ...timing, window: { ...timing.window, held } })
}

/** Sends a request, and starts to measure its round trip. With a topic, `isInTransit` knows it. */
export function sendNow(context: StepContext, peer: string, request: Request, topic?: string): void {
  if (topic !== undefined) openRequest(context, peer, topic, request.name)
  recordRequest(context, peer, request.name)
  send<Request>(context, peer, request)
}

/** Records an answer of any kind, and adapts the window to it. */
export function receiveInWindow(context: StepContext, peer: string, name: AskName): void {
  const asked = recordAnswer(context, peer, name)
  if (asked?.sentMs === undefined) return
  const timing = timingOf(context, peer)
  const { pace, held } = windowOf(timing)
  const round = { tookMs: nowMs(context) - asked.sentMs, load: asked.load, allowedMs }
  setTiming(context, peer, { ...timing, window: { pace: afterRound(pace, round), held } })
}

/** Sends the waiting requests that fit now. Call it after handling an answer, which may have replaced some. */
export function sendHeld(context: StepContext, peer: string): void {
  for (const [topic, request] of timingOf(context, peer).window?.held ?? []) {
    if (isFull(timingOf(context, peer))) return
    sendInWindow(context, peer, topic, request)
  }
}
