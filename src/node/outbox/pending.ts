/**
 * Finds the outbox entries that the server has not decided yet.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { logItems } from '../../core/collections/log'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { NodeState } from '../node-state'
import type { StepContext } from '../part'
import type { ClassSettings } from '../replicated/class-settings'
import { schemasOf } from '../schema/state'
import { namesHeld } from '../sync/leaf-fields'
import { baseOf, confirmedOf, followerOf, ledgerIn, type OfNode, setFollower } from './context'
import { dotsOf, dotsOfAll, type Entry } from './entry'
import { hasDots, type Ledger, missingAnywhere, missingIn } from './ledger'
import { entriesOf } from './pages'

export type OfClass = Pick<ClassSettings, 'of' | 'type'>
type Reading = OfNode & Pick<NodeState, 'schema'>

/** Returns true if a version has some changes in every field that they touch. */
export function isDecided(type: AnyCrdt, seen: CausalContext, ledger: Ledger, delta: Delta<AnyCrdt>): boolean {
  const dots = dotsOf(delta)
  if (!contextLeq(dots, seen)) return false
  if (contextsDisjoint(dots, missingAnywhere(ledger))) return true
  return namesHeld(type, delta.state).every(field => contextsDisjoint(dots, missingIn(ledger, field)))
}

/** Undecided changes: one entry, or a whole page. */
export interface Pending {
  readonly delta: Delta<AnyCrdt>
  readonly count: number
}

/**
 * Lists the undecided changes in order, without those in `except`. It decodes a page only if some of its entries are
 * decided.
 */
export function* pendingOf(node: Reading, { of, type }: OfClass, except = emptyContext()): Generator<Pending> {
  const ledger = ledgerIn(node, of)
  const { outbox } = followerOf(node, of)
  const seen = joinContexts(confirmedOf(node, of).seen, except)
  function* undecided(entries: Iterable<Entry>): Generator<Pending> {
    for (const { delta } of entries) if (!isDecided(type, seen, ledger, delta)) yield { delta, count: 1 }
  }
  if (contextLeq(outbox.dots, seen) && contextsDisjoint(outbox.dots, missingAnywhere(ledger))) return
  for (const page of outbox.pages) {
    if (contextsDisjoint(dotsOf(page.delta), seen)) yield page
    else if (!isDecided(type, seen, ledger, page.delta)) yield* undecided(entriesOf(type, page, schemasOf(node)))
  }
  yield* undecided(logItems(outbox.recent))
}

/** Returns the dots of the undecided changes. */
export function pendingDots(node: Reading, settings: OfClass): CausalContext {
  const ledger = ledgerIn(node, settings.of)
  const { dots } = followerOf(node, settings.of).outbox
  if (contextsDisjoint(dots, missingAnywhere(ledger)))
    return subtractContexts(dots, confirmedOf(node, settings.of).seen)
  return dotsOfAll(pendingOf(node, settings))
}

/** Returns a version that has not seen some dots, so that changes which it lacks in some fields can be merged again. */
export function withoutDots(version: Delta<AnyCrdt>, dots: CausalContext): Delta<AnyCrdt> {
  if (contextsDisjoint(version.seen, dots)) return deltaOf(version)
  return { ...deltaOf(version), seen: subtractContexts(version.seen, dots) }
}

/**
 * Computes what the application sees from confirmed state and the outbox. `joined` is their join, if the caller has it.
 */
export function rebuildShown(context: StepContext, settings: OfClass, joined?: Delta<AnyCrdt>): void {
  const { of, type } = settings
  const { shown, isExact } = followerOf(context, of)
  const dots = pendingDots(context, settings)
  let version = joined ?? withoutDots(baseOf(context, of), dots)
  if (!joined) for (const { delta } of pendingOf(context, settings)) version = merge(type, version, delta)
  const hasPending = hasDots(dots)
  setFollower(context, of, {
    shown: replicaOf(shown.id, version, emptyDeltaLog()),
    hasPending,
    isExact: isExact || !hasPending,
  })
}

export const replicaWithout = (replica: Replica<AnyCrdt>, dots: CausalContext): Replica<AnyCrdt> =>
  replicaOf(replica.id, withoutDots(replica, dots), emptyDeltaLog())
