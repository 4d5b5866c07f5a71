/**
 * A lens is a type with the states and bytes of a stored type, but with its own view, mutators and facets (the code
 * behind undo, `reconcile` and `why`).
 */

import { InvariantError } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import type { AnyCrdt, Lens } from '../../types/contract'
import { isStruct } from '../../types/shape'
import { struct } from '../../types/struct'

type Surface = Required<Pick<AnyCrdt, 'view' | 'edit' | 'facetsFrom'>>

/** Returns a type with another view, other mutators and other facets. */
export function withSurface({ facets: _, ...type }: AnyCrdt, surface: Surface): AnyCrdt {
  return { ...type, ...surface }
}

export function lensType<L extends Lens>(lens: L, surface: Surface): AnyCrdt {
  return { ...withSurface(lens.stored, surface), lens }
}

/** Returns a type without lenses at any depth. A node gets only such types, so it never converts a value. */
export const storedType: (type: AnyCrdt) => AnyCrdt = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): AnyCrdt => {
  if (type.lens !== undefined) return type.lens.stored
  const children = type.children.map(([name, child]) => [name, storedType(child)] as const)
  if (children.every(([, child], i) => child === type.children[i]?.[1])) return type
  const plain = isStruct(type) ? struct(Object.fromEntries(children)) : type.withChild?.(children[0]?.[1] as never)
  if (plain === undefined) return type
  // The join and the bottom stay: states are compared by identity, and a tree's join feeds the cache of its view.
  return withSurface({ ...type, children }, { view: plain.view, edit: plain.edit, facetsFrom: find => find(plain) })
})

/** Returns `fallback` if `compute` throws. A view must not throw, whatever a peer has written. */
export function orElse<T>(compute: () => T, fallback: T): T {
  try {
    return compute()
  } catch {
    return fallback
  }
}

/** Rejects a migration. */
export function impossible(message: string): never {
  throw new InvariantError('schema', message)
}

/** Returns the message of anything thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/** The instruction for changes that no lens can make. */
export const copyInstead =
  'Add a field with a new name using added(…), and let one replica copy the value after all clients have upgraded.'
