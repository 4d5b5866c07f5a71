/**
 * An authority decides about submitted entries. Each is accepted or void, and both consume its dots.
 *
 * A void is saved first, and only then is it published and its blank merged. So no crash can reverse a void that a
 * follower knows. With equal servers, an entry that cannot be accepted as it is waits for their holds (`holds.ts`).
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
} from '../../clocks/causal-context'
import { countReplicas } from '../../clocks/replica-map'
import { DecodeError } from '../../codec/decode-error'
import type { Limits } from '../../codec/format'
import { decode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { type Delta, emptyDelta, type Replica } from '../../replica/replica'
import { authorOf, refills } from '../../replica/settle'
import type { AnyCrdt, Schemas } from '../../types/contract'
import { note } from '../effects'
import type { DataClass } from '../node-message'
import type { StepContext } from '../part'
import { keepOwn } from '../replicated/class-data'
import { timeSpan } from '../steady-clock'
import { deltaOfBrief, withWritersHash } from '../sync/brief'
import { namesHeld } from '../sync/leaf-fields'
import type { Rejection } from '../sync/rejection'
import type { MessageOf } from '../sync/sync-message'
import { isCostly } from './author-versions'
import { mayVoid, permissionProblem, problemOf, safeBlank, withFittingStamps } from './checks'
import { addVoids, contactOf, keepReasons, ledgerIn, post, reasonsMax, setClass, setLink, syncedOf } from './context'
import { dotsOf, dotsOfAll, type Entry } from './entry'
import { askForHolds, hasEqualServers } from './holds'
import { askAgain, checkedDots, limitsFor, refuseForged, sendDrop, submittedEntries, typeOf } from './incoming'
import { hasDots, missingAnywhere, unionOf } from './ledger'
import { awaitsAuthor, fillEntries } from './lost-rows'
import type { Reason, Submit } from './messages'
import { joinOf } from './pages'
import { isDecided } from './pending'
import { guarded } from './receive'
import { markedDots, markersOf, namesAny } from './rewrites'
import { runLengths } from './run-lengths'
import { addAwaited } from './saved-reports'
import type { Judging, OutboxSettings } from './settings'
import { advanced, isIn, needsLost, needsVoid, type Pass, rebased, startPass, withLoss } from './settle-step'
import { addAndPublishVoids, publishVoids } from './source'
import type { Checked, Parked, Waiting } from './state'

/** Returns false if a submit must be ignored, because its sender has not yet rebased past a rejection. */
function admit(judging: Judging, isRestart: boolean): boolean {
  const { context, from, of } = judging
  const { isSink, [of]: link } = contactOf(context, from)
  if (!isSink) return false
  const isBusy = link.parked !== undefined || link.round !== undefined
  if (!isBusy && (isRestart || !link.isBlocked)) {
    if (link.isBlocked) setLink(context, from, of, { isBlocked: false, resend: 'no' })
    return true
  }
  if (isBusy) setLink(context, from, of, { resend: 'due' })
  else if (link.resend !== 'asked') askAgain(judging)
  return false
}

/** Handles a short join of entries, which arrives as a `changes` message of the sync protocol. */
export function receiveChanges(judging: Judging, { from: position, bytes, brief }: MessageOf<'changes'>): void {
  if (!admit(judging, position === 0)) return
  const { context, of } = judging
  const replica = syncedOf(context, of)
  if (brief === undefined || bytes.length > 0) {
    receiveJoin(judging, bytes)
    return
  }
  const [limits, isTranslated] = notingLimits(judging)
  let delta = deltaOfBrief(typeOf(judging), replica, brief, limits)
  if (isTranslated() && delta !== undefined && 'state' in delta) delta = withWritersHash(delta, replica, brief, limits)
  const ledger = ledgerIn(context, of)
  if (delta !== undefined && 'state' in delta) decideJoin(judging, delta)
  else if (delta && [ledger.voids, missingAnywhere(ledger)].every(dots => contextsDisjoint(dots, delta.seen)))
    addAwaited(judging, delta.seen)
  else askAgain(judging)
}

export function receiveSubmit(judging: Judging, { isRestart, isJoined, bytes }: Submit): void {
  if (!admit(judging, isRestart)) return
  if (isJoined) receiveJoin(judging, bytes)
  else decideEach(judging, submittedEntries(judging, bytes))
}

