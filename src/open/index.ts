/**
 * Opens stores. Also exports the types of handles, and the interfaces for transports, storages and engines.
 *
 * @packageDocumentation
 */

export {
  type Calls,
  type CallsVerbs,
  callsOf,
  type PendingCallOf,
} from '../guarantees/actions/handle'
export {
  type ActionContext,
  type ActionEdit,
  type ActionValue,
  action,
  actionsOf,
  type FollowUp,
} from '../guarantees/actions/handle-actions'
export { type FollowUpSchedule, followUpsOf } from '../guarantees/actions/handle-follow-ups'
export type { Age, BoundedHandle, BoundedRead, Fresh, TooStale } from '../guarantees/bounded/handle'
export type { LocalHandle, LocalRows, RowOf } from '../guarantees/eventual/handle'
export type { LiveHandle, LiveValue } from '../guarantees/live/handle'
export type { StoreMembers, StoreMembersValue } from '../guarantees/membership/handle'
export type { QuorumHandle, QuorumRegisterHandle } from '../guarantees/quorum/handle'
export type { SessionHandle, SessionOptions, SessionRead, SessionReceipt } from '../guarantees/session/handle'
export type { CopyOptions, CopyRead } from '../guarantees/strong/engine-copies'
export type { RecipeResult, StrongHandle, StrongRegisterHandle } from '../guarantees/strong/handle'
export type { LiveRows, LiveWindow, StrongRows } from '../guarantees/strong/handle-rows'
export type { Applied, Said, WeakEdit, WeakHandle, WeakValue } from '../guarantees/weak/handle'
export type { IncomingChange } from '../node/change-filter'
export type { DataClass } from '../node/node-message'
export type { NodeSyncOptions } from '../node/node-state'
export type { SchemaStatus } from '../node/schema/status'
export type { RowFilter, RowQuery, WindowQuery } from '../node/selection/query-types'
export { OtherUserError } from '../store/access/owner'
export type { RejectedChange, Rejection, RuledChange, Rules } from '../store/access/rule-check'
export {
  type CheckTokenOptions,
  checkToken,
  issueToken,
  type TokenClaims,
  type TokenOptions,
} from '../store/access/token'
export type { Action, Actions, CallOptions, PendingCall } from '../store/action-types'
export {
  type CloseCode,
  type Connection,
  type ConnectionHandlers,
  type NetworkEvent,
  type RecordChange,
  type Storage,
  StorageError,
  type StorageErrorCode,
  type StorageSession,
  type Transport,
  type TransportHost,
  type WaitingForLock,
} from '../store/adapter'
export type { FrameLimits } from '../store/connections/frame'
export type { Grant, Hello, Permissions, Refusal } from '../store/connections/handshake'
export type {
  Admission,
  LinkEnd,
  LinkEvents,
  LinkedPeer,
  LinkLimits,
  LinksLimits,
} from '../store/connections/link-options'
export {
  type Links,
  type LinksOptions,
  type LinkTimers,
  links,
} from '../store/connections/standalone-links'
export {
  type CacheEngine,
  type EngineCopies,
  type EngineDeadline,
  type EngineEntry,
  type EngineOutcome,
  type EnginePosition,
  type EngineSwap,
  type Engines,
  type EngineUnknown,
  type EngineWrite,
  engineKeyBytesMax,
  type RelayEngine,
  type RelayInspector,
  type RelayListener,
  type RelayOptions,
  type RelaySnapshot,
  type StrongEngine,
} from '../store/engine-adapter'
export type {
  Around,
  ObservedCall,
  ObservedData,
  ObservedOperation,
  RefusalCause,
  RoomsStatus,
  StoreObserver,
} from '../store/observer'
export type { CredentialsSource, StoreLimits, StoreOptions } from '../store/options'
export type { Clock, PageEvent, PageEvents } from '../store/platform'
export type { AskOptions, ReachedOptions, Receipt } from '../store/receipt'
export type { Rows, RowsHandle, RowWindow } from '../store/rows'
export type {
  DatumStatus,
  EnginesStatus,
  FieldStatus,
  FirstSync,
  PeerStatus,
  RelayStatus,
  ServerStatus,
  StorageStatus,
  StoreStatus,
  TransferProgress,
  UserMismatch,
} from '../store/status'
export type { Subscribe, SubscribeOptions } from '../store/watchers'
export { rulesOf } from './content-rules'
export { open } from './open'
export { discardWork, handOverWork } from './pending-work'
export type {
  FieldRules,
  RoomRowRules,
  RoomRules,
  RowChange,
  RowRead,
  RowRules,
  RuleValue,
  SchemaRules,
  WeakRead,
  WeakRules,
} from './rule-types'
export { type PendingChange, pendingChanges } from './status-report'
export type {
  ChangedValues,
  CheckedSchema,
  ClassEdit,
  ExportOptions,
  HandleOf,
  Handles,
  LocalNames,
  RegisterValues,
  Store,
  StoreValue,
  StoreVerbs,
} from './store'
export { savedByServer } from './unsaved-work'
