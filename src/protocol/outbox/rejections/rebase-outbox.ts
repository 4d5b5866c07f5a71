/**
 * Settles the outbox after a rejection, a drop or a reset: installs the rebased entries, reports to the application,
 * and sends them again.
 */

import {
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
import { authorOf, hasTotals, lostSeeds } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import type { DataClass } from '../../base/data-class'
import { fieldSet, unite } from '../../base/field-set'
import { commonDots, hasDots, hasMissing } from '../../base/ledger'
import type { ClassSettings } from '../../kernel/class-settings'
import {
  addIrreversible,
  baseOf,
  confirmedOf,
  contactOf,
  followerOf,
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
  upstreamOf,
  warn,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import type { NodeState } from '../../state/node-state'
import { allEntries, type Outbox, standingDots } from '../../state/pages'
import { lacksOf } from '../../state/partial-state'
import { schemasOf } from '../../state/schema-state'
import type { WithTabs } from '../../state/tab-state'
import { fieldsAcross, namesHeld } from '../../sync/core/leaf-fields'
import type { BodyOf, Reason } from '../../wire/outbox-messages'
import { postAwait } from '../client/follow'
import { rebuildShown, startNewWriter } from '../client/shown'
import { rebased } from '../common/link-flights'
import { blocked } from '../common/link-receiving'
import { restarted } from '../common/link-sending'
import { lostAnywhere } from '../common/returned-dots'
import { isDecided, withoutDots } from '../common/seen-dots'
import type { Base, OutboxSettings } from '../common/settings'
import { type RejectedEntry, settleEntries, withSeeds } from './client-pass'
import { dependentOn, overturnedBy } from './overturned'
import { isIn } from './rebase-entry'

export const currentBase = (node: OfNode & Pick<NodeState, 'partial'>, settings: ClassSettings): Base => ({
  version: baseOf(node, settings.of),
  ledger: ledgerIn(node, settings.of),
  lacks: lacksOf(node, settings),
})

/**
 * Replaces the entries that the ledger has voided by their placeholders, and rebases the later ones. `dropped` goes
 * without a placeholder.
 */
export function settleOutbox(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  base?: Base,
  dropped?: Reason,
): void {
  const ledger = ledgerIn(context, of)
  const { outbox: before, reported } = followerOf(context, of)
  const settled = settleEntries(
    context,
    settings[of],
    base ?? currentBase(context, settings[of]),
    dropped,
    settings.sequences,
  )
  const { outbox, pass } = settled
  for (const rejection of settled.unreported) report(context, settings[of], rejection)
  if (settled.moved.length > 0) warnOfMoves(context, settled.moved)
  keepReasons(context, of, settled.reasons)
  const ownVoids = subtractContexts(outbox.voids, ledger.voids)
  addIrreversible(context, of, [settled.vetoed, pass.irreversible, ownVoids].reduce(joinContexts))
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
  const vetoed = dependentOn(type, overturned, [old, next], entries, settings.sequences)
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
    .flatMap(field => (hasTotals(field.type, field.states[0]) ? field.name : []))
  return { ...old, version, ledger: next.ledger, lacks: unite(next.lacks, fieldSet(covered)) }
}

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
  const { outbox, doubtful, provisional, shown, wanted } = followerOf(context, of)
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
  setFollower(context, of, { doubtful: joinContexts(doubtful, dots), provisional: subtractContexts(provisional, dots) })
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
  { of, type }: ClassSettings,
  { entry: { delta, isForeign }, why, before }: RejectedEntry,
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