/**
 * Returns the decoding limits for a follower, and a function that reports whether decoding met another schema version.
 */
function notingLimits(judging: Judging): readonly [Limits, () => boolean] {
  const limits = limitsFor(judging)
  const schemas = limits.schemas as Schemas | undefined
  let isTranslated = false
  const noting: Schemas = () => {
    isTranslated = true
    return (schemas as Schemas)()
  }
  return [{ ...limits, schemas: schemas && noting }, () => isTranslated]
}

/** Bytes in this store's schema version are saved and broadcast without encoding them again. */
function receiveJoin(judging: Judging, bytes: Uint8Array): void {
  const [limits, isTranslated] = notingLimits(judging)
  const delta = decode(typeOf(judging), bytes, limits)
  // The transport may reuse its buffer.
  decideJoin(judging, delta, isTranslated() ? undefined : bytes.slice())
}

const shortBytes = 1000

/** Accepts the join of several entries as one, or asks for each of them. */
function decideJoin(judging: Judging, delta: Delta<AnyCrdt>, bytes?: Uint8Array): void {
  const { context, settings, of } = judging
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
    (isNew ? isUncontested && passes(judging, before, after, delta) : isDecided(type, before.seen, ledger, delta))
  if (!isAllowed) {
    askAgain(judging)
    return
  }
  // If the author is the only peer, a short confirmation can wait for `saved`. Merging a long one into that batch would
  // cost too much.
  const canWait = (bytes?.length ?? 0) < shortBytes && context[of].sync.peers.size === 1
  if (isNew && after !== before) keepOwn(context, settings[of], after, delta, { bytes, canWait })
  addAwaited(judging, dots)
}

type Version = Replica<AnyCrdt>

