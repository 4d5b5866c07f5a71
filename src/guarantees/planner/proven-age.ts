/** The provable age of bounded fields. */

import type { Bounded } from '../../schema/fields/bounded'
import type { AnyCrdt } from '../../types/contract'
import type { Sampling } from './asked-costs'
import type { Deployment } from './topology'
import { type Sampler, samplerOf, sortedSamples } from './trials'

/** A bounded field polls the members three times per bound, with jitter, as in `guarantees/bounded/part.ts`. */
function pauseMs(stalenessMs: number, { below }: Sampler): number {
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
  deployment: Deployment,
  { trials, seed }: Sampling,
): readonly number[] {
  const { readers, members, between } = deployment
  const sampler = samplerOf(seed)
  return sortedSamples(trials, at => {
    const reader = readers[at % readers.length] as string
    const others = members.filter(member => member !== reader)
    if (others.length === 0) return 0
    const answers = others.map(member => sampler.ms(between(reader, member)) + sampler.ms(between(reader, member)))
    return Math.max(...answers) + sampler.below(pauseMs(stalenessMs, sampler))
  })
}

/** Returns the probability of a fresh read. All members must be up, because any of them may have a newer write. */
export function provenPart(
  { stalenessMs }: Bounded<AnyCrdt>,
  { readers, members, upOf }: Deployment,
  ages: readonly number[],
): number {
  const fresh = ages.filter(ms => ms <= stalenessMs).length / ages.length
  const allUp = readers.map(reader =>
    members.reduce((all, member) => (member === reader ? all : all * upOf(member)), 1),
  )
  return (fresh * allUp.reduce((sum, chance) => sum + chance, 0)) / readers.length
}
