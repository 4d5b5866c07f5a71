/**
 * Continues a writer from saved data, so that a program without a long-lived process needs no new id per request.
 */

import { highestOf, prefixOf, subtractContexts } from '../clocks/causal-context'
import { countReplicas, getOf } from '../clocks/replica-map'
import { fromCaller } from '../codec/caller-stack'
import { invariant, show } from '../core/base/error'
import { isObject } from '../core/base/objects'
import type { AnyCrdt } from '../types/contract'
import { usable } from './copies'
import { type Delta, type Replica, replica, replicaOf } from './replica'

/**
 * Continues writing as `id`, which is safe only if `saved` has every change of `id`, you hold a lock on it, and you
 * save each change before you send it.
 *
 * @param id The writer to continue. It need not have written yet.
 * @param saved A whole replica, usually from `decode` or `fromJson`.
 * @throws InvariantError `replica-id` if `id` is invalid.
 * @throws InvariantError `argument` if `saved` is the delta of a change, or shows that it lacks changes of `id`.
 *
 * @example
 * ```ts
 * import { change, decode, encode, pnCounter, replica, resume, view } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [first] = change(Likes, replica(Likes, 'eu'), likes => likes.increment())
 * const row = encode(Likes, first)
 * const [second] = change(Likes, resume(Likes, 'eu', decode(Likes, row)), likes => likes.increment())
 * view(Likes, second) // => 2
 * second.seen.ids // => ['eu']
 * ```
 *
 * @remarks
 * It cannot check these conditions. If one is broken, two changes share a dot (write id), and a merge usually loses one
 * without an error. So use a new id after you restore a backup, copy the data or delete it.
 *
 * It costs O(log w) for w writers.
 *
 * @see docs/verbs.md#continue-a-writer
 */
export function resume<T extends AnyCrdt>(type: T, id: string, saved: Delta<T>): Replica<T> {
  try {
    const { id: writer, log } = replica(type, id)
    invariant(
      isObject(saved) && 'seen' in saved,
      'argument',
      () => `resume: expected a saved replica, got ${show(saved)}. Decode it first, or call replica() for new data.`,
    )
    const version = usable(type, saved)
    const { names, seen, ahead, chains } = version
    invariant(
      !names || countReplicas(seen) === 0,
      'argument',
      () => 'resume: expected a saved replica, got the delta of a change. Save the first result of change().',
    )
    const last = highestOf(seen, writer)
    // A removal can name a later write, and a version from `at` can end inside a change, where there is no mark.
    const isWhole =
      prefixOf(seen, writer) === last &&
      highestOf(ahead, writer) <= last &&
      (getOf(chains, writer)?.at(-1)?.counter ?? 0) === last
    invariant(
      isWhole,
      'argument',
      () => `resume: the saved data lacks changes of ${writer}. Load all of it, or call replica() with a new id.`,
    )
    return replicaOf(writer, { ...version, ahead: subtractContexts(ahead, seen) }, log)
  } catch (error) {
    throw fromCaller(error, resume)
  }
}
