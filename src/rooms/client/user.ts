/**
 * Recognizes the user of a room client in a room that has not met its server yet.
 *
 * A server may know the user under another id than the option `user`, or return no user at all. So the option binds
 * such a room only once some server has returned it as the id. The list of rooms remembers the paths of those servers.
 */

import { idOf } from '../../runtime/access/owner'
import type { Grant } from '../../runtime/connections/handshake'
import type { StoreContext } from '../../runtime/context'
import { labelOf } from '../../runtime/plan'
import { features } from '../../store/features'
import type { ClientUser } from '../../store/ownership'
import { pendingIn } from '../../store/status-report'
import { nothing } from './host'
import type { Tab } from './tab'

export function clientUser(name: string, tab: Tab, path: string): ClientUser {
  const paths = (): readonly string[] => tab.snapshot.userPaths ?? []
  return {
    name,
    isStranger(grant, store) {
      if (idOf(grant.user) !== undefined) return paths().length > 0
      // A room without users is fine, unless it would reject the user's changes or run the user's calls.
      return paths().includes(path) && needsUser(store, grant)
    },
    admitted(id) {
      if (id !== name || paths().includes(path)) return
      // If this fails, the next connection tries again.
      tab.edit(({ userPaths }) => userPaths.add(path)).catch(nothing)
    },
  }
}

function needsUser(store: StoreContext, { write }: Grant): boolean {
  const hasCalls = store.state<{ readonly calls?: unknown }>().calls !== undefined
  if (hasCalls && features.calls.get().callerFor(store).countQueued() > 0) return true
  if (write === true) return false
  const writable = write.map(field => labelOf(store.plan, field))
  return pendingIn(store).some(({ fields }) => fields.some(field => !writable.includes(field)))
}
