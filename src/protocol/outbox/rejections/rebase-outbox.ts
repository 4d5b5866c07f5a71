/**
 * Settles the outbox after a rejection: one pass removes the rejected content, rebases the later changes, and reports
 * to the application.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  highestOf,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { counterMax } from '../../../clocks/dot'
import { replicaIdParts } from '../../../clocks/replica-id'
import { mapReplicas } from '../../../clocks/replica-map'
import { operationId } from '../../../core/base/outcome'
import { merge } from '../../../replica/merge'
import { type Delta, emptyDelta, type Seed } from '../../../replica/replica'
import { authorOf, hasTotals, lostSeeds, neighborsOf, omitsSeed, rebasesAlone } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import type { DataClass } from '../../base/data-class'
import { type FieldSet, fieldSet, hasField, isEmpty, unite } from '../../base/field-set'
import { commonDots, hasDots, hasMissing } from '../../base/ledger'
import { privateMapsIn } from '../../base/row-markers'
import type { ClassSettings } from '../../kernel/class-settings'
import {
  addIrreversible,
  baseOf,
  confirmedOf,
  contactOf,
  followerOf,
  hasUpstream,
  isAuthorityPeer,
  isFollowerPeer,
  isServer,
  keepReasons,
  ledgerIn,
  markDirty,
  moveLink,
  noteOnLink,
  type OfNode,
  ownerOf,
  post,
  setFollower,
  unknownReason,
  upstreamOf,
  warn,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import { dotsOf, type Entry } from '../../state/entry'
import type { NodeState } from '../../state/node-state'
import { allEntries, emptyOutbox, endOf, entriesMax, type Outbox, standingDots, withEntry } from '../../state/pages'
import { lacksOf } from '../../state/partial-state'
import { schemasOf } from '../../state/schema-state'
import type { WithTabs } from '../../state/tab-state'
import { fieldsAcross, namesHeld } from '../../sync/core/leaf-fields'
import type { BodyOf, Reason } from '../../wire/outbox-messages'
import { postAwait } from '../client/follow'
import { isDecided, rebuildShown, startNewWriter, withoutDots } from '../client/shown'
import { rebased } from '../common/link-flights'
import { blocked } from '../common/link-receiving'
import { restarted } from '../common/link-sending'
import { lostAnywhere } from '../common/returned-dots'
import type { Base, OutboxSettings } from '../common/settings'
import { hasMissed } from './author-versions'
import { dependentOn, overturnedBy } from './overturned'
import { advanced, blanked, isIn, type Pass, rebasedOrVetoed, startPass, undecidedIn, withLoss } from './rebase-entry'

export const currentBase = (node: OfNode & Pick<NodeState, 'partial'>, settings: ClassSettings): Base => ({
  version: baseOf(node, settings.of),
  ledger: ledgerIn(node, settings.of),
  lacks: lacksOf(node, settings),
})

/**
 * Replaces the entries that the ledger has voided by their blanks, and rebases the later ones. `dropped` goes without a
 * blank.
 */
