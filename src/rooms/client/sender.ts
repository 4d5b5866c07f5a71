/** Sends the unsent changes of closed rooms in the background, a few at a time, until the server has saved them. */

import { isLocked } from '../../runtime/persistence/spares'
import type { Schema } from '../../schema/schema'
import { addressOf, type Host, nothing, roomKeyOf, roomName } from './host'
import type { Pool } from './pool'
import { spareKeysIn } from './room-spares'
import type { Tab } from './tab'
import type { RoomState } from './types'

export interface Sender {
  /** Opens the next rooms with unsent changes, up to the limit. */
  readonly send: () => void
  /** Like `send`, but also for the rooms that wait for a retry. */
  readonly sendNow: () => void
  /** Counts the changes in rooms that are marked as open, but that no tab holds. Open rooms merge spares. */
  readonly recount: () => Promise<void>
  /** Schedules `recount`, leaving a reloading tab time to reopen its rooms. */
  readonly recountSoon: () => void
  readonly stop: () => void
}

const roomsMax = 3
/** A refused room yields to a waiting one after one tick, and a stalled room after six. */
const tickMs = 5000
const stalledTicksMax = 6
/** A room that is refused for good, or that does not open, is tried again after this time. */
const restMs = 300_000
/** A crashed tab sends no message, so its rooms are found by polling. */
const recountMs = 30_000
const reloadMs = 1000

export function newSender(host: Host, tab: Tab, pool: Pool): Sender {
  const { clock } = host
  /** For each room that is sending, the function that stops it. */
  const running = new Map<string, (restMs: number) => void>()
  /** For each room that waits for a retry, the function that cancels its timer. */
  const resting = new Map<string, () => void>()
  /** The rooms that were tried, the most recent last. */
  const served = new Set<string>()
  const reported = new Set<string>()
  let cancelRecount = nothing

  const isStopped = (): boolean => tab.ending !== undefined || tab.isAway

  const unsubscribe = host.page.subscribe(event => {
    if (event === 'online') sendNow()
  })

  function sendNow(): void {
    wakeAll()
    send()
  }

  function wakeAll(): void {
    for (const cancel of resting.values()) cancel()
    resting.clear()
  }

  /** Rooms on a path that this client does not know are left to a client that does. So are unusable spares. */
  function listed(isOpen: boolean): string[] {
    const isKnown = (key: string): boolean => Object.hasOwn(host.options.paths, addressOf(key).path)
    const rooms = [...tab.snapshot.rooms].filter(([, room]) => room.isOpen === isOpen)
    const isUsable = (key: string): boolean =>
      key === roomKeyOf(key) || !host.unusableSpares.has(host.storage(roomName(host.user, key)).label)
    return [...new Set(rooms.flatMap(([key]) => (isKnown(key) && isUsable(key) ? roomKeyOf(key) : [])))]
  }

  function due(): string[] {
    const order = [...served]
    return listed(false)
      .filter(key => !pool.has(key) && !running.has(key) && !resting.has(key))
      .sort((a, b) => order.indexOf(a) - order.indexOf(b))
  }

  function send(): void {
    const closing = [...pool.rooms.keys()].filter(key => !pool.has(key))
    const [next] = isStopped() || running.size + closing.length >= roomsMax ? [] : due()
    if (next === undefined) return
    sendRoom(next)
    send()
  }

  /** The same error would recur with each attempt. */
  function reportOnce(key: string, error: unknown): void {
    if (isLocked(error) || tab.ending || reported.has(key)) return
    reported.add(key)
    host.onError(error)
  }

  /** Offline, the room stays open unless other rooms are waiting, so its transport decides when to reconnect. */
  function sendRoom(key: string): void {
    const address = addressOf(key)
    let cancelTick = nothing
    let unfollow = nothing
    const release = pool.hold(address, 'sender', follow)

    function finish(ms: number): void {
      if (running.get(key) !== finish) return
      running.delete(key)
      served.delete(key)
      served.add(key)
      cancelTick()
      unfollow()
      const wake = (): void => {
        resting.delete(key)
        send()
      }
      if (!tab.ending) resting.set(key, clock.after(ms, wake, false))
      release()
      send()
    }

    function follow(state: RoomState<Schema>): void {
      if (state.kind === 'failed') {
        reportOnce(key, state.error)
        finish(isLocked(state.error) ? tickMs : restMs)
      }
      const room = state.kind === 'open' ? pool.rooms.get(key) : undefined
      if (room === undefined) return
      let last = room.unsent().count
      let stalledTicks = 0
      const checkDone = (): void => {
        if (room.unsent().count === 0 || !room.hasLoaded()) finish(tickMs)
        else if (room.store.status().isRefusedForGood) finish(restMs)
      }
      const tick = (): void => {
        const { count, refusal } = room.unsent()
        stalledTicks = count < last ? 0 : stalledTicks + 1
        last = count
        const isStuck = stalledTicks >= (refusal === undefined ? stalledTicksMax : 1)
        if (isStuck && due().length > 0) finish(tickMs)
        else cancelTick = clock.after(tickMs, tick, false)
      }
      cancelTick = clock.after(tickMs, tick, false)
      unfollow = room.subscribe(checkDone)
      checkDone()
    }

    running.set(key, finish)
    follow(pool.read(address, 'sender'))
  }

  function recountAfter(ms: number): void {
    cancelRecount()
    if (!tab.ending) cancelRecount = clock.after(ms, recount, false)
  }

  async function recount(): Promise<void> {
    recountAfter(recountMs)
    for (const [key, room] of [...pool.rooms])
      if (spareKeysIn(tab.snapshot.rooms.keys(), key).some(each => each !== room.loadedKey())) await room.mergeSpares()
    for (const key of listed(true))
      if (!isStopped()) await pool.recount(addressOf(key)).catch(error => reportOnce(key, error))
  }

  return {
    send,
    sendNow,
    recount,
    recountSoon: () => recountAfter(reloadMs),
    stop() {
      unsubscribe()
      cancelRecount()
      wakeAll()
    },
  }
}
