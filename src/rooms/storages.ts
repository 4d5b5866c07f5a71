/**
 * Chooses the storage of each room by the options of a server without an engine.
 */

import { duration } from '../core/base/duration'
import { invariant } from '../core/base/error'
import { showUncalled } from '../store/options'
import type { Clock } from '../store/platform'
import type { RoomsOptions } from './options'
import type { Records } from './records'
import { keptStorage, type RoomStorage, type Saving, savedStorage } from './saved-storage'

/** Returns a function that loads a room. */
export function storagesOf(
  { storage, load, save, saveAfter = '2s' }: RoomsOptions,
  clock: Clock,
  onError: Saving['onError'],
): (room: string) => RoomStorage | Promise<RoomStorage> {
  if (storage !== undefined)
    return room => {
      const made = storage(room)
      invariant(typeof made?.open === 'function', 'argument', () => {
        return `rooms: storage must return a storage, such as classicLevelStorage(\`data/\${room}\`), got ${showUncalled(made)}.`
      })
      return made
    }
  if (load !== undefined && save !== undefined) {
    const saving: Saving = { save, afterMs: duration(saveAfter), clock, onError }
    return async room => savedStorage(room, await load(room), saving)
  }
  const kept = new Map<string, Records>()
  return room => {
    const records = kept.get(room) ?? new Map()
    kept.set(room, records)
    return keptStorage(records)
  }
}
