// Checks the bounded staleness of the delay figures, by comparing the times of reads and writes.

import type { Region } from './regions'

/** How a replica read the delay figures, and when by the machine's clock. */
export interface Reading {
  readonly kind: 'fresh' | 'tooStale'
  readonly atMs: number
}

/** The results of the check. */
export interface FiguresRun {
  /** Batches that a fresh read lacked, although they had been saved for longer than the bound. */
  readonly missing: readonly string[]
}

/** Compares readings with what was written. */
export interface Figures {
  /** A batch is on its writer's disk. */
  readonly saved: (batch: number, atMs: number) => void
  /** Records a read. `news` has the batches that this instance of the replica shows for the first time. */
  readonly read: (region: Region, instanceId: number, news: readonly number[], reading: Reading) => void
  readonly result: () => FiguresRun
}

/** The batches that a replica shows, and how much of the list of saved batches was checked for it. */
interface Shown {
  readonly instanceId: number
  readonly batches: Set<number>
  checked: number
}

/** Creates the check for a staleness bound. */
export function figuresOf(boundMs: number): Figures {
  const saved: { readonly batch: number; readonly atMs: number }[] = []
  const shown = new Map<Region, Shown>()
  const missing: string[] = []

  return {
    saved(batch, atMs) {
      saved.push({ batch, atMs })
    },
    read(region, instanceId, news, { kind, atMs }) {
      let own = shown.get(region)
      if (own?.instanceId !== instanceId) own = { instanceId, batches: new Set(), checked: 0 }
      shown.set(region, own)
      for (const batch of news) own.batches.add(batch)
      if (kind === 'tooStale') return
      for (let next = saved[own.checked]; next !== undefined && next.atMs < atMs - boundMs; next = saved[++own.checked])
        if (!own.batches.has(next.batch)) missing.push(`${region} lacked batch ${next.batch}`)
    },
    result: () => ({ missing }),
  }
}
