/**
 * A store that gets its storage late, such as a second tab, merges what it had in memory into the stored data. If the two have different
 * editions, the version from memory is set aside on disk, until this node or its server can translate it.
 */

import { countReplicas } from '../../core/clock/replica-map'
import { encode } from '../../replica/encode'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { lifeIn, note, persist, setTimer } from '../effects'
import type { ReplicatedRequest } from '../node-event'
import type { DataClass } from '../node-message'
import { classes } from '../node-message'
import type { NodeState } from '../node-state'
import type { StepContext } from '../part'
import type { SyncState } from '../sync/sync-state'
import { withBlobs } from '../wire/blobs'
import type { ClassSettings } from './class-settings'
import type { Aside, ClassState } from './class-state'
import { editionOf } from './edition'

/** The requests that give the data of a node to the one that replaces it. */
export function joinsOf(state: NodeState): readonly ReplicatedRequest[] {
  return classes.flatMap(of => {
    const { sync, retired } = state[of]
    const join = { kind: 'join', of, isOwn: true } as const
    return [
      { ...join, delta: sync.replica, without: state.partial.lacks, isUnsent: isUnsent(state[of]) },
      ...retired.aside.map(({ version, lacks }) => ({ ...join, delta: version, without: lacks })),
    ]
  })
}

/** Sets a version aside if it has another edition than the replica; returns false if it can be merged as it is. */
export function setAside(context: StepContext, settings: ClassSettings, version: Delta<AnyCrdt>): boolean {
  const { of, type, isVolatile } = settings
  const { sync, retired } = context[of]
  const { seen } = sync.replica
  if (editionOf(seen) === editionOf(version.seen) || countReplicas(seen) * countReplicas(version.seen) === 0)
    return false
  const { lacks } = context.partial
  const number = lifeIn(context.moment)
  const record = withBlobs(to => {
    to.head.list(lacks, name => to.head.value(name))
    to.blob(encode(type, version))
  })
  if (!isVolatile) persist(context, asideKey(of, number), record)
  keepAside(context, of, [...retired.aside, { number, version, lacks }])
  note(context, 'version set aside')
  // A timer may wait for code.
  setTimer(context, [of, 'aside'], 0)
  return true
}

export function keepAside(context: StepContext, of: DataClass, aside: readonly Aside[]): void {
  context[of] = { ...context[of], retired: { ...context[of].retired, aside } }
}

export function asideKey(of: DataClass, number: number | ''): string {
  return `${of}/aside/${number}`
}

/** Returns whether all changes of a replica were made since its start, and have not been sent: they fit any edition. */
export function isUnsent({ sync, retired }: ClassState<AnyCrdt>): boolean {
  const { id, seen } = sync.replica
  const begin = (sync as SyncState<AnyCrdt>).begin?.seen
  return (
    !retired.isMet &&
    countReplicas(seen) === 1 &&
    seen.ids[0] === id &&
    begin !== undefined &&
    countReplicas(begin) === 0
  )
}
