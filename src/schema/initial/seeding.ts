/**
 * Implements initial content as *seeds*: changes by a reserved writer, which every replica computes identically.
 *
 * A seed shows in an untouched field, travels with the field's first edit, and is verified when a peer sends it. See
 * docs/internals/initial.md.
 */

import { joinContexts } from '../../clocks/causal-context'
import { getOf } from '../../clocks/replica-map'
import { valuesEqual } from '../../codec/value'
import { pathText } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { placesOf, withPlace } from '../../node/sync/leaf-fields'
import { merge } from '../../replica/merge'
import { type Delta, makeReplica } from '../../replica/replica'
import type { Seeding } from '../../replica/seeding'
import type { AnyCrdt } from '../../types/contract'
import { memoIfObject } from '../../views/view'
import { hashOf, type PlacedSeed, seedOf } from './seed'

const seedsOf = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): readonly PlacedSeed[] =>
  placesOf(type).flatMap(place => (place.type.template && seedOf(type, place, place.type.template)) ?? []),
)

function filled(type: AnyCrdt, state: unknown): unknown {
  return seedsOf(type).reduce(
    (whole, { isUntouched, place, delta }) =>
      isUntouched(whole) ? withPlace(whole, place, place.get(delta.state)) : whole,
    state,
  )
}

/** Views are cached by state, so a state must always be filled to the same object. */
const fillerOf = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => memoIfObject(state => filled(type, state)))

function shown(type: AnyCrdt, state: unknown): unknown {
  return seedsOf(type).some(seed => seed.isUntouched(state)) ? fillerOf(type)(state) : state
}

/** A version that has the real seed does not change when it is joined into that seed. */
function isGenuine({ id, place, delta, isUntouched }: PlacedSeed, { seen, chains, state }: Delta<AnyCrdt>): boolean {
  if (!valuesEqual([getOf(seen, id), getOf(chains, id)], [delta.seen.values[0], delta.chains.values[0]])) return false
  // A replica has the dots of fields that are hidden from it.
  if (isUntouched(state)) return true
  const { type, get } = place
  const hash = (part: unknown): number => hashOf(type, type.withoutHistory?.(part) ?? part)
  return hash(type.join(get(delta.state), get(state), delta.seen, seen, null)) === hash(get(state))
}

/** The code that types with initial content bring along. */
export const seeding: Seeding = {
  seeds: seedsOf,
  shown,
  change(type, replica, make) {
    const { id, ahead, chains, stamp, state, log } = replica
    const waiting = seedsOf(type).filter(seed => seed.isUntouched(state))
    if (waiting.length === 0) return make(replica)
    const seen = waiting.reduce((all, seed) => joinContexts(all, seed.delta.seen), replica.seen)
    const latest = Math.max(stamp, ...waiting.map(seed => seed.delta.stamp))
    const [, edit] = make(makeReplica(id, seen, ahead, chains, latest, shown(type, state), log))
    const delta = waiting.reduce(
      (all, seed) => (seed.isUntouched(edit.state) ? all : merge(type, all, seed.delta as typeof all)),
      edit,
    )
    return [merge(type, replica, delta), delta]
  },
  forgery(type, delta, merged) {
    const forged = seedsOf(type).find(seed => getOf(delta.seen, seed.id) && !isGenuine(seed, merged))
    return forged && `The change has forged initial content for ${pathText(forged.place.names) || 'this data'}.`
  },
}
