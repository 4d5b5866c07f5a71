/** The frames of a handshake: the hello, which identifies a peer, and the welcome, which grants it permissions. */

import { type ByteReader, readerLender } from '../../codec/byte-reader'
import { byteWriter } from '../../codec/byte-writer'
import { DecodeError } from '../../codec/format'
import type { Json } from '../../codec/value'
import { ownLevel } from './earlier-releases'

/** A peer's `Permissions` with all defaults filled in. */
export interface Grant {
  readonly read: true | readonly string[]
  /** The eventual, causal, session, bounded and weak fields that the peer can change. */
  readonly write: true | readonly string[]
  /** The strong and quorum fields that the peer can change. */
  readonly strong: true | readonly string[]
  readonly members: boolean
  readonly forward: boolean
  /** Absent unless the peer receives no deleted text. */
  readonly history?: false
  /** The actions that the peer can call. Absent if it can call none. */
  readonly actions?: true | readonly string[]
  readonly user?: Json
  /** Between servers: the maps that the sender knows as private. @internal */
  readonly privateMaps?: readonly string[]
}

/** A result of `authorize` that refuses a client and can stop its retries: `{ refuse: 'Signed out', retry: false }`. */
export interface Refusal {
  /** The reason. A WebSocket carries its first 123 characters, as ASCII. */
  readonly refuse: string
  /** If false, a WebSocket client stops reconnecting. Default: true. */
  readonly retry?: boolean
}

export const isRefusal = (answer: unknown): answer is Refusal => (answer as Refusal | undefined)?.refuse !== undefined

/** The grant for which `authorize` returns `true`: everything except `forward`. */
export const everything: Grant = { read: true, write: true, strong: true, members: true, forward: false }

/** Fills in the defaults of permissions. Lists are copied, because the application may mutate them later. */
export function grantOf(permissions: Permissions, user: unknown = permissions.user): Grant {
  const { read = true, write, strong, members = false, forward = false } = permissions
  const grant = { read: fieldsOf(read), write: fieldsOf(write), strong: fieldsOf(strong), members, forward }
  return withOptional(grant, permissions, user)
}

const withOptional = (grant: Grant, { history, actions }: Permissions, user: unknown): Grant => ({
  ...grant,
  ...(history === false && { history }),
  ...(actions && { actions }),
  ...(user !== undefined && { user: user as Json }),
})

const fieldsOf = (fields: boolean | readonly string[] = false): true | readonly string[] =>
  fields === true || [...new Set(fields || [])].sort()

/** `grant` is undefined in a store without `authorize`. */
export function encodeGrant(grant: Grant | undefined): Uint8Array {
  const writer = byteWriter()
  writer.value((grant ?? null) as unknown as Json)
  return writer.copy()
}

/**
 * The body of a welcome: the peer's permissions, the level of this release, and the sender's room if it has one.
 * Earlier releases ignore what they do not know.
 */
export function encodeWelcome(grant: Grant | undefined, room?: string): Uint8Array {
  const writer = byteWriter()
  writer.value((grant ?? null) as unknown as Json)
  writer.uint(ownLevel)
  if (room !== undefined) writer.value(room)
  return writer.copy()
}

/** The permissions in a welcome, and the level and the room of its sender. */
interface Welcome {
  readonly grant: Grant | undefined
  readonly level: number
  readonly room: string | undefined
}

/** Throws `DecodeError`. */
export function decodeWelcome(bytes: Uint8Array): Welcome {
  return readBody(bytes, reader => ({
    grant: readGrant(reader),
    level: reader.offset() < bytes.length ? reader.uint() : 0,
    room: reader.offset() < bytes.length ? checkedRoom(reader.value()) : undefined,
  }))
}

const lend = /* @__PURE__ */ readerLender()

/** Reads the body of a frame with a reader that all connections share. */
const readBody = <Body>(bytes: Uint8Array, read: (reader: ByteReader) => Body): Body =>
  lend(bytes, 0, bytes.length, {}, [], read)

/** Room names are ASCII. The limit leaves space for suffixes, such as that of a room's version history. */
export const roomLengthMax = 256

/** Returns the name of a room that a peer has sent. Throws `DecodeError`. */
export function checkedRoom(name: unknown): string {
  if (typeof name === 'string' && name.length <= roomLengthMax && /^[\w.~-]+$/.test(name)) return name
  throw new DecodeError('malformed', 0, 'the name of a room', name)
}

/**
 * Reads the permissions that a peer grants, and ignores keys from newer releases.
 *
 * @throws DecodeError when it is something else.
 */
export const decodeGrant = (bytes: Uint8Array): Grant | undefined => readBody(bytes, readGrant)

/**
 * Bounds the permissions that an ordinary client sends, because they can take a hundred times their bytes in memory.
 *
 * @param given the sender's own permissions, if it is a client.
 * @throws DecodeError `limit`
 */
export function checkGrantSize({ length }: Uint8Array, given: Grant | undefined): void {
  if (length > helloBytesMax && given !== undefined && !given.members && !given.forward)
    throw new DecodeError('limit', 0, `permissions of at most ${helloBytesMax} bytes`, length)
}

function readGrant(reader: ByteReader): Grant | undefined {
  const value = reader.value()
  if (value === null) return undefined
  const { read, write, strong, members, forward, privateMaps } = value as unknown as Grant
  if (![read, write, strong].every(isFields))
    throw new DecodeError('malformed', 0, 'permissions with lists of fields', value)
  const grant = { read, write, strong, members: members === true, forward: forward === true }
  const maps = Array.isArray(privateMaps) && isFields(privateMaps) && { privateMaps }
  return withOptional(maps ? { ...grant, ...maps } : grant, value as Permissions, (value as Permissions).user)
}