export function settleOutbox(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  base?: Base,
  dropped?: Reason,
): void {
  const { type } = settings[of]
  const { ledger, reasons } = context.outbox[of]
  const { version, ledger: baseLedger, lacks } = base ?? currentBase(context, settings[of])
  const { outbox: before, reported } = followerOf(context, of)
  const entries = withSeeds(type, allEntries(type, before, schemasOf(context)), base?.lostSeeds ?? [])
  const [open, start] = undecidedIn(type, version, baseLedger, entries)
  const isOpen = new Set(open)
  const known = new Map(reasons.map(reason => [keyOf(reason.dots), reason]))
  const found: Reason[] = []
  let pass: Pass = withLoss(type, startPass(start, ledger.voids, open, privateMapsIn(lacks, of)), baseLedger)
  let outbox = emptyOutbox(endOf(before))
  // The rejected changes in hidden fields. Testing their join first avoids most checks against each one.
  const hidden: Delta<AnyCrdt>[] = []
  let rejected = emptyDelta(type)
  const moved: string[] = []
  // A connected authority has decided about a whole submit and confirms it next, so these entries need not be packed
  // into pages.
  const recentMax = hasUpstream(context) && entries.length <= entriesMax ? entriesMax : undefined
  const refused = dropped !== undefined && !contextLeq(dropped.dots, version.seen) ? dropped : undefined
  // Another store can still get a dropped change accepted, and a rebased removal would then miss it.
  const mustVeto = (entry: Entry): boolean =>
    (refused !== undefined &&
      [entry.delta.ahead, entry.undoes].some(dots => dots && !contextsDisjoint(dots, refused.dots))) ||
    (needsHidden(type, rejected, entry, lacks) &&
      hidden.some(each => !hasMissed(pass.trail, entry, dotsOf(each)) && needsHidden(type, each, entry, lacks)))
  const kept = (entry: Entry): Entry | string => {
    if (entry.isVoid) return entry
    const isVetoed = (base?.vetoed !== undefined && isIn(base.vetoed, entry)) || (isOpen.has(entry) && mustVeto(entry))
    const form = isVetoed ? { ...entry, isVetoed } : entry
    return isOpen.has(entry) ? rebasedOrVetoed(type, pass, form, start.seen) : form
  }
  for (const entry of entries) {
    const { delta, isVoid } = entry
    const dots = dotsOf(delta)
    const isDropped = dropped !== undefined && contextLeq(dots, dropped.dots)
    // Another follower may still restore a change that the authority has lost, so later entries stay as they are.
    if (isDropped && contextLeq(dots, version.seen)) {
      pass = advanced(type, pass, entry, entry)
      continue
    }
    const isVoided = !isVoid && isIn(ledger.voids, entry)
    const form = isDropped || isVoided ? unknownReason : kept(entry)
    const settled = typeof form !== 'string' ? form : isDropped ? undefined : blanked(type, entry)
    const { was } = pass
    if (isOpen.has(entry)) pass = advanced(type, pass, entry, settled)
    if (settled?.isVetoed) addIrreversible(context, of, dots)
    if (settled !== undefined) outbox = withEntry(type, outbox, settled, recentMax)
    if (refused !== undefined && typeof form !== 'string') moved.push(...fieldsWithMoves(type, entry, form))
    if (typeof form !== 'string' || isVoid) continue
    if (!isEmpty(lacks) && namesHeld(type, delta.state).some(name => hasField(lacks, name))) {
      hidden.push(delta)
      rejected = merge(type, rejected, delta)
    }
    const reason = (isDropped ? { ...dropped, dots } : known.get(keyOf(dots))) ?? { dots, reason: form, data: [] }
    if (!isDropped && !known.has(keyOf(dots))) found.push(reason)
    if (!isIn(base?.reported ?? reported, entry)) report(context, type, of, entry, reason, was)
  }
  // One reason covers a whole drop, also its blanks. Without it, this store would take those entries back from a
  // neighbor.
  if (refused !== undefined) found.push(refused)
  if (moved.length > 0) warnOfMoves(context, moved)
  keepReasons(context, of, found)
  addIrreversible(context, of, joinContexts(pass.irreversible, subtractContexts(outbox.voids, ledger.voids)))
  setFollower(context, of, {
    outbox,
    isExact: false,
    reported: joinContexts(reported, subtractContexts(outbox.voids, before.voids)),
  })
  const isPlain = base === undefined && dropped === undefined && !hasMissing(ledger)
  rebuildShown(context, settings[of], isPlain ? pass.now : undefined)
  markDirty(context, settings[of], true)
  restartLinks(context, of, outbox.first - before.first, dropped !== undefined)
}

/** Makes all links send the settled entries, whose positions are `shift` higher than before. */
function restartLinks(context: StepContext, of: DataClass, shift: number, isAfterDrop: boolean): void {
  for (const [name, contact] of context.outbox.contacts) {
    if (isAuthorityPeer(contact) && !isAfterDrop) moveLink(context, name, of, rebased, shift)
    else moveLink(context, name, of, restarted)
    if (contact[of].receiving.state === 'open') moveLink(context, name, of, blocked)
    noteOnLink(context, name, of, { received: emptyContext() })
    if (isFollowerPeer(contact)) post(context, name, { kind: 'resend', of, isSplit: true })
  }
}

