/** Decides what a server does with a repair. Nothing here has an effect: `server-receive.ts` acts on the verdict. */

import { contextLeq, contextsDisjoint } from '../../../clocks/causal-context'
import { authoredDots } from '../../../clocks/initial-writer'
import { hasDots, missingAnywhere } from '../../base/ledger'
import { isConnected, isFollower, serversOf } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Reason } from '../../wire/outbox-messages'
import { isFollowing } from '../client/roles'
import { haveSameMissing } from '../common/agreement'
import { type Confirmed, gainsOf } from '../common/field-join'
import { typeOf } from '../common/incoming'
import { isTrusted, otherVoters } from '../common/other-servers'
import type { Inbound, OutboxSettings } from '../common/settings'
import { forgetsRemoval } from '../server/checks'
import { type AllowedFields, allowedFields, refusalOfAll } from './server-allowed-fields'
import type { ReceivedRepair } from './server-decode'
import { pollMs, serversDelayMs } from './server-wait'

export const onlyWhole = 'The server can take these changes only in all their fields.'
const tooEarly = "Their time is too far ahead of this server's clock."

export type RepairVerdict =
  /** Another server may still deliver the changes, or their voids are not saved yet. */
  | { readonly kind: 'wait'; readonly waitMs: number }
  /** A client passes on the final changes of another server, and this one cannot take them unchanged. */
  | { readonly kind: 'ignore'; readonly refusals: readonly Reason[] }
  /** Not even the allowed fields can be taken. No dot is recorded as missing. */
  | { readonly kind: 'refuse'; readonly refusals: readonly Reason[]; readonly reads: readonly string[] }
  /** All changes are taken, in all their fields. */
  | { readonly kind: 'takeWhole'; readonly next: Confirmed }
  /** The allowed fields are taken, which may be none. */
  | ({ readonly kind: 'takeFields' } & AllowedFields)

/** @param isDue true for a repair that has waited long enough. */
export function verdictOn(inbound: Inbound, received: ReceivedRepair, isDue: boolean): RepairVerdict {
  const { repair, before, held, offer, news, isRestamped } = received
  const type = typeOf(inbound)
  const gains = gainsOf(type, held, offer)
  const { next, refusals, reads } = allowedFields(inbound, received, gains)
  const addsMissing = !contextLeq(missingAnywhere(next.ledger), missingAnywhere(held.ledger))
  const isWhole = refusals.length === 0 && !addsMissing && contextLeq(authoredDots(news), next.replica.seen)

  if (repair.isPassedOn && isRestamped) return { kind: 'ignore', refusals: refusalOfAll(tooEarly, gains) }
  if (repair.isPassedOn && !isWhole) return { kind: 'ignore', refusals }

  const waitMs = waitMsOf(inbound, received, isWhole, isDue)
  if (waitMs > 0) return { kind: 'wait', waitMs }

  if (!mayRecord(inbound, received, next, addsMissing) || forgetsRemoval(type, next, before.replica))
    return { kind: 'refuse', refusals: refusalOfAll(refusals[0]?.reason ?? onlyWhole, gains), reads }
  return isWhole ? { kind: 'takeWhole', next } : { kind: 'takeFields', next, refusals, reads }
}

function waitMsOf(inbound: Inbound, received: ReceivedRepair, isWhole: boolean, isDue: boolean): number {
  const { context, of } = inbound
  const { repair, news, isRepeated } = received
  const { overdue, holds } = serversOf(context, of)
  // Do not wait twice for the same lost changes. Several tabs may offer them, directly or through one tab.
  const hasWaited = isDue || isRepeated || (hasDots(news) && contextLeq(news, overdue))
  const serversMs = hasWaited ? 0 : serversDelayMs(inbound, repair, isWhole && contextsDisjoint(news, holds))
  if (serversMs > 0) return serversMs
  // The sender must get these dots together with their voids, which stay secret until they are saved.
  return contextsDisjoint(news, context.outbox[of].unsavedVoids) ? 0 : pollMs
}

/** Returns true if this server may record the missing dots of `next`. */
function mayRecord(
  { context, settings }: Inbound,
  { repair, held }: ReceivedRepair,
  next: Confirmed,
  addsMissing: boolean,
): boolean {
  // A relay's stream cannot record missing dots.
  if (settings.options.isRelayed) return haveSameMissing(next.ledger, held.ledger)
  // An unreachable server may still have the complete changes, unless they are an import.
  return !addsMissing || hasDots(repair.unverified) || reachesAll(context, settings)
}

/**
 * Returns true if a server is connected to all members, or an edge follows its server. Each partial repair restarts the
 * sync.
 */
function reachesAll(context: StepContext, settings: OutboxSettings): boolean {
  if (isFollower(context)) return isFollowing(context)
  return otherVoters(context).every(name => isConnected(context, name) && isTrusted(context, settings, name))
}
