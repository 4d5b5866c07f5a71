/** Time travel for types that keep their history. */

import { contextLeq, contextOf, emptyContext, joinContexts, subtractContexts } from '../clocks/causal-context'
import { authoredDots } from '../clocks/initial-writer'
import type { VersionVector } from '../clocks/version-vector'
import { InvariantError, invariant } from '../core/base/error'
import type { AnyCrdt, State } from '../types/contract'
import { latestStamp, marksWithin } from './chain'
import { usable } from './copies'
import { type Delta, makeDelta } from './replica'

// O(n) for n spans. Any vector works, even one that no replica ever had. Elements whose parents it omits are hidden.
/**
 * Returns the past version at a version vector. You can read and compare the result, but not edit it.
 *
 * Works for sequences, such as texts and rich texts, and for structs that contain only those.
 *
 * @throws InvariantError `argument` if the vector includes changes that the version has not seen.
 * @throws InvariantError `history` if the type keeps no history, or lost it to `compact` or to encoding with
 * `history: false`.
 *
 * @example
 * ```ts
 * import { at, change, replica, text, versionOf, view } from 'meldkit'
 *
 * const Note = text()
 * const [one] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'tea'))
 * const [two] = change(Note, one, note => note.replace(0, 3, 'coffee'))
 * view(Note, two) // => 'coffee'
 * view(Note, at(Note, two, versionOf(one.seen))) // => 'tea'
 * ```
 *
 * @see docs/time-travel.md
 */
export function at<T extends AnyCrdt>(type: T, version: Delta<T>, vector: VersionVector): Delta<T> {
  // Initial content comes before every version.
  const seen = joinContexts(contextOf(vector), subtractContexts(version.seen, authoredDots(version.seen)))
  invariant(
    contextLeq(seen, version.seen),
    'argument',
    () =>
      'at: the version vector includes changes that this version has not seen. Pass the vector of an earlier version.',
  )
  if (type.at === undefined)
    throw new InvariantError(
      'history',
      `The type ${type.tag} keeps no history. Keep a reference to the old version instead.`,
    )
  const state = type.at(usable(type, version).state, seen, false) as State<T>
  const chains = marksWithin(version.chains, version.chains, seen)
  return makeDelta<T>(false, seen, emptyContext(), chains, latestStamp(chains), state)
}
