/**
 * Runs a follow-up (a call that an action has scheduled) in another room, as a call by the server itself. The room may
 * be in another process.
 */

import { entryOf, type WithCalls } from '../guarantees/actions/calls'
import { callerFor } from '../guarantees/actions/handle-caller'
import { failure } from '../guarantees/actions/messages'
import type { FollowUpsHost } from './follow-ups'
import { keepingDeleted } from './registry'
import { DeletedRoom, type Lend, type Lent } from './room-handle'
import { ignore } from './scheduling'
import type { Lobby } from './visit'

export interface Targets extends Pick<FollowUpsHost, 'deliver'> {
  readonly close: () => Promise<void>
}

/** An open store of a room, or why follow-ups cannot run there. */
type Found = Pick<Lent, 'opened' | 'release'> | string

interface Target {
  readonly found: Promise<Found>
  users: number
  cancel: () => void
}

const attemptMs = 10_000
/** A client of a room in another process has to sync it first, so it is kept for further follow-ups. */
const keptMs = 5000

export function targets(lobby: Lobby, lend: Lend): Targets {
  const all = new Map<string, Target>()

  async function find(room: string): Promise<Found> {
    if (!(await lobby.exists(room))) return `There is no room ${room}.`
    const deleted = `The room ${room} is deleted.`
    const held = await lobby.registry.hold(room, keepingDeleted)
    const { opened, isDeleted } = held.room
    if (held.room.isGone()) {
      await held.evict()
      return isDeleted ? deleted : find(room)
    }
    if (opened) return { opened, release: () => held.release() }
    // The other process may own the room only to delete it, or to find that it is deleted.
    return lend(room, true)
      .catch(error => (error instanceof DeletedRoom ? deleted : Promise.reject(error)))
      .finally(() => held.release())
  }

  async function drop(room: string, target: Target): Promise<void> {
    if (all.get(room) === target) all.delete(room)
    target.cancel()
    const found = await target.found.catch(ignore)
    if (typeof found === 'object') await found.release()
  }

  return {
    async deliver({ room = '', action, args, user, operation }, mode) {
      const target = all.get(room) ?? { found: find(room), users: 0, cancel: ignore }
      let isUsable = false
      all.set(room, target)
      target.cancel()
      target.users++
      function leave(): void {
        if (!isUsable && all.get(room) === target) all.delete(room)
        if (--target.users > 0) return
        if (all.get(room) === target) target.cancel = lobby.clock.after(keptMs, () => void drop(room, target), false)
        else void drop(room, target)
      }
      try {
        const found = await target.found
        if (typeof found === 'string') return { result: failure(found), done: leave }
        const { context } = found.opened
        if (context.isClosed) return { result: undefined, done: leave }
        const caller = callerFor(context)
        const outcome =
          mode === 'look'
            ? await caller.outcome(operation, { deadline: attemptMs })
            : await caller.call(action, args, { operation, user, otherwise: 'queue', deadline: attemptMs })
        isUsable = !context.isClosed
        const result =
          outcome.kind === 'unknown'
            ? entryOf(context.state<WithCalls>().calls, operation)?.result
            : { kind: outcome.kind, value: outcome.kind === 'ok' ? undefined : outcome.reason }
        return {
          result,
          done(isSaved) {
            if (isSaved && !context.isClosed) caller.acknowledge(operation)
            leave()
          },
        }
      } catch (error) {
        leave()
        throw error
      }
    },
    async close() {
      await Promise.all(Array.from(all, ([room, target]) => drop(room, target)))
    },
  }
}
