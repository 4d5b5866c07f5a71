/** Edge. */

import { contextLeq, contextsDisjoint } from '../../clocks/causal-context'
import { countReplicas } from '../../clocks/replica-map'
import { DecodeError } from '../../codec/decode-error'
import { merge } from '../../replica/merge'
import type { Replica } from '../../replica/replica'
import { emptyDeltaLog, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { elsewhere, sizeProblem } from '../replicated/memory-limits'
import { namesHeld } from '../sync/leaf-fields'
import { mayVoid, permissionProblem, safeBlank } from './checks'
import { keepReasons, post } from './context'
import type { Entry } from './entry'
import { dotsOf } from './entry'
import { withoutDots } from './pending'
import type { Judging } from './settings'
import { needsVoid } from './settle-step'

/**
 * Checks an entry at an edge, which cannot reject it for good. Returns the entry if it is allowed, or else its blank,
 * which asks the authority to reject it. Returns undefined if the edge keeps neither.
 *
 * @param isAfterVeto true if the sender has yet to settle. Its entries may build on a void, so only a lack of
 * permission counts.
 */
export function checkAtEdge(
  judging: Judging,
  shown: Replica<AnyCrdt>,
  entry: Entry,
  isAfterVeto: boolean,
): Entry | undefined {
  const { context, settings, from, of } = judging
  const { type, judge } = settings[of]
  const { delta } = entry
  const dots = dotsOf(delta)
  if (countReplicas(dots) !== 1) throw new DecodeError('malformed', 0, 'a change of one writer', dots.ids.length)
  const isNew = contextsDisjoint(dots, shown.seen)
  const before = isNew ? shown : replicaOf(shown.id, withoutDots(shown, dots), emptyDeltaLog())
  const written = namesHeld(type, delta.state)
  const denied = entry.isVoid ? undefined : permissionProblem(judging, written)
  if (isAfterVeto && denied === undefined) return undefined
  const after = merge(type, before, delta)
  const tooLarge = sizeProblem(settings.limits, { type, before, after, delta, elsewhere: elsewhere(context, of) })
  const problem = entry.isVoid
    ? { reason: needsVoid, data: [] }
    : (judge?.(from, { before, after }, delta) ??
      ((denied ?? tooLarge) ? { reason: (denied ?? tooLarge) as string, data: written } : undefined))
  if (problem === undefined) return entry
  const isAbove = from === context.outbox.upstream
  if (isAbove && !entry.isVoid) return undefined
  const reason = { dots, reason: problem.reason, data: problem.data }
  if (!isAbove && !contextLeq(dots, context.outbox[of].ledger.voids) && !(isNew && mayVoid(judging, entry))) {
    post(context, from, { kind: 'drop', of, reason })
    return undefined
  }
  const blank = safeBlank(judging, before, delta).delta
  if (entry.isVoid) return { ...entry, delta: blank }
  keepReasons(context, of, [{ ...reason, sender: from }])
  return { delta: blank, undoes: undefined, isVoid: true, saw: entry.saw }
}
