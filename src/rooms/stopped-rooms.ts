/**
 * Finds the rooms whose strong or quorum fields, or whose actions, have stopped until an operator acts. It reports each
 * stop to `onError` once.
 */

import { show } from '../core/base/error'
import { escapeControls } from '../core/base/log-text'
import { recordPrefix } from '../guarantees/quorum/codec'
import type { WithQuorum } from '../guarantees/quorum/state'
import type { WithRecovery } from '../guarantees/recovery/state'
import type { WithStrong } from '../guarantees/strong/state/strong-state'
import { isAlone, votersOf } from '../protocol/base/members'
import type { NodeState } from '../protocol/state/node-state'
import { StorageError } from '../runtime/adapter'
import { setNewest } from '../runtime/collections'
import type { StoreContext } from '../runtime/context'
import type { StoppedRoom } from '../runtime/observer'
import { keysOf, type Plan, shownFields } from '../runtime/plan'
import type { RoomServerOptions } from './options'

export interface StopsHost {
  readonly plan: Plan
  readonly options: Pick<RoomServerOptions, 'actions'>
  readonly onError: (error: unknown, room: string) => void
}

export interface StoppedRooms {
  /** Follows a room until it closes. */
  readonly follow: (room: string, context: StoreContext) => void
  /** Returns the stop of an open room, if it has one. */
  readonly of: (context: StoreContext) => StoppedRoom | undefined
  /** Reports that a room will stop all its fields when it opens. It is not reported again then. */
  readonly announce: (error: Error, room: string) => void
}

type RoomState = NodeState & Partial<WithRecovery & WithStrong & WithQuorum>

/** The fields and groups that have stopped, by their stored keys. */
interface Stop {
  readonly keys: readonly string[]
  readonly reason: string
}

/** The number of stopped rooms that are remembered as reported. Beyond it, the oldest may be reported again. */
const reportedMax = 10_000

const reports = /* @__PURE__ */ new WeakSet<object>()

/** Returns true for the error that reports a stopped room. */
export const isStopReport = (error: unknown): boolean => reports.has(error as object)

export function stoppedRooms({ plan, options, onError }: StopsHost): StoppedRooms {
  const allKeys = keysOf(plan.agreed)
  const stops = new WeakMap<StoreContext, StoppedRoom>()
  /**
   * The reported keys of each stopped room. An entry ends when its room is open and works. It outlasts a close, because
   * a waiting follow-up reopens its room every few seconds.
   */
  const reported = new Map<string, readonly string[]>()

  function update(room: string, context: StoreContext, stop: Stop | 'unsaved' | undefined): void {
    if (stop === 'unsaved') return
    if (stop === undefined) {
      stops.delete(context)
      reported.delete(room)
      return
    }
    const fields = shownFields(plan.agreed).flatMap(({ key, label }) => (stop.keys.includes(key) ? label : []))
    const reason = escapeControls(stop.reason)
    const before = reported.get(room)
    stops.set(context, Object.freeze({ room, fields: Object.freeze(fields), reason }))
    setNewest(reported, room, stop.keys, reportedMax)
    if (before !== undefined && stop.keys.every(key => before.includes(key))) return
    const what = fields.join(', ') || 'its actions'
    const error = new StorageError('damaged', `rooms: the room ${show(room)} has stopped ${what}. ${reason}`)
    reports.add(error)
    onError(error, room)
  }

  return {
    of: context => stops.get(context),
    follow(room, context) {
      if (allKeys.length === 0 && options.actions === undefined) return
      const read = () => stopIn(context.state(), allKeys)
      // The watcher compares by identity, and an unchanged stop has the same text.
      context.watchers.watch(() => JSON.stringify(read())).subscribe(() => update(room, context, read()))
      update(room, context, read())
    },
    announce(error, room) {
      setNewest(reported, room, allKeys, reportedMax)
      onError(error, room)
    },
  }
}

/**
 * Returns `unsaved` while a loss is not saved yet. Another process may have the later data, and only a write that
 * succeeds shows that none has.
 */
function stopIn(state: RoomState, allKeys: readonly string[]): Stop | 'unsaved' | undefined {
  const { self, members, voting, recovery, strong, quorum } = state
  if (!isAlone(state)) {
    const voters = votersOf(members)
    if (voters.length > 0) return { keys: allKeys, reason: otherMembers(self, voters) }
    // Actions without strong fields need no members.
    return allKeys.length > 0
      ? { keys: allKeys, reason: 'Its list of members is damaged. Restore a backup.' }
      : undefined
  }
  const loss = voting.lost.get(self)
  if (loss === undefined && !strong?.lost.length && !quorum?.lost.length) return undefined
  const isSaved = voting.stopped === undefined ? recovery?.savedLoss !== undefined : recovery?.stopToken === 0
  if (loss !== undefined && !isSaved) return 'unsaved'
  if (loss !== undefined && voting.stopped === undefined) return { keys: allKeys, reason: loss }
  const unread = allKeys.filter(key => strong?.lost.includes(key) || quorum?.lost.includes(key))
  const keys = allKeys.filter(key => unread.includes(key) || voting.stopped?.includes(key))
  const reasons = [loss ?? [], unread.map(key => (state.kept.includes(recordPrefix + key) ? tooNew : damaged)(key))]
  return keys.length === 0 ? undefined : { keys, reason: reasons.flat().join(' ') }
}

const damaged = (key: string): string =>
  `The stored data of ${key} is damaged. Restore a backup, or call members.acceptLoss().`

const tooNew = (key: string): string =>
  `The stored data of ${key} needs a later release or schema, or higher limits. Update this server.`

const otherMembers = (self: string, members: readonly string[]): string =>
  `Its members are ${show(members)}, but ${show(self)} must be the only one. Restore a backup of the room.`
