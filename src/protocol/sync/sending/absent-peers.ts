/**
 * Keeps the progress of peers whose connection broke while they were behind, and resumes it when they return.
 *
 * All peers of a machine have the same permissions. A peer with new permissions meets another machine, which has
 * nothing for it.
 */

import { type CausalContext, contextLeq, joinContexts, sameContexts } from '../../../clocks/causal-context'
import { heapSize } from '../../../core/base/heap-size'
import { deltaOf } from '../../../replica/replica'
import { bufferEnd, bufferFirst, entriesFrom, heldBytesMax, memoryOf } from '../core/delta-buffer'
import type { Receiver, Step } from '../core/extensions'
import { note } from '../core/step'
import type { AbsentPeer, Backlog, Peer, Plan } from '../core/sync-state'
import { reachedBy } from './download'
import { lackedChanges, stagesOf } from './stages'

/** Progress is kept for this long, and for this many peers. */
const keptMs = 300_000
const absentMax = 512
/** It takes at most `heldBytesMax`, or this many times the state. Versions count in full, although they share data. */
const statesMax = 4
/** Most clients leave with a few unacknowledged changes. Those are not worth keeping a version for. */
const backlogBytesMin = 16 * 1024

/** Keeps the progress of a peer that has disconnected, if it has any. O(absent peers). */
export function keepProgress(step: Step, peer: Peer): void {
  const { options, state, nowMs } = step
  const { name, out, seen, download } = peer
  if (!options.isReliable || out === undefined || out.isStopped) return
  const transfer = peer.transfer?.kind === 'ranges' ? peer.transfer : undefined
  const query = peer.query && peer.query.untilMs + keptMs > nowMs ? peer.query : undefined
  const backlog = download ? undefined : backlogOf(step, seen, reachedBy(out))
  const held = new Map<unknown, number>()
  for (const version of [download?.version, backlog?.version, query?.version, transfer?.asker, transfer?.asker.own])
    if (version !== undefined) held.set(version.state, heapSize(version.state))
  if (held.size === 0) return
  if (download) {
    const others = download.stages.filter(({ delta }) => !held.has(delta.state))
    held.set(
      download.stages,
      sumOf(others, ({ delta }) => heapSize(delta.state)),
    )
  }
  if (backlog)
    held.set(
      backlog,
      sumOf(backlog.entries, entry => memoryOf(options.type, entry)),
    )
  const added = { name, life: out.life, seen, download, transfer, query, backlog, held, untilMs: nowMs + keptMs }
  const bytesMax = Math.max(heldBytesMax, statesMax * heapSize(state.replica.state))
  state.absent = withinBounds([added, ...state.absent.filter(each => each.name !== name)], bytesMax)
}

const sumOf = <Item>(items: readonly Item[], sizeOf: (item: Item) => number): number =>
  items.reduce((sum, item) => sum + sizeOf(item), 0)

function backlogOf({ options, state }: Step, seen: CausalContext, first: number): Backlog | undefined {
  const { buffer, replica, isUnsplit } = state
  if (isUnsplit || first < bufferFirst(buffer) || contextLeq(replica.seen, seen)) return undefined
  const entries = [...entriesFrom(buffer, first)]
  const isLong = sumOf(entries, entry => memoryOf(options.type, entry)) >= backlogBytesMin
  return isLong ? { first, entries, version: deltaOf(replica) } : undefined
}

/** Keeps interrupted transfers before backlogs, and otherwise the peers that left last. */
function withinBounds(all: readonly AbsentPeer[], bytesMax: number): AbsentPeer[] {
  const counted = new Set<unknown>()
  const kept: AbsentPeer[] = []
  let free = bytesMax
  for (const each of [...all.filter(({ backlog }) => !backlog), ...all.filter(({ backlog }) => backlog)]) {
    const bytes = sumOf([...each.held], ([held, size]) => (counted.has(held) ? 0 : size))
    if (bytes > free || kept.length === absentMax) continue
    free -= bytes
    for (const held of each.held.keys()) counted.add(held)
    kept.push(each)
  }
  return kept
}

/** Continues where a peer's last connection or session ended, as far as the version in its handshake allows. */
export function resumeProgress(step: Step, peer: Receiver): void {
  const { state } = step
  const { out, seen } = peer
  const absent = state.absent.find(({ name }) => name === peer.name)
  const { download } = absent ?? peer
  if (absent === undefined && (download === undefined || download.life === out.life)) return
  peer.download = undefined
  if (download && contextLeq(download.needs, seen)) resumePlan(step, peer, download)
  if (absent === undefined) return
  state.absent = state.absent.filter(each => each !== absent)
  const { backlog, query, transfer, life } = absent
  if (query?.life === out.life) peer.query = { ...query, ask: undefined, untilMs: -Infinity }
  if (out.next >= bufferFirst(state.buffer) || peer.download) return
  // The peer must answer from the same version: it is unchanged, or its session has kept that version.
  if (transfer && (life === out.life || sameContexts(absent.seen, seen))) peer.transfer = transfer
  else if (backlog) {
    const { first, entries, version } = backlog
    const stages = stagesOf(step, peer, lackedChanges(step, peer, entries, first))
    resumePlan(step, peer, { stages, version, upTo: first + entries.length })
  }
}

/** Sends a peer the stages that it lacks, unless they would leave it with a gap. */
function resumePlan(step: Step, peer: Receiver, { stages: all, upTo, version }: Plan): void {
  const { out, seen } = peer
  const stages = all.filter(({ delta }) => !contextLeq(delta.seen, seen))
  const after = stages.reduce((dots, { delta }) => joinContexts(dots, delta.seen), seen)
  if (out.next >= upTo || !contextLeq(version.seen, after)) return
  peer.download = { stages, upTo, version, life: out.life, needs: seen, goal: bufferEnd(step.state.buffer) }
  note(step, 'download resumed')
}
