/**
 * Gives followers turns at long work. A patch that needs more than one turn waits in its follower's queue as a job,
 * like a long patch on a slow connection. It is still made for the version of the step that began it. So it ends
 * however fast the rows change, and the messages behind it have the other fields of that version.
 */

import { classes, type DataClass } from '../base/data-class'
import { send, setTimer } from '../kernel/effects'
import { advanceIndexes, hasLateIndex, turnRowsOf } from '../selection/selector'
import { runTurn } from '../selection/slices'
import type { RowsMessage } from '../wire/row-messages'
import type { RowsSettings } from './fields'
import { ensureSelector, versionOf } from './selectors'
import { pin, type Queued } from './series'
import type { NextPatch, PatchJob, Sink, Stream } from './sink-state'
import { isLoading, setSink } from './sinks'
import { type RowsContext, setRows } from './state'

/** Returns the patch that a sink waits for: that of one class, or else the first. */
export const jobIn = (sink: Sink | undefined, of?: DataClass): PatchJob | undefined =>
  sink?.queue.find((item): item is PatchJob => item.kind === 'job' && (of ?? item.step.of) === item.step.of)

/** Returns the stream and the new items of its queue, after a job that is done. */
export function queuedBy(context: RowsContext, peer: string, job: PatchJob): Queued {
  const { step, stream, hasLongFields } = job
  const next = job.done?.result as NextPatch
  if (next.kind === 'compare') {
    for (const body of next.requests) send<RowsMessage>(context, peer, { to: 'rows', body })
    return { stream: { ...stream, comparison: { state: 'requested' } }, queue: [] }
  }
  // Long messages with other fields start a series, also without a patch.
  if (next.kind === 'nothing' && !hasLongFields) return { stream, queue: [] }
  return pin(context, peer, step, next.kind === 'patch' ? next : { stream, portions: [] }, hasLongFields)
}

/** Works on a job. Once that is done, its portions replace it in the queue. */
export function runJob(context: RowsContext, peer: string, job: PatchJob, rowsMax: number): void {
  runTurn(job, rowsMax)
  if (!job.done) return
  const { of, now } = job.step
  const sink = context.rows.sinks.get(peer) as Sink
  const streams = sink.streams as NonNullable<Sink['streams']>
  // Meanwhile, the stream has only noted later changes, and more dots to send.
  const { isDue, unsent } = streams[of] as Stream
  const { stream, queue } = queuedBy(context, peer, job)
  const next: Stream = {
    ...stream,
    ...(isDue && { isDue, base: now }),
    ...(unsent !== job.stream.unsent && { unsent }),
  }
  setSink(context, peer, {
    streams: { ...streams, [of]: next },
    queue: sink.queue.flatMap(item => (item === job ? queue : item)),
  })
  setRows(context, { holders: undefined })
  if (sink.hellos.length > 0 && !isLoading(context.rows.sinks.get(peer) as Sink))
    setTimer(context, ['rows', 'hellos', peer], 0)
}

/** Returns the follower that has waited longest for its turn. */
export const nextPeer = ({ rows: { due, sinks } }: RowsContext): string | undefined =>
  due.find(peer => jobIn(sinks.get(peer)))

const lateClass = ({ rows: { selectors } }: RowsContext): DataClass | undefined =>
  classes.find(of => selectors[of] && hasLateIndex(selectors[of]))

export function scheduleWork(context: RowsContext): void {
  if (context.rows.isWorkTimed || (nextPeer(context) ?? lateClass(context)) === undefined) return
  setRows(context, { isWorkTimed: true })
  setTimer(context, ['rows', 'work'], 0)
}

/** Runs one follower's turn. If none waits, it updates an index. */
export function doWork(context: RowsContext, settings: RowsSettings): void {
  setRows(context, { isWorkTimed: false })
  const peer = nextPeer(context)
  const job = peer === undefined ? undefined : jobIn(context.rows.sinks.get(peer))
  if (peer !== undefined && job !== undefined) {
    runJob(context, peer, job, turnRowsOf(ensureSelector(context, job.step.of)))
    setRows(context, { due: [...context.rows.due.filter(each => each !== peer), peer] })
    return
  }
  const of = lateClass(context)
  if (of !== undefined) advanceIndexes(ensureSelector(context, of), versionOf(context, settings, of))
}
