/** The replica name and the room of a store, which its storage remembers. */

import { toBase64Url } from '../../codec/byte-values'
import { putUint32 } from '../../codec/checksum'
import { explained, InvariantError, show } from '../../core/base/error'
import { type RecordChange, type Storage, StorageError, type StorageSession } from '../adapter'
import type { StoreOptions } from '../options'
import type { Plan } from '../plan'
import { textIn, textRecord } from './disk'

// A store without the option `replica` generates a name once, and saves it. Members, receipts and operation ids rely on
// the name, so a member's storage is never opened under a new one.

/** The record that has the name, as UTF-8. Older releases leave it as it is. */
const nameRecord = 'replica'

/** Generates a name: 64 random bits in 11 characters. */
export function newName(random: () => number): string {
  const bytes = new Uint8Array(8)
  putUint32(bytes, 0, random())
  putUint32(bytes, 4, random())
  return toBase64Url(bytes)
}

/** The name of a store while another one holds its storage, such as a second tab. */
export function nameBeside(own: string, random: () => number): string {
  return `${own}~${random().toString(36)}`
}

/** Returns true if `name` is `own`, or a result of `nameBeside` for it. */
export function isNameOf(name: string, own: string): boolean {
  return name === own || (name.startsWith(`${own}~`) && /^[\da-z]{1,7}$/.test(name.slice(own.length + 1)))
}

/** The name that a storage remembers; undefined if it has none. */
export function storedName(session: StorageSession): string | undefined {
  return session.damaged.includes(nameRecord) ? undefined : textIn(session, nameRecord)
}

/** Saves the name for the next start. A failure can be ignored, because later writes then fail and are reported. */
export function keepName(session: StorageSession, name: string): void {
  if (storedName(session) === name) return
  session.write([textRecord(nameRecord, name)]).catch(() => {})
}

/** Returns the initial members. By default, a store without storage, peers and engines is its own sole member. */
export function membersFor({ agreed }: Plan, options: StoreOptions, name: string): readonly string[] {
  const { members, storage, peers = [], engine } = options
  const isAlone = storage === undefined && peers.length === 0 && engine === undefined
  return members ?? (isAlone && agreed.length > 0 ? [name] : [])
}

/**
 * Throws if the store needs members, but is not one and has no peers.
 *
 * @throws InvariantError `argument` when strong data could never be agreed on.
 */
export function checkMembership({ agreed }: Plan, options: StoreOptions, name: string): void {
  const { replica, members = [], peers = [], engine } = options
  const isNeeded = agreed.length > 0 && engine?.strong === undefined
  if (replica !== undefined || !isNeeded || members.length === 0 || peers.length > 0 || members.includes(name)) return
  throw new InvariantError(
    'argument',
    `Store: ${show(agreed[0]?.name)} needs a majority of the members ${members.map(show).join(', ')}, but this ` +
      'store has no peers and is not a member. ' +
      `Add replica: ${show(members[0])} if that is this store, or add peers.`,
  )
}

// The room that a store's data belongs to. A room's own store has it from the start, and any other store adopts the
// first room that a peer announces. It never changes after that, and the storage keeps it.
//
// Only the name counts, so a server can move, lose its disk or be restored from a backup. Once a room has been deleted,
// its name has a random generation, as in `board~~k3x9`. So its earlier clients belong to another room.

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

/** Returns true for a client's storage with data of release 0.1, which records neither a room nor rejected changes. */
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
