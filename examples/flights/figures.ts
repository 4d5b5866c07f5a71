// Whether the delay figures were as young as they were called: whoever reads them says so, with the time, and so does
// whoever has written.

import type { Region } from './regions'

/** How a replica read the delay figures, and when by the machine's clock. */
export interface Reading {
  readonly kind: 'fresh' | 'tooStale'
  readonly atMs: number
}

/** What was wrong with what was read. */
export interface FiguresRun {
  /** What was missing in figures that were marked as fresh, and had been on a disk for longer than the bound. */
  readonly missing: readonly string[]
}

/** Compares readings with what was written. */
export interface Figures {
  /** A batch is on its writer's disk. */
  readonly saved: (batch: number, atMs: number) => void
  /** A replica has read; `news` are the batches that it shows and had not said before, in this life. */
  readonly read: (region: Region, life: number, news: readonly number[], reading: Reading) => void
  readonly result: () => FiguresRun
}

/** Who shows what, and up to which place in the list of what was saved that was looked through. */
interface Shown {
  readonly life: number
  readonly batches: Set<number>
  checked: number
}

/** Figures that may be so old. */
export function figuresOf(boundMs: number): Figures {
  const saved: { readonly batch: number; readonly atMs: number }[] = []
  const shown = new Map<Region, Shown>()
  const missing: string[] = []

  return {
    saved(batch, atMs) {
      saved.push({ batch, atMs })
    },
    read(region, life, news, { kind, atMs }) {
      let own = shown.get(region)
      if (own?.life !== life) own = { life, batches: new Set(), checked: 0 }
      shown.set(region, own)
      for (const batch of news) own.batches.add(batch)
      if (kind === 'tooStale') return
      for (let next = saved[own.checked]; next !== undefined && next.atMs < atMs - boundMs; next = saved[++own.checked])
        if (!own.batches.has(next.batch)) missing.push(`${region} lacked batch ${next.batch}`)
    },
    result: () => ({ missing }),
  }
}
