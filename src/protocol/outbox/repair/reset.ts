/**
 * Recovers a follower whose sync has stalled, or whose confirmed state conflicts with its storage or its upstream. It
 * first offers its state to the upstream as a *repair*. If they still differ, it *resets*: it fetches the upstream's
 * state.
 *
 * *Dots* are the ids of changes: a writer and a counter. A *follower* keeps its changes as outbox *entries* until an
 * *authority* (a server) has decided about them. Its *upstream* is the peer that it gets confirmed state from. A
 * *neighbor* is another follower, such as a tab. The *ledger* lists the rejected changes (*voids*), and those whose
 * content a server has lost (*missing*). To *settle* is to rebase the outbox past a rejection.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { getOf } from '../../../clocks/replica-map'
import { loggedChanges } from '../../../replica/diff'
import { deltaOf, type Replica } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { classes, type DataClass } from '../../base/data-class'
import { isEmpty, noFields, sameFields } from '../../base/field-set'
import {
  commonDots,
  emptyLedger,
  filterWriters,
  hasDots,
  hasMissing,
  type Ledger,
  missingAnywhere,
} from '../../base/ledger'
import { markedMaps } from '../../base/row-markers'
import type { ClassSettings } from '../../kernel/class-settings'
import { note } from '../../kernel/effects'
import {
  baseOf,
  byClass,
  confirmedOf,
  contactOf,
  followerOf,
  isFollowerPeer,
  isServer,
  markDirty,
  moveLink,
  noteOnLink,
  setClass,
  setContact,
  setDisk,
  setFollower,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import { write } from '../../replicated/class-data'
import { setLacks } from '../../replicated/lacks'
import type { NodeState } from '../../state/node-state'
import type { Reset } from '../../state/outbox-state'
import type { Outbox } from '../../state/pages'
import { hasRetiredWriters, haveSameEdition } from '../../storage/old-editions'
import { replaced } from '../../storage/record-log'
import { fieldsAcross } from '../../sync/core/leaf-fields'
import type { BodyOf } from '../../wire/outbox-messages'
import { claimOf, endLinks, follow, sendRepair } from '../client/follow'
import { arrange, isFollowing } from '../client/roles'
import { dropSaved, rebuildShown, startNewWriter } from '../client/shown'
import { agree, joinLedgers } from '../common/agreement'
import { restarted } from '../common/link-sending'
import { lostIn, returnedIn } from '../common/returned-dots'
import type { Base, OutboxSettings } from '../common/settings'
import { hasTotalsOf, namesWriter } from '../rejections/overturned'
import { currentBase, isOwnWriter, settleAfterReset } from '../rejections/rebase-outbox'
import { noteReset, withoutRepeatedRepair } from './last-reset'

/**
 * Restarts a stalled sync, for example after one of several connections to a peer has closed. It also retries neighbors
 * whose state was incompatible.
 */
export function restartSync(context: StepContext, settings: OutboxSettings): void {
  const { stall, upstream, contacts } = context.outbox
  const isUndecided = classes.some(of => followerOf(context, of).hasPending)
  if (upstream !== undefined && (isUndecided || !isFollowing(context) || stall.count > 1)) endLinks(context, settings)
  else
    for (const [name, { source }] of contacts)
      if (source?.isOpen === false) setContact(context, name, { source: undefined })
  arrange(context, settings)
}

/**
 * Reconciles a storage that a tab takes over with the tab's in-memory state, and sets the ledger. Returns both
 * outboxes, settled against that ledger, and the version to keep if the two cannot be merged.
 */
export function compareTakenOver(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  previous: NodeState,
): readonly [stored: Outbox, memory: Outbox, winner: Replica<AnyCrdt> | undefined] {
  const stored = { ...claimOf(context, settings[of]), version: baseOf(context, of) }
  const base = currentBase(previous, settings[of])
  const memory = { ...base, seen: base.version.seen }
  const canMerge = sameFields(stored.lacks, memory.lacks) && agree(stored, memory, memory.lacks)
  const ours = followerOf(context, of)
  const theirs = followerOf(previous, of)
  // An import may be the only copy of its changes. If compaction has retired other writers in it than here, it is kept
  // on disk until it can be merged.
  const isQuarantined = hasDots(theirs.unverified) && hasDots(stored.seen) && !haveSameEdition(stored.seen, memory.seen)
  if (isQuarantined)
    settings.oldStorage().deferMerge(context, settings[of], deltaOf(memory.version), previous.partial.lacks)
  // If the two disagree, keep the one with changes that the server may lack.
  const isNewer = contextLeq(stored.seen, memory.seen) || (hasDots(theirs.unverified) && !hasDots(ours.unverified))
  const winner = !canMerge && !isQuarantined && hasDots(memory.seen) && isNewer ? memory : stored
  const ledger = canMerge ? joinLedgers(stored, memory) : winner.ledger
  setClass(context, of, { ledger })
  // If the stored ledger stays, a void that this store has reported arrives again.
  setFollower(context, of, { reported: theirs.reported })
  const settled = (outbox: Outbox, base: Base): Outbox => {
    setFollower(context, of, { outbox })
    settleAfterReset(context, settings, of, base, { ...winner, ledger })
    return followerOf(context, of).outbox
  }
  const second = settled(theirs.outbox, memory)
  const first = settled(ours.outbox, { ...stored, reported: memory.ledger.voids })
  setLacks(context, settings, of, winner.lacks)
  return [first, second, canMerge ? undefined : confirmedOf(winner === memory ? previous : context, of)]
}

