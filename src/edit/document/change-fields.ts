/** Writes eventual and causal fields together. They need two changes, so both are tried first. */

import { invariant } from '../../core/base/error'
import type { StoreField } from '../../guarantees/eventual/handle'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { shownOf } from '../../protocol/kernel/outbox-context'
import { joinProblem } from '../../protocol/replicated/memory-limits'
import { heldLimits } from '../../protocol/state/node-state'
import { itemProblem, messageBytesDefault } from '../../protocol/sync/core/item-size'
import { change } from '../../replica/change'
import type { Delta } from '../../replica/replica'
import type { StoreContext } from '../../runtime/context'
import type { Receipt } from '../../runtime/receipt'
import { receiptFor } from '../../runtime/receipts'
import type { AnyCrdt } from '../../types/contract'

type Recipe = (edit: object) => void

/** Runs a recipe for each of some fields of one store. If one throws or exceeds a limit, nothing is written. */
export function changeFields(writes: readonly { readonly field: StoreField; readonly recipe: Recipe }[]): Receipt[] {
  const context = writes[0]?.field.context
  if (!context) return []
  context.rights.check(writes.map(({ field }) => field.place.label))
  const used = classes.filter(of => writes.some(({ field }) => field.place.of === of))
  function recipeOf(of: DataClass): Recipe {
    return edit => {
      for (const { field, recipe } of writes) if (field.place.of === of) recipe(edit)
    }
  }
  if (used.length > 1) checkCausal(context, recipeOf)
  return used.map(of => receiptFor(context, context.change(of, recipeOf(of))))
}

/** Throws if the store would refuse the causal change after the eventual one. */
function checkCausal(context: StoreContext, recipeOf: (of: DataClass) => Recipe): void {
  context.assertOpen()
  const { plan, options, rights, preview } = context
  const state = { ...context.state(), parts: context.currentNode().shell.parts() }
  const fitting = Math.floor((options.connections?.messageBytesMax ?? Infinity) * (15 / 16))
  const { messageBytes } = { messageBytes: Math.min(messageBytesDefault, fitting), ...options.sync }
  const tried = (of: DataClass): Delta<AnyCrdt> => {
    const recipe = rights.guarded(preview?.checked(of, recipeOf(of)) ?? recipeOf(of))
    return change<AnyCrdt>(plan[of], shownOf(state, of), recipe as never, { now: context.clock.wallMs() })[1]
  }
  const causal = tried('causal')
  const problem =
    itemProblem(plan.causal, causal.state, messageBytes) ??
    joinProblem(heldLimits(options.limits), state, plan, causal, tried('eventual'))
  invariant(problem === undefined, 'argument', () => `${problem}`)
}
