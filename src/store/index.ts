/**
 * What opens a node in a program: stores and their handles, the adapters' interfaces, and the links between nodes.
 *
 * @packageDocumentation
 */

export type { IncomingChange } from '../node/incoming'
// What a store is opened with, of its node
export type { DataClass } from '../node/node-message'
export type { NodeSyncOptions } from '../node/node-state'
// What transports and storages offer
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
} from './adapter'
export type { Age, BoundedHandle, BoundedRead, Fresh, TooStale } from './bounded-handle'
// What engines offer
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
  type RelayListener,
  type RelaySnapshot,
  type StrongEngine,
} from './engine-adapter'
export type { CopyOptions, CopyRead } from './engine-copies'
export type { RelayOptions } from './engine-gathering'
export type { FirstSync } from './first-sync'
export type { FrameLimits } from './frame'
// What is said between nodes before they sync
export type { Grant, Permissions } from './grant'
export type { Hello } from './hello'
export type { LinkEnd } from './link'
export type { LinkLimits, LinksLimits } from './link-limits'
export {
  type Admission,
  type LinkEvents,
  type LinkedPeer,
  type Links,
  type LinksOptions,
  type LinkTimers,
  links,
} from './links'
export type { LocalHandle } from './local-handle'
export type { StoreMembers, StoreMembersValue } from './members-handle'
// What a store tells of its work
export type { Around, ObservedCall, ObservedData, ObservedOperation, StoreObserver } from './observer'
export { open } from './open'
export type { Rejection, StoreLimits, StoreOptions } from './options'
export type { PageEvent, PageEvents } from './page-events'
export type { Clock } from './platform'
export type { QuorumHandle, QuorumRegisterHandle } from './quorum-handle'
export type { AskOptions, ReachedOptions, Receipt } from './receipt'
export type { SessionHandle, SessionOptions, SessionRead, SessionReceipt } from './session-handle'
export type { DatumStatus, EnginesStatus, PeerStatus, RelayStatus, StorageStatus, StoreStatus } from './status'
// What an application holds
export type {
  ChangedValues,
  ClassEdit,
  HandleOf,
  Handles,
  LocalNames,
  RegisterValues,
  Store,
  StoreValue,
  StoreVerbs,
} from './store'
export type { RecipeResult, StrongHandle, StrongRegisterHandle } from './strong-handle'
export { checkToken, issueToken, type TokenClaims, type TokenOptions } from './token'
export type { Subscribe, SubscribeOptions } from './watchers'
export type { Applied, Said, WeakEdit, WeakHandle, WeakValue } from './weak-handle'
