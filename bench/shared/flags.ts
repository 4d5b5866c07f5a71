/** The flags of every benchmark that runs in processes of its own, as options of `parseArgs`. */
export const flags = {
  side: { type: 'string' },
  write: { type: 'boolean', default: false },
  scale: { type: 'string', default: '1' },
  seed: { type: 'string', default: String(Date.now() % 1_000_000) },
  peer: { type: 'string', multiple: true },
} as const

/** The same for a benchmark that repeats its jobs. */
export const flagsWithRounds = { ...flags, rounds: { type: 'string', default: '3' } } as const

/** The same for one that can also measure an earlier commit. */
export const flagsWithCommit = {
  ...flagsWithRounds,
  against: { type: 'string' },
  'earlier-side': { type: 'string' },
} as const
