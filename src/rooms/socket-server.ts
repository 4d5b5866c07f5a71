/** A server of rooms on WebSockets. */

import type { Schema } from '../schema/schema'
import type { CheckedSchema } from '../store/store'
import { checkRoomsOptions } from './check-options'
import { cluster } from './cluster/cluster'
import { openEntrance } from './entrance'
import type { RoomServerOptions } from './options'
import { serve } from './rooms'
import type { OperatedRoomServer } from './server'

/**
 * Starts a WebSocket server for many documents, with one store per room. A client selects its room by URL.
 *
 * Rooms are opened on demand, and saved and closed when idle.
 *
 * @throws InvariantError `argument` if an option or the schema is invalid.
 * @throws StorageError if the engine refuses its credentials or its database.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { rooms } from 'meldkit/rooms'
 *
 * // Clients connect to ws://127.0.0.1:<port>/board-7.
 * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
 * await server.close()
 * ```
 *
 * @see docs/rooms.md
 */
export async function rooms<const S, User = unknown>(
  schema: CheckedSchema<S>,
  options: RoomServerOptions<NoInfer<S>, User>,
): Promise<OperatedRoomServer<S>> {
  checkRoomsOptions(options as RoomServerOptions)
  return serve(schema as Schema, { ...options } as RoomServerOptions, { openEntrance, cluster })
}
