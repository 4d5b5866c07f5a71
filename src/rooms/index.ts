/**
 * A server for many documents on Node: one store for each room, opened on demand.
 *
 * @packageDocumentation
 */

export type { TextDifference, VersionDifference } from './compare'
export type { Feed, FeedBatch, FeedRow, RoomValue } from './feeds/feed'
export { forgetRoom, withoutRoom } from './forget-room'
export type {
  ClientFilter,
  RoomAdmission,
  RoomChange,
  RoomEvent,
  RoomPermissions,
  RoomRequest,
  RoomServerOptions,
  RoomsBudget,
  RoomsOptions,
} from './options'
export type { RateLimit, RateLimits } from './rate-limits'
export { type ReadRoomOptions, readRoom, type SavedRoom } from './read-room'
export type { ManagedRoomServer, RoomServer } from './server'
export { rooms } from './socket-server'
export type { RoomVersion, RoomVersions } from './versions'
