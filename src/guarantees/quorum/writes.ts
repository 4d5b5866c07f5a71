/** Runs the recipes of a quorum operation, and remembers their writes for retries. */

import { replicaId } from '../../clocks/replica-id'
import { invariant, show } from '../../core/base/error'
import { type Failed, failed, type OperationId, type Outcome, ok } from '../../core/base/outcome'
import { newInstanceId } from '../../protocol/kernel/effects'
import { messageBytesDefault, tooLarge } from '../../protocol/sync/core/item-size'
import { capSize } from '../membership/operations'
import type { Copies, Copy, PreparedWrite, QuorumRecipe } from './copy'
import {
  type QueuedOperation,
  type QuorumContext,
  type QuorumRequest,
  type SharedCall,
  type SharedOutcomes,
  setQuorum,
} from './state'

export type Prepared =
  | { readonly is: 'write'; readonly made: PreparedWrite }
  | { readonly is: 'unchanged'; readonly shown: unknown }
  /** A retry whose first write this node does not have. */
  | { readonly is: 'forgotten' }

/** The number of recent writes that are remembered for retries. */
const writesMax = 1000

const threwPrefix = 'The change threw: '
export const threw = (error: unknown): Failed => failed(threwPrefix + String(error))
export const hasThrown = (outcome: Outcome<unknown>): boolean =>
  outcome.kind !== 'ok' && outcome.reason.includes(threwPrefix)

/**
 * Runs the recipe, or those of all calls in order. A retry reuses the earlier write, because a second run would apply
 * the change twice. Throws if a lone recipe does, or if the write is too large.
 */
export function prepareWrite(
  context: QuorumContext,
  copies: Copies,
  { id, key, isRetry }: QueuedOperation,
  found: Copy | undefined,
  { recipe, calls }: QuorumRequest,
): Prepared {
  const { quorum, moment, self } = context
  const before = quorum.made.get(id) ?? copies.writtenBy(found, id)
  if (before !== undefined)
    return { is: 'write', made: { copy: before, shown: copies.shownAfter(found, before), last: undefined } }
  if (isRetry) return { is: 'forgotten' }

  const fresh = replicaId(self, newInstanceId(moment))
  const joined = (a: Copy | undefined, b: Copy): Copy => (a === undefined ? b : copies.join(a, b))
  const writes = new Map<OperationId, Copy>()
  let current = found
  let copy: Copy | undefined
  let last = quorum.last.get(key)
  function apply(operation: OperationId, own: QuorumRecipe | undefined): unknown {
    const made = own && copies.change(current, own, { operation, last, fresh, nowMs: moment.wallMs })
    if (made === undefined) return copies.shown(current)
    if (calls !== undefined) current = joined(current, made.copy)
    // A call builds on those before it, so its retry stores them too.
    copy = joined(copy, made.copy)
    last = made.last
    writes.set(operation, copy)
    return made.shown
  }
  function outcomeOf(call: SharedCall): Outcome<unknown> {
    try {
      return ok(apply(call.id, call.recipe))
    } catch (error) {
      return threw(error)
    }
  }
  const outcomes = calls?.map(outcomeOf)
  const value = outcomes === undefined ? apply(id, recipe) : undefined
  const bytes = copy === undefined ? 0 : copies.encode(copy).length
  const shown = outcomes === undefined ? value : ({ outcomes, bytes } satisfies SharedOutcomes)
  if (copy === undefined) return { is: 'unchanged', shown }

  invariant(bytes <= messageBytesDefault, 'value', () => tooLarge(show(key), bytes))
  const made = new Map(quorum.made)
  for (const [operation, write] of writes) capSize(made.set(operation, write), writesMax)
  setQuorum(context, { made, last: last === undefined ? quorum.last : new Map(quorum.last).set(key, last) })
  return { is: 'write', made: { copy, shown, last } }
}

/** A caller that missed its reply may retry, which must not store a write that was reported as failed. */
export function forgetWrites(context: QuorumContext, calls: readonly { readonly id: OperationId }[]): void {
  if (!calls.some(({ id }) => context.quorum.made.has(id))) return
  const made = new Map(context.quorum.made)
  for (const { id } of calls) made.delete(id)
  setQuorum(context, { made })
}