/** Returns true if new changes can be accepted as they are. */
function passes(judging: Judging, before: Version, after: Version, delta: Delta<AnyCrdt>): boolean {
  return withFittingStamps(judging, before, delta) === delta && problemOf(judging, before, after, delta) === undefined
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

export function decideEach(judging: Judging, entries: readonly Entry[], isHeld = false): void {
  const { context, settings, from, of } = judging
  const { type } = settings[of]
  const ledger = ledgerIn(context, of)
  const replica = syncedOf(context, of)
  const hasUndo = entries.some(({ undoes }) => undoes !== undefined && hasDots(undoes))
  const made: Decisions = {
    pass: withLoss(type, startPass(replica, ledger.voids, entries, hasUndo), ledger),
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
    if (isCostly(made.pass.trail) || (!entry.isVoid && !contextsDisjoint(dots, ledger.voids))) stop = 'unsettled'
    else if (contextsDisjoint(dots, made.pass.now.seen)) {
      const [count, problem] = entry.isVoid
        ? [0, { reason: needsVoid, data: [] }]
        : acceptRun(judging, made, entries.slice(at, lengths.endOf(at)))
      lengths.accepted(at, at + count)
      at += count
      if (problem?.reason === needsLost && awaitsAuthor(judging)) stop = 'author'
      else if (!made.isExclusive && (problem !== undefined || count === 0)) stop = 'holds'
      else if (problem !== undefined) {
        const rejected = entries[at] as Entry
        // A parked removal can still fail. The author's next one must not be rebased to nothing before that is known.
        const isEarly = refills(type, rejected.delta.state, made.removals.state)
        stop = isEarly ? 'unsettled' : addVoid(judging, made, rejected, problem)
      }
      if (problem !== undefined && stop === undefined) lengths.voided(at++)
    } else if (isDecided(type, made.pass.now.seen, ledger, entry.delta)) {
      merge(type, made.pass.now, entry.delta)
      made.known = joinContexts(made.known, dots)
      at++
    } else if (contextLeq(dots, replica.seen)) stop = 'missing'
    else throw new DecodeError('malformed', 0, 'whole changes', 'a part of one')
  }
  commit(judging, made)
  const rest = entries.slice(at)
  if (stop === 'holds') askForHolds(judging, rest)
  else if (made.parked.length > 0 || (stop === 'unsettled' && hasDots(context.outbox[of].unsavedVoids))) {
    const parked = { changes: made.parked, before: made.replica, after: made.pass.now }
    setLink(context, from, of, { isBlocked: true, parked, ...(stop && { resend: 'due' }) })
  } else if (stop === 'missing' && made.reasons.length === 0) fillEntries(judging, rest)
  else if (typeof stop === 'object') sendDrop(judging, dropOfAll(judging, made, rest) ?? stop)
  else if (stop !== undefined && stop !== 'author') askAgain(judging)
  else if (made.reasons.length > 0) setLink(context, from, of, { isBlocked: true })
}

/**
 * Returns one `drop` (a refusal that records no void) for the next entry of each writer, if the sender may write
 * nothing. Otherwise each writer would need its own round trip, which takes seconds on a relay engine.
 */
function dropOfAll(judging: Judging, { pass }: Decisions, entries: readonly Entry[]): Reason | undefined {
  const reason = permissionProblem(judging, [])
  if (reason === undefined) return undefined
  const open = entries.filter(({ delta }) => contextsDisjoint(dotsOf(delta), pass.now.seen))
  const firsts = new Map(open.reverse().map(entry => [authorOf(entry.delta), entry]))
  const dots = dotsOfAll([...firsts.values()].filter(entry => !mayVoid(judging, entry) && !isIn(pass.voids, entry)))
  return countReplicas(dots) > 1 ? { dots, reason, data: [] } : undefined
}

/** An entry in its rebased form, and the versions after it. */
interface Step {
  readonly entry: Entry
  readonly pass: Pass<Version>
}

/** Rebases the first entries that are new. Returns the reason instead if the first one cannot be rebased. */
function stepsOf(judging: Judging, made: Decisions, entries: readonly Entry[]): readonly Step[] | string {
  const type = typeOf(judging)
  const {
    ledger: { voids },
    servers,
  } = judging.context.outbox[judging.of]
  const steps: Step[] = []
  let { pass } = made
  for (const entry of entries) {
    const dots = dotsOf(entry.delta)
    const isNew = countReplicas(dots) === 1 && contextsDisjoint(dots, pass.now.seen) && contextsDisjoint(dots, voids)
    if (entry.isVoid || !isNew || isCostly(pass.trail)) break
    const form = rebased(type, pass, entry)
    if (typeof form === 'string') return steps.length === 0 ? form : steps
    const delta = withFittingStamps(judging, pass.now, form.delta)
    if (!made.isExclusive && (delta !== entry.delta || !contextsDisjoint(dots, servers.holds))) break
    made.hasLowered ||= delta.stamp < form.delta.stamp
    const settled = delta === form.delta ? form : { ...form, delta }
    // `was` must not differ from `now` by stamps alone.
    pass = advanced(type, pass, pass.was === pass.now ? settled : entry, settled)
    steps.push({ entry: settled, pass })
  }
  return steps
}

/**
 * Checks new entries together, and bisects them on failure. Returns the number accepted, and why the next one fails.
 */
function acceptRun(
  judging: Judging,
  made: Decisions,
  entries: readonly Entry[],
): readonly [count: number, problem: Rejection | undefined] {
  const type = typeOf(judging)
  const steps = stepsOf(judging, made, entries)
  if (typeof steps === 'string') return [0, { reason: steps, data: [] }]
  let [count, end] = [0, steps.length]
  for (let upTo = end; count < end; upTo = (count + end + 1) >> 1) {
    const run = steps.slice(count, upTo).map(({ entry }) => entry)
    const { pass } = steps[upTo - 1] as Step
    const delta = joinOf(type, run)
    refuseForged(type, made.pass.now, pass.now, delta)
    const problem = problemOf(judging, made.pass.now, pass.now, delta)
    if (problem !== undefined && run.length === 1) return [count, problem]
    if (problem !== undefined) end = upTo
    else {
      const isRewritten = run.some((entry, at) => entry !== entries[count + at])
      addSettled(made, pass, { delta, isVoid: false, isRewritten }, false)
      if (made.parked.length > 0 && hasDots(delta.ahead)) made.removals = merge(type, made.removals, delta)
      count = upTo
    }
  }
  return [count, undefined]
}

function addSettled(made: Decisions, pass: Pass<Version>, change: Checked, waits: boolean): void {
  const isReady = !waits && made.parked.length === 0
  ;(isReady ? made.ready : made.parked).push(change)
  made.pass = pass
  if (isReady) made.replica = pass.now
}

/** Voids an entry. Returns the reason for a drop instead, if its sender may not cause a void. */
function addVoid(judging: Judging, made: Decisions, entry: Entry, { reason, data }: Rejection): Reason | undefined {
  const { context, settings, from, of } = judging
  const { type, isVolatile } = settings[of]
  const { ledger, unsavedVoids } = context.outbox[of]
  const dots = dotsOf(entry.delta)
  const isKnown = contextLeq(dots, ledger.voids)
  if (!isKnown && !mayVoid(judging, entry)) return { dots, reason, data }
  const { now } = made.pass
  const { after, ...form } = safeBlank(judging, now, withFittingStamps(judging, now, entry.delta))
  const blank = { ...form, undoes: undefined, isVoid: true }
  const pass = advanced(type, made.pass, entry, blank, after)
  refuseForged(type, now, pass.now, blank.delta)
  if (!isKnown) made.reasons.push({ dots, reason, data, sender: from })
  if (!isKnown && !entry.isVoid && !entry.isVetoed) noteFields(made.voided, dots, namesHeld(type, entry.delta.state))
  addSettled(made, pass, blank, !isVolatile && (!isKnown || !contextsDisjoint(dots, unsavedVoids)))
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

function commit(judging: Judging, { ready, replica, reasons, voided, known, hasLowered }: Decisions): void {
  const { context, settings, from, of } = judging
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
  addAwaited(judging, known)
  mergeChecked(judging, ready, replica)
}

/** Makes checked changes part of confirmed state. `after` is the replica with them. */
function mergeChecked(judging: Judging, changes: readonly Checked[], after: Version): void {
  const { context, settings, of } = judging
  if (changes.length === 0) return
  const delta = joinOf(settings[of].type, changes)
  // Another server may have announced a rewrite of these changes that has not arrived. Adding this server's own marker
  // makes the conflict detectable.
  const marked = markedDots(ledgerIn(context, of).voids, dotsOf(delta))
  const rewritten = changes.flatMap(change => (change.isRewritten ? dotsOf(change.delta) : []))
  const markers = markersOf(after.id, rewritten.reduce(joinContexts, marked))
  addAndPublishVoids(context, settings[of], markers)
  keepOwn(context, settings[of], after, delta)
  addAwaited(judging, dotsOf(delta))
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
    if (contact[of].parked !== undefined) guarded(context, from, () => resume({ context, settings, from, of }))
}

function resume(judging: Judging): void {
  const { context, from, of } = judging
  const { parked, resend } = contactOf(context, from)[of]
  const { unsavedVoids } = context.outbox[of]
  if (parked === undefined || parked.changes.some(({ delta }) => !contextsDisjoint(dotsOf(delta), unsavedVoids))) return
  setLink(context, from, of, { parked: undefined })
  const { changes, after } = stillAllowed(judging, parked)
  mergeChecked(judging, changes, after)
  if (resend === 'due' || changes.length < parked.changes.length) askAgain(judging)
}

/**
 * Returns the leading parked changes that are still allowed, and the replica with them. The sender must resubmit the
 * rest.
 */
function stillAllowed(judging: Judging, parked: Parked): Omit<Parked, 'before'> {
  const { context, of } = judging
  const type = typeOf(judging)
  const { voids } = ledgerIn(context, of)
  const isVoided = ({ delta, isVoid }: Checked): boolean => !isVoid && !contextsDisjoint(dotsOf(delta), voids)
  let version = syncedOf(context, of)
  if (version === parked.before && !parked.changes.some(isVoided)) return parked
  const changes: Checked[] = []
  for (const change of parked.changes) {
    if (isVoided(change) || !contextsDisjoint(dotsOf(change.delta), version.seen)) break
    const { after, ...form } = change.isVoid
      ? safeBlank(judging, version, withFittingStamps(judging, version, change.delta))
      : { delta: change.delta, after: merge(type, version, change.delta) }
    refuseForged(type, version, after, form.delta)
    if (!change.isVoid && !passes(judging, version, after, form.delta)) break
    changes.push({ ...change, ...form })
    version = after
  }
  return { changes, after: version }
}

/** Decides about entries for which all other servers have granted a hold. */
export function decideHeld(judging: Judging, { entries }: Waiting): void {
  const { context, from, of } = judging
  setLink(context, from, of, { round: undefined, isBlocked: false })
  guarded(context, from, () => decideEach(judging, entries, true))
  const { parked, resend } = contactOf(context, from)[of]
  if (parked === undefined && resend === 'due') askAgain(judging)
}
