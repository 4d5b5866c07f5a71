/** Explains a value by the writes that won and lost, and an absent row by its deletion. */

import { forReaders } from '../codec/read-only'
import { explained, InvariantError, show } from '../core/base/error'
import type { Scalar } from '../core/collections/key'
import { type AnyCrdt, type PathStep, shownState, shownType } from '../types/contract'
import type { Contribution, PathExplanation } from '../types/explanation'
import { reasonsOf } from '../types/reasons'
import type { Delta } from './replica'

/**
 * Returns the writes that produce the value at a path, and those that are kept but hidden. The first absent row on the
 * path is explained instead. The steps below it are still checked against the type.
 */
export function why<T extends AnyCrdt>(type: T, version: Delta<T>, path: readonly Scalar[] = []): PathExplanation {
  let at: PathStep = [type, shownState(type, version.state)]
  let found: PathExplanation | undefined
  path.forEach((step, i) => {
    const [parent, state] = at
    at =
      reasonsOf(parent).part?.(state, step) ??
      reasonsOf(parent).explainRow?.(state, step, found) ??
      refusePath(parent, path, i)
    found ??= at[2]
  })
  found ??= reasonsOf(at[0]).why(at[1])
  return { ...found, winners: found.winners.map(shownWrite), losers: found.losers.map(shownWrite) }
}

function shownWrite(write: Contribution): Contribution {
  const value = forReaders(write.value)
  return value === write.value ? write : { ...write, value }
}

function refusePath(parent: AnyCrdt, path: readonly Scalar[], i: number): never {
  const message = explained(
    'argument',
    `No ${show(path[i])} at step ${i + 1} of the path ${show(path)}: ${describeParent(parent)}`,
    show(path),
  )
  throw new InvariantError('argument', message, { path, step: i })
}

function describeParent(parent: AnyCrdt): string {
  const names = shownType(parent).children.flatMap(([name]) => name || [])
  const start = `the parent has the type ${parent.tag}.`
  if (names.length > 0) return `${start} It has the fields ${names.join(', ')}.`
  return `${start} It has no ${reasonsOf(parent).part === undefined ? 'parts' : 'such entry'}.`
}
