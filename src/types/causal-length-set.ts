/** A set that counts how often each element was added and deleted. */

import { emptyContext } from '../clocks/causal-context'
import { counterMax } from '../clocks/dot'
import { invariant } from '../core/base/error'
import type { Champ } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { buildingBlock } from './block'
import type { Crdt, Scope } from './contract'
import { toggleSet } from './dot-map'

/**
 * The state of a `causalLengthSet`: a count for each element ever added. The count is odd while the element is present.
 */
export type CausalLengthSetState<Element extends Scalar> = Champ<Element, number>

/** The edit methods of a `causalLengthSet`. */
export interface CausalLengthSetEdit<Element> {
  /** Adds an element. Does nothing if it is present. */
  add(element: Element): void
  /** Deletes an element. Does nothing if it is absent. */
  delete(element: Element): void
  /** Removes an element from the set, exactly like `delete`. */
  remove(element: Element): void
  /** Deletes all elements. */
  clear(): void
  /** Returns true if the element is in the set, including edits made earlier in this change. */
  has(element: Element): boolean
  /** The number of elements. The first read is O(n). */
  readonly size: number
}

/** The type that {@link causalLengthSet} returns. */
export interface CausalLengthSet<Element extends Scalar>
  extends Crdt<CausalLengthSetState<Element>, ReadonlySet<Element>, CausalLengthSetEdit<Element>, 'lattice'> {}

// This is the set of Yu & Rostad (PaPoC 2020). Only the representation differs: the lengths are in a persistent map,
// and a delta names the elements that it changes.
/**
 * Creates a compact set for marks such as "starred". In a conflict, the replica that toggled the element more often
 * wins.
 *
 * @throws InvariantError `value` when an element is not a well-formed string, a finite number, a boolean or null.
 * @throws InvariantError `counter-exhausted` when an element has been toggled 2^50 - 1 times.
 *
 * @example
 * ```ts
 * import { causalLengthSet, eventual } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ starred: eventual(causalLengthSet<string>()) })
 * store.starred.change(starred => starred.add('mail-1'))
 * store.starred.value.has('mail-1') // => true
 * ```
 *
 * @remarks
 * It stores no authors, so `why` lists no writes. An element's count of toggles takes one byte up to 127.
 *
 * Undo skips an element that another replica has toggled since. It can miss that toggle if one struct has two of these
 * sets with the same element.
 *
 * @see docs/types/sets.md#causallengthset
 */
export function causalLengthSet<Element extends Scalar>(): CausalLengthSet<Element> {
  const set = toggleSet<Element, number>('causalLengthSet', lengths, (length, isPresent) => {
    if (isOdd(length.peek()) !== isPresent) incrementLength(length)
  })
  return {
    ...set,
    kind: 'lattice',
    // Counts need no causal context. With empty contexts, the join keeps unmatched keys without visiting them.
    join: (a, b, _, __, owner) => set.join(a, b, emptyContext(), emptyContext(), owner),
    since: (newer, older, gap) => set.since(newer, older, { ...gap, resend: false }),
  }
}

/** The type stored for each element: a positive count, merged by maximum. */
export const lengths: Crdt<number, boolean, unknown, 'causal'> = {
  tag: 'causalLength',
  version: 1,
  // `dotMapParts` requires a causal child. The set itself is a lattice, and is never cleared.
  kind: 'causal',
  children: [],
  ...buildingBlock('causalLength', 0),
  join: (a, b) => Math.max(a, b),
  view: isOdd,
  edit: () => undefined,
  clear: () => 0,
  alive: isOdd,
  compact: length => length,
  since: (newer, older) => (newer > older ? newer : 0),
  write: (writer, length) => writer.uint(length),
  read(reader) {
    const length = reader.uint()
    return length <= counterMax ? length : reader.refuse('a length of at most 2^50 - 1', length)
  },
}

export function isOdd(length: number): boolean {
  return length % 2 === 1
}

export function incrementLength(scope: Scope<number>): void {
  const length = scope.peek()
  invariant(
    length < counterMax,
    'counter-exhausted',
    () => `An element can be added or deleted 2^50 - 1 times, got ${length}. Use a new element.`,
  )
  scope.emit(length + 1)
}
