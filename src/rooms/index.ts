/**
 * A server for many documents on Node: one store for each room, opened on demand.
 *
 * @packageDocumentation
 */

export type { DetailedRoomsStatus, RoomSize, StoppedRoom } from '../runtime/observer'
export type {
  ClientFilter,
  Feed,
  FeedBatch,
  FeedRow,
  RoomAdmission,
  RoomChange,
  RoomEvent,
  RoomPermissions,
  RoomRejection,
  RoomRequest,
  RoomServerOptions,
  RoomsBudget,
  RoomsOptions,
  RoomValue,
} from './options'
export type { RateLimit, RateLimits } from './rate-limits'
export { forgetRoom, type ReadRoomOptions, readRoom, type SavedRoom, withoutRoom } from './saved-rooms'
export type {
  ManagedRoomServer,
  OperatedRoomServer,
  PurgeOptions,
  PurgeReport,
  RoomServer,
  RoomsStatusOptions,
} from './server'
export { rooms } from './socket-server'
export type { RoomVersion, RoomVersions, TextDifference, VersionDifference } from './versions'
