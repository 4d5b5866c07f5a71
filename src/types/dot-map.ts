/**
 * The state of sets and maps: a persistent map from keys to states of one type, joined key by key.
 *
 * Keys with an empty state are omitted. A join skips parts that both states share by reference. So it costs O(d log n)
 * for d differing keys, and a delta costs only the keys that it names. Sets and maps add a view and mutators; a set is
 * a map of flags.
 *
 * Source: Almeida, Shoker & Baquero (JPDC 2018), section 7 (DotMap).
 */

import { isWellFormed } from '../clocks/replica-id'
import { isScalar } from '../codec/value'
import { InvariantError, show, showKind } from '../core/base/error'
import {
  type Champ,
  champEach,
  champEntries,
  champGet,
  champOf,
  champSingle,
  champUpdate,
  emptyChamp,
  sortedEntries,
} from '../core/collections/champ'
import { champFrom, eachSorted } from '../core/collections/champ-build'
import { joinChamps } from '../core/collections/champ-join'
import type { Scalar } from '../core/collections/key'
import { buildingBlock, composite } from './block'
import { setView } from './champ-view'
import {
  type AnyCausalCrdt,
  type AnyCrdt,
  type Crdt,
  keepsShared,
  type Scope,
  type State,
  scopeAt,
  touchesOnlyNamed,
} from './contract'

/** A persistent map from keys to the states of one child type. */
export type DotMap<Key extends Scalar, ChildState> = Champ<Key, ChildState>

/** The members of a keyed type, except for its identity, view and mutators. */
export type DotMapParts<Key extends Scalar, ChildState> = Omit<
  Crdt<DotMap<Key, ChildState>, unknown, unknown>,
  'tag' | 'version' | 'kind' | 'children' | 'view' | 'edit' | 'facets' | 'join'
> & {
  /** The type stored under each key. */
  readonly cell?: AnyCrdt
  /** Merges two maps key by key. `visit` is called for each pair of nodes inspected, for complexity tests. */
  join(
    ...args: [...Parameters<Crdt<DotMap<Key, ChildState>, unknown, unknown>['join']>, visit?: () => void]
  ): DotMap<Key, ChildState>
}

/**
 * Creates the join, codec and other shared members of a custom map or set. Decoding rejects keys that fail `isKey`.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { dotMapParts } from 'meldkit/types'
 *
 * const parts = dotMapParts(pnCounter(), key => typeof key === 'number')
 * parts.alive(parts.bottom) // => false
 * ```
 */
export function dotMapParts<Key extends Scalar, Child extends AnyCausalCrdt>(
  child: Child,
  isKey: (key: Scalar) => boolean,
): DotMapParts<Key, State<Child>> {
  return partsWith(child, isKey, (state, visit) => {
    for (const [key, part] of sortedEntries(state)) visit(part, key)
  })
}

/** Like `dotMapParts`, for string keys. It is separate so that a page with only sets does not load the faster sort. */
export function textMapParts<Child extends AnyCausalCrdt>(child: Child): DotMapParts<string, State<Child>> {
  return partsWith(child, isText, eachSorted)
}

function partsWith<Key extends Scalar, Child extends AnyCausalCrdt>(
  child: Child,
  isKey: (key: Scalar) => boolean,
  eachInOrder: typeof eachSorted,
): DotMapParts<Key, State<Child>> {
  type S = State<Child>
  return composite<DotMapParts<Key, S>>('map', {
    ...partsWithoutCodec<Key, Child>(child),
    write(writer, state) {
      let previous: Key | undefined
      const one = (part: S, key: Key): void => {
        writer.beginTuple()
        writer.key(key, previous)
        child.write(writer, part)
        writer.end()
        previous = key
      }
      writer.beginList(state.size)
      if (writer.anyOrder) champEach(state, one)
      else eachInOrder(state, one)
      writer.end()
    },
    read(reader) {
      let previous: Scalar | undefined
      const keys: Key[] = []
      const parts = reader.list(() =>
        reader.tuple(() => {
          const key = reader.key(previous) as Key
          if (!isKey(key)) reader.refuse('a key of the right type', key)
          previous = key
          keys.push(key)
          const part = child.read(reader) as S
          return part === child.bottom ? reader.refuse('a non-empty entry', key) : part
        }),
      )
      return champFrom(keys, parts)
    },
  })
}

