/**
 * Join-semilattices over plain JSON values, their combinators, and a register that replicates one.
 *
 * A lattice value only grows. It tolerates duplicates and reordering without any metadata, but can never shrink or be
 * removed. Use one for high-water marks, progress, or feature sets that only widen.
 *
 * Source: Baquero, Almeida, Cunha & Ferreira, "Composition in state-based CRDTs" (Bulletin of EATCS 123, 2017).
 */

import { isBytes } from '../codec/byte-values'
import { checkValue } from '../codec/check-value'
import { forReaders } from '../codec/read-only'
import {
  containsBytes,
  frozenArray,
  isDate,
  isPlainObject,
  recordFrom,
  type Storable,
  valuesEqual,
} from '../codec/value'
import { show } from '../core/base/error'
import { isObject } from '../core/base/objects'
import { compareKeys, type Scalar } from '../core/collections/key'
import { type Crdt, latticeParts, type Scope } from './contract'
import { refuse, storedValue } from './plain'

/**
 * A merge rule for JSON values that only grow: a join-semilattice with a least value, `bottom`.
 *
 * @see docs/types/registers.md#latticeregister
 */
export interface Lattice<S extends Storable> {
  /** The lattice's name, which is part of the wire format. */
  readonly name: string
  /** The value before the first write. */
  readonly bottom: S
  /** Returns the least upper bound of two values. It must return `a` itself when `b` adds nothing. */
  join(a: S, b: S): S
  /** True if a value belongs to this lattice and is in canonical form. */
  accepts(value: unknown): boolean
}

/**
 * The lattice that keeps the larger number. Its bottom is null.
 *
 * @example
 * ```ts
 * import { maxLattice } from 'meldkit/types'
 *
 * maxLattice.join(3, 5) // => 5
 * ```
 */
export const maxLattice: Lattice<number | null> = /* @__PURE__ */ numberLattice('max', (a, b) => a >= b)

/**
 * The lattice that keeps the smaller number. Its bottom is null.
 *
 * @example
 * ```ts
 * import { minLattice } from 'meldkit/types'
 *
 * minLattice.join(3, 5) // => 3
 * ```
 */
export const minLattice: Lattice<number | null> = /* @__PURE__ */ numberLattice('min', (a, b) => a <= b)

function numberLattice(name: string, covers: (a: number, b: number) => boolean): Lattice<number | null> {
  return Object.freeze<Lattice<number | null>>({
    name,
    bottom: null,
    join: (a, b) => (b === null || (a !== null && covers(a, b)) ? a : b),
    accepts: value => value === null || Number.isFinite(value),
  })
}

/**
 * Creates a lattice of sets, merged by union in O(n). A set is a strictly ascending array of scalars.
 *
 * @example
 * ```ts
 * import { unionLattice } from 'meldkit/types'
 *
 * unionLattice<string>().join(['b'], ['a']) // => ['a', 'b']
 * ```
 */
export function unionLattice<Element extends Scalar>(): Lattice<readonly Element[]> {
  return {
    name: 'union',
    bottom: [],
    join(a, b) {
      const known = new Set(a)
      const more = b.filter(element => !known.has(element))
      return more.length === 0 ? a : Object.freeze([...a, ...more].sort(compareKeys))
    },
    accepts: value =>
      Array.isArray(value) &&
      value.every((element, i) => isScalar(element) && (i === 0 || compareKeys(value[i - 1] as Scalar, element) < 0)),
  }
}

/**
 * Creates a lattice of pairs whose two parts merge independently.
 *
 * @example
 * ```ts
 * import { maxLattice, minLattice, productLattice } from 'meldkit/types'
 *
 * productLattice(maxLattice, minLattice).join([3, 3], [5, 5]) // => [5, 3]
 * ```
 */
export function productLattice<A extends Storable, B extends Storable>(
  first: Lattice<A>,
  second: Lattice<B>,
): Lattice<readonly [A, B]> {
  return {
    name: `product(${first.name},${second.name})`,
    bottom: [first.bottom, second.bottom],
    join(a, b) {
      const parts = [first.join(a[0], b[0]), second.join(a[1], b[1])] as const
      return parts[0] === a[0] && parts[1] === a[1] ? a : Object.freeze(parts)
    },
    accepts: value => Array.isArray(value) && value.length === 2 && first.accepts(value[0]) && second.accepts(value[1]),
  }
}

/**
 * Creates a lattice of pairs in which the pair with the larger first part wins. On a tie, the second parts merge.
 *
 * @param first A totally ordered lattice: max, min, or a lexicographic pair of those. Otherwise a join could invent
 * pairs.
 *
 * @example
 * ```ts
 * import { lexicographicLattice, maxLattice } from 'meldkit/types'
 *
 * lexicographicLattice(maxLattice, maxLattice).join([1, 9], [2, 0]) // => [2, 0]
 * ```
 */
export function lexicographicLattice<A extends Storable, B extends Storable>(
  first: Lattice<A>,
  second: Lattice<B>,
): Lattice<readonly [A, B]> {
  return {
    ...productLattice(first, second),
    name: `lexicographic(${first.name},${second.name})`,
    join(a, b) {
      const isA = first.join(a[0], b[0]) === a[0]
      const isB = first.join(b[0], a[0]) === b[0]
      if (isA !== isB) return isA ? a : b
      const joined = second.join(a[1], b[1])
      return joined === a[1] ? a : Object.freeze([a[0], joined] as const)
    },
  }
}

