/**
 * `--against COMMIT`: measures Meldkit beside one of its earlier commits. Both take turns, so they meet the same
 * machine load.
 */

import { attempt, inRounds, type Run } from './attempts'
import { type Figures, figure, markdown } from './figures'
import type { Random } from './random'

interface Options {
  readonly against?: string | undefined
  readonly side?: string | undefined
  readonly 'earlier-side'?: string | undefined
  readonly rounds: string
  readonly scale: string
}

/** Prints the median of each figure for both, and their ratio. */
export async function compare(
  jobs: readonly (readonly [name: string, job: (run: Run) => Promise<Figures>])[],
  options: Options,
  order: Random,
): Promise<void> {
  const earlier = { name: options.against as string, file: options['earlier-side'] as string }
  const now = { name: 'now', file: options.side as string }
  const rows: string[][] = []
  for (const [job, run] of jobs) {
    const measured = await inRounds(Number(options.rounds), [earlier, now], order, ({ name, file }) =>
      attempt(`${job} ${name}`, () => run({ file, peer: 'meldkit', scale: Number(options.scale) })),
    )
    for (const [id, before] of Object.entries(measured.get(earlier.name) ?? {})) {
      const after = measured.get(now.name)?.[id]
      const ratio = before && after !== undefined ? (after / before).toFixed(2) : '–'
      rows.push([`${job}: ${id}`, figure(before), figure(after), ratio])
    }
  }
  console.log(markdown(['', earlier.name, now.name, 'ratio'], rows))
}
