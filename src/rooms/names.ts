/**
 * The names of rooms. Those that the server keeps for itself have a `~`, so no client can name them.
 *
 * A *feed* copies the changed rows of rooms to another system, such as SQL tables. A *follow-up* is a call that a
 * server action has scheduled.
 */

import { invariant, show } from '../core/base/error'

/** Describes a valid room name. It is safe as a file name, and as a key in a database. */
export const roomNameForm = 'A room name has 1 to 128 letters, digits, "_", "-" and ".", and no "." at either end'

export function isRoomName(name: unknown): boolean {
  return typeof name === 'string' && /^(?!\.)[\w.-]{1,128}(?<!\.)$/.test(name)
}

/** @throws InvariantError `argument` */
export function checkRoomName(name: unknown): void {
  invariant(isRoomName(name), 'argument', () => `${roomNameForm}, got ${show(name)}.`)
}

/** Ends the name of the room that holds the versions of another. */
export const versionsSuffix = '~versions'

/** Lists the rooms whose feeds may be behind, or that have follow-ups. */
export const dueRoom = '~due'

/** Lists the deleted rooms whose tombstone is in their own storage. */
export const deletedRoom = '~deleted'

/** The name under which `save` receives the tombstone of a deleted room. */
export const tombstoneOf = (room: string): string => `${deletedRoom}~${room}`

/** The start of the names of all streams of a server. Servers with other paths may use the same engine. */
export const streamPrefix = (path = ''): string => `rooms${path.replace(/\/+$/, '')}/`
