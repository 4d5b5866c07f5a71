/**
 * A server's verdicts on submitted changes. Each is accepted or rejected, and both consume its ids.
 *
 * A rejection is saved before it is published, so no crash can reverse one that a client knows. The changes after it
 * are *parked* until then. With several servers, a change that cannot be accepted as it is first needs their *holds*
 * (`outbox/peers/holds.ts`).
 *
 * *Dots* are the ids of changes: a writer and a counter. A *follower* keeps its changes as outbox *entries* until an
 * *authority* (a server) has decided about them. The *ledger* lists the rejected changes (*voids*), and those whose
 * content a server has lost (*missing*). A *blank* is the placeholder that replaces a rejected change: the same ids, no
 * visible content.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
} from '../../../clocks/causal-context'
import { countReplicas } from '../../../clocks/replica-map'
import { DecodeError, type Limits } from '../../../codec/format'
import { decode } from '../../../replica/encode'
import { merge } from '../../../replica/merge'
import { type Delta, emptyDelta, type Replica } from '../../../replica/replica'
import { authorOf, refills } from '../../../replica/settle'
import type { AnyCrdt, Schemas } from '../../../types/contract'
import { checkSinglyReason } from '../../base/change-filter'
import type { DataClass } from '../../base/data-class'
import { hasDots, missingAnywhere, unionOf } from '../../base/ledger'
import { timeSpan } from '../../base/steady-clock'
import { note } from '../../kernel/effects'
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
import { dotsOf, dotsOfAll, type Entry } from '../../state/entry'
import type { Checked, Link, Parked } from '../../state/link'
import type { HoldRound } from '../../state/outbox-state'
import { joinOf } from '../../state/pages'
import { deltaOfBrief, withWritersHash } from '../../sync/core/brief'
import { namesHeld } from '../../sync/core/leaf-fields'
import type { Rejection } from '../../sync/core/sync'
import type { MessageOf } from '../../sync/core/sync-message'
import type { Reason, Submit } from '../../wire/outbox-messages'
import { guarded } from '../client/receive'
import { isDecided } from '../client/shown'
import { markedDots, markersOf, namesAny } from '../common/agreement'
import { blocked, ignored, isBusy, isResendDue, opened, parked, released, takesSubmit } from '../common/link-receiving'
import type { Inbound, OutboxSettings, Problem } from '../common/settings'
import { isCostly } from '../rejections/author-versions'
import { advanced, isIn, needsVoid, type Pass, rebased, startPass, withLoss } from '../rejections/rebase-entry'
import { addAndPublishVoids, publishVoids } from './answer-follow'
import { mayVoid, permissionProblem, problemOf, safeBlank, withValidStamps } from './checks'
import { confirmWithoutEcho } from './echo'
import { checkedDots, limitsFor, refuseForged, requestResend, sendDrop, submittedEntries, typeOf } from './incoming'
import { hasEqualServers } from './other-servers'
import { runLengths } from './run-lengths'
import { addAwaited } from './saved-reports'

/** Returns false if a submit must be ignored, because its sender has not yet rebased past a rejection. */
function admit(inbound: Inbound, isRestart: boolean): boolean {
  const { context, from, of } = inbound
  const { isSink, [of]: link } = contactOf(context, from)
  if (!isSink) return false
  if (takesSubmit(link, isRestart)) {
    if (link.receiving.state !== 'open') moveLink(context, from, of, opened)
    return true
  }
  ignoreSubmit(inbound, link)
  return false
}

/** Makes sure that the sender of an ignored submit is asked for a restart, once. */
function ignoreSubmit(inbound: Inbound, link: Link): void {
  if (isBusy(link)) moveLink(inbound.context, inbound.from, inbound.of, ignored)
  else if (link.receiving.state !== 'asked') requestResend(inbound)
}

/**
 * Handles a short *join* (several entries merged into one delta), which arrives as a `changes` message of the sync
 * protocol.
 */
export function receiveChanges(inbound: Inbound, { from: position, bytes, brief }: MessageOf<'changes'>): void {
  if (!admit(inbound, position === 0)) return
  const { context, of } = inbound
  const replica = syncedOf(context, of)
  if (brief === undefined || bytes.length > 0) {
    receiveJoin(inbound, bytes)
    return
  }
  const [limits, isTranslated] = limitsTrackingSchema(inbound)
  let delta = deltaOfBrief(typeOf(inbound), replica, brief, limits)
  if (isTranslated() && delta !== undefined && 'state' in delta) delta = withWritersHash(delta, replica, brief, limits)
  const ledger = ledgerIn(context, of)
  if (delta !== undefined && 'state' in delta) decideJoin(inbound, delta)
  else if (delta && [ledger.voids, missingAnywhere(ledger)].every(dots => contextsDisjoint(dots, delta.seen)))
    addAwaited(inbound, delta.seen)
  else requestResend(inbound)
}

