/**
 * The room that a store's data belongs to. A room's own store has it from the start, and any other store adopts the first
 * room that a peer announces. It never changes after that, and the storage keeps it.
 *
 * Only the name counts, so a server can move, lose its disk or be restored from a backup.
 */
import { explained, show } from '../core/base/error'
import { type RecordChange, type Storage, StorageError, type StorageSession } from './adapter'
import { textIn, textRecord } from './disk'

/** The key of the record that has the room's name, as UTF-8. */
export const roomKey = 'room'

/** The room of a store, shared by all its connections. */
export interface OwnRoom {
  /** Undefined until the store has met a room. */
  readonly room: string | undefined
  /** Adopts the room of a peer, unless that peer has no say. Call it only while `room` is undefined. */
  readonly adopt: (room: string, isFromClient: boolean) => void
}

export const roomRecord = (room: string): RecordChange => textRecord(roomKey, room)

/**
 * Returns the room that a storage remembers, or undefined if it has none.
 *
 * @throws StorageError `failed` if the store's room or its `store` option names another one.
 */
export function storedRoom(
  session: StorageSession,
  own: string | undefined,
  { storage, store }: { readonly storage?: Storage; readonly store?: string },
): string | undefined {
  const stored = textIn(session, roomKey)
  const wanted = own ?? (store === 'meldkit' ? undefined : store)
  if (stored === undefined || wanted === undefined || stored === wanted) return stored
  throw new StorageError(
    'failed',
    explained(
      'other-room',
      `The storage ${storage?.label} belongs to the room ${show(stored)}, not to ${show(wanted)}. Use one storage per room.`,
    ),
  )
}
