/**
 * The interface between a store and the code of one guarantee.
 */

import type { NodeOptions } from '../node/node-state'
import type { Part } from '../node/part'
import type { Groups } from '../node/replicated/partial-state'
import type { Guaranteed } from '../schema/catalog'
import type { StoreContext } from './context'
import type { Field, Plan } from './plan'

/** The code that a store loads for the fields of one guarantee. */
export interface Runtime<Declaration = Guaranteed> {
  /** Throws `InvariantError` for fields that cannot keep the guarantee. `members` are those that `open` was given. */
  check?(fields: readonly Field<Declaration>[], plan: Plan, members: readonly string[]): void
  /** Creates its node part. `fields` is empty if only peers have such fields. `name` selects one of several parts. */
  part?(fields: readonly Field<Declaration>[], options: NodeOptions, name?: string): Part
  /** Creates the part that notifies subscribers, for data that the members store. */
  livePart?(keys: readonly string[], groups: Groups): Part
  /** Makes the handle of a field. */
  handle(context: StoreContext, field: Field<Declaration>): object
}