export function receiveSubmit(inbound: Inbound, { isRestart, isJoined, standing, bytes }: Submit): void {
  if (!admit(inbound, isRestart)) return
  if (isJoined) receiveJoin(inbound, bytes, standing)
  else decideEach(inbound, submittedEntries(inbound, bytes))
}

/**
 * Returns the decoding limits for a follower, and a function that reports whether decoding met another schema version.
 */
function limitsTrackingSchema(inbound: Inbound): readonly [Limits, () => boolean] {
  const limits = limitsFor(inbound)
  const schemas = limits.schemas as Schemas | undefined
  let isTranslated = false
  const noting: Schemas = () => {
    isTranslated = true
    return (schemas as Schemas)()
  }
  return [{ ...limits, schemas: schemas && noting }, () => isTranslated]
}

/** Bytes in this store's schema version are saved and broadcast without encoding them again. */
function receiveJoin(inbound: Inbound, bytes: Uint8Array, standing?: CausalContext): void {
  const [limits, isTranslated] = limitsTrackingSchema(inbound)
  const delta = decode(typeOf(inbound), bytes, limits)
  if (isTranslated()) decideJoin(inbound, delta)
  // The transport may reuse its buffer.
  else decideJoin(inbound, delta, new Uint8Array(bytes), standing)
}

const shortBytes = 1000

/** Accepts the join of several entries as one, or asks for each of them. */
function decideJoin(inbound: Inbound, delta: Delta<AnyCrdt>, bytes?: Uint8Array, standing = emptyContext()): void {
  const { context, settings, of } = inbound
  const { type } = settings[of]
  const { ledger, servers } = context.outbox[of]
  const before = syncedOf(context, of)
  const dots = dotsOf(delta)
  // Known changes are merged too, because that detects a forked writer.
  const after = merge(type, before, delta)
  const isNew = contextsDisjoint(dots, before.seen)
  if (isNew) refuseForged(type, before, after, delta)
  const isUncontested = contextsDisjoint(dots, servers.holds) && !namesAny(ledger.voids, dots)
  const isAllowed =
    contextsDisjoint(dots, ledger.voids) &&
    (isNew ? isUncontested && passes(inbound, before, after, delta, true) : isDecided(type, before.seen, ledger, delta))
  if (!isAllowed) {
    requestResend(inbound)
    return
  }
  // If the author is the only peer, a short confirmation can wait for `saved`. Merging a long one into that batch would
  // cost too much.
  const canWait = (bytes?.length ?? 0) < shortBytes && context[of].sync.peers.size === 1
  if (isNew && after !== before) {
    const from = hasDots(standing) && confirmWithoutEcho(inbound, delta, standing) ? inbound.from : undefined
    keepOwn(context, settings[of], after, delta, { from, bytes, canWait })
  }
  addAwaited(inbound, dots)
}

type Version = Replica<AnyCrdt>

/** Returns true if new changes can be accepted as they are. */
function passes(inbound: Inbound, before: Version, after: Version, delta: Delta<AnyCrdt>, isJoined = false): boolean {
  if (withValidStamps(inbound, before, delta) !== delta) return false
  return problemOf(inbound, before, after, delta, true, { isJoined }) === undefined
}

/** The decisions about the entries of one message, before any of them takes effect. */
interface Decisions {
  pass: Pass<Version>
  /** The changes that are merged now, and the replica with them. */
  readonly ready: Checked[]
  replica: Version
  /** The changes that wait for a disk write: those from the first unsaved void on. */
  readonly parked: Checked[]
  /** The join of the parked changes that may remove something. */
  removals: Delta<AnyCrdt>
  readonly reasons: Reason[]
  readonly voided: Reason[]
  /** The dots that were decided earlier. */
  known: CausalContext
  hasLowered: boolean
  /** True if no other server can decide about these entries meanwhile. */
  readonly isExclusive: boolean
}

/**
 * The reason why the remaining entries of a message are not decided now.
 *
 * - `unsettled`: the sender must first rebase them past a rejection.
 * - `missing`: their dots are known, but their content is lost.
 * - `holds`: the other servers must grant holds.
 * - `author`: they need a lost row, which its author may still restore.
 * - A `Reason`: the next one is forbidden, and its sender may not cause a void.
 */
