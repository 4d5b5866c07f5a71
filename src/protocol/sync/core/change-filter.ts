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

/**
 * Returns true if a valid delta may be joined. Otherwise it refuses the peer, sends it a rejection, or waits for its
 * retry.
 */
export function accepts(
  step: Step,
  peer: PeerDraft,
  peerSession: SyncSession,
  delta: Delta<AnyCrdt>,
  after: Replica<AnyCrdt>,
): boolean {
  const { type, canApply, judge: rule, fits, clockAheadMs } = step.options
  const { wallMs, time, elsewhere = 0 } = step.event
  const { replica: before, barred, session } = step.state
  const { name, role } = peer
  const now = clockAheadMs < Infinity ? (time ?? { fromMs: wallMs, toMs: wallMs }) : undefined
  const refused = (reason: string): false => {
    refuse(step, name, reason)
    return false
  }
  const rejected = ({ reason, data, word }: Rejection, wallMs?: number): false => {
    const seen = subtractContexts(after.seen, before.seen)
    const again = barred.reduce(
      (all, each) => (each.reason === '' ? joinContexts(all, each.dots) : all),
      emptyContext(),
    )
    note(step, 'change rejected')
    send(step, name, { kind: 'rejected', session: peerSession, by: session, seen, again, reason, data, word, wallMs })
    return false
  }
  const forgery = role === 'server' ? undefined : seedingOf(type)?.forgery(type, delta, after)
  const answer = forgery ?? canApply?.(delta, name, { before, after }) ?? true
  if (answer !== true) return refused(answer || 'It is forbidden by canApply.')
  const earlier = role === 'server' ? undefined : barredIn(barred, name, before, after)
  if (earlier !== undefined)
    return rejected({ ...earlier, word: earlier.peer }, earlier.isFast ? now?.fromMs : undefined)
  const rejection = rule?.(name, { before, after }, delta)
  if (rejection !== undefined) return rejected(rejection)
  const problem = fits?.(delta, { before, after }, elsewhere)
  // Between equal peers, disconnect instead: a small device must not make its peers discard their data.
  if (problem !== undefined) return role === undefined ? refused(problem) : rejected({ reason: problem, data: [] })
  if (now === undefined || role === 'server') return true
  const isClient = role === 'client'
  // Between equal peers without a rule, either clock may be wrong.
  const mostMs = isClient || rule ? clockAheadMs : Math.max(clockAheadMs, yearMs)
  const isAhead = isTooFarAhead(type, before, delta, now, mostMs, isClient)
  if (isAhead === true) return rejected({ reason: tooFarAhead, data: [] }, now.toMs)
  if (isAhead === 'unknown') note(step, 'clock in doubt')
  return isAhead === false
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
 * Returns true if a change's timestamps are too far ahead of this clock, and `unknown` if that depends on a recent
 * clock jump.
 *
 * A timestamp may always be a second later than those in this replica, or writers who have seen those would be locked
 * out. An empty replica accepts any timestamp of an equal peer that leaves room for later ones.
 */
function isTooFarAhead<T extends AnyCrdt>(
  type: T,
  before: Delta<T>,
  delta: Delta<T>,
  { fromMs, toMs }: Span,
  mostMs: number,
  isClient: boolean,
): boolean | 'unknown' {
  const stamp = Math.max(delta.stamp, latestStampIn(type, delta.state))
  const isBeyond = (wallMs: number): boolean => stamp > Math.max((wallMs + mostMs) * perMs, before.stamp + 1000 * perMs)
  if (!isBeyond(fromMs)) return false
  if (!isBeyond(toMs)) return 'unknown'
  return isClient || countReplicas(before.seen) > 0 || stamp > stampMax - yearMs * perMs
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
