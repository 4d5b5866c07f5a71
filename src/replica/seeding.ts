/** The interface to initial content, whose code only programs that use `withInitial` bundle. */

import type { AnyCrdt } from '../types/contract'
import type { Delta, Replica } from './replica'

/** The change that writes the initial content of one field. Every replica computes the same one. */
export interface Seed {
  readonly delta: Delta<AnyCrdt>
  /** Returns true if a state has nothing in that field. */
  isUntouched(state: unknown): boolean
}

type Changed<T extends AnyCrdt> = readonly [Replica<T>, Delta<T>]

/** The functions behind `Crdt.seeding`. `withInitial` supplies them, so other programs do not bundle them. */
export interface Seeding extends NonNullable<AnyCrdt['seeding']> {
  seeds(type: AnyCrdt): readonly Seed[]
  /** Makes a change on top of the initial content. Its delta includes the seeds of the fields that it edits first. */
  change<T extends AnyCrdt>(type: T, replica: Replica<T>, make: (base: Replica<T>) => Changed<T>): Changed<T>
  /** Returns the reason to refuse a delta that has brought other content under the dots of a seed. */
  forgery(type: AnyCrdt, delta: Delta<AnyCrdt>, merged: Delta<AnyCrdt>): string | undefined
}

/** Returns undefined for a type without initial content. */
export function seedingOf(type: AnyCrdt): Seeding | undefined {
  return type.seeding as Seeding | undefined
}
