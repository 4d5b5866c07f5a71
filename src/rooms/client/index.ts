/**
 * One client for many rooms: it shares their stores, sends unsent changes in the background, and signs the user out.
 *
 * @see docs/room-client.md
 * @packageDocumentation
 */

export { roomClient } from './client'
export type { CredentialsRequest, PathOptions, RoomClientOptions } from './options'
export type {
  RoomAddress,
  RoomClient,
  RoomClientStatus,
  RoomClientVerbs,
  RoomPath,
  RoomState,
  SignOutOptions,
  UnsentRoom,
  WatchedRoom,
} from './types'