const isFields = (given: unknown): boolean =>
  given === true || (Array.isArray(given) && given.every(name => typeof name === 'string'))

/** `true` stands for all fields. */
export const includes = (fields: true | readonly string[], name: string): boolean =>
  fields === true || fields.includes(name)

/**
 * The permissions that `authorize` grants a peer. `{}` grants read-only access to all fields.
 *
 * Lists name fields of the server's schema. For top-level fields of other schema versions, omit `read` and set
 * `write: true`.
 *
 * @see docs/security.md#permissions
 */
export interface Permissions {
  /**
   * The fields that the peer can read. Default: all.
   *
   * A strong `group` is read as one. If `read` omits one of its fields, the client can use the rest of the group until
   * that field has data. In a group with a map or set, it can always use the rest.
   *
   * @remarks
   * So add a new field of a group to `read` before anyone writes it, or keep it in another group.
   */
  readonly read?: true | readonly string[]
  /**
   * False if the peer must not receive text and list items that were deleted before it connected. Default: true.
   *
   * @remarks
   * Without the history:
   *
   * - `at` throws on such a client for versions before the deletions that it lacks.
   * - Reconnecting costs more. A client that has missed changes receives each changed text in full.
   * - The client fetches the data again when the permission changes, and after some repeated undos of one deletion. Its
   *   pending changes are kept.
   *
   * Members and equal servers need the history. An edge server can do without it.
   *
   * @see docs/security.md#deleted-text
   */
  readonly history?: boolean
  /** The eventual, causal, session, bounded and weak fields that the peer can change. Default: none. */
  readonly write?: boolean | readonly string[]
  /**
   * The strong and quorum fields that the peer can change. List all readable fields of a group, or none. Default: none.
   */
  readonly strong?: boolean | readonly string[]
  /**
   * The actions that the peer can call. Default: none.
   *
   * @see docs/actions.md#permissions
   */
  readonly actions?: boolean | readonly string[]
  /** True if the peer can add and remove members, and connect under a member's name. Default: false. */
  readonly members?: boolean
  /**
   * True if the peer is trusted to name the authors of the changes it sends. `rules` then do not apply to it.
   *
   * Default: false, so forwarded changes also count as the peer's own.
   */
  readonly forward?: boolean
  /**
   * Plain data about the user, up to 4 KB. Rules receive it, and the peer reads it as `status().user`.
   *
   * While the peer is connected, no other user can connect under its name. Its `id`, or the value itself if it is a
   * string or a number, identifies the user that pending work belongs to.
   *
   * @remarks
   * If `permit` changes the id of a client with the option `user` or a name like `ann:phone`, that client reconnects.
   */
  readonly user?: unknown
  /** Never set. It distinguishes permissions from a `Refusal`. */
  readonly refuse?: never
}

// The hello is the first frame of a connection. Its content is only the peer's claim about itself, and `authorize`
// decides whether to trust it.

/** The handshake that each peer sends first. `authorize` receives it. */
export interface Hello {
  /** The protocol version. Peers with different versions do not connect. */
  readonly protocol: number
  /** The peer's `store` option. Peers with different store names do not connect. */
  readonly store: string
  /** The replica name that the peer claims. It must be unique. */
  readonly name: string
  /** A number that grows with each restart. A restarted peer replaces the connections of its earlier instance. */
  readonly life: number
  /** The peer's `credentials` option, such as a token, or an empty string. */
  readonly credentials: string
}

/**
 * A hello with the client's room, if it has one. A room server can then refuse clients of a deleted room without
 * opening it.
 */
export interface RoomHello extends Hello {
  readonly room?: string | undefined
}

/** The version of the messages of `protocol/wire/wire.ts`. */
export const protocol = 1

/** The maximum size of a hello, the only frame that is decoded before authorization. */
export const helloBytesMax = 16_384
/** How long names may be, in UTF-16 units. */
const nameLengthMax = 1024

export function encodeHello({ protocol, store, name, life, credentials, room }: RoomHello): Uint8Array {
  const writer = byteWriter()
  writer.uint(protocol)
  // The protocol number comes first, so a peer with another protocol can refuse without decoding the rest.
  for (const text of [store, name, credentials]) writer.value(text)
  writer.uint(life)
  if (room !== undefined) writer.value(room)
  return writer.copy()
}

/**
 * Reads a hello with the expected protocol version.
 *
 * @throws DecodeError `version` when it speaks another protocol, `limit` when it is too long, else what is malformed.
 */
export function decodeHello(bytes: Uint8Array, protocol: number): RoomHello {
  if (bytes.length > helloBytesMax)
    throw new DecodeError('limit', 0, `a hello of at most ${helloBytesMax} bytes`, bytes.length)
  return readBody(bytes, reader => {
    const theirs = reader.uint()
    if (theirs !== protocol) throw new DecodeError('version', 0, `protocol ${protocol}`, theirs)
    const hasMore = () => reader.offset() < bytes.length
    const text = (what: string): string => {
      const at = reader.offset()
      const text = reader.value()
      if (typeof text !== 'string') throw new DecodeError('malformed', at, `text: the ${what}`, text)
      if (what !== 'credentials' && (text === '' || text.length > nameLengthMax))
        throw new DecodeError('limit', at, `a ${what} of 1 to ${nameLengthMax} units`, text.length)
      return text
    }
    const hello = {
      protocol,
      store: text('store'),
      name: text('name'),
      credentials: text('credentials'),
      life: reader.uint(),
    }
    const room = hasMore() && checkedRoom(reader.value())
    if (hasMore()) throw new DecodeError('malformed', reader.offset(), 'the end', 'more bytes')
    return room ? { ...hello, room } : hello
  })
}
