/**
 * Permissions in both directions: those of peers at this store, which `rules.ts` enforces, and this store's at its
 * servers.
 */
import type { ChangeFilter } from '../../node/change-filter'
import { historyOf, isHidden, ruleOf } from '../../node/field-set'
import { classes } from '../../node/node-message'
import type { RowReaders } from '../../node/rows/markers'
import type { Permissions } from '../connections/grant'
import type { Gate } from '../connections/link'
import type { LinkedPeer } from '../connections/link-events'
import type { NodeLinks } from '../connections/links'
import type { Plan } from '../plan'

/** The rows that a peer may read. */
export interface RowAccess {
  readonly readers: RowReaders
  /** Pseudo field names that mark the filtered maps. They are listed among the peer's hidden fields. */
  readonly markers: readonly string[]
}

/** The rules of a store with `authorize` or `canApply`. */
export interface Access {
  /** Undefined without `authorize`. */
  readonly gate: Gate | undefined
  readonly changeFilter: ChangeFilter
  /** Records a peer's permissions. Changes that wait from an earlier connection gain nothing by a new one. */
  readonly follow: (peer: LinkedPeer, isNew: boolean) => void
  /** Returns undefined if no read rule applies to a peer. */
  readonly rowsOf: (peer: LinkedPeer) => RowAccess | undefined
  /** Changes the permissions of a connected peer; false ends its connections. */
  readonly permit: (links: NodeLinks, peer: string, permissions: Permissions | boolean) => void
}

/** Returns the fields that either end may not read, including a pattern that covers fields of other schema versions. */
export function hiddenOf(
  { given, received }: Pick<LinkedPeer, 'given' | 'received'>,
  { fields }: Plan,
): readonly string[] {
  const rules = [given?.read, received?.read].filter(Array.isArray).map(read => ruleOf('read', read))
  const history = given?.history === false || received?.history === false ? classes.map(historyOf) : []
  return rules.concat(
    history,
    rules.length > 0 ? fields.map(({ name }) => name).filter(name => isHidden(rules, name)) : [],
  )
}

/** Returns true if a peer decides this store's permissions: a server always, and an equal peer only if it sent some. */
export const isGranting = ({ role, received }: LinkedPeer): boolean =>
  role === 'server' || (role === undefined && received !== undefined)

/** The fields that a peer does not let this store read; undefined if it does not decide about that. */
export const deniedBy = (peer: LinkedPeer, plan: Plan): readonly string[] | undefined =>
  isGranting(peer) ? hiddenOf({ received: peer.received }, plan) : undefined
