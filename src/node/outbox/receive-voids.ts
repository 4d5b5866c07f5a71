/**
 * Adds new voids from a source to the ledger of a follower.
 */

import { contextsDisjoint, sameContexts, subtractContexts } from '../../clocks/causal-context'
import type { DataClass } from '../node-message'
import type { StepContext } from '../part'
import { followerOf, keepReasons, ledgerIn, setFollower, syncedOf } from './context'
import { adoptLedger } from './follow'
import { withVoids } from './ledger'
import type { Reason } from './messages'
import type { OutboxSettings } from './settings'

/**
 * Adds new voids to the ledger. Returns false if they contradict confirmed state, which only those from another
 * follower can.
 */
export function receiveVoids(
  context: StepContext,
  settings: OutboxSettings,
  { of, dots, reasons }: { readonly of: DataClass; readonly reasons: readonly Reason[] } & Pick<Reason, 'dots'>,
): boolean {
  const { reset } = followerOf(context, of)
  const before = reset?.ledger ?? ledgerIn(context, of)
  if (!contextsDisjoint(subtractContexts(dots, before.voids), syncedOf(context, of).seen)) return false
  const ledger = withVoids(before, dots)
  // An edge server keeps its own reason for a rejection that it has requested, which is more specific.
  const vetoes = context.outbox.isEdge ? context.outbox[of].reasons : []
  const news = reasons.filter(({ dots }) => !vetoes.some(veto => sameContexts(veto.dots, dots)))
  keepReasons(context, of, news)
  if (reset === undefined) adoptLedger(context, settings, of, ledger)
  else setFollower(context, of, { reset: { ...reset, ledger } })
  return true
}
