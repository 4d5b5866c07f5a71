/**
 * The main entry point: data types, guarantees, functions on replicas, outcomes, views and undo.
 *
 * @packageDocumentation
 */

export { versionOf } from './clocks/checked/causal-context'
export { type ReplicaId, replicaId } from './clocks/replica-id'
export type { VersionVector } from './clocks/version-vector'
export type { Limits } from './codec/format'
export { type DecodeCode, DecodeError } from './codec/format'
export { type Plain, toPlain } from './codec/to-plain'
export type { Json } from './codec/value'
export { type Duration, duration } from './core/base/duration'
export { type InvariantCode, InvariantError } from './core/base/error'
export {
  type Answers,
  type Failed,
  failed,
  mapOutcome,
  type Ok,
  type OperationId,
  type Outcome,
  ok,
  operationId,
  operationIdParts,
  parseOperationId,
  type Unknown,
  unknown,
} from './core/base/outcome'
export type { Scalar } from './core/collections/key'
export { assume } from './development/weaker-reads'
export {
  isReached,
  type ReceiptLevel,
  type ReceiptState,
  receiptOf,
  type SavedKnowledge,
} from './protocol/base/receipt-level'
export type { Brief } from './protocol/sync/core/brief'
export type {
  Barred,
  Broadcast,
  Copied,
  PeerKnowledge,
  PeerRole,
  Rejected,
  Rejection,
  Span,
  SyncEffect,
  SyncEvent,
  SyncMachine,
  SyncOptions,
  SyncView,
  Versions,
} from './protocol/sync/core/sync'
export type { SyncMessage, SyncSession } from './protocol/sync/core/sync-message'
export { sync } from './protocol/sync/full-sync'
export { ForkedReplicaError } from './replica/chain'
export type { ChangeOptions } from './replica/change'
export { changesSince } from './replica/changes-since'
export { compact } from './replica/compact'
export { type CursorOptions, cursorAt, indexOfCursor, type Path, textDelta } from './replica/cursors'
export type { Changes } from './replica/diff'
export { type Draftable, type DraftResult, draft, type MutableView } from './replica/draft'
export { decode } from './replica/encode'
export { type DeltaJson, fromJson, toJson } from './replica/json'
export { type Overhead, overhead } from './replica/overhead'
export { type ReconcileOptions, reconcile } from './replica/reconcile'
export { type Delta, emptyDelta, type Replica } from './replica/replica'
export { resume } from './replica/resume'
export { type DeltaStream, decodeNext, deltaStream, encodeNext } from './replica/stream'
export {
  type RecordOptions,
  record,
  redo,
  type UndoGroup,
  type UndoHistory,
  type UndoHistoryOptions,
  type Undone,
  type UndoStep,
  undo,
  undoHistory,
} from './replica/undo'
export {
  at,
  branch,
  change,
  diff,
  type EncodeOptions,
  encode,
  equal,
  leq,
  merge,
  presentSince,
  replica,
  why,
} from './replica/verbs'
export type { Guarantee, Guaranteed } from './schema/catalog'
export type { Unreachable } from './schema/facts'
export { type Bounded, type BoundedOptions, bounded } from './schema/fields/bounded'
export { type Causal, causal } from './schema/fields/causal'
export { type Eventual, eventual } from './schema/fields/eventual'
export {
  type Quorum,
  type QuorumOptions,
  type QuorumRepair,
  type QuorumSize,
  quorum,
  quorumLevel,
} from './schema/fields/quorum'
export { type Session, session } from './schema/fields/session'
export { joinTokens, type SessionToken, sessionToken } from './schema/fields/session-token'
export { type Strong, type StrongOptions, strong } from './schema/fields/strong'
export { type Weak, type WeakOptions, type WeakType, weak } from './schema/fields/weak'
// Initial content.
export { withInitial } from './schema/initial/with-initial'
export type { Assumed, ReadUnder, Schema, Sure, Weaker } from './schema/schema'
export { type AddWinsSet, type AddWinsSetEdit, addWinsSet } from './types/add-wins-set'
export {
  type BoundedCounter,
  type BoundedCounterEdit,
  type BoundedCounterValue,
  boundedCounter,
  type Spending,
} from './types/bounded-counter'
export { type CausalLengthSet, type CausalLengthSetEdit, causalLengthSet } from './types/causal-length-set'
export type { AnyCrdt, Edit, State, Value } from './types/contract'
export { type DisableWinsFlag, type DisableWinsFlagEdit, disableWinsFlag } from './types/disable-wins-flag'
export { type EnableWinsFlag, type EnableWinsFlagEdit, enableWinsFlag } from './types/enable-wins-flag'
export type { Contribution, Explanation } from './types/explanation'
export { type GCounter, type GCounterEdit, gCounter } from './types/g-counter'
export { type GrowOnlySet, type GrowOnlySetEdit, growOnlySet } from './types/grow-only-set'
export { type LwwMap, type LwwMapEdit, lwwMap } from './types/lww-map'
export { type LwwRegister, type LwwRegisterEdit, lwwRegister } from './types/lww-register'
export { type MaxRegister, type MaxRegisterEdit, maxRegister } from './types/max-register'
export { type MinRegister, type MinRegisterEdit, minRegister } from './types/min-register'
export { type MvMap, type MvMapEdit, mvMap } from './types/mv-map'
export { type MvRegister, type MvRegisterEdit, mvRegister } from './types/mv-register'
export { type OrMap, type OrMapEdit, orMap } from './types/or-map'
export { type PnCounter, type PnCounterEdit, pnCounter } from './types/pn-counter'
export { type Presence, type PresenceEdit, presence } from './types/presence'
export { type Register, type RegisterEdit, register } from './types/register'
export { type RemoveWinsSet, type RemoveWinsSetEdit, removeWinsSet } from './types/remove-wins-set'
export { type ResettableCounter, type ResettableCounterEdit, resettableCounter } from './types/resettable-counter'
export type { SchemaOptions, StandardSchema } from './types/schema'
export type { Cursor } from './types/sequences/cursor'
export { list } from './types/sequences/list/list'
export type { ListOf, ListOfEdit } from './types/sequences/list/list-of'
export type { List, ListEdit } from './types/sequences/list/list-values'
export {
  type MovableList,
  type MovableListEdit,
  type MovableListOf,
  type MovableListOfEdit,
  movableList,
} from './types/sequences/list/movable-list'
export type { MarkRule, MarkRules } from './types/sequences/rich-text/mark-op'
export { richDocument } from './types/sequences/rich-text/rich-document'
export type { MarkValues, RichTextEdit } from './types/sequences/rich-text/rich-edit'
export { type RichText, richText, usualMarks } from './types/sequences/rich-text/rich-text'
export { type QuillInsert, quillOf, type RichSpan, type RichValue } from './types/sequences/rich-text/rich-view'
export { type Text, type TextEdit, text } from './types/sequences/text/text'
export type { TextChange } from './types/sequences/text/text-changes'
export { type Tree, type TreeValue, tree } from './types/sequences/tree/tree'
export type { TreeEdit } from './types/sequences/tree/tree-edit'
export type { NodeId } from './types/sequences/tree/tree-moves'
export type { TreeNode, TreeView } from './types/sequences/tree/tree-view'
export {
  type Fields,
  type OpenStruct,
  openStruct,
  type Struct,
  type StructEdit,
  type StructValue,
  struct,
} from './types/struct'
export { type Upcast, upcast } from './types/upcast'
export { type ChangedRow, changedRows } from './views/changed-rows'
export { average, count, type Fold, fold, max, min, sum } from './views/fold'
export { groupBy, groupByEach } from './views/group-by'
export { join } from './views/join'
export { filter, mapValues } from './views/map-values'
export { type Query, query, type SortedQuery } from './views/query'
export type { MissingAt, Rank, SortKey, SortOptions, SortOrder } from './views/rank'
export { limit, range, sortBy } from './views/sort-by'
export { derive, select, view } from './views/view'
export type { Entries, RangeOptions, Sorted, SortedRows, ViewInput } from './views/view-types'

// Migrations. `meldkit/schema` has all steps.

export { evolve } from './schema/migrate/evolve'
export { added, mapped, removed, renamed } from './schema/migrate/steps'

// These names have their own entry points. The build copies the deprecation to each name, so that editors show it.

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
