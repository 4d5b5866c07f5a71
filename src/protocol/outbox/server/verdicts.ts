/**
 * Finds the verdicts on the entries of one submit, and collects them as `Decisions`. Nothing here changes the store or
 * sends a message: `decide.ts` does that afterwards.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
} from '../../../clocks/causal-context'
import { countReplicas } from '../../../clocks/replica-map'
import { DecodeError } from '../../../codec/format'
import { merge } from '../../../replica/merge'
import { type Delta, emptyDelta, type Replica } from '../../../replica/replica'
import { refills } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import { checkSinglyReason } from '../../base/change-filter'
import { commonDots, hasDots, type Ledger } from '../../base/ledger'
import { contactOf, ledgerIn, syncedOf } from '../../kernel/outbox-context'
import { dotsOf, dotsOfAll, type Entry } from '../../state/entry'
import type { Checked } from '../../state/link'
import { joinOf } from '../../state/pages'
import { namesHeld } from '../../sync/core/leaf-fields'
import type { Reason } from '../../wire/outbox-messages'
import { checkedDots, refuseForged, typeOf } from '../common/incoming'
import { hasEqualServers } from '../common/other-servers'
import { isDecided } from '../common/seen-dots'
import type { Escalations, Inbound, Problem } from '../common/settings'
import { advanced, isCostly, needsVoid, type Pass, rebased, startPass, withLoss } from '../rejections/rebase-entry'
import { mayVoid, problemOf, safePlaceholder, withValidStamps } from './checks'
import { type RunLengths, runLengths } from './run-lengths'
import { isSliceOver } from './slices'

type Version = Replica<AnyCrdt>

/** The outcome for the next entries of a submit. */
type Verdict =
  /** At least one more entry is accepted or void, now or since an earlier submit. */
  { readonly kind: 'decided' } | Stop

/** The reason why no further entry of a submit is decided now. */
export type Stop =
  /** None is left. */
  | { readonly kind: 'end' }
  /** The sender must first rebase the rest past a void. */
  | { readonly kind: 'unsettled' }
  /** The next entry is forbidden, and its sender may not cause a void. */
  | { readonly kind: 'drop'; readonly reason: Reason }
  /** The next entry cannot be accepted as it is, so the other servers must grant holds. */
  | { readonly kind: 'holds' }
  /** The dots of the next entry are known, but its content is lost. */
  | { readonly kind: 'missing' }
  /** The next entry needs a lost row, which its author may still restore. */
  | { readonly kind: 'author' }

/** The decisions about the entries of one submit, before any of them takes effect. */
export interface Decisions {
  readonly entries: readonly Entry[]
  /** The number of leading entries that are decided. */
  count: number
  readonly lengths: RunLengths
  /** The versions after those entries. */
  pass: Pass<Version>
  /** The changes that are merged now, and the replica with them. */
  readonly ready: Checked[]
  replica: Version
  /** The changes that wait for a disk write: those from the first unsaved void on. */
  readonly parked: Checked[]
  /** The join of the parked changes that may remove something. */
  removals: Delta<AnyCrdt>
  /** The new voids, with their reasons. */
  readonly reasons: Reason[]
  /** The fields that those changes had written. */
  readonly voided: Reason[]
  /** The dots that were decided earlier. */
  known: CausalContext
  /** True if a timestamp was too far ahead. */
  hasLowered: boolean
  /** True if no other server can decide about these entries meanwhile. */
  readonly isExclusive: boolean
  /** False under holds, which may run out between two steps. */
  readonly mayDefer: boolean
  /** The confirmed state that `pass` has started from. */
  readonly base: { readonly replica: Version; readonly ledger: Ledger }
  /** Set while a run is only partly decided. */
  search: Search | undefined
  /** True if an earlier step has begun the parked changes. */
  readonly isLong: boolean
}

/** The search for a forbidden entry in a run. */
interface Search {
  /** The positions after the run, and after the entries of the next check. */
  readonly end: number
  readonly upTo: number
  /** True if each entry is checked alone. */
  readonly isSingly: boolean
}

