/**
 * Permissions in both directions: those of peers at this store, which `store/rules.ts` enforces, and this store's at
 * its servers.
 */

import { InvariantError, show } from '../../core/base/error'
import type { ChangeFilter } from '../../protocol/base/change-filter'
import { classes } from '../../protocol/base/data-class'
import { historyOf, isHidden, ruleOf } from '../../protocol/base/field-set'
import type { Connected } from '../../protocol/base/peer-event'
import { FewMap, setNewest } from '../collections'
import { type Grant, includes, type Permissions } from '../connections/handshake'
import type { Gate } from '../connections/link'
import type { LinkedPeer } from '../connections/link-options'
import type { NodeLinks } from '../connections/links'
import { onAccess } from '../made-when-read'
import type { Disk } from '../persistence/disk'
import { type Plan, shownFields } from '../plan'
import type { PrivateMap } from './private-maps'

/** The rows and weak values that a peer may read. */
export interface RowAccess {
  readonly rules: Pick<Connected, 'readers' | 'weakRules'>
  /** Additions to the peer's hidden fields: the pseudo-fields of filtered maps, and the withheld strong maps. */
  readonly hidden: readonly string[]
}

/** The rules of a store with `authorize`, `canApply` or private maps. */
export interface Access {
  /** Undefined without `authorize`. */
  readonly gate: Gate | undefined
  readonly changeFilter: ChangeFilter
  /** The maps that have a read rule here, on another server, or in an earlier version of the schema. */
  readonly privateMaps: readonly PrivateMap[]
  /** Reads and saves `privateMaps`. `earlier` are those of the instance that this one replaces. */
  readonly start: (disk: Disk, earlier?: readonly PrivateMap[]) => void
  /** Adds the private maps of another server. If one is new, the clients must reconnect. */
  readonly addPrivateMaps: (maps: readonly PrivateMap[]) => void
  /**
   * Records a peer's permissions. Queued changes from an earlier connection do not get wider permissions from a new
   * one.
   */
  readonly follow: (peer: LinkedPeer, isNew: boolean) => void
  /** Returns the permissions of a peer, also shortly after it has disconnected. */
  readonly grantOf: (peer: string) => Grant | undefined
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
const isGranting = ({ role, received }: LinkedPeer): boolean =>
  role === 'server' || (role === undefined && received !== undefined)

/** The fields that a peer does not let this store read; undefined if it does not decide about that. */
export const deniedBy = (peer: LinkedPeer, plan: Plan): readonly string[] | undefined =>
  isGranting(peer) ? hiddenOf({ received: peer.received }, plan) : undefined

/** How many servers are remembered with their grants. */
const serversMax = 100

/** The store whose permissions are tracked. */
export interface RightsHost {
  readonly plan: Plan
  /** Called when the permissions or the user may have changed. */
  readonly changed: () => void
}

interface ServerRights {
  readonly name: string
  readonly denied: readonly string[]
}

/**
 * Tracks this store's permissions at its servers, so that a forbidden change fails immediately. Everything is allowed
 * at first. A server's last grant stays in force while it is unreachable.
 */
export class Rights {
  /** The fields that no server lets this store change. The same reference until it changes. */
  readOnly: readonly string[] = none
  /** The latest grant from a server. Undefined until one arrives. */
  grant: Grant | undefined
  /** By the label of the connection: a server may have another name after each start. */
  readonly #servers = new FewMap<string, ServerRights>()
  readonly #host: RightsHost

  constructor(host: RightsHost) {
    this.#host = host
  }

  /** Records the permissions that a peer has granted this store. */
  follow(peer: LinkedPeer): void {
    if (!isGranting(peer)) return
    const { name, label, received } = peer
    const host = this.#host
    const servers = this.#servers
    const denied = received === undefined ? none : deniedIn(host.plan, received)
    setNewest(servers, label, { name, denied }, serversMax)
    const next = denied.filter(field => [...servers.values()].every(server => server.denied.includes(field)))
    if (next.join('\n') !== this.readOnly.join('\n')) this.readOnly = Object.freeze(next)
    this.grant = received
    host.changed()
  }

  /** Returns the reason why a field is read-only, or undefined if it is writable. */
  problemOf(field: string): string | undefined {
    if (!this.readOnly.includes(field)) return undefined
    const names = [...new Set(Array.from(this.#servers.values(), ({ name }) => show(name)))].join(', ')
    return (
      `${field}: this field is read-only, because the server ${names} has not granted permission to change it. ` +
      'Check status().readOnly first.'
    )
  }

  /** @throws InvariantError `permission` when one of the fields cannot be changed. */
  check(fields: readonly string[]): void {
    for (const field of fields) {
      const problem = this.problemOf(field)
      if (problem !== undefined) throw new InvariantError('permission', problem)
    }
  }

  /** Wraps a recipe so that it throws when it uses a read-only field. */
  guarded<R>(recipe: (edit: never) => R): (edit: never) => R {
    if (this.readOnly.length === 0) return recipe
    return edit => recipe(onAccess(edit, name => this.check([name])))
  }
}

const none: readonly string[] = /* @__PURE__ */ Object.freeze([])

function deniedIn({ written, agreed }: Plan, { write, strong }: Grant): readonly string[] {
  return shownFields([
    ...written.filter(field => !includes(write, field.name)),
    ...agreed.filter(field => !includes(strong, field.name)),
  ]).map(field => field.label)
}
