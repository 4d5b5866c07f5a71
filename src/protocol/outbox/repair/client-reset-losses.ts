/** Finds what a follower loses in a reset, and reports it to the application. */

import {
  type CausalContext,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import type { DataClass } from '../../base/data-class'
import { isEmpty } from '../../base/field-set'
import { commonDots, filterWriters, hasDots, type Ledger, missingAnywhere } from '../../base/ledger'
import { partialMaps } from '../../base/pseudo-fields'
import { followerOf } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import type { Follower, Reset } from '../../state/outbox-state'
import type { Outbox } from '../../state/pages'
import { fieldsAcross } from '../../sync/core/leaf-fields'
import type { Reason } from '../../wire/outbox-messages'
import { lostIn, returnedIn } from '../common/returned-dots'
import type { Base, OutboxSettings } from '../common/settings'
import { namesWriter } from '../rejections/overturned'
import { isOwnWriter } from '../rejections/rebase-outbox'

/** Returns the changes that the old state has whole, and that neither the new state nor the outbox has. */
export function lostByReset(
  { old, ledger }: Reset,
  before: Ledger,
  seen: CausalContext,
  outbox: Outbox,
): CausalContext {
  const held = subtractContexts(old.seen, missingAnywhere(before))
  const kept = subtractContexts(seen, missingAnywhere(ledger))
  return subtractContexts(subtractContexts(held, outbox.dots), kept)
}

/** Returns the doubtful dots with those that the upstream has refused. */
export function withRefused(
  { doubtful, outbox }: Follower,
  refusals: readonly Reason[],
  lost: CausalContext,
): CausalContext {
  let all = doubtful
  for (const { dots } of refusals) all = joinContexts(joinContexts(all, lost), subtractContexts(dots, outbox.dots))
  return all
}

/**
 * Updates the changes whose outcome is unknown: removes the fully restored ones, and adds those whose rejection the
 * server has forgotten.
 */
export function doubtfulAfter(
  { ledger, lacks }: Reset,
  before: Ledger,
  seen: CausalContext,
  doubtful: CausalContext,
): CausalContext {
  const restored = isEmpty(lacks) ? subtractContexts(missingAnywhere(before), missingAnywhere(ledger)) : emptyContext()
  const forgotten = subtractContexts(commonDots(before.voids, seen), ledger.voids)
  return joinContexts(subtractContexts(doubtful, commonDots(restored, seen)), forgotten)
}

/** Reports the rows with content that neither the new state nor the outbox has. */
export function reportLostRows(context: StepContext, of: DataClass, old: Base, { refusals, ledger }: Reset): void {
  const { outbox } = followerOf(context, of)
  const unexplained = partialMaps(old.lacks, of).map(map => ({ dots: lostIn(ledger, map), reason: '', data: [map] }))
  const losses = [...refusals, ...unexplained].map(loss => ({
    ...loss,
    dots: [outbox.dots, old.ledger.voids, returnedIn(ledger)].reduce(subtractContexts, loss.dots),
  }))
  rowsHooks(context)?.reportLost(context, of, old.version, losses)
}

/**
 * Reports the refused fields that held an import, pending changes of an earlier release, or this store's own lost
 * changes.
 */
export function reportRefusals(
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
