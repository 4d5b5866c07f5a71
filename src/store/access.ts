/**
 * The role and permissions of each peer of this store.
 *
 * Left out: enforcing them (`rules.ts`), and what this store may do at others (`rights.ts`).
 */
import { invariant } from '../core/base/error'
import type { ChangeFilter } from '../node/change-filter'
import { isHidden, ruleOf } from '../node/field-set'
import type { Grant, Permissions } from './connections/grant'
import type { LinkedPeer, Links, LinksOptions } from './connections/links'
import { FewMap } from './few'
import type { StoreOptions } from './options'
import type { Plan } from './plan'

/** What this needs of the store. */
export interface AccessParts {
  readonly plan: Plan
  readonly options: Pick<StoreOptions, 'authorize' | 'canApply' | 'rules'>
  readonly onError: (error: unknown) => void
  /** The names of the members now. */
  readonly members: () => readonly string[]
  readonly isConnected: (peer: string) => boolean
  /** Whether the node has not taken in the newest connection to a peer yet: what it takes in came over an earlier one. */
  readonly isUnmet: (peer: string) => boolean
}

/** What is known of a peer. */
export interface KnownPeer extends Pick<LinkedPeer, 'given' | 'role'> {
  /** What it could do in connections whose changes may still wait. */
  readonly before: readonly (Grant | undefined)[]
}

/** The rules of one store. */
export interface Access {
  /** Undefined if everybody is let in. Never throws or rejects. */
  readonly authorize: LinksOptions['authorize']
  /** Undefined if everything is allowed. */
  readonly changeFilter: ChangeFilter | undefined
  /** Whether a peer is a client of this store. */
  readonly isClient: (peer: string) => boolean
  /** Notes what a peer may do from now on. What waits of an earlier connection gains nothing by a new one. */
  readonly follow: (peer: LinkedPeer, isNew: boolean) => void
  /** Changes what a connected peer may do; false ends its connections. */
  readonly permit: (wires: Links, peer: string, permissions: Permissions | boolean) => void
}

/** Of how many peers that are gone it is remembered what they could do: changes that came before a connection closed may still wait. */
const goneMax = 1000

/** A store without `authorize` and `canApply`. It allows everything, and remembers the roles of its peers. */
export class OpenAccess implements Access {
  readonly authorize: Access['authorize'] = undefined
  readonly changeFilter: Access['changeFilter'] = undefined
  protected readonly peers = new FewMap<string, KnownPeer>()
  private count = 0

  constructor(protected readonly parts: AccessParts) {}

  isClient(peer: string): boolean {
    return this.peers.get(peer)?.role === 'client'
  }

  follow({ name, given, role }: LinkedPeer, isNew: boolean): void {
    const known = this.peers.get(name)
    const before = known !== undefined && this.parts.isUnmet(name) ? known.before : none
    this.peers.delete(name)
    this.peers.set(name, { given, role, before: isNew && known !== undefined ? [...before, known.given] : before })
    if (++this.count % goneMax === 0) this.forget()
  }

  permit(_wires: Links, _peer: string, _permissions: Permissions | boolean): void {
    invariant(this.authorize !== undefined, 'argument', () => {
      return 'permit: this store has no authorize, so a peer would regain full access by reconnecting. Open the store with authorize.'
    })
  }

  /** Nobody who is connected is forgotten, however many names others use. */
  private forget(): void {
    const gone = [...this.peers.keys()].filter(name => !this.parts.isConnected(name))
    for (const name of gone.slice(0, -goneMax)) this.peers.delete(name)
  }
}

const none: readonly (Grant | undefined)[] = []

/** The fields that one of the two does not receive from the other, with a rule for those of other schema versions. */
export function hiddenOf(
  { given, received }: Pick<LinkedPeer, 'given' | 'received'>,
  { fields }: Plan,
): readonly string[] {
  const rules = [given?.read, received?.read].flatMap(read => (Array.isArray(read) ? [ruleOf('read', read)] : []))
  return [...rules, ...fields.flatMap(({ name }) => (isHidden(rules, name) ? [name] : []))]
}

/** The fields that a peer does not let this store read; undefined if it does not decide about that, as a client. */
export function deniedBy({ role, received }: LinkedPeer, plan: Plan): readonly string[] | undefined {
  if (role === 'client' || (role === undefined && received === undefined)) return undefined
  return hiddenOf({ received }, plan)
}
