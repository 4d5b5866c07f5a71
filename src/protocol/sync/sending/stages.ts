/**
 * Cuts a long run of changes into stages, and sends the stages of a download. The peer applies each one as it arrives.
 * A change is never cut, so transactions stay whole.
 */

import { contextLeq } from '../../../clocks/causal-context'
import { valuesEqual } from '../../../codec/value'
import { memoByIdentity } from '../../../core/base/memo'
import { encode } from '../../../replica/encode'
import { deltaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import {
  type BufferEntry,
  bufferEnd,
  bufferFirst,
  entriesFrom,
  mergeAll,
  sizeIn,
  withEncoding,
} from '../core/delta-buffer'
import type { Receiver, Step } from '../core/extensions'
import { isLong } from '../core/item-size'
import { editPeer, send } from '../core/step'
import { addFlight, bytesInFlight, flightOf } from '../core/stream'
import type { Lacking, Stage } from '../core/sync-state'
import { isByWriter } from './broadcast'
import { startFragments } from './catch-up'
import { addPlan, bytesAfterStage, downloadBytesMin, hasStages } from './download'

/** The size of a stage before compression, unless a single change is larger. */
const stageBytes = 32 * 1024
/** Changes that overwrite each other stay in one stage, if several would be larger by this factor. */
const overheadMax = 1.1

const sizeOfAll = (stages: readonly Stage[]): number => stages.reduce((sum, { size }) => sum + size, 0)

/** Returns a stage for each change that a peer lacks. The entries start at the position `first`. */
export function lackedChanges(
  { options, state }: Step,
  { name, out, seen }: Receiver,
  entries: Iterable<BufferEntry<AnyCrdt>>,
  first: number,
): Stage[] {
  const changes: Stage[] = []
  let upTo = first
  for (const entry of entries) {
    const { delta, from, life } = entry
    upTo++
    if ((from === name && life === out.life) || contextLeq(delta.seen, seen)) continue
    const bytes = entry.bytes ?? state.buffer.known.find(each => each.delta === delta)?.bytes
    changes.push({ upTo, delta, bytes, size: bytes?.length ?? sizeIn(options.type)(delta), isChange: true })
  }
  return changes
}

/** Splits stages into runs. `fits` gets the next stage, the last one of the current run, and the size of that run. */
function runsOf(stages: readonly Stage[], fits: (next: Stage, last: Stage, size: number) => boolean): Stage[][] {
  const runs: Stage[][] = []
  let size = 0
  for (const stage of stages) {
    const run = runs.at(-1)
    if (run !== undefined && fits(stage, run.at(-1) as Stage, size)) run.push(stage)
    else {
      runs.push([stage])
      size = 0
    }
    size += stage.size
  }
  return runs
}

function joined(type: AnyCrdt, stages: readonly Stage[]): Stage {
  const last = stages.at(-1) as Stage
  if (stages.length === 1) return last
  const delta = mergeAll(type, stages)
  return { upTo: last.upTo, delta, bytes: undefined, size: sizeIn(type)(delta), isChange: true }
}

/** Joins single changes into stages. No stage mixes changes that were sent with ones that were not. */
export function stagesOf(step: Step, peer: Receiver, changes: readonly Stage[]): Stage[] {
  const { type, windowBytes } = step.options
  const sizeMax = Math.min(stageBytes, windowBytes)
  const isSent = ({ upTo }: Stage): boolean => upTo <= peer.out.next
  const canJoin = (a: Stage, b: Stage): boolean =>
    isSent(a) === isSent(b) && (!isByWriter(step, peer) || valuesEqual(a.delta.seen.ids, b.delta.seen.ids))
  return runsOf(changes, canJoin).flatMap(run => {
    if (step.state.isUnsplit) return joined(type, run)
    const stages = runsOf(run, (next, _, size) => size + next.size <= sizeMax).map(some => joined(type, some))
    if (stages.length === 1) return stages
    const whole = joined(type, stages)
    return stages.reduce((sum, { delta }) => sum + sizeIn(type)(delta), 0) > overheadMax * whole.size ? whole : stages
  })
}

/**
 * Adds the delta buffer from a position on to a peer's download. Returns false if that is too little for a download.
 */
export function planChanges(step: Step, peer: Receiver, from: number): boolean {
  const { buffer, replica, peers } = step.state
  const { download, out } = peer
  if (!step.options.isReliable || from < out.singlyUpTo) return false
  const changes = lackedChanges(step, peer, entriesFrom(buffer, from), from)
  const isResuming = from < (download?.goal ?? 0) && changes.length > 0
  if (!isResuming && sizeOfAll(changes) < downloadBytesMin) return false
  const upTo = bufferEnd(buffer)
  // Clients that return together share their stages, which are then encoded once.
  const first = changes.length === upTo - from && from === out.next && !isByWriter(step, peer) ? from : undefined
  const other =
    first === undefined
      ? undefined
      : [...peers.values()].find(each => each.download?.first === first && each.download.upTo === upTo)
  const stages = other?.download?.stages ?? stagesOf(step, peer, changes)
  addPlan(step, peer, { first, upTo, stages, version: deltaOf(replica) })
  return true
}

/** Starts a download for each peer that is still receiving long changes which the delta buffer is about to drop. */
export function planBeforeDrop(step: Step, nextFirst: number): void {
  const { peers, buffer } = step.state
  for (const [name, { out, download }] of peers) {
    if (out === undefined || out.isInStep || download !== undefined) continue
    if (out.base >= bufferFirst(buffer) && out.base < nextFirst && bytesInFlight(out.flights) >= downloadBytesMin)
      planChanges(step, editPeer(step, name) as Receiver, out.base)
  }
}

const bytesIn = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity(({ delta, bytes, isChange }: Stage) => {
    if (!isChange || (bytes !== undefined && bytes.length <= downloadBytesMin)) return bytes
    return isLong(type, delta.state) ? undefined : (bytes ?? encode(type, delta))
  }),
)

