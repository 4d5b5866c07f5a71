/** Copies values into native maps, sets, arrays and objects. */

import { hasMethod, isObject, mapFields } from '../core/base/objects'
import { isBytes } from './byte-values'
import { isDate, isPlainObject } from './value'

/** The result of {@link toPlain}: a value with native, mutable maps, sets and arrays. */
export type Plain<T> = 0 extends 1 & T
  ? T
  : T extends string | number | boolean | bigint | Uint8Array | Date | ((...args: never[]) => unknown)
    ? T
    : T extends ReadonlyMap<infer Key, infer Item>
      ? Map<Key, Plain<Item>>
      : T extends ReadonlySet<infer Element>
        ? Set<Plain<Element>>
        : T extends readonly (infer Item)[]
          ? Item[] extends T
            ? Plain<Item>[]
            : { -readonly [Index in keyof T]: Plain<T[Index]> }
          : T extends Iterable<infer Entry> & { readonly length: number; toJSON(): unknown }
            ? Plain<Entry>[]
            : T extends { readonly roots: infer Roots; get(id: never): unknown }
              ? { roots: Plain<Roots> }
              : T extends object
                ? { -readonly [Name in keyof T]: Plain<T[Name]> }
                : T

/**
 * Returns a deep copy of a value with native maps, sets and arrays, for tests, `postMessage` and Server Components.
 *
 * It takes the value of any type, or `store.value`. Dates and bytes are copied too. A tree becomes `{ roots }`, and the
 * result of `sortBy` an array of entries.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual, toPlain } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ tags: eventual(addWinsSet<string>()) })
 * store.tags.change(tags => tags.add('red'))
 * structuredClone(toPlain(store.value)).tags.has('red') // => true
 * ```
 *
 * @remarks
 * Without `toPlain`, maps, sets and lists are views of the replicated data. Other tools treat them as follows:
 *
 * - `console.log` in Node: Shows the content, also of a store or a handle.
 * - `JSON.stringify`: Writes a map as an object and a set as an array. Do not call `toPlain` first: a native map or set
 *   becomes `{}`.
 * - `union`, `isSubsetOf` and the other set methods: Work on every engine. New sets are native.
 * - `toEqual`, `deepStrictEqual`, lodash's `isEqual`: Compare two views by content. To compare with a literal, use
 *   `toPlain`.
 * - lodash's `cloneDeep`: Returns native maps, sets and arrays. The copy of a tree has no `get`.
 * - `structuredClone`, `postMessage`, IndexedDB: Throw a `DataCloneError`, so use `toPlain`. Text, presence and a rich
 *   text of up to 10,000 spans need no copy.
 * - Props from a Server Component: Use `toPlain`.
 * - Immer, Redux Toolkit: Keep it as it is, since it is no `instanceof Map` or `Set`.
 * - MobX: Copies a map or set, unless you use `observable.ref`.
 * - `react-fast-compare`, `fast-deep-equal`: Compare maps and sets by identity.
 * - es-toolkit's `cloneDeep`: Cannot copy a map or set. Use `toPlain`.
 * - `shallowEqual`, Remeda's `isDeepEqual`, the argument of `toMatchObject`: Can call different maps or sets equal,
 *   because they find no properties. Use `===`, or `toPlain` for a deep comparison.
 *
 * @see docs/types/README.md#convert-a-value-to-plain-objects
 */
export function toPlain<T>(value: T): Plain<T> {
  return plainCopy(value) as Plain<T>
}

/** Like `toPlain`, but the objects in `kept` are not copied. */
export function plainCopy(value: unknown, kept?: WeakSet<object>): unknown {
  // Only a cycle reuses a copy. Rows can share a default value, and an edit of one copy must not change the rest.
  const ancestors = new Map<object, object>()
  // A tree can be too deep for recursion.
  const tasks: (() => void)[] = []

  function copyOf(part: unknown): unknown {
    if (!isObject(part) || kept?.has(part)) return part
    if (isBytes(part)) return new Uint8Array(part)
    if (isDate(part)) return new Date(+part)
    if (ancestors.has(part)) return ancestors.get(part)
    const copy = shallowCopy(part)
    if (copy === undefined) return part
    tasks.push(() => {
      ancestors.set(part, copy)
      tasks.push(() => ancestors.delete(part))
      replaceItems(copy, copyOf)
    })
    return copy
  }

  const result = copyOf(value)
  while (tasks.length > 0) tasks.pop()?.()
  return result
}

/** Returns undefined for an instance of an unknown class. */
export function shallowCopy(value: object): object | undefined {
  if (Symbol.iterator in value) {
    const items = value as Iterable<never>
    // The second case is the result of `sortBy`.
    if (Array.isArray(value) || ('length' in value && hasMethod(value, 'toJSON'))) return [...items]
    if ('size' in value && hasMethod(value, 'has')) return hasMethod(value, 'get') ? new Map(items) : new Set(items)
  }
  return isPlainObject(value) ? mapFields(value, item => item) : undefined
}

/** Replaces the items of a result of `shallowCopy` in place. */
export function replaceItems(copy: object, replace: (item: unknown) => unknown): void {
  if (Array.isArray(copy)) for (let i = 0; i < copy.length; i++) copy[i] = replace(copy[i])
  else if (copy instanceof Map) for (const [key, item] of copy) copy.set(key, replace(item))
  else if (copy instanceof Set) {
    const elements = [...copy]
    copy.clear()
    for (const element of elements) copy.add(replace(element))
  } else {
    // Each key is already an own property, so assigning `__proto__` is safe.
    for (const [key, item] of Object.entries(copy)) Reflect.set(copy, key, replace(item))
  }
}
