/**
 * Merges the databases of a storage. The steps are pure, so nothing is written, and a failure leaves the store as it
 * was.
 */

import type { NodeEffect, NodeRequest } from '../protocol/kernel/node-event'
import type { NodeState } from '../protocol/state/node-state'
import { isOtherUser, OtherUserError, type Owner, storedOwner } from '../runtime/access/owner'
import type { ErasableSession, StorageSession } from '../runtime/adapter'
import type { StoreHost } from '../runtime/host'
import { NotLoadedError } from '../runtime/lazy'
import { storedRoom } from '../runtime/persistence/identity'
import { loadState } from './load-state'
import type { Ownership } from './ownership'

export type SupervisedHost = StoreHost & { readonly ownership: Ownership | undefined }

/** Returns the requests that pass the rest of a database to another node, such as its rows and calls. */
function handOver(host: StoreHost, name: string, session: StorageSession): readonly NodeRequest[] {
  const { node, state } = loadState(host, name, session)
  return node.partsIn(state).flatMap(part => part.handOver?.(state, host.clock.monotonicMs()) ?? [])
}

/** The records of a spare. */
export interface ReadSpare {
  readonly label: string
  /** It has `erase` if this store holds its lock. Otherwise it is closed, and another tab may add to the spare. */
  readonly session: StorageSession & Partial<ErasableSession>
}

/** The databases of a storage, as a store has read them. */
export interface Databases {
  /** The records of the storage itself. Undefined if it could not be read. */
  readonly main: StorageSession | undefined
  readonly spares: readonly ReadSpare[]
}

export interface Merged {
  /** All changes. The next node continues from this state, as from that of a node that it replaces. */
  state: NodeState | undefined
  owner: Owner
  room: string | undefined
  /** For each database, a function that returns the requests which pass on its rest. */
  readonly requests: Map<StorageSession, () => readonly NodeRequest[]>
  /** The rejections that the merge has revealed, among effects that do not matter. */
  readonly effects: NodeEffect[]
  /** The spares that were not merged completely, with the reason. They must be kept. */
  readonly failures: Map<ReadSpare, unknown>
}

/**
 * Merges a storage and its spares into the state of a client's node. The storage comes first, because it decides the
 * room and the user.
 *
 * @throws what opening the storage itself would throw. Another user's work in a spare counts as being in the storage,
 * unless that already belongs to this store's user.
 */
export function mergeDatabases(
  host: SupervisedHost,
  name: string,
  { main, spares }: Databases,
  from: Pick<Merged, 'state' | 'room'>,
): Merged {
  const ownership = host.ownership as Ownership
  const merged: Merged = { ...from, owner: ownership.owner, requests: new Map(), effects: [], failures: new Map() }

  function add(session: StorageSession): NodeState {
    const room = storedRoom(session, merged.room, host.options)
    const claim = ownership.claim(session, merged.owner)
    const { state, effects } = loadState(host, name, claim.session, merged.state)
    merged.requests.set(session, () => handOver(host, name, claim.session))
    merged.effects.push(...effects)
    merged.room ??= room
    merged.owner = claim.owner
    merged.state = state
    return state
  }

  if (main) add(main)
  const mainOwner = main && storedOwner(main)
  const isMainOwn = mainOwner?.id !== undefined && !isOtherUser(mainOwner, merged.owner)
  for (const each of spares)
    try {
      const { damaged, kept } = add(each.session)
      const [key] = [...each.session.damaged, ...damaged, ...kept]
      if (key !== undefined) merged.failures.set(each, new Error(`Its record ${key} cannot be read.`))
    } catch (error) {
      if (error instanceof NotLoadedError || (error instanceof OtherUserError && !isMainOwn)) throw error
      merged.failures.set(each, error)
    }
  return merged
}
