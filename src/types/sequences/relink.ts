/**
 * Restores the one object per run in a sequence that was copied by JSON or `structuredClone`, so that it can be
 * written.
 */

import { mapReplicas } from '../../clocks/replica-map'
import { makeRun, type Run, rootRun } from './run'
import { eachRun, runIndexOf } from './run-index'
import type { Content, Span } from './span'
import { eachSpan, treeOf } from './span-tree'
import type { SequenceState } from './state'

/** Returns an equal state whose runs are unique and descend from `rootRun`. */
export function relinked<C extends Content>(state: SequenceState<C>): SequenceState<C> {
  const made: Record<string, Run> = {}
  const own = ({ id, start, parent, parentOffset, side }: Run): Run => {
    if (parent === null) return rootRun
    const name = `${start}@${id}`
    made[name] ??= makeRun(id, start, own(parent), parentOffset, side)
    return made[name]
  }
  const spans: Span<C>[] = []
  eachSpan(state.root, span => spans.push({ ...span, run: own(span.run) }))
  const writerLogs = mapReplicas(state.writerLogs, log => {
    const runs: Run[] = []
    eachRun(log.runs, run => runs.push(own(run)))
    return { ...log, runs: runIndexOf(runs) }
  })
  return { ...state, root: treeOf(spans), writerLogs }
}
