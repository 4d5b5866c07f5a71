// Statistics of the weak and bounded reads before each batch, while connected and while east is offline.

/** Reads, and how many of them showed what. */
export interface Reads {
  readonly count: number
  /** The aircraft positions of all three replicas. */
  readonly allPositions: number
  /** Delay figures that were marked as fresh. */
  readonly freshFigures: number
}

/** By whether a replica was offline. */
export type ReadsRun = Readonly<Record<'connected' | 'offline', Reads>>

/** Before the first read. */
export function noReads(): ReadsRun {
  const none = { count: 0, allPositions: 0, freshFigures: 0 }
  return { connected: none, offline: none }
}

/** Adds a read that showed the positions of so many replicas. */
export function withRead(run: ReadsRun, state: keyof ReadsRun, replicas: number, isFresh: boolean): ReadsRun {
  const { count, allPositions, freshFigures } = run[state]
  const reads = {
    count: count + 1,
    allPositions: allPositions + (replicas === 3 ? 1 : 0),
    freshFigures: freshFigures + (isFresh ? 1 : 0),
  }
  return { ...run, [state]: reads }
}
