/**
 * A server for many documents on Node: one store for each room, opened on demand.
 *
 * @packageDocumentation
 */

export type { TextDifference, VersionDifference } from './compare'
export { forgetRoom, withoutRoom } from './forget-room'
export type {
  ClientFilter,
  RoomAdmission,
  RoomChange,
  RoomEvent,
  RoomPermissions,
  RoomRequest,
  RoomsOptions,
} from './options'
export { type RoomServer, rooms } from './rooms'
export type { RoomVersion, RoomVersions } from './versions'