type Stop = 'unsettled' | 'missing' | 'holds' | 'author' | Reason

export function decideEach(inbound: Inbound, entries: readonly Entry[], isHeld = false): void {
  const { context, settings, from, of } = inbound
  const { type } = settings[of]
  const ledger = ledgerIn(context, of)
  const replica = syncedOf(context, of)
  const hasUndo = entries.some(({ undoes }) => undoes !== undefined && hasDots(undoes))
  const privateMaps = [...(contactOf(context, from).event.readers?.keys() ?? [])]
  const decisions: Decisions = {
    pass: withLoss(type, startPass(replica, ledger.voids, entries, privateMaps, hasUndo), ledger),
    ready: [],
    replica,
    parked: [],
    removals: emptyDelta(type),
    reasons: [],
    voided: [],
    known: emptyContext(),
    hasLowered: false,
    isExclusive: isHeld || !hasEqualServers(context, settings),
  }
  let stop: Stop | undefined
  const lengths = runLengths(type, entries)
  let at = 0
  while (at < entries.length && stop === undefined) {
    const entry = entries[at] as Entry
    const dots = checkedDots(entry)
    if (isCostly(decisions.pass.trail) || (!entry.isVoid && !contextsDisjoint(dots, ledger.voids))) stop = 'unsettled'
    else if (contextsDisjoint(dots, decisions.pass.now.seen)) {
      const [count, problem] = entry.isVoid
        ? [0, { reason: needsVoid, data: [] }]
        : acceptRun(inbound, decisions, entries.slice(at, lengths.endOf(at)))
      lengths.accepted(at, at + count)
      at += count
      if (problem !== undefined && settings.deciding().mustAwaitAuthor(inbound, problem)) {
        settings.deciding().awaitAuthor(inbound)
        stop = 'author'
      } else if (!decisions.isExclusive && (problem !== undefined || count === 0)) stop = 'holds'
      else if (problem !== undefined) {
        const rejected = entries[at] as Entry
        // A parked removal can still fail. The author's next one must not be rebased to nothing before that is known.
        const isEarly = refills(type, rejected.delta.state, decisions.removals.state)
        stop = isEarly ? 'unsettled' : addVoid(inbound, decisions, rejected, problem)
      }
      if (problem !== undefined && stop === undefined) lengths.voided(at++)
    } else if (isDecided(type, decisions.pass.now.seen, ledger, entry.delta)) {
      merge(type, decisions.pass.now, entry.delta)
      decisions.known = joinContexts(decisions.known, dots)
      at++
    } else if (contextLeq(dots, replica.seen)) stop = 'missing'
    else throw new DecodeError('malformed', 0, 'whole changes', 'a part of one')
  }
  commit(inbound, decisions)
  const rest = entries.slice(at)
  if (stop === 'holds') settings.deciding().requestHolds(inbound, rest)
  else if (decisions.parked.length > 0 || (stop === 'unsettled' && hasDots(context.outbox[of].unsavedVoids))) {
    const waiting = { changes: decisions.parked, before: decisions.replica, after: decisions.pass.now }
    moveLink(context, from, of, parked, waiting, stop !== undefined)
  } else if (stop === 'missing' && decisions.reasons.length === 0) settings.deciding().fillEntries(inbound, rest)
  else if (typeof stop === 'object') sendDrop(inbound, dropOfAll(inbound, decisions, rest) ?? stop)
  else if (stop !== undefined && stop !== 'author') requestResend(inbound)
  else if (decisions.reasons.length > 0) moveLink(context, from, of, blocked)
}

/**
 * Returns one `drop` (a refusal that records no void) for the next entry of each writer, if the sender may write
 * nothing. Otherwise each writer would need its own round trip, which takes seconds on a relay engine.
 */
function dropOfAll(inbound: Inbound, { pass }: Decisions, entries: readonly Entry[]): Reason | undefined {
  const reason = permissionProblem(inbound, [])
  if (reason === undefined) return undefined
  const open = entries.filter(({ delta }) => contextsDisjoint(dotsOf(delta), pass.now.seen))
  const firsts = new Map(open.reverse().map(entry => [authorOf(entry.delta), entry]))
  const dots = dotsOfAll([...firsts.values()].filter(entry => !mayVoid(inbound, entry) && !isIn(pass.voids, entry)))
  return countReplicas(dots) > 1 ? { dots, reason, data: [] } : undefined
}

/** An entry in its rebased form, and the versions after it. */
interface Step {
  readonly entry: Entry
  readonly pass: Pass<Version>
}

