/**
 * Lists the changes of a store that wait for its server.
 */

import { emptyContext, highestOf, joinContexts } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { invariant, show } from '../../core/base/error'
import { type OperationId, operationId } from '../../core/base/operation-id'
import { classes } from '../../node/node-message'
import { confirmedOf } from '../../node/outbox/context'
import { dotsOf } from '../../node/outbox/entry'
import { allEntries } from '../../node/outbox/pages'
import { isDecided } from '../../node/outbox/pending'
import { schemasOf } from '../../node/schema/state'
import { namesHeld } from '../../node/sync/leaf-fields'
import { storeContexts } from '../context'
import { labelOf } from '../plan'
import type { StoreStatus } from './status'

/** A change that the server has neither accepted nor rejected yet. */
export interface PendingChange {
  /** The id of the change, for `store.receipt(operation)`. */
  readonly operation: OperationId
  /** The fields that it changes. */
  readonly fields: readonly string[]
  /**
   * The time at which it was made, in milliseconds since 1970. It is later if a peer with a fast clock has written
   * before.
   */
  readonly timeMs: number
}

/**
 * Lists the changes that wait for the server, oldest first. They survive reloads, and include those of other tabs.
 *
 * @throws InvariantError `argument` if `store` does not come from `open`.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { memoryStorage } from 'meldkit/storage/memory'
 * import { open, pendingChanges } from 'meldkit/store'
 *
 * const shop = await open({ cart: eventual(addWinsSet<string>()) }, { storage: memoryStorage() })
 * shop.cart.change(cart => cart.add('milk'))
 * pendingChanges(shop).map(change => change.fields) // => [['cart']]
 * await shop.close()
 * ```
 *
 * @see docs/pending-changes.md
 */
export function pendingChanges(store: { readonly status: () => StoreStatus }): readonly PendingChange[] {
  const context = storeContexts.get(store?.status)
  invariant(context !== undefined, 'argument', () => `pendingChanges: expected an open store, got ${show(store)}.`)
  const [state, { plan }] = [context.state(), context]
  const changes = classes.flatMap(of => {
    const { follower, ledger } = state.outbox[of]
    const entries = follower === undefined ? [] : allEntries(plan[of], follower.outbox, schemasOf(state))
    const known = joinContexts(confirmedOf(state, of).seen, follower?.provisional ?? emptyContext())
    return entries
      .filter(({ delta, isVoid }) => !isVoid && !isDecided(plan[of], known, ledger, delta))
      .map(({ delta }): PendingChange => {
        const writer = dotsOf(delta).ids[0] as ReplicaId
        return {
          operation: operationId(writer, highestOf(delta.seen, writer)),
          fields: [...new Set(namesHeld(plan[of], delta.state).map(name => labelOf(plan, name)))],
          timeMs: Math.floor(delta.stamp / 1024),
        }
      })
  })
  return changes.sort((a, b) => a.timeMs - b.timeMs)
}
