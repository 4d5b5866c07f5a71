/**
 * How old bounded data can be proven to be: members are asked what they have now and then, and the age counts from the
 * question.
 */

import type { Bounded } from '../../schema/fields/bounded'
import type { AnyCrdt } from '../../types/contract'
import type { Tries } from './asked-costs'
import type { Places } from './topology'
import { type Drawer, drawerOf, tried } from './trials'

/**
 * Members are asked three times within the bound, and somewhat earlier by chance, as `guarantees/bounded/part.ts` does.
 */
function pauseMs(stalenessMs: number, { below }: Drawer): number {
  const mostMs = stalenessMs / 3
  for (;;) {
    const ms = mostMs - below(mostMs / 4)
    // A read falls into a long pause more often than into a short one.
    if (below(mostMs) < ms) return ms
  }
}

/** The age at any time, ascending: since the last question that all members have answered. */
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

/**
 * How likely a read is fresh: when all members are up, since each of them might have something newer, and the bound is
 * kept.
 */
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
