/**
 * Joins a delta into a dot store of many entries, such as the slots of all peers or the moves of a busy tree node.
 */

import { compareDots, type Dot } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { countReplicas } from '../clocks/replica-map'
import { countLeading, spliced } from '../core/collections/search'
import { type Seen, touchesOnlyNamed } from './contract'
import { type DotFun, joinDotFuns } from './dot-fun'

/** The same as `joinDotFuns`. One writer's delta visits only the range of the dots that it holds or has seen. */
export function joinLongDotFuns<Value>(
  a: DotFun<Value>,
  b: DotFun<Value>,
  seenByA: Seen,
  seenByB: Seen,
): DotFun<Value> {
  const isSmallDelta = touchesOnlyNamed(seenByB) && seenByA.names !== true && countReplicas(seenByB) <= 1
  if (a.length < 4 || !isSmallDelta) return joinDotFuns(a, b, seenByA, seenByB)
  const [id] = seenByB.ids
  const [runs = []] = seenByB.values
  const bounds: Dot[] = [...b.slice(0, 1), ...b.slice(-1), ...runs.map(counter => ({ id: id as ReplicaId, counter }))]
  if (bounds.length === 0) return a
  const from = countLeading(a, entry => bounds.every(dot => compareDots(entry, dot) < 0))
  const to = countLeading(a, entry => bounds.some(dot => compareDots(entry, dot) <= 0))
  if (to - from === a.length) return joinDotFuns(a, b, seenByA, seenByB)
  const part = a.slice(from, to)
  const joined = joinDotFuns(part, b, seenByA, seenByB)
  return joined === part ? a : spliced(a, from, to, joined)
}
