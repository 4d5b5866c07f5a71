/** Edge. */

import { contextLeq, contextsDisjoint } from '../../clocks/causal-context'
import { merge } from '../../replica/merge'
import type { Replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { namesHeld } from '../sync/leaf-fields'
import { mayVoid, permissionProblem, safeBlank } from './checks'
import { isUpstream, keepReasons, ledgerIn, post } from './context'
import type { Entry } from './entry'
import { checkedDots, growthProblem } from './incoming'
import { replicaWithout } from './pending'
import type { Inbound } from './settings'
import { needsVoid } from './settle-step'

/**
 * Checks an entry at an edge, which cannot reject it for good. Returns the entry if it is allowed, or else its blank,
 * which asks the authority to reject it. Returns undefined if the edge keeps neither.
 *
 * @param isAfterVeto true if the sender has yet to settle. Its entries may build on a void, so only a lack of
 * permission counts.
 */
export function checkAtEdge(
  inbound: Inbound,
  shown: Replica<AnyCrdt>,
  entry: Entry,
  isAfterVeto: boolean,
): Entry | undefined {
  const { context, settings, from, of } = inbound
  const { type, judge } = settings[of]
  const { delta } = entry
  const dots = checkedDots(entry)
  const isNew = contextsDisjoint(dots, shown.seen)
  const before = isNew ? shown : replicaWithout(shown, dots)
  const written = namesHeld(type, delta.state)
  const denied = entry.isVoid ? undefined : permissionProblem(inbound, written)
  if (isAfterVeto && denied === undefined) return undefined
  const after = merge(type, before, delta)
  const tooLarge = growthProblem(inbound, before, after, delta)
  const refusal = denied ?? tooLarge
  const problem = entry.isVoid
    ? { reason: needsVoid, data: [] }
    : (judge?.(from, { before, after }, delta) ?? (refusal ? { reason: refusal, data: written } : undefined))
  if (problem === undefined) return entry
  const isAbove = isUpstream(context, from)
  if (isAbove && !entry.isVoid) return undefined
  const reason = { dots, reason: problem.reason, data: problem.data }
  if (!isAbove && !contextLeq(dots, ledgerIn(context, of).voids) && !(isNew && mayVoid(inbound, entry))) {
    post(context, from, { kind: 'drop', of, reason })
    return undefined
  }
  const blank = safeBlank(inbound, before, delta).delta
  if (entry.isVoid) return { ...entry, delta: blank }
  keepReasons(context, of, [{ ...reason, sender: from }])
  return { delta: blank, undoes: undefined, isVoid: true, saw: entry.saw }
}
