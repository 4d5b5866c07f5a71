/**
 * A download pins what a peer is sent in a long catch-up. After a break the peer gets the same bytes again, and the
 * connection skips those that have arrived. Without that, data that keeps changing would never arrive on a bad line.
 */

import { contextLeq, joinContexts } from '../../../clocks/causal-context'
import { bufferEnd, bufferFirst } from '../core/delta-buffer'
import type { Receiver, Step } from '../core/extensions'
import type { OutStream } from '../core/stream'
import type { Lacking, Peer, Plan } from '../core/sync-state'

/** A shorter catch-up is not worth resuming. */
export const downloadBytesMin = 16 * 1024

/** Returns the position before which a peer is known to have everything. */
export const reachedBy = ({ flights, base, next }: OutStream): number => (flights.length > 0 ? base : next)

/** Returns true if a peer was not yet sent all of its download. */
export const hasStages = ({ download }: Peer, { next }: OutStream): boolean => next < (download?.upTo ?? 0)

/** Starts a peer's download, or continues it with further stages. */
export function addPlan({ state, options }: Step, peer: Receiver, plan: Plan): void {
  const { download, out } = peer
  if (!options.isReliable || out.next < out.singlyUpTo) return
  peer.download =
    download === undefined || download.stages.length === 0
      ? { ...plan, life: out.life, needs: peer.seen, goal: download?.goal ?? bufferEnd(state.buffer) }
      : { ...download, ...plan, first: undefined, stages: [...download.stages, ...plan.stages] }
}

/** Adds a snapshot or a difference to a peer's download, unless it is there already. */
export function pin(step: Step, peer: Receiver, { upTo, delta, version }: Lacking, bytes?: Uint8Array): void {
  if (version === undefined || upTo <= (peer.download?.upTo ?? 0)) return
  addPlan(step, peer, { upTo, version, stages: [{ upTo, delta, bytes, size: bytes?.length ?? 0 }] })
}

/** Drops the stages that a peer has for good. The download ends once the delta buffer has all that the peer lacks. */
export function trimDownload({ state }: Step, peer: Receiver): void {
  const { download, seen: needs } = peer
  const reached = reachedBy(peer.out)
  if (download === undefined || reached < download.goal) return
  const stages = download.stages.filter(({ upTo }) => upTo > reached)
  if (reached >= Math.max(download.upTo, bufferFirst(state.buffer))) peer.download = undefined
  else if (stages.length < download.stages.length) peer.download = { ...download, first: undefined, stages, needs }
}

/**
 * Estimates the bytes that a peer is sent after the position `upTo`. `ratio` is the expected compression. Changes that
 * follow a resumed download count as one byte, so that the transfer does not seem complete.
 */
export function bytesAfterStage({ state }: Step, { download, seen }: Peer, upTo: number, ratio = 1): number {
  if (download === undefined) return 0
  const { stages, goal, version } = download
  let sum = Number(download.upTo < goal && !contextLeq(state.replica.seen, joinContexts(version.seen, seen)))
  for (const stage of stages) if (stage.upTo > upTo) sum += stage.bytes?.length ?? Math.ceil(ratio * stage.size + 1)
  return sum
}
