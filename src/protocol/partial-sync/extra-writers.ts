/** Finds the writers that a follower needs, although none of its rows may name them. */

import type { ReplicaId } from '../../clocks/replica-id'
import { firstReplica, getOf } from '../../clocks/replica-map'
import type { Chains } from '../../replica/chain'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { hasDots } from '../base/ledger'
import { ownerOf } from '../kernel/outbox-context'
import { writersAfter } from '../sync/core/past-writers'
import type { Stream } from './sink-state'

/** Returns the writers for the first patch of a handshake. A follower without dots is new, or resets. */
export const extraWriters = (version: Delta<AnyCrdt>, peer: string, { needed }: Stream): ReplicaId[] => [
  ...latestWriter(version),
  ...(hasDots(needed) ? [] : latestWritersOf(version, peer)),
]

const lastStamp = (chains: Chains, id: ReplicaId): number => getOf(chains, id)?.at(-1)?.stamp ?? 0

/**
 * Returns the writer with the latest stamp, if there is one. A follower's next stamps must be later than those of the
 * deletions that it has missed.
 */
export const latestWriter = ({ chains }: Delta<AnyCrdt>): ReplicaId[] => writersAfter(chains, -1, 1).map(([id]) => id)

/** An undo history has this many steps by default, and so at most as many writers. */
const ownWritersMax = 100

/** Returns the latest writers of a store and its tabs. It can undo only the changes whose dots it has. */
export function latestWritersOf({ chains }: Delta<AnyCrdt>, store: string): ReplicaId[] {
  const owner = ownerOf(store)
  const own: ReplicaId[] = []
  let id = firstReplica(chains, owner as ReplicaId)
  for (; id?.startsWith(owner); id = firstReplica(chains, `${id}\0` as ReplicaId))
    if (ownerOf(id) === owner) own.push(id)
  return own.sort((a, b) => lastStamp(chains, b) - lastStamp(chains, a)).slice(0, ownWritersMax)
}
