/** The progress of a transfer in fragments, and of a range comparison. The code for both loads on first use. */

import type { CausalContext } from '../../../clocks/causal-context'
import type { Scalar } from '../../../core/collections/key'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt, State } from '../../../types/contract'
import type { LeafField } from './leaf-fields'
import type { Estimate, MessageOf } from './sync-message'

export type Fragment = MessageOf<'fragment'> & Estimate

/** The progress of a fragment that is sent in chunks. */
export interface ChunkProgress {
  readonly fragment: Fragment

  readonly sent: number
}

/** The received bytes of a fragment. Versions share the buffer, and each reads only its first `had` bytes. */
export interface PartialFragment {
  readonly number: number
  readonly size: number
  readonly had: number
  readonly bytes: Uint8Array
}

/** An immutable cursor over the remaining fragments of a version. */
export interface Fragments<T extends AnyCrdt> {
  readonly type: T
  readonly version: Delta<T>
  /** The index of the next leaf field, and of the next entry in it. */
  readonly leaf: number
  readonly entry: number
  /** The type's own cursor inside a long text or list. Undefined at its start. */
  readonly within: unknown
  /** The number of entries for the next fragment. */
  readonly entries: number
  /** The bytes of the earlier fragments, and their estimated share of the version. */
  readonly bytes: number
  readonly share: number
}

/** The fragments received so far. Immutable. */
export interface Assembly<T extends AnyCrdt> {
  readonly type: T
  /** The full causal context, with the state received so far. */
  readonly version: Delta<T>
  /** The numbers of the received fragments. */
  readonly have: ReadonlySet<number>
  /** The total number of fragments, known once the last one has arrived. */
  readonly count: number | undefined
}

/** The progress of a `diff` that takes many steps. */
export interface Difference {
  /** The version that it has started from. */
  readonly newer: Delta<AnyCrdt>
  readonly maps: readonly LeafField[]
  /** The keys that differ, in groups of one step each. */
  readonly pending: readonly (readonly [map: LeafField, keys: readonly Scalar[]])[]
  /** The rows of the result so far, and their tombstones. */
  readonly state: unknown
  readonly ahead: CausalContext
}

/** The progress of a comparison. */
export interface RangeAsker<T extends AnyCrdt> {
  readonly type: T
  /** The version that is compared; changes made meanwhile do not matter. */
  readonly own: Delta<T>
  /** True if the peer reads struct fields by name, so that schema versions do not matter. */
  readonly isNamed: boolean
  /** The number of answers received. */
  readonly round: number
  /** The ranges still to compare, in order. */
  readonly pending: readonly Range[]
  /** The causal context of the peer's version. */
  readonly head?: Delta<T>
  /** The fingerprint of the peer's whole state. */
  readonly print?: Fingerprint
  /** The peer's state as reconstructed so far: ours, with the differences found. */
  readonly state: State<T>
  /** True if the comparison failed: the peer answered from another version, or too much differs. */
  readonly isLost: boolean
}

export interface Range {
  readonly leaf: LeafField
  readonly prefix: Prefix
}

/** 64 bits as two halves. */
export interface Fingerprint {
  readonly low: number
  readonly high: number
}

/** A path from the root of a map's trie, with five hash bits per level. */
export type Prefix = readonly number[]
