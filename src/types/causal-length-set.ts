/**
 * A set that counts, for each element, how often it came and went.
 */

import { invariant } from '../core/base/error'
import { emptyContext } from '../core/clock/causal-context'
import { counterMax } from '../core/clock/dot'
import type { Champ } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { setView } from './champ-view'
import type { Crdt, Scope } from './contract'
import { checkElement, dotMapParts, keyScope, withSize } from './dot-map'

/** What a causal-length set remembers: for each element ever added its length, which is odd while it is present. */
export type CausalLengthSetState<Element extends Scalar> = Champ<Element, number>

/** The mutators of a causal-length set. */
export interface CausalLengthSetEdit<Element> {
  /** Adds an element; does nothing and takes no dot if it is present. */
  add(element: Element): void
  /** Removes an element; does nothing and takes no dot if it is absent. */
  delete(element: Element): void
  /** The same as `delete`. */
  remove(element: Element): void
  /** Removes all elements that are present. */
  clear(): void
  /** Whether an element is present now, within the change. */
  has(element: Element): boolean
  /** How many elements are present now. The first look is O(n). */
  readonly size: number
}

/** The descriptor type of {@link causalLengthSet}. */
export interface CausalLengthSet<Element extends Scalar>
  extends Crdt<CausalLengthSetState<Element>, ReadonlySet<Element>, CausalLengthSetEdit<Element>, 'lattice'> {}

/**
 * A set of scalars without dots: one small number an element, whoever writes.
 *
 * Under concurrency: an element has a length, 1 with its first add, 2 with its remove, 3 when it is back; the larger
 * length wins. So of concurrent edits the one that follows on more coming and going wins, and an add of what is present
 * is no edit: it does not save the element from a concurrent remove.
 *
 * State: `[[element, length], …]` ascending by element; odd lengths are present. Removed elements stay, as even lengths,
 * for ever: nothing can be compacted. Elements are equal as `===` says (-0 is stored as 0); the view iterates in hash
 * order, equal on all replicas.
 * Cost: O(log n) an edit, for n elements ever added; 1 byte each besides the element. It cannot live under a removable
 * key: an `orMap` refuses it by type.
 *
 * @throws InvariantError `value` when an element is not a scalar, is NaN or infinite, or is ill-formed text.
 * @throws InvariantError `counter-exhausted` when an element has come and gone 2^50 - 1 times.
 *
 * @example
 * ```ts
 * import { causalLengthSet, change, merge, replica, view } from 'meldkit'
 *
 * const Starred = causalLengthSet<string>()
 * const [alice] = change(Starred, replica(Starred, 'alice'), (starred) => starred.add('mail-1'))
 * const bob = merge(Starred, replica(Starred, 'bob'), alice)
 * const [removed] = change(Starred, bob, (starred) => starred.delete('mail-1'))
 * const [same] = change(Starred, alice, (starred) => starred.add('mail-1'))
 * same === alice // => true
 * view(Starred, merge(Starred, removed, same)).has('mail-1') // => false
 * ```
 *
 * @see Yu & Rostad, "A Low-Cost Set CRDT Based on Causal Lengths" (PaPoC 2020). We differ in nothing but the
 *   representation: lengths stand in a persistent map, and a delta names the elements that it changes.
 */
export function causalLengthSet<Element extends Scalar>(): CausalLengthSet<Element> {
  const parts = dotMapParts<Element, typeof lengths>(lengths, () => true)
  const view = setView<Element, number>({ shows: isOdd })
  return {
    ...parts,
    tag: 'causalLengthSet',
    version: 1,
    kind: 'lattice',
    children: [],
    isKeyed: true,
    // Lengths say all: with nothing seen on either side, what only one side has is taken over without a look.
    join: (a, b, _, __, owner) => parts.join(a, b, emptyContext(), emptyContext(), owner),
    since: (newer, older, gap) => parts.since(newer, older, { ...gap, resend: false }),
    view,
    edit(scope) {
      const at = (element: Element): Scope<number> => keyScope(scope, lengths, checkElement(element))
      const turn = (element: Element, on: boolean): void => {
        const length = at(element)
        if (isOdd(length.peek()) !== on) incrementLength(length)
      }
      const remove = (element: Element): void => turn(element, false)
      return withSize(() => view(scope.read()).size, {
        add: element => turn(element, true),
        delete: remove,
        remove,
        has: element => isOdd(at(element).peek()),
        clear() {
          for (const element of view(scope.read())) turn(element, false)
        },
      })
    },
  }
}

/** What stands under an element: a number from 1 on, joined by maximum. */
export const lengths: Crdt<number, boolean, unknown, 'causal'> = {
  tag: 'causalLength',
  version: 1,
  // For the dot map, which asks for causal children; the set itself is a lattice, and is never cleared.
  kind: 'causal',
  children: [],
  bottom: 0,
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
    () => `An element can come and go 2^50 - 1 times, got ${length}. Put it under another name.`,
  )
  scope.emit(length + 1)
}