/**
 * Creates a lattice of objects, merged key by key in O(n). A missing key counts as bottom.
 *
 * @example
 * ```ts
 * import { maxLattice, recordLattice } from 'meldkit/types'
 *
 * recordLattice(maxLattice).join({ a: 1, b: 7 }, { b: 2 }) // => { a: 1, b: 7 }
 * ```
 */
export function recordLattice<S extends Storable>(of: Lattice<S>): Lattice<{ readonly [key: string]: S }> {
  return {
    name: `record(${of.name})`,
    bottom: {},
    join(a, b) {
      const joined = new Map(Object.entries(a))
      let grew = false
      for (const [key, theirs] of Object.entries(b)) {
        const ours = joined.get(key)
        const next = ours === undefined ? theirs : of.join(ours, theirs)
        if (next !== ours) grew = true
        joined.set(key, next)
      }
      return grew ? (recordFrom([...joined].sort(([x], [y]) => compareKeys(x, y))) as typeof a) : a
    },
    accepts: value => isObject(value) && !Array.isArray(value) && Object.values(value).every(part => of.accepts(part)),
  }
}

/** The edit methods of a `latticeRegister`. */
export interface LatticeRegisterEdit<S> {
  /** Merges a value into the register. Does nothing if the value adds nothing. */
  join(state: S): void
}

/** The type that {@link latticeRegister} returns. */
export interface LatticeRegister<S extends Storable> extends Crdt<S, S, LatticeRegisterEdit<S>, 'lattice'> {}

/**
 * Creates a register that merges all writes with the `join` of a lattice, so its value only grows.
 *
 * @throws InvariantError `value` when a written value is not a canonical value of the lattice.
 *
 * @example
 * ```ts
 * import { eventual } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { latticeRegister, maxLattice } from 'meldkit/types'
 *
 * const store = await open({ level: eventual(latticeRegister(maxLattice)) })
 * store.level.change(level => level.join(5))
 * store.level.change(level => level.join(3))
 * store.level.value // => 5
 * ```
 *
 * @remarks
 * Each write that grows a union or record copies it, in O(n). Use `addWinsSet` for a large set.
 *
 * @see docs/types/registers.md#latticeregister
 */
export function latticeRegister<S extends Storable>(lattice: Lattice<S>): LatticeRegister<S> {
  const bottom = canonical(lattice.bottom)
  // A user's join may return an equal copy, or put keys in the order of arrival.
  const join = (a: S, b: S): S => {
    const joined = lattice.join(a, b)
    return valuesEqual(a, joined) ? a : canonical(joined)
  }
  const leq = (a: S, b: S): boolean => valuesEqual(b, lattice.join(b, a))
  const check = (state: unknown): S => {
    const checked = checkValue(state) as S
    return lattice.accepts(checked) ? checked : refuse(`a state of the lattice ${lattice.name}`, state)
  }
  const raise = (scope: Scope<S>, state: S): void => {
    if (!leq(state, scope.read())) scope.emit(state)
  }
  return {
    ...latticeParts(`latticeRegister:${lattice.name}`, bottom),
    join,
    view: forReaders,
    edit: scope => ({ join: state => raise(scope, check(state)) }),
    alive: state => state !== bottom,
    since: (newer, older) => (leq(newer, older) ? bottom : newer),
    write: (writer, state) => writer.value(state),
    read(reader) {
      const state = reader.value()
      if (!lattice.accepts(state)) reader.refuse(`a state of the lattice ${lattice.name}`, state)
      return leq(state as S, bottom) ? bottom : (state as S)
    },
    facets: {
      reconcile(scope, next, keyOf) {
        const checked = check(storedValue(keyOf, next, scope.read()))
        if (!leq(scope.read(), checked))
          refuse(`a state that is not below ${show(scope.read())}, as lattices only grow`, next)
        raise(scope, checked)
      },
      // A lattice only grows, so there is nothing to undo.
      inverse: () => undefined,
      why: () => ({ winners: [], losers: [] }),
    },
  }
}

/** Returns a value in stored form: frozen, and with sorted keys. Parts that have this form keep their identity. */
function canonical<S>(value: S): S {
  if (isBytes(value)) return Object.hasOwn(value, 'toJSON') && Object.isExtensible(value) ? value : checkValue(value)
  const isArray = Array.isArray(value)
  if (!isArray && !isPlainObject(value))
    return isDate(value) && !Object.hasOwn(value, 'setTime') ? checkValue(value) : value
  const keys = isArray ? [] : Object.keys(value as object)
  const given: readonly unknown[] = isArray ? value : Object.values(value as object)
  const parts = given.some(isObject) ? given.map(canonical) : given
  const isStored =
    Object.isFrozen(value) &&
    keys.every((key, i) => i === 0 || (keys[i - 1] as string) < key) &&
    (parts === given ||
      (parts.every((part, i) => part === given[i]) && containsBytes(value) === parts.some(containsBytes)))
  if (isStored) return value
  if (isArray) return frozenArray([...parts]) as S
  return recordFrom(keys.map((key, i) => [key, parts[i]] as const).sort(([a], [b]) => (a < b ? -1 : 1))) as S
}

function isScalar(value: unknown): value is Scalar {
  return value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)
}
