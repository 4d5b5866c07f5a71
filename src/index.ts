/**
 * What applications use: data types, guarantees, verbs, outcomes, views and undo.
 *
 * @packageDocumentation
 */

export { type Duration, duration } from './base/duration'
export { type InvariantCode, InvariantError } from './base/error'
export { type OperationId, operationId, operationIdParts, parseOperationId } from './base/operation-id'
export {
  type Answers,
  type Failed,
  failed,
  mapOutcome,
  type Ok,
  type Outcome,
  ok,
  type Unknown,
  unknown,
} from './base/outcome'
export { versionOf } from './clock/causal-context'
export { type ReplicaId, replicaId } from './clock/replica-id'
export type { VersionVector } from './clock/version-vector'
export { type DecodeCode, DecodeError } from './codec/decode-error'
export type { Limits } from './codec/format'
export type { Json } from './codec/value'
export type { Scalar } from './collections/key'
export { type AddWinsSet, type AddWinsSetEdit, addWinsSet } from './crdt/add-wins-set'
export {
  type BoundedCounter,
  type BoundedCounterEdit,
  type BoundedCounterValue,
  boundedCounter,
  type Spending,
} from './crdt/bounded-counter'
export { type CausalLengthSet, type CausalLengthSetEdit, causalLengthSet } from './crdt/causal-length-set'
export type { AnyCrdt, Contribution, Edit, Explanation, State, Value } from './crdt/contract'
export { type DisableWinsFlag, type DisableWinsFlagEdit, disableWinsFlag } from './crdt/disable-wins-flag'
export { type EnableWinsFlag, type EnableWinsFlagEdit, enableWinsFlag } from './crdt/enable-wins-flag'
export { type GCounter, type GCounterEdit, gCounter } from './crdt/g-counter'
export { type GrowOnlySet, type GrowOnlySetEdit, growOnlySet } from './crdt/grow-only-set'
export { type LwwMap, type LwwMapEdit, lwwMap } from './crdt/lww-map'
export { type LwwRegister, type LwwRegisterEdit, lwwRegister } from './crdt/lww-register'
export { type MaxRegister, type MaxRegisterEdit, maxRegister } from './crdt/max-register'
export { type MinRegister, type MinRegisterEdit, minRegister } from './crdt/min-register'
export { type MvMap, type MvMapEdit, mvMap } from './crdt/mv-map'
export { type MvRegister, type MvRegisterEdit, mvRegister } from './crdt/mv-register'
export { type OrMap, type OrMapEdit, orMap } from './crdt/or-map'
export { type PnCounter, type PnCounterEdit, pnCounter } from './crdt/pn-counter'
export { type Presence, type PresenceEdit, presence, presentSince } from './crdt/presence'
export { type Register, type RegisterEdit, register } from './crdt/register'
export { type RemoveWinsSet, type RemoveWinsSetEdit, removeWinsSet } from './crdt/remove-wins-set'
export { type ResettableCounter, type ResettableCounterEdit, resettableCounter } from './crdt/resettable-counter'
export type { SchemaOptions, StandardSchema } from './crdt/schema'
export {
  type Fields,
  type OpenStruct,
  openStruct,
  type Struct,
  type StructEdit,
  type StructValue,
  struct,
} from './crdt/struct'
export { type Upcast, upcast } from './crdt/upcast'
export { assume } from './development/weaker-reads'
export { type Bounded, type BoundedOptions, bounded } from './policy/bounded'
export { type Causal, causal } from './policy/causal'
export { type Eventual, eventual } from './policy/eventual'
export type { Unreachable } from './policy/guarantee'
export type { Guarantee, Guaranteed } from './policy/guarantees'
export { type Quorum, type QuorumOptions, type QuorumRepair, type QuorumSize, quorum } from './policy/quorum'
export { quorumLevel } from './policy/quorum-level'
export { isReached, type ReceiptLevel, type ReceiptState, receiptOf, type SavedKnowledge } from './policy/receipt'
export type { Assumed, ReadUnder, Schema, Sure, Weaker } from './policy/schema'
export { type Session, session } from './policy/session'
export { joinTokens, type SessionToken, sessionToken } from './policy/session-token'
export { type Strong, type StrongOptions, strong } from './policy/strong'
export { type Weak, type WeakOptions, type WeakType, weak } from './policy/weak'
export { at } from './replica/at'
export { ForkedReplicaError } from './replica/chain'
export { type ChangeOptions, change } from './replica/change'
export { compact } from './replica/compact'
export { type Changes, changesSince, diff } from './replica/diff'
export { type Draftable, type DraftResult, draft, type MutableView } from './replica/draft'
export { decode, type EncodeOptions, encode } from './replica/encode'
export {
  type RecordOptions,
  record,
  type UndoGroup,
  type UndoHistory,
  type UndoHistoryOptions,
  type UndoStep,
  undoHistory,
} from './replica/history'
export { type DeltaJson, fromJson, toJson } from './replica/json'
export { merge } from './replica/merge'
export { equal, leq } from './replica/order'
export { type Overhead, overhead } from './replica/overhead'
export { type CursorOptions, cursorAt, indexOfCursor, type Path, textDelta } from './replica/places'
export { type ReconcileOptions, reconcile } from './replica/reconcile'
export { branch, type Delta, emptyDelta, type Replica, replica } from './replica/replica'
export { type DeltaStream, decodeNext, deltaStream, encodeNext } from './replica/stream'
export { redo, type Undone, undo } from './replica/undo'
export { why } from './replica/why'
export type { Cursor } from './sequence/cursor'
export { list } from './sequence/list'
export type { ListOf, ListOfEdit } from './sequence/list-of'
export type { List, ListEdit } from './sequence/list-values'
export type { MarkRule, MarkRules } from './sequence/mark-op'
export {
  type MovableList,
  type MovableListEdit,
  type MovableListOf,
  type MovableListOfEdit,
  movableList,
} from './sequence/movable-list'
export type { MarkValues, RichTextEdit } from './sequence/rich-edit'
export { type RichText, richText, usualMarks } from './sequence/rich-text'
export { type QuillInsert, quillOf, type RichSpan, type RichValue } from './sequence/rich-view'
export { type Text, type TextEdit, text } from './sequence/text'
export type { TextChange } from './sequence/text-changes'
export { type Tree, type TreeValue, tree } from './sequence/tree'
export type { TreeEdit } from './sequence/tree-edit'
export type { NodeId } from './sequence/tree-moves'
export type { TreeNode, TreeView } from './sequence/tree-view'
export type { Brief } from './sync/brief'
export { sync } from './sync/full-sync'
export type { Barred, Copied, Rejected, Rejection, Span } from './sync/rejection'
export type {
  Broadcast,
  PeerKnowledge,
  PeerRole,
  SyncEffect,
  SyncEvent,
  SyncMachine,
  SyncOptions,
  SyncView,
  Versions,
} from './sync/sync'
export type { SyncMessage, SyncSession } from './sync/sync-message'
export { count, type Fold, fold, sum } from './view/fold'
export type { Entries } from './view/incremental'
export { filter, mapValues } from './view/map-values'
export type { Rank } from './view/sort-by'
export { type Sorted, type SortOptions, sortBy } from './view/sort-by'
export { derive, select, view } from './view/view'

// Names with an entry point of their own. The build puts the mark on each of them, where editors see it.

/** @deprecated Import it from `meldkit/clocks`. */
export * from './entries/clocks'
/** @deprecated Import it from `meldkit/collections`. */
export * from './entries/collections'
/** @deprecated Import it from `meldkit/planner`. */
export * from './entries/planner'
/** @deprecated Import it from `meldkit/quorum`. */
export * from './entries/quorum'
/** @deprecated Import it from `meldkit/types`. */
export * from './entries/types'
