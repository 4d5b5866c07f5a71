/**
 * Handles the follow-ups of an open room: the calls that its actions have scheduled. It registers the room in `due.ts`,
 * and delivers the follow-ups for other rooms.
 */

import { failed, ok } from '../core/base/outcome'
import { emptyChamp } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import { pauseOf } from '../guarantees/actions/batch'
import { mayHaveRunUnrecorded } from '../guarantees/actions/follow-up-ids'
import { type FollowUp, type FollowUps, followUpPrefix } from '../guarantees/actions/follow-ups'
import type { Result } from '../guarantees/actions/messages'
import type { ActionsRequest } from '../guarantees/actions/part'
import { hasDueWork, type WithActions } from '../guarantees/actions/state'
import type { RecordChange } from '../runtime/adapter'
import type { OpenStore } from '../store/open-store'
import type { Registration } from './registry'
import type { RoomDisk } from './room-disk'
import { retryPauseMs, sleep } from './scheduling'

/** The answer of a room. `done` must be called; with true, the result starts to expire there. */
export interface Delivered {
  readonly result: Result | undefined
  readonly done: (isSaved: boolean) => void
}

export interface FollowUpsHost {
  /** Makes one attempt. It has no `result` if the room has not answered in time. `look` never runs it. */
  readonly deliver: (followUp: FollowUp, mode: 'run' | 'look') => Promise<Delivered>
  readonly register: (room: string) => Registration
  readonly isClosing: () => boolean
}

export interface RoomFollowUps {
  /** Call it before each write. The first one with a follow-up waits until the room is registered. */
  readonly beforeWrite: (changes: readonly RecordChange[]) => void
  /** Starts to deliver new follow-ups for other rooms. */
  readonly changed: () => void
  /** Resolves to true once the room is registered, or needs no registration. */
  readonly registered: () => Promise<boolean>
  /** Resolves once the waiting calls and the due follow-ups have run, or have been tried. */
  readonly settle: () => Promise<void>
  /** Call it when the store has closed. */
  readonly stop: () => void
}

/** `settle` does not wait longer for a storage. */
const settleMs = 30_000

export const hasFollowUps = (keys: Iterable<string>): boolean => [...keys].some(key => key.startsWith(followUpPrefix))

/** Returns the time of the next follow-up; undefined if there is none. */
const nextMsIn = ({ outgoing, scheduled }: FollowUps): number | undefined => (outgoing.size > 0 ? 0 : scheduled?.atMs)

export function roomFollowUps(host: FollowUpsHost, room: string, disk: RoomDisk, context: OpenStore): RoomFollowUps {
  const { clock, waiters, supervisor } = context
  const actionsNow = () => context.state<WithActions>().actions
  /** The answers that wait until this room has saved them. */
  const answered = new Map<string, Delivered>()
  let seen: FollowUps['outgoing'] = emptyChamp()
  let instance = context.currentNode()
  let registration = hasFollowUps(disk.session.records.keys()) ? host.register(room) : undefined
  let untried = 0
  let isHeld = false

  /** Retries until the other room answers. A new instance of the store starts again from its records. */
  async function deliver(followUp: FollowUp): Promise<void> {
    const { operation } = followUp
    const own = instance
    const isCurrent = (): boolean => own === context.currentNode() && !context.isClosed
    const mode = mayHaveRunUnrecorded(operation, actionsNow().followUps.restoredMs, clock.wallMs()) ? 'look' : 'run'
    untried++
    for (let failures = 0; ; failures++) {
      const delivered = await host
        .deliver(followUp, mode)
        .catch(error => void (host.isClosing() || context.onError(error)))
      const result = isCurrent() ? delivered?.result : undefined
      if (delivered !== undefined && result !== undefined) {
        answered.set(operation, delivered)
        const request: ActionsRequest = { kind: 'answered', operation, result }
        own.shell.request(request)
      } else delivered?.done(false)
      if (failures === 0 && --untried === 0) context.changed()
      if (result !== undefined) return
      await sleep(clock, retryPauseMs(failures))
      if (!isCurrent()) return
    }
  }

  function forgetAnswers(): void {
    for (const { done } of answered.values()) done(false)
    answered.clear()
  }

  function changed(): void {
    if (instance !== context.currentNode()) {
      forgetAnswers()
      instance = context.currentNode()
      seen = emptyChamp()
    }
    const before = seen
    seen = actionsNow().followUps.outgoing
    const added: FollowUp[] = []
    eachDifference(before, seen, (operation, _, followUp) => {
      if (followUp !== undefined) added.push(followUp)
      answered.get(operation)?.done(true)
      answered.delete(operation)
    })
    for (const followUp of added.sort((a, b) => a.atMs - b.atMs || a.order - b.order)) void deliver(followUp)
  }

  function isSettled(): boolean {
    const { followUps, staged } = actionsNow()
    const state = context.state<WithActions>()
    const isBusy = staged !== undefined || (hasDueWork(state, clock.wallMs()) && pauseOf(state) === undefined)
    return !isBusy && untried === 0 && followUps.outgoing === seen
  }

  changed()
  return {
    changed,
    beforeWrite(changes) {
      if (isHeld || !changes.some(({ key, value }) => value !== undefined && key.startsWith(followUpPrefix))) return
      isHeld = true
      registration ??= host.register(room)
      disk.hold(registration.saved)
    },
    async registered() {
      // A storage that was opened again may have the follow-ups of another process.
      if (nextMsIn(actionsNow().followUps) !== undefined && !context.isClosed) registration ??= host.register(room)
      await registration?.saved
      return !host.isClosing()
    },
    async settle() {
      if (context.isClosed) return
      changed()
      await waiters.wait({ check: () => (isSettled() ? ok(undefined) : undefined), over: failed, deadline: settleMs })
    },
    stop() {
      const { followUps, staged } = actionsNow()
      const nextMs = nextMsIn(followUps)
      // The storage may still have follow-ups that this store has ended.
      const isUnsure = staged !== undefined || supervisor.storage().kind !== 'open'
      const isBehind = isUnsure || (nextMs !== undefined && nextMs <= clock.wallMs())
      forgetAnswers()
      if (nextMs !== undefined) registration ??= host.register(room)
      registration?.end(isBehind, isBehind ? undefined : nextMs)
    },
  }
}
