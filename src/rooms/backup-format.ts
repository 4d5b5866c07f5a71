/**
 * The bytes of a backup: `MB` and the version 1, then a `checked` frame with two saved rooms (`records.ts`), the room
 * and its versions.
 */

import { concatBytes, isBytes } from '../codec/byte-values'
import { DecodeError } from '../codec/decode-error'
import { checked, opened } from '../node/wire/blobs'
import { decodeRoom, encodeRoom, type Records, unlimited } from './records'

export interface Backup {
  readonly room: Records
  readonly versions: Records
}

const header = [0x4d, 0x42, 1]
const mark = 0x4d42

export function encodeBackup({ room, versions }: Backup): Uint8Array {
  const body = checked(mark, to => {
    for (const records of [room, versions]) to.blob(encodeRoom(records))
  })
  return concatBytes([header, body])
}

/** @throws DecodeError for anything that `encodeBackup` has not written. */
export function decodeBackup(bytes: Uint8Array): Backup {
  if (!isBytes(bytes) || bytes[0] !== header[0] || bytes[1] !== header[1])
    throw new DecodeError(
      'malformed',
      0,
      'the bytes that server.backup returned',
      isBytes(bytes) ? `${bytes.length} other bytes` : typeof bytes,
    )
  if (bytes[2] !== header[2]) throw new DecodeError('version', 2, `version ${header[2]} of a backup`, bytes[2])
  return opened(
    bytes.subarray(header.length),
    mark,
    from => ({ room: decodeRoom(from.blob()), versions: decodeRoom(from.blob()) }),
    unlimited,
  )
}
