/** Removes the room's name from stored data, so that a copy can open as another room. */

import { invariant, show } from '../core/base/error'
import { isBytes } from '../core/codec/byte-values'
import { type Storage, StorageError } from '../store/adapter'
import { roomKey } from '../store/own-room'
import { decodeRoom, encodeRoom, isExport } from './records'

/**
 * Makes a closed storage forget its room, so that the next room to open it adopts its data. Use it to rename or copy a room.
 *
 * @throws StorageError `locked` if the storage is in use.
 *
 * @example
 * ```ts
 * import { forgetRoom } from 'meldkit/rooms'
 * import { memoryStorage } from 'meldkit/storage/memory'
 *
 * await forgetRoom(memoryStorage())
 * ```
 *
 * @see docs/rooms.md#copy-or-rename-a-room
 */
export async function forgetRoom(storage: Storage): Promise<void> {
  invariant(typeof storage?.open === 'function', 'argument', () => {
    return `forgetRoom: expected a storage, got ${show(storage)}. For the bytes of save, use withoutRoom.`
  })
  const session = await storage.open()
  if (!('records' in session)) {
    session.cancel()
    throw new StorageError('locked', `The storage ${storage.label} is held by another store. Close that store first.`)
  }
  await session.write([{ key: roomKey, value: undefined }]).finally(() => session.close())
}

/**
 * Returns the bytes that `save` received without their room's name, so that `load` can return them for another room.
 *
 * @throws DecodeError if the bytes are damaged.
 *
 * @example
 * ```ts
 * import { withoutRoom } from 'meldkit/rooms'
 *
 * const copy = (bucket: Map<string, Uint8Array>, bytes: Uint8Array) => bucket.set('board-8', withoutRoom(bytes))
 * ```
 *
 * @see docs/rooms.md#copy-or-rename-a-room
 */
export function withoutRoom(bytes: Uint8Array): Uint8Array {
  invariant(isBytes(bytes), 'argument', () => `withoutRoom: expected the bytes that save received, got ${show(bytes)}.`)
  if (isExport(bytes)) return bytes
  const records = decodeRoom(bytes)
  records.delete(roomKey)
  return encodeRoom(records)
}
