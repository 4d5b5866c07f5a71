/**
 * Building blocks for data types of your own: the contract, dot stores, lattices, and the states of the built-in types.
 *
 * @packageDocumentation
 */

export type { Brand } from '../base/brand'
export { memoByIdentity } from '../base/memo'
export { checkValue } from '../codec/check-value'
export { type DotWithStamp, goneStamp, type Packer, type ReadDot, type Reader, type Writer } from '../codec/format'
export type { AddWinsSetState } from '../crdt/add-wins-set'
export type { BoundedCounterRow, BoundedCounterState } from '../crdt/bounded-counter'
export type { CausalLengthSetState } from '../crdt/causal-length-set'
export {
  type AnyCausalCrdt,
  type Crdt,
  childScope,
  emitClear,
  type Facets,
  type FacetsOf,
  type Gap,
  type KeyOf,
  type Kind,
  keepsShared,
  type Restored,
  type Scope,
  type Seen,
  touchesOnlyNamed,
} from '../crdt/contract'
export type { CounterRow, CounterState } from '../crdt/counter-rows'
export type { DisableWinsFlagState } from '../crdt/disable-wins-flag'
export type { DotSet } from '../crdt/dot-fun'
export {
  contribution,
  type DotEntry,
  type DotFun,
  type DotFunParts,
  dotEntry,
  dotFunSince,
  dotFunType,
  emptyDotFun,
  hasLive,
  isLive,
  joinDotFuns,
  latestEntry,
  liveEntries,
  overwrite,
  readDotFun,
  removeLive,
  replacing,
} from '../crdt/dot-fun'
export { type DotMap, type DotMapParts, dotMapParts, keyScope } from '../crdt/dot-map'
export type { EnableWinsFlagState } from '../crdt/enable-wins-flag'
export { facetsOf, hasFacets } from '../crdt/facets'
export { type DotFunFacetParts, dotFunFacets, dotMapFacets, productFacets, restore } from '../crdt/facets-shared'
export type { GCounterState } from '../crdt/g-counter'
export type { GrowOnlySetState } from '../crdt/grow-only-set'
export {
  type Lattice,
  type LatticeRegister,
  type LatticeRegisterEdit,
  latticeRegister,
  lexicographicLattice,
  maxLattice,
  minLattice,
  productLattice,
  recordLattice,
  unionLattice,
} from '../crdt/lattice'
export type { LwwMapState } from '../crdt/lww-map'
export type { LwwRegisterState } from '../crdt/lww-register'
export type { MaxRegisterState } from '../crdt/max-register'
export type { MinRegisterState } from '../crdt/min-register'
export type { MvMapState } from '../crdt/mv-map'
export type { MvRegisterState } from '../crdt/mv-register'
export type { OrMapState } from '../crdt/or-map'
export type { OrderedRegisterState } from '../crdt/ordered-register'
export type { PnCounterState } from '../crdt/pn-counter'
export type { PresenceState } from '../crdt/presence'
export { type ProductParts, type ProductState, partScope, productParts } from '../crdt/product'
export type { RegisterState } from '../crdt/register'
export type { RemoveWinsSetState } from '../crdt/remove-wins-set'
export type { ResettableCounterState } from '../crdt/resettable-counter'
export type { SchemaIssue, SchemaResult } from '../crdt/schema'
export { shapeOf } from '../crdt/shape'
export type { StructKind, StructState } from '../crdt/struct'
export type { ClassOf, FieldsOf, NamesOf } from '../policy/schema'
export type { Chains, Mark } from '../replica/chain'
export type { CanonicalJson } from '../replica/json'
export type { DeltaLink, DeltaLog } from '../replica/replica'
export type { RestoredDot, RestoredDots } from '../replica/restored'
export type { ListState } from '../sequence/list-edit'
export type { Anchor, MarkOp, MarkState } from '../sequence/mark-op'
export type { MovableEdit } from '../sequence/movable-list'
export type { MovableListState } from '../sequence/movable-state'
export type { RichTextState } from '../sequence/rich-state'
export type { MarksOf } from '../sequence/rich-view'
export type { TextState } from '../sequence/text'
export type { TreeChildEdit } from '../sequence/tree'
export type { TreeSlot, TreeState } from '../sequence/tree-shape'
export type { KeyOfEntries } from '../view/incremental'