/** Sends the next stage of a peer's download. Returns false if there is none, or fragments have to be resent first. */
export function sendStage(step: Step, peer: Receiver): boolean {
  const { type, messageBytes } = step.options
  const { name, out, download, transfer } = peer
  if (!download || !hasStages(peer, out) || (transfer?.kind === 'fragments' && out.flights.length === 0)) return false
  const stage = download.stages.find(({ upTo }) => upTo > out.next)
  if (stage === undefined) {
    out.next = download.upTo
    // A catch-up has to wait for the messages in flight.
    return out.flights.length > 0
  }
  const { upTo, delta, size } = stage
  const bytes = bytesIn(type)(stage)
  if (bytes === undefined || bytes.length > messageBytes) sendInFragments(step, peer, stage)
  else {
    const from = out.flights.at(-1)?.upTo ?? 0
    const bytesAfter = bytesAfterStage(step, peer, upTo, Math.min(1, bytes.length / size))
    send(step, name, { kind: 'changes', session: step.state.session, to: out.life, from, upTo, bytes, bytesAfter })
    addFlight(out, flightOf(upTo, bytes.length, delta.seen), step.nowMs)
    step.state.buffer = withEncoding(step.state.buffer, upTo, delta, bytes)
  }
  return true
}

/** Sends a delta that is longer than a message, such as an import, once nothing else is in flight. */
export function sendInFragments(step: Step, peer: Receiver, lacking: Lacking): void {
  const { out } = peer
  const last = out.flights.at(-1)
  if (last === undefined) startFragments(step, peer, lacking)
  // Until then the window counts as full, so nothing is tried before the acknowledgement.
  else out.flights = [...out.flights.slice(0, -1), { ...last, bytes: step.options.windowBytes }]
}
