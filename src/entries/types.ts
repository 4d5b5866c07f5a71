/**
 * Building blocks for custom data types: the `Crdt` interface, dot stores, lattices, and the states of the built-in
 * types.
 *
 * @packageDocumentation
 */

export { checkValue } from '../codec/check-value'
export { type DotWithStamp, goneStamp, type Packer, type ReadDot, type Reader, type Writer } from '../codec/format'
export type { Brand } from '../core/base/brand'
export { memoByIdentity } from '../core/base/memo'
export type { Chains, Mark } from '../replica/chain'
export type { CanonicalJson } from '../replica/json'
export type { DeltaLink, DeltaLog } from '../replica/replica'
export type { RestoredDot, RestoredDots } from '../replica/restored'
export type { ClassOf, FieldsOf, NamesOf } from '../schema/schema'
export type { AddWinsSetState } from '../types/add-wins-set'
export type { BoundedCounterRow, BoundedCounterState } from '../types/bounded-counter'
export type { CausalLengthSetState } from '../types/causal-length-set'
export type { BlankOf, RebaseOf, Rejectable } from '../types/contract'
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
} from '../types/contract'
export type { CounterRow, CounterState } from '../types/counter-rows'
export type { DisableWinsFlagState } from '../types/disable-wins-flag'
export type { DotSet } from '../types/dot-fun'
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
} from '../types/dot-fun'
export { type DotMap, type DotMapParts, dotMapParts, keyScope } from '../types/dot-map'
export type { EnableWinsFlagState } from '../types/enable-wins-flag'
export { facetsOf, hasFacets } from '../types/facets'
export { type DotFunFacetParts, dotFunFacets, dotMapFacets, productFacets, restore } from '../types/facets-shared'
export type { GCounterState } from '../types/g-counter'
export type { GrowOnlySetState } from '../types/grow-only-set'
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
} from '../types/lattice'
export type { LwwMapState } from '../types/lww-map'
export type { LwwRegisterState } from '../types/lww-register'
export type { MaxRegisterState } from '../types/max-register'
export type { MinRegisterState } from '../types/min-register'
export type { MvMapState } from '../types/mv-map'
export type { MvRegisterState } from '../types/mv-register'
export type { OrMapState } from '../types/or-map'
export type { OrderedRegisterState } from '../types/ordered-register'
export type { PnCounterState } from '../types/pn-counter'
export type { PresenceState } from '../types/presence'
export { type ProductParts, type ProductState, partScope, productParts } from '../types/product'
export type { RegisterState } from '../types/register'
export type { RemoveWinsSetState } from '../types/remove-wins-set'
export type { ResettableCounterState } from '../types/resettable-counter'
export type { SchemaIssue, SchemaResult } from '../types/schema'
export type { ListState } from '../types/sequences/list/list-edit'
export type { MovableEdit } from '../types/sequences/list/movable-list'
export type { MovableListState } from '../types/sequences/list/movable-state'
export type { Anchor, MarkOp, MarkState } from '../types/sequences/rich-text/mark-op'
export type { RichTextState } from '../types/sequences/rich-text/rich-state'
export type { MarksOf } from '../types/sequences/rich-text/rich-view'
export type { TextState } from '../types/sequences/text/text'
export type { TreeChildEdit } from '../types/sequences/tree/tree'
export type { TreeSlot, TreeState } from '../types/sequences/tree/tree-shape'
export { shapeOf } from '../types/shape'
export type { StructKind, StructState } from '../types/struct'
export type { KeyOfEntries } from '../views/view-types'