/** Does what the upstream asks for, and follows it again. */
export function repairOrReset(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  answered: BodyOf<'answer'>['verdicts'],
): void {
  const verdicts = byClass(of => withoutRepeatedRepair(context, from, of, answered[of]))
  endLinks(context, settings)
  const repairs = classes.filter(of => verdicts[of].action === 'repair')
  for (const of of repairs) {
    const { type } = settings[of]
    const replica = syncedOf(context, of)
    const { ledger } = claimOf(context, settings[of])
    const { seen, ledger: overturned } = verdicts[of]
    const contact = contactOf(context, from)
    const { offered } = contact[of]
    // Offer each state only once. A neighbor loses its upstream while it forwards a repair, so a refused repair would
    // alternate between two neighbors forever.
    if (!isServer(context.outbox, contact)) {
      if (offered !== undefined && sameContexts(offered, replica.seen)) continue
      noteOnLink(context, from, of, { offered: replica.seen })
    }
    const withRows = rowsHooks(context)?.beforeRepair(context, from, of)
    const isWhole = withRows || !hasDots(seen) || hasMissing(ledger) || hasRetiredWriters(replica.seen)
    const news = isWhole ? undefined : loggedChanges(type, replica, seen).delta
    // Only the whole state reveals to the upstream that a counter total includes a rejected amount.
    const delta = news && !hasTotalsOf(type, news, overturned.voids.ids) ? news : deltaOf(withRows ?? replica)
    sendRepair(context, settings, from, of, delta, { unverified: followerOf(context, of).unverified })
    setFollower(context, of, { lastRepair: { round: context.outbox.round, dots: replica.seen } })
    note(context, 'repair sent')
  }
  for (const of of repairs.length > 0 ? [] : classes) {
    if (verdicts[of].action !== 'reset' || followerOf(context, of).reset !== undefined) continue
    const old = syncedOf(context, of)
    const reset = { old, ledger: emptyLedger, lacks: noFields, refusals: verdicts[of].reasons, isEmpty: false }
    setFollower(context, of, { reset })
    noteReset(context, from, of, reset.refusals)
    note(context, 'follower reset')
  }
  follow(context, settings, from, true)
}

