/**
 * Bounds the unanswered requests to each member.
 *
 * A round ends with its quorum, so a slower member would fall behind without limit, and be useless when another fails.
 * Requests beyond its window wait here, where a field's newer request replaces the older one.
 */

import { afterRound, newPace } from '../../core/base/admission'
import { note, send } from '../../node/effects'
import type { AskName, NodeMessage } from '../../node/node-message'
import type { PeerTiming, SendWindow } from '../../node/node-state'
import type { StepContext } from '../../node/part'
import { connectionOf, timeOf } from './operations'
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
  const mustWait =
    isFull(timing) &&
    connectionOf(context, member) !== undefined &&
    timeOf(context) - timing.sentMs < answerWaitMs(context, [member], 0, probeMs)
  if (mustWait || timing.window?.held.has(topic)) {
    const window = windowOf(timing)
    const held = new Map(window.held)
    if (mustWait) held.set(topic, request)
    else held.delete(topic)
    setTiming(context, member, { ...timing, window: { ...window, held } })
  }
  if (mustWait) note(context, 'request waits for a slow member')
  else sendNow(context, member, request)
}

/** Sends a request, and starts to measure its round trip. */
export function sendNow(context: StepContext, peer: string, request: Request): void {
  recordRequest(context, peer, request.name)
  send<Request>(context, peer, request)
}

/** Records an answer of any kind, adapts the window to it, and sends the requests that fit now. */
export function receiveInWindow(context: StepContext, peer: string, name: AskName): void {
  const asked = recordAnswer(context, peer, name)
  if (asked?.sentMs === undefined) return
  const timing = timingOf(context, peer)
  const { pace, held } = windowOf(timing)
  const round = { tookMs: timeOf(context) - asked.sentMs, load: asked.load, allowedMs }
  setTiming(context, peer, { ...timing, window: { pace: afterRound(pace, round), held } })
  for (const [topic, request] of held) {
    if (isFull(timingOf(context, peer))) return
    sendInWindow(context, peer, topic, request)
  }
}
