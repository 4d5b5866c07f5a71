/**
 * Records which keys of a map or set a recipe uses, so that it can run on a partly loaded map.
 *
 * A run is valid only if the map had the current row for each of these keys. Otherwise the caller discards it, even if
 * it threw.
 */

import { withPlaceholder } from '../../core/base/facade'
import type { Scalar } from '../../core/collections/key'
import type { AnyCrdt } from '../../types/contract'

/** The keys that one run of a recipe has read or written. */
export interface UsedKeys {
  readonly keys: Set<Scalar>
  /** True if the run depends on all rows, for example through `size` or an iteration. */
  isWhole: boolean
}

const rowTypes = /^((lww|mv|or)Map|(addWins|removeWins|causalLength|growOnly)Set)$/
/** Matches the methods of maps, sets and their views that use only the row named by their first argument. */
const rowMethods = /^(get|has|set|add|at|create|delete|remove)$/

/**
 * Returns true if a type's recipes can run on a subset of its rows. A migrated type may compute one row from several.
 */
export function hasRows({ isKeyed, tag, lens }: AnyCrdt): boolean {
  return isKeyed === true && lens === undefined && rowTypes.test(tag)
}

export function noKeysUsed(): UsedKeys {
  return { keys: new Set(), isWhole: false }
}

/** Wraps the mutators or the view of a type with rows, so that each use is recorded in `used`. */
export function recording<Target extends object>(target: Target, used: UsedKeys): Target {
  const whole = <Result>(result: Result): Result => {
    used.isWhole = true
    return result
  }
  // The target is empty, because a proxy must report the properties of a frozen target unchanged.
  const proxy = new Proxy({} as Target, {
    get(_, name) {
      const member: unknown = Reflect.get(target, name)
      if (typeof name !== 'string' || !rowMethods.test(name)) return whole(member)
      if (typeof member !== 'function') return member
      return (key: unknown, ...rest: unknown[]) => {
        if (isKey(key)) used.keys.add(key)
        return member.call(target, key, ...rest)
      }
    },
    has: (_, name) => whole(Reflect.has(target, name)),
    ownKeys: () => whole([]),
    getPrototypeOf: () => whole(Reflect.getPrototypeOf(target)),
  })
  const native: unknown = target.constructor
  if (native !== Map && native !== Set) return proxy
  // Tools such as `cloneDeep` skip the entries of a proxy. So a view stays a real instance, which inherits from it.
  return Object.setPrototypeOf(withPlaceholder(native === Map ? new Map() : new Set()), proxy)
}

/** Other values can be ignored: they are never the key of a row, and cannot be encoded. */
function isKey(key: unknown): key is Scalar {
  if (typeof key === 'string') return !/\p{Surrogate}/u.test(key)
  return key === null || typeof key === 'boolean' || Number.isFinite(key)
}
