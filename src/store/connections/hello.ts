/**
 * The hello is the first frame of a connection. Its content is only the peer's claim about itself, and `authorize`
 * decides whether to trust it.
 */
import { byteWriter } from '../../codec/byte-writer'
import { DecodeError } from '../../codec/decode-error'
import { checkedRoom, readBody } from './grant'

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
 * A hello with the room of a client that has one. A room server can then refuse the client of a deleted room before it
 * opens it.
 */
export interface RoomHello extends Hello {
  readonly room?: string | undefined
}

/** The version of the messages of `node/wire/wire.ts`. */
export const protocol = 1

/** The maximum size of a hello, the only frame that is decoded before authorization. */
export const helloBytesMax = 16_384
/** How long names may be, in UTF-16 units. */
const nameLengthMax = 1024

export function encodeHello({ protocol, store, name, life, credentials, room }: RoomHello): Uint8Array {
  const writer = byteWriter()
  writer.uint(protocol)
  // A peer of another protocol can read the number, and needs nothing else.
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