export function startDecisions(
  inbound: Inbound,
  entries: readonly Entry[],
  isHeld: boolean,
  lengths: RunLengths = runLengths(typeOf(inbound), entries),
): Decisions {
  const { context, settings, from, of } = inbound
  const { type } = settings[of]
  const ledger = ledgerIn(context, of)
  const replica = syncedOf(context, of)
  const hasUndo = entries.some(({ undoes }) => undoes !== undefined && hasDots(undoes))
  const privateMaps = [...(contactOf(context, from).event.readers?.keys() ?? [])]
  return {
    entries,
    count: 0,
    lengths,
    pass: withLoss(type, startPass(replica, ledger.voids, entries, privateMaps, settings.sequences, hasUndo), ledger),
    ready: [],
    replica,
    parked: [],
    removals: emptyDelta(type),
    reasons: [],
    voided: [],
    known: emptyContext(),
    hasLowered: false,
    isExclusive: isHeld || !hasEqualServers(context, settings),
    mayDefer: !isHeld,
    base: { replica, ledger },
    search: undefined,
    isLong: false,
  }
}

/** Returns true if the later entries need `pass`, to be rebased past a void. No decision can then take effect alone. */
export const isRebasing = ({ reasons, parked }: Decisions): boolean => reasons.length + parked.length > 0

/**
 * Returns the decisions with which a later step continues, or undefined if its entries were decided meanwhile.
 *
 * Without a void, the earlier ones are committed, and the rest starts from the current state. Otherwise all stay parked
 * on their old state, and are checked again if that has changed by the end.
 */
export function resumedDecisions(inbound: Inbound, earlier: Decisions): Decisions | undefined {
  const { context, settings, of } = inbound
  const { entries, lengths, count, search, base, ready } = earlier
  if (!isRebasing(earlier)) return { ...startDecisions(inbound, entries, false, lengths), count, search }
  const ledger = ledgerIn(context, of)
  const { seen } = syncedOf(context, of)
  const isSame = seen === base.replica.seen && ledger === base.ledger
  const dots = isSame ? emptyContext() : dotsOfAll(entries)
  const isUntouched =
    contextLeq(commonDots(dots, seen), base.replica.seen) &&
    contextLeq(commonDots(dots, ledger.voids), base.ledger.voids) &&
    ledger.missing === base.ledger.missing &&
    ledger.missingElsewhere === base.ledger.missingElsewhere
  if (!isUntouched || hasEqualServers(context, settings)) return undefined
  const removing = ready.filter(({ delta, isVoid }) => !isVoid && hasDots(delta.ahead))
  return {
    ...earlier,
    ready: [],
    replica: base.replica,
    parked: [...ready, ...earlier.parked],
    removals: removing.reduce((all, { delta }) => merge(typeOf(inbound), all, delta), earlier.removals),
    reasons: [...earlier.reasons],
    voided: [...earlier.voided],
    isLong: true,
  }
}

/**
 * Adds the next entries to `decisions`. Some may be accepted although the result is a `Stop`, which is then about the
 * one after them.
 *
 * @throws DecodeError if an entry is forged, or is not a whole change of one writer.
 */
export function decideNext(inbound: Inbound, decisions: Decisions): Verdict {
  const { context, of } = inbound
  const type = typeOf(inbound)
  const ledger = ledgerIn(context, of)
  const { now } = decisions.pass
  const entry = nextEntry(decisions)
  const dots = checkedDots(entry)
  if (isCostly(decisions.pass) || (!entry.isVoid && !contextsDisjoint(dots, ledger.voids))) return { kind: 'unsettled' }
  if (contextsDisjoint(dots, now.seen)) return decideNew(inbound, decisions)
  if (isDecided(type, now.seen, ledger, entry.delta)) {
    // The merge adds nothing, but it detects a forked writer.
    merge(type, now, entry.delta)
    decisions.known = joinContexts(decisions.known, dots)
    decisions.search = undefined
    decisions.count++
    return { kind: 'decided' }
  }
  if (contextLeq(dots, syncedOf(context, of).seen)) return { kind: 'missing' }
  throw new DecodeError('malformed', 0, 'whole changes', 'a part of one')
}

