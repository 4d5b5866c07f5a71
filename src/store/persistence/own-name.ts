/**
 * A store without the option `replica` generates a name once, and saves it. Members, receipts and operation ids rely on
 * the name, so a member's storage is never opened under a new one.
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
