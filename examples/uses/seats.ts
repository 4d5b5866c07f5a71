// Seats that are sold at several counters, each to one person.

import { mapOutcome, register, strong } from 'meldkit'
import type { AskOptions, Store } from 'meldkit/store'
import { resumed } from './crowd'

// #region book
export const schema = { sold: strong(register<{ readonly [seat: string]: string }>({})) }
export type Counter = Store<typeof schema>

/** Books a seat. The outcome holds true if the buyer got it. */
export const book = async (counter: Counter, seat: string, buyer: string, options?: AskOptions) =>
  mapOutcome(
    await counter.sold.update(sold => (seat in sold ? sold : { ...sold, [seat]: buyer }), options),
    sold => sold[seat] === buyer,
  )
// #endregion

/** Every counter tries to sell every seat. Returns the problems found. */
export async function crowd(counters: readonly Counter[], seats: number, sell = book): Promise<readonly string[]> {
  const confirmed = new Map<string, string[]>()
  await Promise.all(
    counters.map(async (counter, at) => {
      for (let number = 0; number < seats; number++) {
        const [seat, buyer] = [`seat ${(number + at) % seats}`, `buyer ${at}`]
        if (await resumed(options => sell(counter, seat, buyer, options)))
          confirmed.set(seat, [...(confirmed.get(seat) ?? []), buyer])
      }
    }),
  )
  const sold = await resumed(options => (counters[0] as Counter).sold.read(options))
  return Array.from({ length: seats }, (_, at) => `seat ${at}`).flatMap(seat => {
    const buyers = confirmed.get(seat) ?? []
    return buyers.length === 1 && buyers[0] === sold[seat]
      ? []
      : [`${seat} was sold to ${buyers.join(' and ') || 'nobody'}, and belongs to ${sold[seat]}`]
  })
}