/** Rebases the first entries that are new. Returns the reason instead if the first one cannot be rebased. */
function stepsOf(inbound: Inbound, decisions: Decisions, entries: readonly Entry[]): readonly Step[] | string {
  const type = typeOf(inbound)
  const {
    ledger: { voids },
    servers,
  } = inbound.context.outbox[inbound.of]
  const steps: Step[] = []
  let { pass } = decisions
  for (const entry of entries) {
    const dots = dotsOf(entry.delta)
    const isNew = countReplicas(dots) === 1 && contextsDisjoint(dots, pass.now.seen) && contextsDisjoint(dots, voids)
    if (entry.isVoid || !isNew || isCostly(pass.trail)) break
    const form = rebased(type, pass, entry)
    if (typeof form === 'string') return steps.length === 0 ? form : steps
    const delta = withValidStamps(inbound, pass.now, form.delta)
    if (!decisions.isExclusive && (delta !== entry.delta || !contextsDisjoint(dots, servers.holds))) break
    decisions.hasLowered ||= delta.stamp < form.delta.stamp
    const settled = delta === form.delta ? form : { ...form, delta }
    // While `was` and `now` are the same version, give both the corrected entry, so that they never differ by
    // timestamps alone.
    pass = advanced(type, pass, pass.was === pass.now ? settled : entry, settled)
    steps.push({ entry: settled, pass })
  }
  return steps
}

/**
 * Checks new entries together, and bisects them on failure. Returns the number accepted, and why the next one fails.
 * If a rule reads a field that they change, each is checked alone.
 */
function acceptRun(
  inbound: Inbound,
  decisions: Decisions,
  entries: readonly Entry[],
): readonly [count: number, problem: Problem | undefined] {
  const type = typeOf(inbound)
  const steps = stepsOf(inbound, decisions, entries)
  if (typeof steps === 'string') return [0, { reason: steps, data: [] }]
  let count = 0
  let end = steps.length
  let isSingly = false
  for (let upTo = end; count < end; upTo = isSingly ? count + 1 : (count + end + 1) >> 1) {
    const run = steps.slice(count, upTo).map(({ entry }) => entry)
    const { pass } = steps[upTo - 1] as Step
    const delta = joinOf(type, run)
    refuseForged(type, decisions.pass.now, pass.now, delta)
    const isJoined = run.length > 1
    const problem = problemOf(inbound, decisions.pass.now, pass.now, delta, true, { isJoined })
    if (problem !== undefined && !isJoined) return [count, problem]
    if (problem?.reason === checkSinglyReason) isSingly = true
    else if (problem !== undefined) end = upTo
    else {
      const isRewritten = run.some((entry, at) => entry !== entries[count + at])
      addSettled(decisions, pass, { delta, isVoid: false, isRewritten, isJoined }, false)
      if (decisions.parked.length > 0 && hasDots(delta.ahead))
        decisions.removals = merge(type, decisions.removals, delta)
      count = upTo
    }
  }
  return [count, undefined]
}

function addSettled(decisions: Decisions, pass: Pass<Version>, change: Checked, waits: boolean): void {
  const isReady = !waits && decisions.parked.length === 0
  ;(isReady ? decisions.ready : decisions.parked).push(change)
  decisions.pass = pass
  if (isReady) decisions.replica = pass.now
}

/** Voids an entry. Returns the reason for a drop instead, if its sender may not cause a void. */
function addVoid(
  inbound: Inbound,
  decisions: Decisions,
  entry: Entry,
  { reason, data }: Rejection,
): Reason | undefined {
  const { context, settings, from, of } = inbound
  const { type, isVolatile } = settings[of]
  const { ledger, unsavedVoids } = context.outbox[of]
  const dots = dotsOf(entry.delta)
  const isKnown = contextLeq(dots, ledger.voids)
  if (!isKnown && !mayVoid(inbound, entry)) return { dots, reason, data }
  const { now } = decisions.pass
  const { after, ...form } = safeBlank(inbound, now, withValidStamps(inbound, now, entry.delta))
  const blank = { ...form, undoes: undefined, isVoid: true }
  const pass = advanced(type, decisions.pass, entry, blank, after)
  refuseForged(type, now, pass.now, blank.delta)
  if (!isKnown) decisions.reasons.push({ dots, reason, data, sender: from })
  if (!isKnown && !entry.isVoid && !entry.isVetoed)
    noteFields(decisions.voided, dots, namesHeld(type, entry.delta.state))
  addSettled(decisions, pass, blank, !isVolatile && (!isKnown || !contextsDisjoint(dots, unsavedVoids)))
  return undefined
}

