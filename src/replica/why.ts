/** Explains a value by the writes that won and lost. */

import { InvariantError, show } from '../core/base/error'
import type { Scalar } from '../core/collections/key'
import type { AnyCrdt, Explanation } from '../types/contract'
import { shownState, shownType } from '../types/contract'
import { reasonsOf } from '../types/reasons'
import { usable } from './copies'
import type { Delta } from './replica'

/**
 * Explains a value: returns the writes that produce it (`winners`) and the concurrent writes that are kept but hidden (`losers`).
 *
 * For a map, each write has its `key`, and the writes that make a key present are included. Below a key, only the child is
 * explained.
 *
 * @param path Field names, map keys and set elements, from the outside in. Default: the whole value.
 * @throws InvariantError `argument` if the path does not exist, or a custom type on it has no facets.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, merge, replica, why } from 'meldkit'
 *
 * const Title = lwwRegister('')
 * const [alice] = change(Title, replica(Title, 'alice'), title => title.set('tea'))
 * const [bob] = change(Title, replica(Title, 'bob'), title => title.set('jam'))
 * why(Title, merge(Title, alice, bob)).losers // => [{ dot: '1@alice', value: 'tea', stamp: 1 }]
 * ```
 */
export function why<T extends AnyCrdt>(type: T, version: Delta<T>, path: readonly Scalar[] = []): Explanation {
  let at: readonly [type: AnyCrdt, state: unknown] = [type, shownState(type, usable(type, version).state)]
  path.forEach((step, i) => {
    const [parent, state] = at
    at = reasonsOf(parent).part?.(state as never, step) ?? lost(parent, path, i)
  })
  return reasonsOf(at[0]).why(at[1] as never)
}

function lost(parent: AnyCrdt, path: readonly Scalar[], i: number): never {
  const names = shownType(parent)
    .children.map(([name]) => name)
    .filter(name => name !== '')
  const has =
    names.length > 0
      ? `It has the fields ${names.join(', ')}`
      : reasonsOf(parent).part === undefined
        ? 'It has no parts'
        : 'It has no such entry'
  throw new InvariantError(
    'argument',
    `No ${show(path[i])} at step ${i + 1} of the path ${show(path)}: the parent has the type ${parent.tag}. ${has}.`,
    { path, step: i },
  )
}
