/**
 * The room that a store's data belongs to. A room's own store has it from the start, and any other store adopts the
 * first room that a peer announces. It never changes after that, and the storage keeps it.
 *
 * Only the name counts, so a server can move, lose its disk or be restored from a backup. Once a room has been deleted,
 * its name has a random generation, as in `board~~k3x9`. So its earlier clients belong to another room.
 */
import { explained, show } from '../../core/base/error'
import { type RecordChange, type Storage, StorageError, type StorageSession } from '../adapter'
import { textIn, textRecord } from './disk'

/** The key of the record that has the room's name, as UTF-8. */
export const roomKey = 'room'

/** The room of a store, shared by all its connections. */
export interface OwnRoom {
  /** Undefined until the store has met a room. */
  readonly room: string | undefined
  /** Adopts a peer's room, except that a server ignores its clients. Call it only while `room` is undefined. */
  readonly adopt: (room: string, isFromClient: boolean) => void
}

/** Separates the name of a room from its generation. */
export const generationMark = '~~'

/** Returns the name of a room without its generation. */
export const roomNameIn = (room: string): string => room.split(generationMark)[0] as string

/**
 * The room of data that release 0.1 has saved. That release could not delete rooms, so this stands for any room without
 * a generation.
 */
export const earlyRoom = '~'

/** The reason for refusing a peer of another room. */
export const otherRoom = (kept: string, other: string): string =>
  `data of the room "${kept}" cannot sync with the room "${other}": use one storage and one channel per room`

export const roomRecord = (room: string): RecordChange => textRecord(roomKey, room)

/** Returns true for a client's storage with data of release 0.1, which has neither a room nor a ledger. */
export function isEarly(session: StorageSession): boolean {
  const has = (form: RegExp): boolean => [...session.records.keys()].some(key => form.test(key))
  const stored = textIn(session, roomKey)
  return stored === earlyRoom || (stored === undefined && has(/^(eventual|causal)\/(whole\/)?\d/) && !has(/\/ledger$/))
}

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
  if (stored === undefined || stored === earlyRoom) return undefined
  const wanted = own ?? (store === 'meldkit' ? undefined : store)
  if (wanted === undefined || (own === undefined ? roomNameIn(stored) : stored) === wanted) return stored
  throw new StorageError(
    'failed',
    explained(
      'other-room',
      `The storage ${storage?.label} belongs to the room ${show(stored)}, not to ${show(wanted)}. ` +
        'Use one storage per room.',
    ),
  )
}
