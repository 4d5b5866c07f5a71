/** Interleaves several variants of a task, so that machine load affects them equally. */
import { median } from '../shared/figures'

/** The median milliseconds of each variant. */
export type Medians = Readonly<Record<string, number>>

/** Runs the variants in changing order until the time is up. The first 5 % is a warm-up. */
export async function inTurn(variants: Readonly<Record<string, () => Promise<void>>>, forMs: number): Promise<Medians> {
  const names = Object.keys(variants)
  const times = new Map(names.map(name => [name, [] as number[]]))
  const begunMs = performance.now()
  for (let round = 0; performance.now() - begunMs < forMs; round++) {
    for (let at = 0; at < names.length; at++) {
      const name = names[(at + round) % names.length] as string
      const startMs = performance.now()
      await variants[name]?.()
      const endMs = performance.now()
      if (endMs - begunMs > forMs / 20) times.get(name)?.push(endMs - startMs)
    }
  }
  return Object.fromEntries(names.map(name => [name, median(times.get(name) ?? []) ?? Number.NaN]))
}
