/**
 * Finds the deletions of some elements in the logs of all writers.
 *
 * A part of the logs is skipped by its summary: the set of the elements that it deletes. Parts that are still being
 * edited would need a new summary for each version. So a part gets one only after a number of searches in proportion to
 * its size.
 */

import { type CausalContext, contextOfDots, runReaching } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { everyReplica, getOf, type ReplicaMap } from '../../clocks/replica-map'
import { isInner, type Sorted } from '../../core/collections/sorted'
import { collectDeleted, type DeleteLog, type Deletion, deletionsOf } from './delete-log'
import type { WriterLog } from './state'

/** The summary of a part, or a countdown to it: it starts at the number of leaves, and each search pays for four. */
const summaries = /* @__PURE__ */ new WeakMap<object, CausalContext | number>()

function leavesIn(node: Sorted<Deletion>): number {
  return isInner(node) ? node.length * leavesIn(node[0] as Sorted<Deletion>) : 1
}

/** Visits, ascending by dot, at least those deletions that delete one of the elements. */
export function eachDeletionNear(
  writerLogs: ReplicaMap<WriterLog>,
  elements: CausalContext,
  visit: (deletion: Deletion, by: ReplicaId) => void,
): void {
  const canSkip = (part: object, logs: () => readonly DeleteLog[]): boolean => {
    const known = summaries.get(part) ?? logs().reduce((sum, { closed }) => sum + leavesIn(closed), 0)
    if (typeof known !== 'number')
      return everyReplica(elements, (wanted, id) => {
        const runs = getOf(known, id) ?? []
        return (runs[runReaching(runs, wanted[0] as number)] ?? Infinity) > (wanted.at(-1) as number)
      })
    if (known > 0) summaries.set(part, known - 4)
    else summaries.set(part, contextOfDots(collectDeleted(logs().flatMap(log => deletionsOf(log)))))
    return false
  }
  const search = (node: Sorted<Deletion>, by: ReplicaId): void => {
    if (node.length === 0 || canSkip(node, () => [{ closed: node, last: null }])) return
    if (isInner(node)) for (const child of node) search(child, by)
    else for (const deletion of node) visit(deletion, by)
  }
  everyReplica(
    writerLogs,
    ({ deletes: { closed, last } }, by) => {
      search(closed, by)
      if (last !== null) visit(last, by)
      return true
    },
    group => canSkip(group, () => group.values.map(({ deletes }) => deletes)),
  )
}
