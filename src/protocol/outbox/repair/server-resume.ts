/** Continues a server's work after it has opened its storage again, for example after a full disk. */

import { contextLeq, joinContexts, subtractContexts } from '../../../clocks/causal-context'
import { deltaOf, emptyDeltaLog, replicaOf } from '../../../replica/replica'
import type { DataClass } from '../../base/data-class'
import { noFields } from '../../base/field-set'
import { missingAnywhere, withVoids } from '../../base/ledger'
import {
  markDirty,
  publishedLedger,
  serversOf,
  setClass,
  setDisk,
  setServers,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { NodeState } from '../../state/node-state'
import { haveSameEdition } from '../../storage/old-editions'
import { replaceConfirmed } from '../client/follow'
import { isSameLedger } from '../common/agreement'
import { confirmedWithLedger, withAllGains } from '../common/field-join'
import type { OutboxSettings } from '../common/settings'

/**
 * Joins the previous node's state with the stored one, field by field, and keeps its ledger. Without that ledger, a
 * lost change would count as saved, and its author would discard the only copy.
 */
export function resumeAuthority(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  previous: NodeState,
): void {
  const stored = confirmedWithLedger(context, of)
  const memory = { replica: syncedOf(previous, of), ledger: publishedLedger(previous, of) }
  const { rowVersions, refusedRows } = serversOf(previous, of)
  setServers(context, of, { refusedRows })
  const isSame = isSameLedger(stored.ledger, memory.ledger) && rowVersions === undefined
  if (isSame || !haveSameEdition(stored.replica.seen, memory.replica.seen)) return
  const offer = { delta: deltaOf(stored.replica), ledger: stored.ledger, lacks: noFields }
  const { replica, ledger } = withAllGains(settings[of].type, memory, offer)
  const unsaved = subtractContexts(missingAnywhere(memory.ledger), stored.replica.seen)
  if (!contextLeq(unsaved, missingAnywhere(ledger)))
    throw new Error('A lost change would count as saved without its content. Report this bug.')
  const { reasons, voided, repaired } = previous.outbox[of]
  setClass(context, of, {
    ledger: withVoids(ledger, stored.ledger.voids),
    reasons: reasons.filter(({ dots }) => contextLeq(dots, ledger.voids)),
    voided: voided?.filter(({ dots }) => contextLeq(dots, ledger.voids)) ?? context.outbox[of].voided,
    repaired: joinContexts(repaired, context.outbox[of].repaired),
  })
  if (rowVersions !== undefined) {
    setServers(context, of, { rowVersions })
    setDisk(context, of, { unsavedRowVersions: rowVersions })
  }
  markDirty(context, settings[of], true)
  replaceConfirmed(context, settings[of], replicaOf(stored.replica.id, replica, emptyDeltaLog()))
}
