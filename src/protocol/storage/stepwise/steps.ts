/** Work on a large state that can pause between the entries of its maps and sets, at any depth. */

import { memoByIdentity } from '../../../core/base/memo'
import type { Steps } from '../../../core/base/steps'
import { type AnyChamp, champEach } from '../../../core/collections/champ'
import type { Composite } from '../../../types/block'
import type { AnyCrdt } from '../../../types/contract'

/** The cost of finding or adding one entry of a map. */
export const entryCost = 16

export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}

/** Returns how a method of a type combines those of its children, or undefined if it must be called as a whole. */
export function compositionOf(type: AnyCrdt, method: Exclude<keyof Composite, 'kind'>): Composite['kind'] | undefined {
  return type.composite?.[method] === type[method] ? type.composite.kind : undefined
}

/** Returns the types of a tuple's items, or of a struct's declared fields. */
export const childTypesOf = (type: AnyCrdt): readonly AnyCrdt[] => (type.composite as unknown as Children).parts

/** Returns the type of a map's values. */
export const cellOf = (type: AnyCrdt): AnyCrdt => (type.composite as unknown as Children).cell ?? present

interface Children {
  readonly parts: readonly AnyCrdt[]
  readonly cell?: AnyCrdt
}

/** The values of a map that has only keys. */
const present = { bottom: false, read: () => true, write() {}, join: () => true } as unknown as AnyCrdt

/** Returns true if a type is or contains a map. The entries of other types take one step each. */
export const hasMaps: (type: AnyCrdt) => boolean = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): boolean => {
  const kind = type.composite?.kind
  return kind === 'tuple' || kind === 'struct' ? childTypesOf(type).some(hasMaps) : kind !== undefined
})

/** A value with at most this many entries takes one step, which is faster than several. */
export const fewEntries = 32

/** Counts the entries of all maps in a state. It may stop above `fewEntries`. */
export function entriesIn(type: AnyCrdt, state: unknown): number {
  const kind = compositionOf(type, 'read')
  if (kind === undefined || state === type.bottom) return 0
  if (kind === 'tuple' || kind === 'struct')
    return childTypesOf(type).reduce((sum, child, i) => sum + entriesIn(child, (state as readonly unknown[])[i]), 0)
  const cell = cellOf(type)
  let count = (state as AnyChamp).size
  if (count <= fewEntries && cell.composite !== undefined)
    champEach(state as AnyChamp, value => {
      if (count <= fewEntries) count += entriesIn(cell, value)
    })
  return count
}

/** Returns the state of a tuple. An empty one must be the type's own `bottom`. */
export const tupleOf = ({ bottom }: AnyCrdt, states: readonly unknown[]): unknown =>
  states.every((state, i) => state === bottom[i]) ? bottom : states.slice()
