/**
 * Tracks this store's permissions at its servers, so that a forbidden change fails immediately.
 *
 * A server's last grant stays in force while it is unreachable. `access.ts` has the permissions of peers at this store.
 */

import { InvariantError, show } from '../core/base/error'
import { type Grant, includes } from './connections/grant'
import type { LinkedPeer } from './connections/links'
import { FewMap } from './few'
import type { Plan } from './plan'
import { shownFields } from './plan'

/** The permissions of a store at its servers. */
export interface Rights {
  /** The fields that no server lets this store change. The same reference until it changes. */
  readonly readOnly: () => readonly string[]
  /** The latest grant from a server. Undefined until one arrives. */
  readonly grant: Grant | undefined
  /** Records the permissions that a peer has granted this store. */
  readonly follow: (peer: LinkedPeer) => void
  /** Returns the reason why a field is read-only, or undefined if it is writable. */
  readonly problemOf: (field: string) => string | undefined
  /** Like `problemOf`, but for the key of a strong or quorum register. */
  readonly problemOfKey: (key: string) => string | undefined
  /** @throws InvariantError `permission` when one of the fields cannot be changed. */
  readonly check: (fields: readonly string[]) => void
  /** Wraps a recipe so that it throws when it uses a read-only field. */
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
    return `${field}: this field is read-only, because the server ${names} has not granted permission to change it. Check status().readOnly first.`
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