/** Returns the members of a map that has an encoding of its own. */
export function partsWithoutCodec<Key extends Scalar, Child extends AnyCausalCrdt>(
  child: Child,
): Omit<DotMapParts<Key, State<Child>>, 'write' | 'read'> {
  type S = State<Child>
  const none = child.bottom as S
  const bottom = emptyChamp<Key, S>()
  const keep = (state: S): S | undefined => (state === none ? undefined : state)
  const mapped = (state: DotMap<Key, S>, change: (part: S) => S): DotMap<Key, S> => {
    let changed = state
    champEach(state, (part, key) => {
      const next = change(part)
      if (next !== part) changed = champUpdate(changed, key, () => keep(next))
    })
    return changed
  }
  return {
    cell: child,
    ...buildingBlock('dotMap', bottom),
    join(a, b, seenByA, seenByB, owner, visit) {
      if (b.size === 1 && touchesOnlyNamed(seenByB) && !seenByA.names) {
        // Fast path: a delta with one key updates one path of `a`, in place if `owner` allows it.
        const key = b.slots[0] as Key
        const theirs = b.slots[1] as S
        return champUpdate(
          a,
          key,
          (ours: S = none) => keep(child.join(ours, theirs, seenByA, seenByB, null) as S),
          owner,
        )
      }
      const both = (ours: S, theirs: S): S | undefined => keep(child.join(ours, theirs, seenByA, seenByB, null) as S)
      return joinChamps(a, b, {
        both,
        // A key that only one operand has is visited in two cases: the other operand may have removed its writes, or
        // its own operand has tombstones for its own writes, which the join drops.
        onlyA: touchesOnlyNamed(seenByB) && !seenByA.names ? null : ours => both(ours, none),
        onlyB: touchesOnlyNamed(seenByA) && !seenByB.names ? null : theirs => both(none, theirs),
        looksIntoShared: !keepsShared(seenByA, seenByB),
        visit,
      })
    },
    clear(state) {
      const cleared: [Key, S][] = []
      champEach(state, (part, key) => {
        const delta = child.clear(part) as S
        if (delta !== none) cleared.push([key, delta])
      })
      return champOf(cleared)
    },
    alive: state => someValue(state, part => child.alive(part)),
    compact: (state, horizon) => mapped(state, part => child.compact(part, horizon) as S),
    ...(child.withoutHistory && {
      withoutHistory: (state: DotMap<Key, S>) => mapped(state, part => child.withoutHistory?.(part) as S),
    }),
    since(newer, older, gap) {
      const keys: Key[] = []
      const parts: S[] = []
      const compare = (ours: S, theirs: S, key: Key): S | undefined => {
        const part = child.since(ours, theirs, gap) as S
        if (part !== none) {
          keys.push(key)
          parts.push(part)
        }
        return keep(ours)
      }
      const onlyA = (ours: S, key: Key) => compare(ours, none, key)
      const onlyB = (theirs: S, key: Key) => compare(none, theirs, key)
      if (older.size === 0) champEach(newer, onlyA)
      // The join only pairs the entries. Its result is `newer` again.
      else joinChamps(newer, older, { both: compare, onlyA, onlyB, looksIntoShared: gap.resend })
      return champFrom(keys, parts)
    },
  }
}

/**
 * Adds the property `size` to the mutators of a set or map.
 *
 * Mutators are made for every change, so they share one getter: V8 turns a literal with a getter of its own into a slow
 * dictionary.
 */
