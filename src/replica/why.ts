/** Explains a value by the writes that won and lost. */

import { forReaders } from '../codec/read-only'
import { InvariantError, show } from '../core/base/error'
import type { Scalar } from '../core/collections/key'
import type { AnyCrdt, Explanation } from '../types/contract'
import { type Contribution, shownState, shownType } from '../types/contract'
import { reasonsOf } from '../types/reasons'
import type { Delta } from './replica'

/** Returns the writes that produce the value at a path, and those that are kept but hidden. */
export function why<T extends AnyCrdt>(type: T, version: Delta<T>, path: readonly Scalar[] = []): Explanation {
  let at: readonly [type: AnyCrdt, state: unknown] = [type, shownState(type, version.state)]
  path.forEach((step, i) => {
    const [parent, state] = at
    at = reasonsOf(parent).part?.(state as never, step) ?? refusePath(parent, path, i)
  })
  const found = reasonsOf(at[0]).why(at[1] as never)
  return { ...found, winners: found.winners.map(shownWrite), losers: found.losers.map(shownWrite) }
}

function shownWrite(write: Contribution): Contribution {
  const value = forReaders(write.value)
  return value === write.value ? write : { ...write, value }
}

function refusePath(parent: AnyCrdt, path: readonly Scalar[], i: number): never {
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
