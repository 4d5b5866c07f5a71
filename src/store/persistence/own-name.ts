/**
 * The name of a store for which none was given: drawn once, and kept in its storage.
 *
 * Members, receipts and the ids of operations rely on it, so a storage that members use is not opened under a new one.
 */

import { toBase64Url } from '../../codec/base64url'
import { putUint32 } from '../../codec/checksum'
import { InvariantError, show } from '../../core/base/error'
import type { StorageSession } from '../adapter'
import type { StoreOptions } from '../options'
import type { Plan } from '../plan'
import { textIn, textRecord } from './disk'

/** The record that has the name, as UTF-8. Older releases leave it as it is. */
const nameRecord = 'replica'

/** Draws a name: 64 random bits in 11 characters. */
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

/** Whether the store `own` may have this name: its own, or one of `nameBeside`. */
export function isNameOf(name: string, own: string): boolean {
  return name === own || (name.startsWith(`${own}~`) && /^[\da-z]{1,7}$/.test(name.slice(own.length + 1)))
}

/** The name that a storage remembers; undefined if it has none. */
export function storedName(session: StorageSession): string | undefined {
  return session.damaged.includes(nameRecord) ? undefined : textIn(session, nameRecord)
}

/** Keeps the name for the next start. If that fails, later writes fail as well, and the store says so. */
export function keepName(session: StorageSession, name: string): void {
  if (storedName(session) === name) return
  session.write([textRecord(nameRecord, name)]).catch(() => {})
}

/** The members of a store that has been given none: itself, if nothing outlasts it and nobody can ever join it. */
export function membersFor({ agreed }: Plan, options: StoreOptions, name: string): readonly string[] {
  const { members, storage, peers = [], engine } = options
  const isAlone = storage === undefined && peers.length === 0 && engine === undefined
  return members ?? (isAlone && agreed.length > 0 ? [name] : [])
}

/**
 * Refuses members that this store can neither reach nor be.
 *
 * @throws InvariantError `argument` when strong data could never be agreed on.
 */
export function checkMembership({ agreed }: Plan, options: StoreOptions, name: string): void {
  const { replica, members = [], peers = [], engine } = options
  const isNeeded = agreed.length > 0 && engine?.strong === undefined
  if (replica !== undefined || !isNeeded || members.length === 0 || peers.length > 0 || members.includes(name)) return
  throw new InvariantError(
    'argument',
    `Store: ${show(agreed[0]?.name)} needs a majority of the members ${members.map(show).join(', ')}, but this store has no peers and is not a member. Add replica: ${show(members[0])} if that is this store, or add peers.`,
  )
}
