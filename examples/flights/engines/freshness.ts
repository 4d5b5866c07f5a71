// Checks bounded staleness over a stream. A batch counts from when it reached the stream, not its writer's disk. So the
// unsent changes of a disconnected replica make no other replica stale.

import { type FiguresRun, figuresOf } from '../figures'
import type { Batch, BatchStart, World } from '../messages'
import { type Region, regions } from '../regions'
import { figuresMs } from '../schema'

/** Compares readings with what was in the stream. */
export interface Freshness {
  readonly started: (region: Region) => void
  readonly begins: (region: Region, report: BatchStart) => void
  /** Records the operations of an acknowledged batch. */
  readonly written: (region: Region, batch: Batch, operations: readonly string[]) => void
  /** Stops polling. */
  readonly end: () => void
  readonly result: () => FiguresRun
}

interface Open {
  readonly batch: number
  readonly operations: readonly string[]
}

/** The polling interval. It can only make a batch seem more recent, so it causes no false alarms. */
const pollMs = 250

/** Polls each replica until all its writes are in the stream. */
export function freshnessBy(ask: World['ask']): Freshness {
  const figures = figuresOf(figuresMs)
  const instanceIds: Record<Region, number> = { west: 0, central: 0, east: 0 }
  const open: Record<Region, Open[]> = { west: [], central: [], east: [] }
  const asking = new Set<Region>()

  async function follow(region: Region): Promise<void> {
    asking.add(region)
    while (open[region].length > 0) {
      await new Promise(resolve => setTimeout(resolve, pollMs))
      const these = [...open[region]]
      const safety = await ask(
        region,
        'safety',
        these.flatMap(({ operations }) => operations),
      )
      if (safety === undefined || safety.all < safety.changes) continue
      open[region].splice(0, these.length)
      for (const { batch } of these) figures.saved(batch, Date.now())
    }
    asking.delete(region)
  }
  return {
    started: region => void instanceIds[region]++,
    begins: (region, { news, reading }) => figures.read(region, instanceIds[region], news.board, reading),
    written(region, { number }, operations) {
      open[region].push({ batch: number, operations })
      if (!asking.has(region)) void follow(region)
    },
    end() {
      for (const region of regions) open[region].length = 0
    },
    result: figures.result,
  }
}
