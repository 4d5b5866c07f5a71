/** Removes the room's name from stored data, so that a copy can open as another room. */

import { isBytes } from '../codec/byte-values'
import { invariant, show } from '../core/base/error'
import type { Storage } from '../store/adapter'
import { roomKey } from '../store/persistence/own-room'
import { decodeRoom, encodeRoom, isExport } from './records'
import { openSession } from './storages'

/**
 * Makes a closed storage forget its room, so that the next room to open it adopts its data. A running server has `copy`
 * for that.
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
 * @see docs/deployment.md#copy-or-rename
 */
export async function forgetRoom(storage: Storage): Promise<void> {
  invariant(typeof storage?.open === 'function', 'argument', () => {
    return `forgetRoom: expected a storage, got ${show(storage)}. For the bytes of save, use withoutRoom.`
  })
  const session = await openSession(storage)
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
 * @see docs/deployment.md#copy-or-rename
 */
export function withoutRoom(bytes: Uint8Array): Uint8Array {
  invariant(isBytes(bytes), 'argument', () => `withoutRoom: expected the bytes that save received, got ${show(bytes)}.`)
  if (isExport(bytes)) return bytes
  const records = decodeRoom(bytes)
  records.delete(roomKey)
  return encodeRoom(records)
}