/** Returns true if new changes can be accepted as they are. */
export function isAcceptable(
  inbound: Inbound,
  before: Version,
  after: Version,
  delta: Delta<AnyCrdt>,
  isJoined = false,
): boolean {
  if (withValidStamps(inbound, before, delta) !== delta) return false
  return problemOf(inbound, before, after, delta, true, { isJoined }) === undefined
}

const nextEntry = ({ entries, count }: Decisions): Entry => entries[count] as Entry

/** A step may check only a few entries of a long run, so it rebases at most this many at a time. */
const singlesMax = 64

/** Accepts a run of new entries, and rejects the one that ends it early. */
function decideNew(inbound: Inbound, decisions: Decisions): Verdict {
  const { entries, lengths, search, count: start } = decisions
  // A placeholder asks for its void.
  if (nextEntry(decisions).isVoid) return reject(inbound, decisions, { reason: needsVoid, data: [] })
  const end = search?.end ?? lengths.endOf(start)
  const run = entries.slice(start, search?.isSingly ? Math.min(end, start + singlesMax) : end)
  const rebase = rebaseRun(inbound, decisions, run)
  switch (rebase.kind) {
    case 'contested':
      return { kind: 'holds' }
    case 'failed':
      return reject(inbound, decisions, { reason: rebase.reason, data: [] })
    case 'rebased': {
      const last = rebase.steps.length < run.length ? start + rebase.steps.length : end
      decisions.search = { end: last, upTo: Math.min(search?.upTo ?? last, last), isSingly: search?.isSingly ?? false }
      const problem = acceptAllowed(inbound, decisions, rebase.steps)
      return problem === undefined ? { kind: 'decided' } : reject(inbound, decisions, problem)
    }
  }
}

/** Voids the next entry, unless that must wait or its sender may not cause a void. */
function reject(inbound: Inbound, decisions: Decisions, problem: Problem): Verdict {
  const { context, settings, of } = inbound
  const escalations: Escalations = settings.deciding()
  const entry = nextEntry(decisions)
  decisions.search = undefined
  if (escalations.mustAwaitAuthor(inbound, problem)) return { kind: 'author' }
  if (!decisions.isExclusive) return { kind: 'holds' }
  // A parked removal can still fail. The author's next one must not be rebased to nothing before that is known.
  if (refills(typeOf(inbound), entry.delta.state, decisions.removals.state)) return { kind: 'unsettled' }
  const reason = { dots: dotsOf(entry.delta), reason: problem.reason, data: problem.data }
  const isKnown = contextLeq(reason.dots, ledgerIn(context, of).voids)
  if (!isKnown && !mayVoid(inbound, entry)) return { kind: 'drop', reason }
  addVoid(inbound, decisions, entry, isKnown ? undefined : reason)
  return { kind: 'decided' }
}

/** An entry in its rebased form, and the versions after it. */
interface Step {
  readonly entry: Entry
  readonly isRewritten: boolean
  readonly pass: Pass<Version>
}

type Rebase =
  /** At least the first entry has its final form. */
  | { readonly kind: 'rebased'; readonly steps: readonly Step[] }
  /** The first entry cannot be rebased. */
  | { readonly kind: 'failed'; readonly reason: string }
  /** The first entry needs another form, or another server has a hold on it. */
  | { readonly kind: 'contested' }

/**
 * Rebases the leading entries that are new, and corrects their timestamps. The first one must be new and no
 * placeholder.
 */
function rebaseRun(inbound: Inbound, decisions: Decisions, entries: readonly Entry[]): Rebase {
  const type = typeOf(inbound)
  const { ledger, servers } = inbound.context.outbox[inbound.of]
  const steps: Step[] = []
  let { pass } = decisions
  for (const entry of entries) {
    const dots = dotsOf(entry.delta)
    const isNew =
      countReplicas(dots) === 1 && contextsDisjoint(dots, pass.now.seen) && contextsDisjoint(dots, ledger.voids)
    if (entry.isVoid || !isNew || isCostly(pass)) break
    const form = rebased(type, pass, entry)
    if (form.kind === 'void') {
      if (steps.length === 0) return { kind: 'failed', reason: form.reason }
      break
    }
    const delta = withValidStamps(inbound, pass.now, form.entry.delta)
    if (!decisions.isExclusive && (delta !== entry.delta || !contextsDisjoint(dots, servers.holds))) {
      if (steps.length === 0) return { kind: 'contested' }
      break
    }
    decisions.hasLowered ||= delta.stamp < form.entry.delta.stamp
    const settled = delta === form.entry.delta ? form.entry : { ...form.entry, delta }
    // While `was` and `now` are the same version, give both the corrected entry, so that they never differ by
    // timestamps alone.
    pass = advanced(type, pass, pass.was === pass.now ? settled : entry, settled)
    steps.push({ entry: settled, isRewritten: settled !== entry, pass })
  }
  return { kind: 'rebased', steps }
}

