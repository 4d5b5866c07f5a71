/** Reads and edits saved rooms from any process, without a running server. */

import { isBytes } from '../codec/byte-values'
import { invariant, show } from '../core/base/error'
import type { Storage } from '../runtime/adapter'
import { roomKey } from '../runtime/persistence/identity'
import { systemClock } from '../runtime/platform'
import type { Schema } from '../schema/schema'
import type { CheckedSchema } from '../store/store'
import { fieldValue, openCopy, savedFields } from './feeds/content'
import { checkRoomName, streamPrefix } from './names'
import type { RoomServerOptions, RoomValue } from './options'
import { decodeRoom, encodeRoom, isEmpty, isExport, revisionIn } from './records'
import { readLog } from './room-log'
import { loadRoom, openSession } from './storages'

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

/** Options of `readRoom`: the server's `engine` and `path`, or its `load`. */
export type ReadRoomOptions = Pick<RoomServerOptions, 'engine' | 'path' | 'load'>

/** The last saved state of a room. */
export interface SavedRoom<S> {
  /** The values of all fields except weak ones. A room that does not exist has its initial values. */
  readonly value: RoomValue<S>
  /** A string that changes with each save. Undefined if the room does not exist. */
  readonly position: string | undefined
}

/**
 * Reads the last saved state of a room, for reports and jobs. It writes nothing, and leaves the engine open.
 *
 * Strong values may be stale. For live data or changes, connect as a client.
 *
 * @throws InvariantError `argument` if the name or the options are invalid; `schema` if the room has other types.
 * @throws StorageError if the engine fails.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { memoryEngine } from 'meldkit/engine/memory'
 * import { readRoom } from 'meldkit/rooms'
 *
 * const { value } = await readRoom({ stock: strong(register(10)) }, 'jazz', { engine: memoryEngine().relay() })
 * value.stock // => 10
 * ```
 *
 * @see docs/feeds.md#read-a-room
 */
export async function readRoom<const S>(
  schema: CheckedSchema<S>,
  room: string,
  options: ReadRoomOptions,
): Promise<SavedRoom<S>> {
  checkRoomName(room)
  const { engine, path, load } = options ?? {}
  invariant(engine ? engine.capability === 'relay' && !load : typeof load === 'function', 'argument', () => {
    return 'readRoom: pass either the engine of the server, from redisRelay, natsRelay or postgresRelay, or its load.'
  })
  const loaded = engine
    ? { records: await readLog({ engine, clock: systemClock, stream: streamPrefix(path) + room }) }
    : await loadRoom({ load: load as NonNullable<typeof load> }, room)
  const { context, content } = await openCopy(schema as Schema, loaded)
  const fields = savedFields(context.plan)
  const value = Object.fromEntries(fields.map(field => [field.label, fieldValue(context, field, content)]))
  const exists = !isEmpty(loaded.records) || 'exported' in loaded
  return {
    value: Object.freeze(value) as RoomValue<S>,
    position: exists ? String(revisionIn(loaded.records)) : undefined,
  }
}
