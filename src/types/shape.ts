/** Describes types on the wire, so that programs can check and read each other's bytes. */
import { memoByIdentity } from '../core/base/memo'
import { hashKey } from '../core/collections/key'
import type { AnyCrdt } from './contract'

/**
 * Returns the wire identity of a type: its tag, version and children. The children of an open type are omitted.
 *
 * @example
 * ```ts
 * import { pnCounter, struct } from 'meldkit'
 * import { shapeOf } from 'meldkit/types'
 *
 * shapeOf(struct({ likes: pnCounter() })) // => 'struct1(likes:pnCounter1)'
 * ```
 */
export const shapeOf: (type: AnyCrdt) => string = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): string => {
  const named = `${type.tag}${type.version}`
  if (type.isOpen === true || type.children.length === 0) return named
  const children = type.children.map(([name, child]) => (name === '' ? '' : `${name}:`) + shapeOf(child))
  return `${named}(${children.join(',')})`
})

/** Returns the hash that identifies a type in messages. */
export function fingerprintOf(type: AnyCrdt): number {
  return hashKey(shapeOf(type), 0) >>> 0
}

export function isStruct(type: AnyCrdt): boolean {
  return type.tag === 'struct' || type.tag === 'openStruct'
}
