/**
 * What this store may change at the servers that it is connected to, so that a change that they would reject fails at once.
 *
 * What a server said last holds while it is away. Left out: what others may do here, see `access.ts`.
 */

import { InvariantError, show } from '../core/base/error'
import { type Grant, includes } from './connections/grant'
import type { LinkedPeer } from './connections/links'
import { FewMap } from './few'
import type { Plan } from './plan'
import { shownFields } from './plan'

/** What a store may change. */
export interface Rights {
  /** The fields that no server lets this store change. The same reference until it changes. */
  readonly readOnly: () => readonly string[]
  /** What a server has granted last; undefined until one has. */
  readonly grant: Grant | undefined
  /** A peer has said what this store may do there. */
  readonly follow: (peer: LinkedPeer) => void
  /** Why a field cannot be changed; undefined if it can. */
  readonly problemOf: (field: string) => string | undefined
  /** The same for strong and quorum data, by the key under which they are agreed on. */
  readonly problemOfKey: (key: string) => string | undefined
  /** @throws InvariantError `permission` when one of the fields cannot be changed. */
  readonly check: (fields: readonly string[]) => void
  /** The same recipe, which throws when it uses a field that cannot be changed. */
  readonly guarded: <R>(recipe: (edit: never) => R) => (edit: never) => R
}

/** Of how many servers it is remembered what they allow. */
const serversMax = 100

/** What is told about rights. */
export interface RightsHost {
  /** The permissions or the user may have changed. */
  readonly changed: () => void
}

/** Begins with everything allowed. */
export function rightsOf(plan: Plan, host: RightsHost): Rights {
  return new StoreRights(plan, host)
}

interface ServerRights {
  readonly name: string
  readonly denied: readonly string[]
}

class StoreRights implements Rights {
  /** By the label of the connection: a server may have another name after each start. */
  private servers: FewMap<string, ServerRights> | undefined = undefined
  private denied = none
  grant: Grant | undefined = undefined

  constructor(
    private readonly plan: Plan,
    private readonly host: RightsHost,
  ) {}

  readOnly(): readonly string[] {
    return this.denied
  }

  follow({ name, label, role, received }: LinkedPeer): void {
    // Clients do not say what their server may do. Equals count if they have rules.
    if (role === 'client' || (role === undefined && received === undefined)) return
    const denied = received === undefined ? none : deniedIn(this.plan, received)
    this.servers ??= new FewMap()
    const { servers } = this
    servers.delete(label)
    servers.set(label, { name, denied })
    if (servers.size > serversMax) servers.delete(servers.keys().next().value as string)
    const next = denied.filter(field => Array.from(servers.values()).every(server => server.denied.includes(field)))
    if (next.join('\n') !== this.denied.join('\n')) this.denied = Object.freeze(next)
    this.grant = received
    this.host.changed()
  }

  problemOf(field: string): string | undefined {
    if (!this.denied.includes(field)) return undefined
    const names = [...new Set(Array.from(this.servers?.values() ?? [], ({ name }) => show(name)))].join(', ')
    return `${field}: it cannot be changed here, since the server ${names} lets this store only read it. Ask there for the permission.`
  }

  problemOfKey(key: string): string | undefined {
    // Registers of one group are permitted as one.
    return this.problemOf(this.plan.agreed.find(place => place.key === key)?.label ?? key)
  }

  check(fields: readonly string[]): void {
    for (const field of fields) {
      const problem = this.problemOf(field)
      if (problem !== undefined) throw new InvariantError('permission', problem)
    }
  }

  guarded<R>(recipe: (edit: never) => R): (edit: never) => R {
    if (this.denied.length === 0) return recipe
    const get = (edit: object, name: string | symbol): unknown => {
      this.check([String(name)])
      return Reflect.get(edit, name)
    }
    return edit => recipe(new Proxy<object>(edit, { get }) as never)
  }
}

const none: readonly string[] = []

function deniedIn({ written, agreed }: Plan, { write, strong }: Grant): readonly string[] {
  return shownFields([
    ...written.filter(place => !includes(write, place.name)),
    ...agreed.filter(place => !includes(strong, place.name)),
  ]).map(place => place.label)
}