/** A sender can invent field names, and these are saved. */
const namesLengthMax = 1000

/**
 * Records the fields of a rejected change, so that a follower that has it as accepted can still restore all other
 * fields. Adjacent voids share a record.
 */
function noteFields(voided: Reason[], dots: CausalContext, data: readonly string[]): void {
  const names = JSON.stringify(data)
  if (names.length > namesLengthMax) return
  const last = voided.at(-1)
  const both = last && JSON.stringify(last.data) === names ? joinContexts(last.dots, dots) : undefined
  if (both?.values.flat().length === 2) voided.splice(-1, 1, { dots: both, reason: '', data })
  else voided.push({ dots, reason: '', data })
}

function commit(inbound: Inbound, { ready, replica, reasons, voided, known, hasLowered }: Decisions): void {
  const { context, settings, from, of } = inbound
  const { fromMs, toMs } = timeSpan(context.clock, context.moment)
  // After this clock has jumped, followers must not adjust theirs to it.
  if (hasLowered && fromMs === toMs) post(context, from, { kind: 'clock', wallMs: Math.max(0, Math.floor(toMs)) })
  if (reasons.length > 0) {
    const voids = unionOf(reasons, ({ dots }) => dots)
    const before = context.outbox[of]
    addVoids(context, settings[of], voids)
    keepReasons(context, of, reasons)
    setClass(context, of, { voided: [...(before.voided ?? []), ...voided].slice(-reasonsMax) })
    if (settings[of].isVolatile) publishVoids(context, of, voids)
    else setClass(context, of, { unsavedVoids: joinContexts(before.unsavedVoids, voids) })
    note(context, 'change voided')
  }
  addAwaited(inbound, known)
  mergeChecked(inbound, ready, replica)
}

/** Makes checked changes part of confirmed state. `after` is the replica with them. */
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

/** Publishes the voids that a write has saved, and merges the entries behind them. */
export function releaseVoids(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  saved: CausalContext,
): void {
  publishVoids(context, of, saved)
  for (const [from, contact] of context.outbox.contacts)
    if (contact[of].receiving.state === 'parked') guarded(context, from, () => resume({ context, settings, from, of }))
}

function resume(inbound: Inbound): void {
  const { context, from, of } = inbound
  const { receiving } = contactOf(context, from)[of]
  const { unsavedVoids } = context.outbox[of]
  if (receiving.state !== 'parked') return
  if (receiving.changes.some(({ delta }) => !contextsDisjoint(dotsOf(delta), unsavedVoids))) return
  moveLink(context, from, of, released)
  const { changes, after } = stillAllowed(inbound, receiving)
  mergeChecked(inbound, changes, after)
  if (receiving.isResendDue || changes.length < receiving.changes.length) requestResend(inbound)
}

/**
 * Returns the leading parked changes that are still allowed, and the replica with them. The sender must resubmit the
 * rest.
 */
function stillAllowed(inbound: Inbound, parked: Parked): Omit<Parked, 'before'> {
  const { context, of } = inbound
  const type = typeOf(inbound)
  const { voids } = ledgerIn(context, of)
  const isVoided = ({ delta, isVoid }: Checked): boolean => !isVoid && !contextsDisjoint(dotsOf(delta), voids)
  let version = syncedOf(context, of)
  if (version === parked.before && !parked.changes.some(isVoided)) return parked
  const changes: Checked[] = []
  for (const change of parked.changes) {
    if (isVoided(change) || !contextsDisjoint(dotsOf(change.delta), version.seen)) break
    const { after, ...form } = change.isVoid
      ? safeBlank(inbound, version, withValidStamps(inbound, version, change.delta))
      : { delta: change.delta, after: merge(type, version, change.delta) }
    refuseForged(type, version, after, form.delta)
    if (!change.isVoid && !passes(inbound, version, after, form.delta, change.isJoined)) break
    changes.push({ ...change, ...form })
    version = after
  }
  return { changes, after: version }
}

/** Decides about entries for which all other servers have granted a hold. */
export function decideHeld(inbound: Inbound, { entries }: HoldRound): void {
  const { context, from, of } = inbound
  const hasIgnored = isResendDue(contactOf(context, from)[of])
  moveLink(context, from, of, released)
  guarded(context, from, () => decideEach(inbound, entries, true))
  const { isSink, [of]: link } = contactOf(context, from)
  if (hasIgnored && isSink) ignoreSubmit(inbound, link)
}
