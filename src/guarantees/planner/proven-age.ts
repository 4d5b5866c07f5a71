/** The provable age of bounded fields. */

import type { Bounded } from '../../schema/fields/bounded'
import type { AnyCrdt } from '../../types/contract'
import type { Tries } from './asked-costs'
import type { Places } from './topology'
import { type Drawer, drawerOf, tried } from './trials'

/** A bounded field polls the members three times per bound, with jitter, as in `guarantees/bounded/part.ts`. */
function pauseMs(stalenessMs: number, { below }: Drawer): number {
  const mostMs = stalenessMs / 3
  for (;;) {
    const ms = mostMs - below(mostMs / 4)
    // A read falls into a long pause more often than into a short one.
    if (below(mostMs) < ms) return ms
  }
}

/** Samples the time since the start of the last poll that all members answered, in ascending order. */
export function provenAgesMs(
  { stalenessMs }: Bounded<AnyCrdt>,
  places: Places,
  { trials, seed }: Tries,
): readonly number[] {
  const { readers, members, between } = places
  const drawer = drawerOf(seed)
  return tried(trials, at => {
    const reader = readers[at % readers.length] as string
    const others = members.filter(member => member !== reader)
    if (others.length === 0) return 0
    const answers = others.map(member => drawer.ms(between(reader, member)) + drawer.ms(between(reader, member)))
    return Math.max(...answers) + drawer.below(pauseMs(stalenessMs, drawer))
  })
}

/** Returns the probability of a fresh read. All members must be up, because any of them may have a newer write. */
export function provenPart(
  { stalenessMs }: Bounded<AnyCrdt>,
  { readers, members, upOf }: Places,
  ages: readonly number[],
): number {
  const young = ages.filter(ms => ms <= stalenessMs).length / ages.length
  const allUp = readers.map(reader =>
    members.reduce((all, member) => (member === reader ? all : all * upOf(member)), 1),
  )
  return (young * allUp.reduce((sum, chance) => sum + chance, 0)) / readers.length
}
