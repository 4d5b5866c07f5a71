/**
 * Decides if a peer's changes are accepted. It checks initial content, `canApply`, changes discarded earlier, the
 * application's rule, memory and timestamps, in that order.
 */

import {
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { stampMax } from '../../../clocks/hlc'
import { countReplicas } from '../../../clocks/replica-map'
import { once } from '../../../core/base/memo'
import { type Delta, type Replica, seedingOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import type { PeerDraft, Step } from './extensions'
import { scanningWriter } from './item-size'
import { note, refuse, send } from './step'
import type { Barred, Rejection, Span } from './sync'
import type { SyncSession } from './sync-message'

type Verdict =
  | { readonly kind: 'accepted' }
  /** The peer is disconnected. */
  | { readonly kind: 'refused'; readonly reason: string }
  /** The peer is sent the reason, and this node's time if its own clock is at fault. */
  | { readonly kind: 'rejected'; readonly rejection: Rejection; readonly wallMs?: number | undefined }
  /** This node's clock has just jumped, so the peer's retry decides. */
  | { readonly kind: 'postponed' }

/** Checks a valid delta, and reports why it may not be joined. Returns true if it may. */
export function admit(
  step: Step,
  peer: PeerDraft,
  peerSession: SyncSession,
  delta: Delta<AnyCrdt>,
  after: Replica<AnyCrdt>,
): boolean {
  const verdict = verdictOn(step, peer, delta, after)
  switch (verdict.kind) {
    case 'accepted':
      return true
    case 'refused':
      refuse(step, peer.name, verdict.reason)
      return false
    case 'rejected':
      sendRejection(step, peer.name, peerSession, after, verdict)
      return false
    case 'postponed':
      note(step, 'clock in doubt')
      return false
  }
}

function verdictOn(step: Step, { name, role }: PeerDraft, delta: Delta<AnyCrdt>, after: Replica<AnyCrdt>): Verdict {
  const { type, canApply, judge: rule, fits, clockAheadMs } = step.options
  const { wallMs, time, elsewhere = 0 } = step.event
  const { replica: before, barred } = step.state
  const now = clockAheadMs < Infinity ? (time ?? { fromMs: wallMs, toMs: wallMs }) : undefined

  const forgery = role === 'server' ? undefined : seedingOf(type)?.forgery(type, delta, after)
  const answer = forgery ?? canApply?.(delta, name, { before, after }) ?? true
  if (answer !== true) return { kind: 'refused', reason: answer || 'It is forbidden by canApply.' }

  const earlier = role === 'server' ? undefined : barredIn(barred, name, before, after)
  if (earlier !== undefined) {
    const rejection = { ...earlier, word: earlier.peer }
    return { kind: 'rejected', rejection, wallMs: earlier.isFast ? now?.fromMs : undefined }
  }

  const rejection = rule?.(name, { before, after }, delta)
  if (rejection !== undefined) return { kind: 'rejected', rejection }

  const problem = fits?.(delta, { before, after }, elsewhere)
  // Between equal peers, disconnect instead: a small device must not make its peers discard their data.
  if (problem !== undefined && role === undefined) return { kind: 'refused', reason: problem }
  if (problem !== undefined) return { kind: 'rejected', rejection: { reason: problem, data: [] } }

  if (now === undefined || role === 'server') return { kind: 'accepted' }
  const isClient = role === 'client'
  // Between equal peers without a rule, either clock may be wrong.
  const mostMs = isClient || rule ? clockAheadMs : Math.max(clockAheadMs, yearMs)
  return verdictOnStamps(type, before, delta, now, mostMs, isClient)
}

function sendRejection(
  step: Step,
  name: string,
  peerSession: SyncSession,
  after: Replica<AnyCrdt>,
  { rejection: { reason, data, word }, wallMs }: Extract<Verdict, { kind: 'rejected' }>,
): void {
  const { replica: before, barred, session } = step.state
  const seen = subtractContexts(after.seen, before.seen)
  const again = barred.reduce((all, each) => (each.reason === '' ? joinContexts(all, each.dots) : all), emptyContext())
  note(step, 'change rejected')
  send(step, name, { kind: 'rejected', session: peerSession, by: session, seen, again, reason, data, word, wallMs })
}

const tooFarAhead = 'Its timestamp is too far ahead of the clock of the other store.'

/** Finds a change that was discarded here earlier. */
function barredIn(
  barred: readonly Barred[],
  from: string,
  before: Delta<AnyCrdt>,
  after: Delta<AnyCrdt>,
): Barred | undefined {
  if (barred.length === 0) return undefined
  const seen = subtractContexts(after.seen, before.seen)
  // An empty reason marks changes that were replayed. Any overlap counts, since several may have been replayed as one.
  return barred.find(
    ({ dots, peer, reason }) =>
      peer !== from && (reason === '' ? !contextsDisjoint(dots, seen) : contextLeq(dots, seen)),
  )
}

/** Timestamps per millisecond, see `clocks/hlc.ts`. */
const perMs = 1024
const yearMs = 365 * 86_400_000

/**
 * Rejects a change whose timestamps are too far ahead of this clock. It is postponed if that depends on a recent clock
 * jump.
 *
 * A timestamp may always be a second later than those in this replica, or writers who have seen those would be locked
 * out. An empty replica accepts any timestamp of an equal peer that leaves room for later ones.
 */
function verdictOnStamps<T extends AnyCrdt>(
  type: T,
  before: Delta<T>,
  delta: Delta<T>,
  { fromMs, toMs }: Span,
  mostMs: number,
  isClient: boolean,
): Verdict {
  const stamp = Math.max(delta.stamp, latestStampIn(type, delta.state))
  const isBeyond = (wallMs: number): boolean => stamp > Math.max((wallMs + mostMs) * perMs, before.stamp + 1000 * perMs)
  if (!isBeyond(fromMs)) return { kind: 'accepted' }
  if (!isBeyond(toMs)) return { kind: 'postponed' }
  const isTooFar = isClient || countReplicas(before.seen) > 0 || stamp > stampMax - yearMs * perMs
  return isTooFar
    ? { kind: 'rejected', rejection: { reason: tooFarAhead, data: [] }, wallMs: toMs }
    : { kind: 'accepted' }
}

/** Returns the largest timestamp in a state. A forged delta may declare a smaller one. */
export const latestStampIn: (type: AnyCrdt, state: unknown) => number = /* @__PURE__ */ stampFinder()

/** Reuses one writer, because creating it takes longer than scanning a small change. */
function stampFinder(): (type: AnyCrdt, state: unknown) => number {
  let latest = 0
  const stamp = (value: number): void => {
    latest = Math.max(latest, value)
  }
  const writer = once(() => scanningWriter({ stamp }, (entry, isStamped) => isStamped && stamp(entry.stamp)))
  return (type, state) => {
    latest = 0
    type.write(writer(), state)
    return latest
  }
}
