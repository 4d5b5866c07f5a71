/**
 * Gives a server's verdicts effect: it records voids in the ledger, and merges changes into confirmed state.
 *
 * A void is saved before it is published, so no crash can reverse one that a client knows. The changes from that void
 * on are *parked* on the sender's link until then.
 */

import { type CausalContext, contextsDisjoint, joinContexts } from '../../../clocks/causal-context'
import { merge } from '../../../replica/merge'
import type { Replica } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import type { DataClass } from '../../base/data-class'
import { unionOf } from '../../base/ledger'
import { timeSpan } from '../../base/steady-clock'
import { note, reportRejected } from '../../kernel/effects'
import {
  addVoids,
  contactOf,
  keepReasons,
  ledgerIn,
  moveLink,
  post,
  reasonsMax,
  setClass,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { keepOwn } from '../../replicated/class-data'
import { dotsOf } from '../../state/entry'
import type { Checked, Parked } from '../../state/link'
import { joinOf } from '../../state/pages'
import { namesHeld } from '../../sync/core/leaf-fields'
import { markedDots, markersOf } from '../common/agreement'
import { refuseForged, requestResend, typeOf } from '../common/incoming'
import { parked as parkedAgain, released } from '../common/link-receiving'
import { guarded } from '../common/rollback'
import type { Inbound, OutboxSettings } from '../common/settings'
import { addAndPublishVoids, publishVoids } from './answer-follow'
import { safePlaceholder, withValidStamps } from './checks'
import { addAwaited } from './saved-reports'
import { defer, withinSlice } from './slices'
import { type Decisions, isAcceptable } from './verdicts'

type Version = Replica<AnyCrdt>

/** Records the new voids of a submit, and merges the changes that are not parked. */
export function commit(inbound: Inbound, decisions: Decisions): void {
  if (decisions.hasLowered) sendClock(inbound)
  if (decisions.reasons.length > 0) {
    recordVoids(inbound, decisions)
    reportVoids(inbound, decisions)
  }
  addAwaited(inbound, decisions.known)
  mergeChecked(inbound, decisions.ready, decisions.replica)
}

/** Publishes the voids that a write has saved, and merges the changes that were parked behind them. */
export function releaseVoids(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  saved: CausalContext,
): void {
  publishVoids(context, of, saved)
  for (const [from, contact] of context.outbox.contacts)
    if (contact[of].receiving.state === 'parked')
      guarded(context, from, () => mergeParked({ context, settings, from, of }))
}

function sendClock({ context, from }: Inbound): void {
  const { fromMs, toMs } = timeSpan(context.clock, context.moment)
  // After this clock has jumped, followers must not adjust theirs to it.
  if (fromMs === toMs) post(context, from, { kind: 'clock', wallMs: Math.max(0, Math.floor(toMs)) })
}

function recordVoids({ context, settings, of }: Inbound, { reasons, voided }: Decisions): void {
  const voids = unionOf(reasons, ({ dots }) => dots)
  const before = context.outbox[of]
  addVoids(context, settings[of], voids)
  keepReasons(context, of, reasons)
  setClass(context, of, { voided: [...(before.voided ?? []), ...voided].slice(-reasonsMax) })
  if (settings[of].isVolatile) publishVoids(context, of, voids)
  else setClass(context, of, { unsavedVoids: joinContexts(before.unsavedVoids, voids) })
  note(context, 'change voided')
}

/** A reason names no field if the change is too large, or builds on a rejected one. Its entry has the fields then. */
function reportVoids({ context, settings, from, of }: Inbound, { reasons, entries }: Decisions): void {
  let at = 0
  for (const { delta } of entries) {
    const next = reasons[at]
    if (next === undefined) return
    if (contextsDisjoint(next.dots, dotsOf(delta))) continue
    const data = next.data.length > 0 ? next.data : namesHeld(settings[of].type, delta.state)
    reportRejected(context, { peer: from, data, reason: next.reason })
    at++
  }
}

/** Adds checked changes to confirmed state. `after` is the replica with them. */
function mergeChecked(inbound: Inbound, changes: readonly Checked[], after: Version): void {
  const { context, settings, of } = inbound
  if (changes.length === 0) return
  const delta = joinOf(settings[of].type, changes)
  // Another server may have announced a rewrite of these changes that has not arrived. Adding this server's own marker
  // makes the conflict detectable.
  const marked = markedDots(ledgerIn(context, of).voids, dotsOf(delta))
  const rewritten = changes.flatMap(change => (change.isRewritten ? dotsOf(change.delta) : []))
  const markers = markersOf(after.id, rewritten.reduce(joinContexts, marked))
  addAndPublishVoids(context, settings[of], markers)
  keepOwn(context, settings[of], after, delta)
  addAwaited(inbound, dotsOf(delta))
}

/**
 * Merges a link's parked changes, if all voids among them are saved.
 *
 * @param isSlice true in a step of its own, which may leave some for the next one.
 */
export function mergeParked(inbound: Inbound, isSlice = false): void {
  const { context, from, of } = inbound
  const { receiving } = contactOf(context, from)[of]
  const { unsavedVoids } = context.outbox[of]
  if (receiving.state !== 'parked') return
  if (receiving.changes.some(({ delta }) => !contextsDisjoint(dotsOf(delta), unsavedVoids))) return
  const continueLater = (): void => defer(inbound, later => mergeParked(later, true))
  if (receiving.isLong && !isSlice && syncedOf(context, of) !== receiving.before) {
    continueLater()
    return
  }
  moveLink(context, from, of, released)
  const { changes, after, isCut } = stillAllowed(inbound, receiving, isSlice)
  mergeChecked(inbound, changes, after)
  const rest = receiving.changes.slice(changes.length)
  if (isCut) {
    moveLink(context, from, of, parkedAgain, { ...receiving, changes: rest }, receiving.isResendDue)
    continueLater()
  } else if (receiving.isResendDue || rest.length > 0) requestResend(inbound)
}

/**
 * Returns the leading parked changes that are still allowed, and the replica with them. The sender must resubmit the
 * rest, unless `isCut` shows that the step had no time for it.
 */
function stillAllowed(inbound: Inbound, parked: Parked, isSlice: boolean): Omit<Parked, 'before'> & { isCut?: true } {
  const { context, of } = inbound
  const type = typeOf(inbound)
  const { voids } = ledgerIn(context, of)
  const isVoided = ({ delta, isVoid }: Checked): boolean => !isVoid && !contextsDisjoint(dotsOf(delta), voids)
  let version = syncedOf(context, of)
  if (version === parked.before && !parked.changes.some(isVoided)) return parked
  const changes: Checked[] = []
  const mayStop = (): boolean => isSlice && changes.length > 0
  for (const change of parked.changes) {
    if (isVoided(change) || !contextsDisjoint(dotsOf(change.delta), version.seen)) break
    const { after, ...form } = change.isVoid
      ? safePlaceholder(inbound, version, withValidStamps(inbound, version, change.delta))
      : { delta: change.delta, after: merge(type, version, change.delta) }
    refuseForged(type, version, after, form.delta)
    const check = (): boolean => change.isVoid || isAcceptable(inbound, version, after, form.delta, change.isJoined)
    const isAllowed = withinSlice(inbound, mayStop, check)
    if (isAllowed === undefined) return { changes, after: version, isCut: true }
    if (!isAllowed) break
    changes.push({ ...change, ...form })
    version = after
  }
  return { changes, after: version }
}
