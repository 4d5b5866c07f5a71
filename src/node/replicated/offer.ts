/**
 * Repeats the changes that only a removed member has. A store loads it on first use.
 */

import { changeInScope } from '../../replica/change'
import { merge } from '../../replica/merge'
import { reconcileIn } from '../../replica/reconcile'
import type { Delta, Replica } from '../../replica/replica'
import { deltaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { view } from '../../views/view'

/**
 * Returns the replica with what only `ghost` had, as one change under fresh dots. So nothing that was compacted
 * returns. Elements of sequences whose neighbors were compacted are left out.
 *
 * The change consists of the edits that lead to the value of the join. Undoing and redoing the ghost's changes would
 * not work: an undo looks for the rows of its own writer, and a redo would write under a name that was given up.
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
