/** The queue of the calls that wait for the next batch, in the order of their arrival. */

import { champDelete, champEach, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import type { Mutable } from '../../node/part'
import { type CallRequest, weightOf, windowWeight } from './messages'
import type { ActionsState, Load, Waiting } from './state'

type Draft = Mutable<ActionsState>

/** A weight counts 4 KB for each call, of which it takes a fraction in memory. */
const bytesOf = ({ weight }: Waiting): number => 2 * (weight - 3900)

const loadOf = ({ loads }: Draft, peer: string): Load => champGet(loads, peer) ?? { positions: emptyChamp(), weight: 0 }

/** Drops a call that waits already, and those beyond twice a caller's window. The caller sends them again. */
export function addCall(draft: Draft, from: string, ask: CallRequest): void {
  const { positions, weight: before } = loadOf(draft, from)
  const waiting = { from, ask, weight: weightOf(ask) }
  if (before > 2 * windowWeight || champGet(positions, ask.operation as string) !== undefined) return
  const load = { positions: champSet(positions, ask.operation as string, draft.end), weight: before + waiting.weight }
  draft.loads = champSet(draft.loads, from, load)
  draft.waiting = champSet(draft.waiting, draft.end++, waiting)
  draft.waitingBytes += bytesOf(waiting)
}

function remove(draft: Draft, position: number): void {
  const waiting = champGet(draft.waiting, position) as Waiting
  const { from, ask } = waiting
  const load = loadOf(draft, from)
  const left = { positions: champDelete(load.positions, ask.operation as string), weight: load.weight - waiting.weight }
  draft.loads = left.positions.size === 0 ? champDelete(draft.loads, from) : champSet(draft.loads, from, left)
  draft.waiting = champDelete(draft.waiting, position)
  draft.waitingBytes -= bytesOf(waiting)
}

/**
 * Passes up to `count` calls to `end`, oldest first. During a pause, those for which it returns false keep their
 * position.
 */
export function takeCalls(draft: Draft, isPaused: boolean, count: number, end: (waiting: Waiting) => boolean): void {
  let position = isPaused ? draft.unseen : draft.first
  for (let left = count; left > 0 && position < draft.end; position++) {
    const waiting = champGet(draft.waiting, position)
    if (waiting === undefined) continue
    if (end(waiting)) remove(draft, position)
    left--
  }
  draft.unseen = Math.max(draft.unseen, position)
  if (!isPaused) draft.first = position
}

export function dropCalls(draft: Draft, peer: string): void {
  champEach(loadOf(draft, peer).positions, position => remove(draft, position))
}
