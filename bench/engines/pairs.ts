/**
 * Two or more ways to do the same, one after the other in one run, so that what else the machine does meets all of
 * them.
 */
import { median } from '../store/figures'

/** Milliseconds in the middle, by the name of the way. */
export type Medians = Readonly<Record<string, number>>

/** Does each in turn, in another order each time, until the time is up; the first twentieth only warms up. */
export async function inTurn(ways: Readonly<Record<string, () => Promise<void>>>, forMs: number): Promise<Medians> {
  const names = Object.keys(ways)
  const times = new Map(names.map(name => [name, [] as number[]]))
  const begunMs = performance.now()
  for (let round = 0; performance.now() - begunMs < forMs; round++) {
    for (let at = 0; at < names.length; at++) {
      const name = names[(at + round) % names.length] as string
      const startMs = performance.now()
      await ways[name]?.()
      const endMs = performance.now()
      if (endMs - begunMs > forMs / 20) times.get(name)?.push(endMs - startMs)
    }
  }
  return Object.fromEntries(names.map(name => [name, median(times.get(name) ?? []) ?? Number.NaN]))
}
