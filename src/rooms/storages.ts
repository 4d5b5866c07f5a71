/**
 * Chooses the storage of each room by the options of a server without an engine.
 */

import { duration } from '../core/base/duration'
import { invariant, show } from '../core/base/error'
import { type Storage, StorageError } from '../store/adapter'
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
      return ofRoom(room, made)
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

/** The record that names the room of a storage. */
const roomRecord = 'room'

/** Where file names ignore case, a client that may enter `Board` would otherwise get the data of `board`. */
function ofRoom(room: string, storage: Storage): Storage {
  return {
    label: storage.label,
    async open(whenFree) {
      const session = await storage.open(whenFree)
      if (!('records' in session)) return session
      const bytes = session.records.get(roomRecord)
      const stored = bytes && Buffer.from(bytes).toString()
      if (stored !== room && stored?.toLowerCase() === room.toLowerCase()) {
        await session.close()
        throw new StorageError(
          'failed',
          `The storage ${storage.label} belongs to the room ${show(stored)}, not to ${show(room)}. Use names that differ in more than case.`,
        )
      }
      // If this fails, later writes fail as well, and the store says so.
      if (stored !== room) session.write([{ key: roomRecord, value: new TextEncoder().encode(room) }]).catch(() => {})
      return session
    },
  }
}