/** Replaces confirmed state in one write, once the sync machine has all that the upstream had. */
export function finishReset(context: StepContext, settings: OutboxSettings, of: DataClass, upstream: string): void {
  const { reset, outbox, shown, unverified, doubtful, durable } = followerOf(context, of)
  const { replica, peers } = context[of].sync
  const peer = peers.get(upstream)
  if (reset === undefined || !(reset.isEmpty || (peer?.out !== undefined && contextLeq(peer.seen, replica.seen))))
    return
  const { old, ledger, lacks } = reset
  const base = currentBase(context, settings[of])
  const maps = markedMaps(base.lacks, of)
  const refusals = reset.refusals.filter(({ data }) => !data.some(field => maps.includes(field)))
  reportLostRows(context, of, base, reset)
  const held = subtractContexts(old.seen, missingAnywhere(base.ledger))
  const lost = subtractContexts(
    subtractContexts(held, outbox.dots),
    subtractContexts(replica.seen, missingAnywhere(ledger)),
  )
  // A writer whose changes are lost is replaced, because its counter totals must never decrease.
  if (getOf(lost, shown.id) !== undefined) startNewWriter(context, of)
  if (of === 'causal') context.past = emptyContext()
  // Forget the reasons of lost voids. `outbox/client/queries.ts` would report those changes as dropped.
  const lostVoids = [ledger.voids, outbox.dots].reduce(subtractContexts, base.ledger.voids)
  const reasons = context.outbox[of].reasons.filter(({ dots }) => contextsDisjoint(dots, lostVoids))
  setClass(context, of, { ledger, reasons })
  setFollower(context, of, {
    reset: undefined,
    lastReset: { refusals: reset.refusals.filter(refusal => !refusals.includes(refusal)) },
    // Rows bring the dots of rejected entries. Those must stay in the outbox until the later ones are rebased.
    durable: emptyContext(),
    isExact: false,
    unverified: emptyContext(),
    isOffering: false,
    doubtful: doubtfulAfter(
      reset,
      base.ledger,
      replica.seen,
      refusals.reduce(
        (all, { dots }) => [lost, subtractContexts(dots, outbox.dots)].reduce(joinContexts, all),
        doubtful,
      ),
    ),
  })
  setLacks(context, settings, of, lacks)
  rowsHooks(context)?.afterReset(context, of, base.version)
  if (!settleAfterReset(context, settings, of, base, { version: baseOf(context, of), ledger, lacks }))
    rebuildShown(context, settings[of])
  dropSaved(context, settings[of], durable)
  // Resend the whole outbox to neighbors: entries that were decided in the old state may be pending again.
  for (const [name, contact] of context.outbox.contacts)
    if (isFollowerPeer(contact)) moveLink(context, name, of, restarted)
  reportRefusals(context, settings, of, upstream, reset, lost, unverified)
  replaceOnDisk(context, settings[of])
  // Neighbors and other servers have waited for the reset to finish.
  arrange(context, settings)
}

/** Reports the rows with content that neither the new state nor the outbox has. */
function reportLostRows(context: StepContext, of: DataClass, old: Base, { refusals, ledger }: Reset): void {
  const { outbox } = followerOf(context, of)
  const unexplained = markedMaps(old.lacks, of).map(map => ({ dots: lostIn(ledger, map), reason: '', data: [map] }))
  const losses = [...refusals, ...unexplained].map(loss => ({
    ...loss,
    dots: [outbox.dots, old.ledger.voids, returnedIn(ledger)].reduce(subtractContexts, loss.dots),
  }))
  rowsHooks(context)?.reportLost(context, of, old.version, losses)
}

/**
 * Writes the new state in this step, together with the record of its hidden fields. If it waited for a write in flight,
 * a crash could leave the old state with the new list, and a field that seems complete would stay empty.
 */
function replaceOnDisk(context: StepContext, settings: ClassSettings): void {
  const { of } = settings
  const { writing, ...disk } = replaced(context[of].disk, syncedOf(context, of))
  // The storage keeps the order of writes, so this one stands for the one in flight too.
  const records = writing === undefined ? disk.records : [...disk.records, writing.record]
  context[of] = { ...context[of], disk: { ...disk, records, writing: undefined } }
  setDisk(context, of, { writing: undefined })
  markDirty(context, settings, true)
  write(context, settings)
}

/**
 * Updates the changes whose outcome is unknown: removes the fully restored ones, and adds those whose rejection the
 * server has forgotten.
 */
function doubtfulAfter(
  { ledger, lacks }: Reset,
  before: Ledger,
  seen: CausalContext,
  doubtful: CausalContext,
): CausalContext {
  const restored = isEmpty(lacks) ? subtractContexts(missingAnywhere(before), missingAnywhere(ledger)) : emptyContext()
  const forgotten = subtractContexts(commonDots(before.voids, seen), ledger.voids)
  return joinContexts(subtractContexts(doubtful, commonDots(restored, seen)), forgotten)
}

/**
 * Reports the refused fields that held an import, pending changes of an earlier release, or this store's own lost
 * changes.
 */
function reportRefusals(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  peer: string,
  { old, refusals }: Reset,
  lost: CausalContext,
  unverified: CausalContext,
): void {
  const own = filterWriters(lost, id => isOwnWriter(context, id))
  const fields = fieldsAcross(settings[of].type, old.state)
  const hasWriterOf = (names: readonly string[], { ids }: CausalContext): boolean =>
    fields.some(field => names.includes(field.name) && namesWriter(field, ids))
  for (const { dots, data, reason } of refusals) {
    // A refusal with dots names a field that has become hidden, whether or not it had new changes.
    const isAffected = hasDots(dots)
      ? hasWriterOf(data, commonDots(dots, unverified))
      : !contextsDisjoint(lost, unverified) || hasWriterOf(data, own)
    if (isAffected) context.effects.push({ kind: 'rejected', peer, of, data, reason })
  }
}
