/** Lets the start of a node do long work in slices. A browser has no slicer, and so loads nothing of `stepwise/`. */

import type { Steps } from '../../core/base/steps'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt, Schemas } from '../../types/contract'
import type { Loaded, Stored } from '../state/class-state'

export interface Slicer {
  /**
   * Returns the result of `steps`, which reads the records under `prefix`, or undefined if the caller should read them
   * at once. It throws until the result is ready, and the start is then repeated.
   */
  prepare<Result>(prefix: string, records: ReadonlyMap<string, Uint8Array>, steps: Steps<Result>): Result | undefined
  /** Prepares eventual or causal data. */
  load(stored: Stored<AnyCrdt>, snapshotBytes: number): Loaded<AnyCrdt> | undefined
  decode(type: AnyCrdt, bytes: Uint8Array, schemas?: Schemas): Steps<Delta<AnyCrdt> | undefined>
}
