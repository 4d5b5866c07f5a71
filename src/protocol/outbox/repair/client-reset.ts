/** Resets a follower whose confirmed state still conflicts after a repair: it fetches its upstream's state. */

import { type CausalContext, contextsDisjoint, emptyContext, subtractContexts } from '../../../clocks/causal-context'
import { getOf } from '../../../clocks/replica-map'
import type { DataClass } from '../../base/data-class'
import { noFields } from '../../base/field-set'
import { emptyLedger } from '../../base/ledger'
import { partialMaps } from '../../base/pseudo-fields'
import type { ClassSettings } from '../../kernel/class-settings'
import { note } from '../../kernel/effects'
import {
  baseOf,
  followerOf,
  isFollowerPeer,
  markDirty,
  moveLink,
  setClass,
  setDisk,
  setFollower,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import { write } from '../../replicated/class-data'
import { setLacks } from '../../replicated/lacks'
import type { Reset } from '../../state/outbox-state'
import { replaced } from '../../storage/record-log'
import type { Reason } from '../../wire/outbox-messages'
import { arrange } from '../client/roles'
import { dropSaved, rebuildShown, startNewWriter } from '../client/shown'
import { hasAllOf } from '../client/submit'
import { restarted } from '../common/link-sending'
import type { Base, OutboxSettings } from '../common/settings'
import { currentBase, settleAfterReset } from '../rejections/rebase-outbox'
import { noteReset } from './client-last-reset'
import { doubtfulAfter, lostByReset, reportLostRows, reportRefusals, withRefused } from './client-reset-losses'

export function beginReset(context: StepContext, from: string, of: DataClass, refusals: readonly Reason[]): void {
  if (followerOf(context, of).reset !== undefined) return
  const reset = { old: syncedOf(context, of), ledger: emptyLedger, lacks: noFields, refusals, isEmpty: false }
  setFollower(context, of, { reset })
  noteReset(context, from, of, refusals)
  note(context, 'follower reset')
}

/** Replaces confirmed state in one write, once the sync machine has all that the upstream had. */
export function finishReset(context: StepContext, settings: OutboxSettings, of: DataClass, upstream: string): void {
  const { reset, outbox, shown, unverified, durable } = followerOf(context, of)
  if (reset === undefined || !(reset.isEmpty || hasAllOf(context, of, upstream))) return
  const { ledger, lacks } = reset
  const base = currentBase(context, settings[of])
  const { seen } = context[of].sync.replica
  const lost = lostByReset(reset, base.ledger, seen, outbox)

  reportLostRows(context, of, base, reset)
  // A writer whose changes are lost is replaced, because its counter totals must never decrease. A state with only some
  // writers may also lack dots that were missing before, and the writer would use those again.
  const absent = subtractContexts(subtractContexts(shown.seen, seen), outbox.dots)
  if (getOf(lost, shown.id) !== undefined || getOf(absent, shown.id) !== undefined) startNewWriter(context, of)
  if (of === 'causal') context.past = emptyContext()
  endReset(context, of, reset, base, lost)
  setLacks(context, settings, of, lacks)
  rowsHooks(context)?.afterReset(context, of, base.version)

  const hasSettled = settleAfterReset(context, settings, of, base, { version: baseOf(context, of), ledger, lacks })
  if (!hasSettled) rebuildShown(context, settings[of])
  dropSaved(context, settings[of], durable)
  // Resend the whole outbox to neighbors: entries that were decided in the old state may be pending again.
  for (const [name, contact] of context.outbox.contacts)
    if (isFollowerPeer(contact)) moveLink(context, name, of, restarted)

  reportRefusals(context, settings, of, upstream, reset, lost, unverified)
  replaceOnDisk(context, settings[of])
  // Neighbors and other servers have waited for the reset to finish.
  arrange(context, settings)
}

/** Takes the upstream's ledger, and forgets what was true only of the old state. */
function endReset(context: StepContext, of: DataClass, reset: Reset, base: Base, lost: CausalContext): void {
  const follower = followerOf(context, of)
  const { ledger, refusals } = reset
  // Forget the reasons of lost voids. `outbox/client/queries.ts` would report those changes as dropped.
  const lostVoids = subtractContexts(subtractContexts(base.ledger.voids, ledger.voids), follower.outbox.dots)
  const reasons = context.outbox[of].reasons.filter(({ dots }) => contextsDisjoint(dots, lostVoids))
  setClass(context, of, { ledger, reasons })

  const maps = partialMaps(base.lacks, of)
  const namesRows = ({ data }: Reason): boolean => data.some(field => maps.includes(field))
  const ofFields = refusals.filter(refusal => !namesRows(refusal))
  const { seen } = context[of].sync.replica
  setFollower(context, of, {
    reset: undefined,
    lastReset: { refusals: refusals.filter(namesRows) },
    // Rows bring the dots of rejected entries. Those must stay in the outbox until the later ones are rebased.
    durable: emptyContext(),
    isExact: false,
    unverified: emptyContext(),
    isOffering: false,
    doubtful: doubtfulAfter(reset, base.ledger, seen, withRefused(follower, ofFields, lost)),
  })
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
