/** Finds the clients of earlier releases that a server with permissions or rooms cannot serve safely. */

import { roomNameIn } from '../persistence/identity'
import type { Link } from './link'

/** Returns the reason to refuse the release of a link's peer, or undefined if there is none. */
export function whyTooOld({ given, knowsPermissions, level, setup }: Link): string | undefined {
  // It would take hidden fields for missing ones.
  if (!knowsPermissions && (Array.isArray(given?.read) || given?.history === false))
    return 'this client can read only some fields, which its release of Meldkit does not support: update it'
  // It does not remember its room, so it could restore the data of a deleted one.
  const room = setup.own?.room
  if (level < 2 && room !== undefined && roomNameIn(room) !== room)
    return 'Update Meldkit: this client may have the data of a deleted room with this name.'
  return undefined
}
