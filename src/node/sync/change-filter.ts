/**
 * Decides if a peer's changes are accepted. It checks changes discarded earlier, the application's rule, memory and stamps, in that order.
 */

import {
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../core/clock/causal-context'
import { stampMax } from '../../core/clock/hlc'
import { countReplicas } from '../../core/clock/replica-map'
import type { DotWithStamp, Writer } from '../../core/codec/format'
import { sizeWriter } from '../../core/codec/size-writer'
import type { Delta, Replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { Context, Filtered, RejectionBody } from './extensions'
import type { Barred, Rejection, Span } from './rejection'
import type { SyncState } from './sync-state'

/** Returns the reason not to join a valid delta, or undefined to accept it. */
export function filterChange<T extends AnyCrdt>(
  { type, judge: rule, fits, elsewhere, clockAheadMs, now }: Context<T>,
  state: SyncState<T>,
  from: string,
  delta: Delta<T>,
  after: Replica<T>,
): Filtered | undefined {
  const { replica: before } = state
  const rejected = (why: Rejection, wallMs?: number) =>
    ({ kind: 'rejected', answer: rejectionBody(state, why, before, after, wallMs) }) as const
  const barred = barredIn(state, from, before, after)
  if (barred !== undefined) return rejected({ ...barred, word: barred.peer }, barred.isFast ? now?.fromMs : undefined)
  const rejection = rule?.(from, { before, after }, delta)
  if (rejection !== undefined) return rejected(rejection)
  const role = state.peers.get(from)?.role
  const problem = fits?.(delta, { before, after }, elsewhere)
  // Without a server it is not said who gives way: a small device must not make others give up what they hold.
  if (problem !== undefined)
    return role === undefined ? { kind: 'refused', reason: problem } : rejected({ reason: problem, data: [] })
  if (now === undefined || role === 'server') return undefined
  const judging = { aheadMs: clockAheadMs, isClient: role === 'client', hasRule: rule !== undefined }
  const isAhead = isTooFarAhead(type, before, delta, judging, now)
  if (isAhead === 'unknown') return { kind: 'later', note: 'clock in doubt' }
  return isAhead ? rejected({ reason: tooFarAhead, data: [] }, now.toMs) : undefined
}

const tooFarAhead = 'Its timestamp is too far ahead of the clock of the other store.'

function rejectionBody(
  { barred }: SyncState<AnyCrdt>,
  { reason, data, word }: Rejection,
  before: Delta<AnyCrdt>,
  after: Delta<AnyCrdt>,
  wallMs?: number,
): RejectionBody {
  const again = barred.reduce((all, each) => (each.reason === '' ? joinContexts(all, each.dots) : all), emptyContext())
  return { seen: subtractContexts(after.seen, before.seen), again, reason, data, word, wallMs }
}

/** Finds a change that was discarded here earlier. Changes from a server are always accepted. */
function barredIn(
  { barred, peers }: SyncState<AnyCrdt>,
  from: string,
  before: Delta<AnyCrdt>,
  after: Delta<AnyCrdt>,
): Barred | undefined {
  if (barred.length === 0 || peers.get(from)?.role === 'server') return undefined
  const seen = subtractContexts(after.seen, before.seen)
  // Of what was made again nothing may come in, also where several changes were made again as one.
  return barred.find(
    ({ dots, peer, reason }) =>
      peer !== from && (reason === '' ? !contextsDisjoint(dots, seen) : contextLeq(dots, seen)),
  )
}

/** How many stamps one millisecond has, see `core/clock/hlc.ts`. */
const perMs = 1024
const yearMs = 365 * 86_400_000

interface ClockCheck {
  readonly aheadMs: number
  readonly isClient: boolean
  /** True if this node has a change filter of the application. */
  readonly hasRule: boolean
}

/**
 * Returns true if a change's stamps are too far ahead of this clock, and `unknown` if that depends on a recent clock jump.
 *
 * A stamp may always be a second later than the stamps here, or writers who have seen those would be locked out. Between equal peers the
 * limit is at least a year, since either clock may be wrong. An empty replica accepts any of their stamps that leaves room for later ones.
 */
function isTooFarAhead<T extends AnyCrdt>(
  type: T,
  before: Delta<T>,
  delta: Delta<T>,
  { aheadMs, isClient, hasRule }: ClockCheck,
  { fromMs, toMs }: Span,
): boolean | 'unknown' {
  const stamp = Math.max(delta.stamp, latestStampIn(type, delta.state))
  const mostMs = isClient || hasRule ? aheadMs : Math.max(aheadMs, yearMs)
  const isBeyond = (wallMs: number): boolean => stamp > Math.max((wallMs + mostMs) * perMs, before.stamp + 1000 * perMs)
  if (!isBeyond(fromMs)) return false
  if (!isBeyond(toMs)) return 'unknown'
  return isClient || countReplicas(before.seen) > 0 || stamp > stampMax - yearMs * perMs
}

/** The largest stamp in a state. The marks of its changes may say less, if somebody forged it. */
export const latestStampIn: (type: AnyCrdt, state: unknown) => number = /* @__PURE__ */ stampFinder()

/** Has one writer for all states: to make one takes longer than to look through a small change. */
function stampFinder(): (type: AnyCrdt, state: unknown) => number {
  let latest = 0
  let writer: Writer | undefined
  const makeWriter = (): Writer => {
    const made: Writer = Object.assign(sizeWriter(), {
      stamp(stamp: number) {
        latest = Math.max(latest, stamp)
      },
      dots<Entry extends DotWithStamp>(
        entries: readonly Entry[],
        isStamped: boolean,
        write: (entry: Entry, to: Writer) => void,
      ) {
        for (const entry of entries) {
          if (isStamped) latest = Math.max(latest, entry.stamp)
          if (entry.stamp >= 0) write(entry, made)
        }
      },
    })
    return made
  }
  return (type, state) => {
    latest = 0
    writer ??= makeWriter()
    type.write(writer, state)
    return latest
  }
}