/** Returns the fields in which a rebase has moved an insertion of an entry next to another element. */
function fieldsWithMoves(type: AnyCrdt, made: Entry, settled: Entry): readonly string[] {
  if (made.delta === settled.delta) return []
  return fieldsAcross(type, made.delta.state, settled.delta.state)
    .filter(({ type: field, parts }) => !contextLeq(neighborsOf(field, parts[0]), neighborsOf(field, parts[1])))
    .map(({ name }) => name)
}

/** Dropped content can return, and then counts as concurrent with the insertions that were moved away from it. */
function warnOfMoves(context: StepContext, fields: readonly string[]): void {
  warn(
    context,
    'Store: the server refused a change that this store only passed on. ' +
      `Insertions next to its content stay in ${[...new Set(fields)].join(', ')}. ` +
      'If that content is accepted later, their order can change.',
  )
}

/**
 * Adds each lost seed (the initial content of a field) to the first edit of that field, which would otherwise replace
 * it.
 */
function withSeeds(type: AnyCrdt, entries: readonly Entry[], seeds: readonly Seed[]): readonly Entry[] {
  if (seeds.length === 0) return entries
  let left = seeds
  return entries.map(entry => {
    const omitted = left.filter(seed => omitsSeed(entry.delta, seed))
    left = left.filter(seed => seed.isUntouched(entry.delta.state))
    const delta = omitted.reduce((all, seed) => merge(type, all, seed.delta), entry.delta)
    return delta === entry.delta ? entry : { ...entry, delta }
  })
}

/**
 * Settles the outbox after confirmed state was replaced, if the ledger has voided an entry or one of its causes, or
 * initial content is lost. Returns false if there was nothing to settle.
 */
export function settleAfterReset(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  old: Base,
  next: Base,
): boolean {
  const { type } = settings[of]
  const { outbox } = followerOf(context, of)
  const seeds = hasDots(outbox.dots) ? lostSeeds(type, old.version, next.version) : []
  const standing = standingDots(outbox)
  const overturned = subtractContexts(overturnedBy(old, next), outbox.dots)
  const entries = hasDots(overturned) ? withSeeds(type, allEntries(type, outbox, schemasOf(context)), seeds) : []
  const vetoed = dependentOn(type, overturned, [old, next], entries)
  if (seeds.length === 0 && !hasDots(vetoed) && contextsDisjoint(standing, next.ledger.voids)) return false
  settleOutbox(context, settings, of, { ...baseAfterReset(context, type, outbox, old, next), lostSeeds: seeds, vetoed })
  return true
}

/**
 * Chooses the version on which to settle an outbox whose confirmed state is replaced. That is the old one, unless it
 * contains an entry that the authority has lost and then voided: the later entries would keep that content.
 */
function baseAfterReset(context: StepContext, type: AnyCrdt, outbox: Outbox, old: Base, next: Base): Base {
  const voids = commonDots(standingDots(outbox), next.ledger.voids)
  if (contextsDisjoint(voids, old.version.seen)) return old
  const entries = allEntries(type, outbox, schemasOf(context))
  const version = withoutDots(next.version, voids)
  // A counter total that was accepted after a rebase hides the rejected amount, so no later total can be corrected.
  const covered = entries
    .slice(entries.findIndex(entry => isIn(voids, entry)))
    .filter(({ delta, isVoid }) => !isVoid && isDecided(type, version.seen, next.ledger, delta))
    .flatMap(({ delta }) => fieldsAcross(type, delta.state))
    .flatMap(field => (hasTotals(field.type, field.parts[0]) ? field.name : []))
  return { ...old, version, ledger: next.ledger, lacks: unite(next.lacks, fieldSet(covered)) }
}

/**
 * Returns true if an entry follows a rejected change in a field that this store may no longer read. A rebase needs that
 * field's content, unless `rebasesAlone` holds.
 *
 * @param rejected The join of the rejected changes. The versions of a pass would not show what they removed from a
 * hidden field.
 */
