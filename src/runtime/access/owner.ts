/**
 * The *owner* of a store is the user that its pending work belongs to. Its storage keeps the owner, and tabs exchange
 * theirs. This file compares owners, and `store/ownership.ts` acts on the result.
 */

import { DecodeError } from '../../codec/format'
import { decodeUtf8, encodeUtf8 } from '../../codec/utf8'
import { explained, show } from '../../core/base/error'
import { type RecordChange, StorageError, type StorageSession } from '../adapter'
import type { Grant } from '../connections/handshake'
import { storedName } from '../persistence/identity'

export interface Owner {
  /**
   * The origin of `id`.
   *
   * - `option`: the application has passed `user`.
   * - `server`: `authorize` has returned it.
   * - `replica`: it is only presumed, from a replica name of the form `user:device`.
   * - `guest`: nobody has signed in, so the work goes to the next user.
   */
  readonly source: 'option' | 'server' | 'replica' | 'guest'
  readonly id?: string | undefined
  /** The option `replica` of that user's store. */
  readonly replica?: string | undefined
}

/** Keeps a client's pending work with its user. `store/ownership.ts` implements it. */
export interface OwnerGuard {
  readonly owner: Owner
  /** Returns the id of the store's user: empty if it has none, and undefined while that is unknown. */
  readonly userId: () => string | undefined
  /** Each of these two may change the owner. It returns false if the connection must be refused. */
  readonly meetServer: (grant: Grant, isFromPermit: boolean) => boolean
  readonly meetNeighbor: (theirs: Owner, label: string) => boolean
  /** @throws InvariantError `permission` if new work would mix with that of another user. */
  readonly assertOwn: () => void
}

export const guest: Owner = { source: 'guest' }

/** Returns the id of a `user` from `authorize`: its property `id`, or itself if it is a string or a number. */
export function idOf(user: unknown): string | undefined {
  const id = (typeof user === 'object' ? (user as { readonly id?: unknown } | null)?.id : user) ?? undefined
  return typeof id === 'string' ? id : JSON.stringify(id)
}

export const isGuestName = (replica: string): boolean => /^(guest|anon|anonymous|)(:|$)/.test(replica)

/** Returns the owner that a replica name suggests. */
export const presumedOwner = (replica = ''): Owner =>
  replica.includes(':') && !isGuestName(replica) ? { source: 'replica', id: replica.split(':')[0], replica } : guest

/** Returns true if a replica name starts with a user's id, as `ann` and `ann:phone` do. */
export const namesUser = (replica: string | undefined, id: string | undefined): boolean =>
  replica !== undefined &&
  id !== undefined &&
  !isGuestName(replica) &&
  // `encodeURIComponent` throws for half of a surrogate pair.
  [id, encodeURIComponent(id.replace(/\p{Surrogate}/gu, '?'))].some(
    start => replica.startsWith(start) && !/^[\da-z]/i.test(replica.slice(start.length)),
  )

export const isConfirmed = ({ source }: Owner): boolean => source === 'option' || source === 'server'

const deviceOf = ({ replica = '' }: Owner): string => replica.slice(replica.indexOf(':'))

/**
 * Returns true if the work of `owner` must not pass to `next`. Different ids are not enough, because a server may give
 * guests a new one on each connection. The application must have named one of the users.
 */
export function isOtherUser(owner: Owner, next: Owner): boolean {
  if (owner.source === 'guest' || owner.id === next.id) return false
  const isRenamed = owner.replica !== next.replica
  if (owner.source === 'replica') {
    if (next.source === 'replica') return deviceOf(owner) === deviceOf(next)
    const isNamed = next.source === 'option' || namesUser(next.replica, next.id)
    return isRenamed && isNamed && !namesUser(owner.replica, next.id)
  }
  const isInName = namesUser(owner.replica, owner.id)
  if (next.source === 'replica') return isInName && !namesUser(next.replica, owner.id)
  return isInName || owner.source === 'option' || next.source === 'option' || (isRenamed && next.replica !== undefined)
}

/** The reason for refusing a connection. Peers receive it, so it names no user. */
export const otherUserReason = 'this store belongs to another user than the one who is signed in'

/** The key of the record that has the owner, as JSON. Earlier releases leave it as it is. */
const ownerKey = 'user'

export const ownerText = ({ source, id, replica }: Owner): string => JSON.stringify({ source, id, replica })

export const encodeOwner = (owner: Owner): Uint8Array => encodeUtf8(ownerText(owner))

export const ownerRecord = (owner: Owner): RecordChange => ({ key: ownerKey, value: encodeOwner(owner) })

function ownerIn(bytes: Uint8Array): Owner | undefined {
  try {
    const { source, id, replica } = JSON.parse(decodeUtf8(bytes))
    const isValid = [source, id ?? '', replica ?? ''].every(text => typeof text === 'string')
    return isValid ? { source, id: id ?? undefined, replica: replica ?? undefined } : undefined
  } catch {
    return undefined
  }
}

/** A user has at most 4 KB, and JSON may escape each byte. */
const ownerBytesMax = 32_768

/** Reads the owner that a peer has sent. Throws `DecodeError`. */
export function decodeOwner(bytes: Uint8Array): Owner {
  const owner = bytes.length > ownerBytesMax ? undefined : ownerIn(bytes)
  if (owner === undefined) throw new DecodeError('malformed', 0, 'the user of a store', `${bytes.length} bytes`)
  return owner
}

/** Returns the owner of a storage. Without a readable record, as after an upgrade, its replica name decides. */
export function storedOwner(session: StorageSession, name: string | undefined = storedName(session)): Owner {
  const bytes = session.records.get(ownerKey)
  return (bytes && ownerIn(bytes)) ?? presumedOwner(name)
}

/** Returns the write that empties a storage. */
export const deletionsOf = ({ records, damaged }: StorageSession): readonly RecordChange[] =>
  [...records.keys(), ...damaged].map(key => ({ key, value: undefined }))

/**
 * Thrown by `open` when the storage has pending work of another user. Its `code` is `failed`.
 *
 * A change counts as pending work until the server has saved it. `close()` waits up to 3 s for that.
 *
 * @example
 * ```ts
 * import { OtherUserError } from 'meldkit/store'
 *
 * const ownerIn = (error: unknown) => (error instanceof OtherUserError ? error.user : undefined)
 * ownerIn(new OtherUserError('notes', 'ann')) // => 'ann'
 * ```
 *
 * @remarks
 * A second tab cannot read the storage, so it opens. If it later finds another user's work there, `onError` gets the
 * error, and the tab continues in memory. Tabs of different users refuse each other. With `user`, so do clients that
 * are connected through a port or a hub.
 *
 * @see docs/users.md
 */
export class OtherUserError extends StorageError {
  constructor(
    storage: string,
    /** The id of the user that the work belongs to. */
    readonly user: string,
  ) {
    super(
      'failed',
      explained(
        'other-user',
        `The storage ${storage} has pending work of the user ${show(user)}. Use one storage per user, or call ` +
          'handOverWork or discardWork.',
      ),
    )
  }
}