/**
 * Accepts rebased entries up to the first forbidden one, and returns its problem. They are checked together, and
 * bisected on failure. If a rule reads a field that they change, each is checked alone. It may end early, and leave
 * the rest in `decisions.search`.
 */
function acceptAllowed(inbound: Inbound, decisions: Decisions, steps: readonly Step[]): Problem | undefined {
  const type = typeOf(inbound)
  const first = decisions.count
  while (decisions.search !== undefined && decisions.count < first + steps.length) {
    if (decisions.mayDefer && decisions.count > first && isSliceOver(inbound)) break
    let { end, upTo, isSingly } = decisions.search
    const run = steps.slice(decisions.count - first, upTo - first)
    const { pass } = run.at(-1) as Step
    const delta = joinOf(
      type,
      run.map(({ entry }) => entry),
    )
    refuseForged(type, decisions.pass.now, pass.now, delta)
    const isJoined = run.length > 1
    const problem = problemOf(inbound, decisions.pass.now, pass.now, delta, true, { isJoined })
    if (problem === undefined) {
      const isRewritten = run.some(step => step.isRewritten)
      addChecked(decisions, pass, { delta, isVoid: false, isRewritten, isJoined }, false)
      if (decisions.parked.length > 0 && hasDots(delta.ahead))
        decisions.removals = merge(type, decisions.removals, delta)
      decisions.lengths.accepted(decisions.count, upTo)
      decisions.count = upTo
    } else if (!isJoined) return problem
    else if (problem.reason === checkSinglyReason) isSingly = true
    else end = upTo
    const { count } = decisions
    upTo = isSingly ? count + 1 : Math.ceil((count + end) / 2)
    decisions.search = count < end ? { end, upTo, isSingly } : undefined
  }
  return undefined
}

/** @param reason undefined if the ledger has this void already. */
function addVoid(inbound: Inbound, decisions: Decisions, entry: Entry, reason: Reason | undefined): void {
  const { context, settings, from, of } = inbound
  const { type, isVolatile } = settings[of]
  const { now } = decisions.pass
  const { after, ...form } = safePlaceholder(inbound, now, withValidStamps(inbound, now, entry.delta))
  const placeholder = { ...form, undoes: undefined, isVoid: true }
  const pass = advanced(type, decisions.pass, entry, placeholder, after)
  refuseForged(type, now, pass.now, placeholder.delta)
  if (reason !== undefined) {
    decisions.reasons.push({ ...reason, sender: from })
    if (!entry.isVoid && !entry.isVetoed) noteFields(decisions.voided, reason.dots, namesHeld(type, entry.delta.state))
  }
  const isUnsaved = reason !== undefined || !contextsDisjoint(dotsOf(entry.delta), context.outbox[of].unsavedVoids)
  addChecked(decisions, pass, placeholder, isUnsaved && !isVolatile)
  decisions.lengths.voided(decisions.count)
  decisions.count++
}

function addChecked(decisions: Decisions, pass: Pass<Version>, change: Checked, awaitsSave: boolean): void {
  decisions.pass = pass
  if (awaitsSave || decisions.parked.length > 0) decisions.parked.push(change)
  else {
    decisions.ready.push(change)
    decisions.replica = pass.now
  }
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
  const isOneRange = both?.values.flat().length === 2
  if (isOneRange) voided.splice(-1, 1, { dots: both, reason: '', data })
  else voided.push({ dots, reason: '', data })
}
