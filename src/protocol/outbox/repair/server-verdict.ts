/** Decides what a server does with a repair. Nothing here has an effect: `server-receive.ts` acts on the verdict. */

import { contextLeq, contextsDisjoint } from '../../../clocks/causal-context'
import { authoredDots } from '../../../clocks/initial-writer'
import { hasDots, missingAnywhere } from '../../base/ledger'
import { serversOf } from '../../kernel/outbox-context'
import type { Reason } from '../../wire/outbox-messages'
import { haveSameMissing } from '../common/agreement'
import { type Confirmed, gainsOf } from '../common/field-join'
import { typeOf } from '../common/incoming'
import type { Inbound } from '../common/settings'
import { forgetsRemoval } from '../server/checks'
import { type AllowedFields, allowedFields, refusalOfAll } from './server-allowed-fields'
import type { ReceivedRepair } from './server-decode'
import { pollMs, reachesAll, serversDelayMs } from './server-wait'

export const onlyWhole = 'The server can take these changes only in all their fields.'
const onlyLater = 'The server can restore these changes only once it reaches the other servers.'
const tooEarly = "Their time is too far ahead of this server's clock."

export type RepairVerdict =
  /** Another server may still deliver the changes, or their voids are not saved yet. */
  | { readonly kind: 'wait'; readonly waitMs: number }
  /** A client passes on the final changes of another server, and this one cannot take them unchanged. */
  | { readonly kind: 'ignore'; readonly refusals: readonly Reason[] }
  /** Not even the allowed fields can be taken. No dot is recorded as missing. */
  | { readonly kind: 'refuse'; readonly refusals: readonly Reason[]; readonly reads: readonly string[] }
  /** The same, but the allowed fields are kept until the other servers are in reach. */
  | { readonly kind: 'keep'; readonly refusals: readonly Reason[]; readonly reads: readonly string[] }
  /** All changes are taken, in all their fields. */
  | { readonly kind: 'takeWhole'; readonly next: Confirmed }
  /** The allowed fields are taken, which may be none. */
  | ({ readonly kind: 'takeFields' } & AllowedFields)

/** @param isDue true for a repair that has waited long enough. */
export function verdictOn(inbound: Inbound, received: ReceivedRepair, isDue: boolean): RepairVerdict {
  const { context, settings } = inbound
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

  const ofAll = (reason: string): readonly Reason[] => refusalOfAll(refusals[0]?.reason ?? reason, gains)
  const refuse = { kind: 'refuse', refusals: ofAll(onlyWhole), reads } as const
  if (forgetsRemoval(type, next, before.replica)) return refuse
  if (settings.options.isRelayed) {
    // A relay's stream cannot record missing dots.
    if (!haveSameMissing(next.ledger, held.ledger)) return refuse
  } else if (addsMissing && !hasDots(repair.unverified) && !reachesAll(context, settings)) {
    // An unreachable server may still have the complete changes, unless they are an import.
    return next.replica.state === held.replica.state ? refuse : { kind: 'keep', refusals: ofAll(onlyLater), reads }
  }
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
