/** Tracks this store's permissions at its servers. */

import { InvariantError, show } from '../../core/base/error'
import { type Grant, includes } from '../connections/grant'
import type { LinkedPeer } from '../connections/link-events'
import { FewMap, setNewest } from '../few'
import { onAccess } from '../made-when-read'
import type { Plan } from '../plan'
import { shownFields } from '../plan'
import { isGranting } from './access'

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

const none: readonly string[] = []

function deniedIn({ written, agreed }: Plan, { write, strong }: Grant): readonly string[] {
  return shownFields([
    ...written.filter(field => !includes(write, field.name)),
    ...agreed.filter(field => !includes(strong, field.name)),
  ]).map(field => field.label)
}
