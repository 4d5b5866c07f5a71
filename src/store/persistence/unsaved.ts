/** The error that a closing store reports for changes that it could not save. */

import { type CausalContext, contextLeq, countDots, joinContexts, subtractContexts } from '../../clocks/causal-context'
import { explained, show } from '../../core/base/error'
import { classes } from '../../node/node-message'
import { savedOf, shownOf } from '../../node/outbox/context'
import { awaitsServer, heldElsewhere } from '../../node/outbox/queries'
import { namesHeld } from '../../node/sync/leaf-fields'
import { loggedChanges } from '../../replica/diff'
import { loggedDeltas } from '../../replica/replica'
import { StorageError } from '../adapter'
import type { NodeInstance } from '../context'
import { labelOf, type Plan } from '../plan'
import type { StorageStatus } from '../status/status'

/**
 * Returns the error that a closing store reports for unsaved changes, or undefined if there are none.
 *
 * @param elsewhere the dots of each class that other stores had before the connections closed.
 */
export function unsavedError(
  plan: Plan,
  { name, shell: { state }, disk }: NodeInstance,
  storage: StorageStatus,
  elsewhere: readonly CausalContext[],
): Error | undefined {
  if (storage.kind === 'memory' && !awaitsServer(state)) return undefined
  let writes = 0
  const names: string[] = []
  let isElsewhere = true
  for (const [i, of] of classes.entries()) {
    const replica = shownOf(state, of)
    const known = joinContexts(heldElsewhere(state, plan, of), elsewhere[i] as CausalContext)
    // Without a storage the node treats everything as saved, but only changes that other stores have are safe.
    const missing = subtractContexts(
      replica.seen,
      disk.found === undefined || storage.kind === 'waiting' ? known : savedOf(state, of),
    )
    const count = countDots(missing)
    if (count === 0) continue
    writes += count
    isElsewhere &&= contextLeq(missing, known)
    const pages = state.outbox[of].follower?.outbox.pages ?? []
    const log = [...loggedDeltas(replica.log), ...pages.map(page => page.delta)]
    const { delta } = loggedChanges(plan[of], replica, subtractContexts(replica.seen, missing), log)
    names.push(...namesHeld(plan[of], delta.state).map(field => show(labelOf(plan, field))))
  }
  if (writes === 0) return undefined
  return new StorageError(
    'failed',
    explained(
      isElsewhere ? 'unsaved-but-sent' : 'unsaved',
      `Store ${show(name)} was closed before ${writes === 1 ? 'a change was' : `${writes} changes were`} saved, ` +
        `in ${names.join(', ')}: ${reasonOf(storage)}. ${
          isElsewhere
            ? 'Other stores have them, so the next sync restores them.'
            : 'Unsaved changes are lost when this process ends. To keep them, ' +
              'save what export() of the closed store returns, and import() it into the store that you open next.'
        }`,
      show(name),
      writes,
      ...names,
      ...Object.values(storage),
    ),
  )
}

function reasonOf(storage: StorageStatus): string {
  if (storage.kind === 'memory') return 'it has no storage, and the server has not received them'
  if (storage.kind === 'failing') {
    const { label, reason } = storage
    // Most storages name themselves in their errors.
    return reason.startsWith(`The storage ${label} `)
      ? reason.replace(/^The/, 'the').replace(/\.$/, '')
      : `the storage ${label} failed with "${reason}"`
  }
  return storage.kind === 'waiting'
    ? `another tab or process holds the storage ${storage.label}`
    : `the storage ${storage.label} did not answer in time`
}