export function needsHidden(type: AnyCrdt, rejected: Delta<AnyCrdt>, { delta }: Entry, lacks: FieldSet): boolean {
  if (rejected.state === type.bottom) return false
  return fieldsAcross(type, delta.state, rejected.state).some(
    ({ name, type: field, parts }) => hasField(lacks, name) && !rebasesAlone(field, parts[0], parts[1]),
  )
}

const keyOf = (dots: CausalContext): string => `${dots.ids[0]} ${dots.values[0]?.[0]}`

/**
 * Removes entries that the server has refused without a verdict. A store with its own server connection may have other
 * permissions than its neighbors, so among them it trusts only the author.
 */
export function dropEntry(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  { of, reason }: BodyOf<'drop'>,
): void {
  const { upstream, hasMetServer } = context.outbox
  const writers = reason.dots.ids
  if (writers.length === 0) return
  const isOnlyRoute =
    isServer(context.outbox, contactOf(context, from)) || !(settings.options.dials > 0 || hasMetServer)
  if (!(from === upstream && isOnlyRoute) && writers.some(id => replicaIdParts(id).name !== from)) return
  const { outbox, doubtful, shown, wanted } = followerOf(context, of)
  // The authority had accepted it, and has lost some of its fields since.
  const isLost = contextLeq(reason.dots, confirmedOf(context, of).seen)
  // The dropped dots leave a gap, so their writer cannot continue. The sender may write nothing, so the later entries
  // are forbidden too.
  const dots = commonDots(
    outbox.dots,
    isLost ? reason.dots : mapReplicas(reason.dots, runs => [runs[0] as number, counterMax]),
  )
  moveLink(context, from, of, restarted)
  if (!hasDots(dots)) return
  if (writers.includes(shown.id)) startNewWriter(context, of)
  if (of === 'causal') context.past = emptyContext()
  setFollower(context, of, { doubtful: joinContexts(doubtful, dots) })
  settleOutbox(context, settings, of, undefined, { ...reason, dots })
  if (!isLost) return
  // Until now, the entries themselves have asked for these reports.
  postAwait(context, of, commonDots(wanted, dots))
  const data = namesHeld(settings[of].type, shown.state)
  const lost = commonDots(dots, lostAnywhere(ledgerIn(context, of)))
  rowsHooks(context)?.reportLost(context, of, shown, [{ ...reason, dots: lost, data }])
  warn(
    context,
    'Store: the server lost an accepted change, and this store may not restore it. ' +
      `${reason.reason} Its receipt is unknown.`,
  )
}

/** Returns true if a writer has the owner of this store, or one that this store had before a takeover. */
export function isOwnWriter({ self, outbox }: StepContext, writer: string): boolean {
  return [ownerOf(self), ...outbox.earlierOwners].includes(ownerOf(writer))
}

/** Returns true if another store that is connected has written under this id, perhaps with an earlier name. */
function isOfNeighbor({ outbox, tabs }: StepContext & Partial<WithTabs>, writer: ReturnType<typeof authorOf>): boolean {
  if (tabs?.writers.includes(writer)) return false
  const siblings = [...(tabs?.siblings.values() ?? [])]
  return siblings.some(({ writers }) => writers.includes(writer)) || outbox.contacts.has(replicaIdParts(writer).name)
}

/** A neighbor that is still connected reports its own changes, and so do the clients of an edge. */
function report(
  context: StepContext,
  type: AnyCrdt,
  of: DataClass,
  { delta, isForeign }: Entry,
  why: Reason,
  before: Delta<AnyCrdt>,
): void {
  const { upstream } = context.outbox
  const writer = authorOf(delta)
  const isOfOther = (isForeign || context.outbox.decides) && !isOwnWriter(context, writer)
  if (isOfOther || isOfNeighbor(context, writer)) return
  const peer = upstreamOf(context)?.hello?.path[0] ?? upstream ?? 'the server'
  context.effects.push({
    kind: 'rejected',
    peer,
    of,
    data: why.data.length > 0 ? why.data : namesHeld(type, delta.state),
    reason: why.reason,
    change: { operation: operationId(writer, highestOf(delta.seen, writer)), before, delta },
  })
}
