/**
 * A set that only grows.
 */

import {
  type Champ,
  champEach,
  champGet,
  champSingle,
  champUpdate,
  emptyChamp,
  sortedEntries,
} from '../core/collections/champ'
import { champFrom } from '../core/collections/champ-build'
import { joinChamps } from '../core/collections/champ-join'
import type { Scalar } from '../core/collections/key'
import { composite } from './block'
import { setView } from './champ-view'
import { type Crdt, latticeParts } from './contract'
import { checkElement, withSize } from './dot-map'

/** The state of a `growOnlySet`: its elements. */
export type GrowOnlySetState<Element extends Scalar> = Champ<Element, true>

/** The edit methods of a `growOnlySet`. */
export interface GrowOnlySetEdit<Element> {
  /** Adds an element. Does nothing if it is present. */
  add(element: Element): void
  /** Returns true if the element is in the set, including edits made earlier in this change. */
  has(element: Element): boolean
  /** The number of elements. */
  readonly size: number
}

/** The type that {@link growOnlySet} returns. */
export interface GrowOnlySet<Element extends Scalar>
  extends Crdt<GrowOnlySetState<Element>, ReadonlySet<Element>, GrowOnlySetEdit<Element>, 'lattice'> {}

/**
 * Creates a set of strings, numbers, booleans or null whose elements can never be deleted.
 *
 * @throws InvariantError `value` when an element is not a well-formed string, a finite number, a boolean or null.
 *
 * @example
 * ```ts
 * import { eventual, growOnlySet } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ handled: eventual(growOnlySet<string>()) })
 * store.handled.change(handled => handled.add('order-1'))
 * store.handled.value.has('order-1') // => true
 * ```
 *
 * @see docs/types/sets.md#growonlyset
 */
export function growOnlySet<Element extends Scalar>(): GrowOnlySet<Element> {
  const bottom = emptyChamp<Element, true>()
  return composite<GrowOnlySet<Element>>('keys', {
    ...latticeParts('growOnlySet', bottom),
    isKeyed: true,
    join(a, b, _seenByA, _seenByB, owner) {
      // Fast path: a delta with one element updates one path of `a`, in place if `owner` allows it.
      if (b.size === 1) return champUpdate(a, b.slots[0] as Element, isThere, owner)
      return joinChamps(a, b, { both: isThere, onlyA: null, onlyB: null })
    },
    view: setView<Element, true>({ shows: isThere }),
    edit: scope =>
      withSize(() => scope.peek().size, {
        add(element) {
          const checked = checkElement(element)
          if (champGet(scope.peek(), checked) !== undefined) return
          scope.take()
          scope.emit(champSingle(checked, true))
        },
        has: element => champGet(scope.peek(), checkElement(element)) !== undefined,
      }),
    alive: state => state !== bottom,
    since(newer, older) {
      const more: Element[] = []
      const onlyA = (_: true, element: Element): true => {
        more.push(element)
        return true
      }
      if (older.size === 0) champEach(newer, onlyA)
      else joinChamps(newer, older, { both: isThere, onlyA, onlyB: null })
      return setOf(more)
    },
    write(writer, state) {
      let previous: Element | undefined
      const one = (element: Element): void => {
        writer.key(element, previous)
        previous = element
      }
      writer.beginList(state.size)
      if (writer.anyOrder === true) champEach(state, (_, element) => one(element))
      else for (const [element] of sortedEntries(state)) one(element)
      writer.end()
    },
    read(reader) {
      let previous: Scalar | undefined
      return setOf(
        reader.list(() => {
          previous = reader.key(previous)
          return previous as Element
        }),
      )
    },
  })
}

function setOf<Element extends Scalar>(elements: readonly Element[]): GrowOnlySetState<Element> {
  return champFrom(elements, elements.map(isThere))
}

function isThere(): true {
  return true
}
