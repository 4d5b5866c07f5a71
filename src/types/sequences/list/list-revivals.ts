/**
 * The children of elements that an undo has restored.
 *
 * A tombstone ignores edits, so replicas disagree about its child. An undo therefore copies the child into its own
 * record (a revocation, see `revival.ts`), and later edits go there. The tree only mirrors the visible child.
 */
import type { VersionVector } from '../../../clocks/version-vector'
import type { Seen } from '../../contract'
import { type ElementRules, mayLose } from '../content'
import {
  joinRevivals,
  type Revival,
  type Revivals,
  type Revocation,
  revivalAt,
  revocationIn,
  sameRevivals,
} from '../revival'
import type { Content } from '../span'

/** Maps the child of each revocation. Returns `revivals` itself if none changes. */
export function mapChildren<C>(
  revivals: Revivals<C>,
  change: (child: C, revival: Revival<C>, revocation: Revocation<C>) => C,
): Revivals<C> {
  const next = revivals.map(revival => ({
    ...revival,
    revocations: revival.revocations.map(each => ({ ...each, child: each.child && change(each.child, revival, each) })),
  }))
  return sameRevivals(next, revivals) ? revivals : next
}

/** Joins revivals. A missing revocation counts as one with an empty child. */
export function joinRevivedChildren<C extends Content>(
  this: ElementRules<C>,
  a: Revivals<C>,
  b: Revivals<C>,
  floor: VersionVector,
  seenByA: Seen,
  seenByB: Seen,
): Revivals<C> {
  const join = (ours: C, theirs: C): C => this.join(ours, 0, theirs, 0, 1, seenByA, seenByB) ?? ours
  const alone = (side: Revivals<C>, other: Revivals<C>, change: (child: C) => C): Revivals<C> =>
    mapChildren(side, (child, element, dot) => (revocationIn(revivalAt(other, element), dot) ? child : change(child)))
  return joinRevivals(
    mayLose(seenByB, seenByA) ? alone(a, b, child => join(child, this.blank(1))) : a,
    mayLose(seenByA, seenByB) ? alone(b, a, child => join(this.blank(1), child)) : b,
    floor,
    join,
  )
}