export function withSize<Edit>(count: () => number, mutators: Omit<Edit, 'size'>): Edit {
  ;(mutators as unknown as Counted)[countOf] = count
  return Object.defineProperty(mutators, 'size', sizeProperty) as Edit
}

const countOf: unique symbol = /* @__PURE__ */ Symbol('count')

interface Counted {
  [countOf]: () => number
}

const sizeProperty = {
  enumerable: true,
  get(this: Counted): number {
    return this[countOf]()
  },
}

export function isText(key: Scalar): key is string {
  return typeof key === 'string'
}

export function checkKey(key: string): string {
  if (typeof key !== 'string' || !isWellFormed(key))
    throw new InvariantError('value', `A key must be a well-formed string, got ${show(key)}. Nothing was written.`)
  return key
}

/**
 * Creates the scope for the state under one key of a dot map.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { type DotMap, keyScope, type PnCounterState, type Scope } from 'meldkit/types'
 *
 * const counterAt = (scope: Scope<DotMap<number, PnCounterState>>, key: number) =>
 *   pnCounter().edit(keyScope(scope, pnCounter(), key))
 * ```
 */
export function keyScope<Key extends Scalar, Child extends AnyCausalCrdt>(
  scope: Scope<DotMap<Key, State<Child>>>,
  child: Child,
  key: Key,
): Scope<State<Child>> {
  return scopeAt(scope, { key, bottom: child.bottom }, stateAt<Key, State<Child>>, deltaAt<Key, State<Child>>)
}

interface KeyPosition<Key, S> {
  readonly key: Key
  readonly bottom: S
}

function stateAt<Key extends Scalar, S>(state: DotMap<Key, S>, { key, bottom }: KeyPosition<Key, S>): S {
  return champGet(state, key) ?? bottom
}

function deltaAt<Key extends Scalar, S>(delta: S, { key }: KeyPosition<Key, S>): DotMap<Key, S> {
  return champSingle(key, delta)
}

/** Validates a set element, and converts -0 to 0. */
export function checkElement<Element extends Scalar>(element: Element): Element {
  if (!isScalar(element))
    throw new InvariantError(
      'value',
      'An element must be a well-formed string, a finite number, a boolean or null, ' +
        `got ${showKind(element)}. Keep records in an orMap keyed by their id.`,
    )
  return element === 0 ? (0 as Element) : element
}

export function someValue<S>(state: DotMap<Scalar, S>, test: (part: S) => boolean): boolean {
  for (const [, part] of champEntries(state)) if (test(part)) return true
  return false
}

/** Adds the identity of a built-in set or map to its shared members. */
export function keyedType<Parts>(tag: string, parts: Parts) {
  return { ...parts, tag, version: 1, kind: 'causal', children: [], isKeyed: true } as const
}

/** Creates a set that stores a boolean `cell` for each element. Both adds and deletes `write` to that cell. */
export function toggleSet<Element extends Scalar, Cell>(
  tag: string,
  cell: Crdt<Cell, boolean, unknown, 'causal'>,
  write: (scope: Scope<Cell>, isPresent: boolean) => void,
) {
  const view = setView<Element, Cell>({ shows: cell.view })
  const edit = (scope: Scope<DotMap<Element, Cell>>) => {
    const at = (element: Element): Scope<Cell> => keyScope(scope, cell, checkElement(element))
    const remove = (element: Element): void => write(at(element), false)
    const mutators = {
      add: (element: Element) => write(at(element), true),
      delete: remove,
      remove,
      has: (element: Element) => cell.view(at(element).peek()),
      clear: () => view(scope.read()).forEach(remove),
    }
    return withSize<typeof mutators & { readonly size: number }>(() => view(scope.read()).size, mutators)
  }
  const parts = dotMapParts<Element, typeof cell>(cell, () => true)
  return { ...keyedType(tag, parts), view, edit }
}
