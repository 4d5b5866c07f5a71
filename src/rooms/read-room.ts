/** Reads a saved room from any process, without opening it there. */

import { invariant } from '../core/base/error'
import type { Schema } from '../schema/schema'
import type { CheckedSchema } from '../store/checked-schema'
import { systemClock } from '../store/platform'
import { fieldValue, openCopy, savedFields } from './feeds/content'
import type { RoomValue } from './feeds/feed'
import { readLog } from './log-reader'
import { checkRoomName, streamPrefix } from './names'
import type { RoomServerOptions } from './options'
import { isEmpty, revisionIn } from './records'
import { loadRoom } from './storages'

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
