/**
 * Repeats the changes that only a removed member has. A store loads it on first use.
 */

import { changeInScope } from '../../replica/change'
import { merge } from '../../replica/merge'
import { reconcileIn } from '../../replica/reconcile'
import { type Delta, deltaOf, type Replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { view } from '../../views/view'

/**
 * Applies the edits that only `ghost`, the removed member's state, has. They become one new change, so compacted
 * content does not reappear. Sequence elements whose neighbors were compacted are dropped.
 *
 * The change consists of the edits that lead to the merged value. Undoing and redoing the old changes would not work:
 * an undo looks for the entries of its own writer, and a redo would write under the removed name.
 *
 * @param replica has merged what the other members have.
 */
export function offerAgain<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  ghost: Delta<T>,
): readonly [Replica<T>, Delta<T>] {
  const next = view(type, merge(type, deltaOf(replica), ghost))
  return changeInScope(type, replica, scope => reconcileIn(type, scope, next, {}), {})
}
