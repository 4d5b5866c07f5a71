// How deep tests search, decided in one place: `npm test` is quick, `npm run test:all` searches five to ten times as
// deep, and `npm run test:long` for hours. `npm test -- --slow` runs the tests that `npm test` skips, with its short
// searches.

export const isLong = process.env.MELDKIT_LONG !== undefined

const isAll = isLong || process.env.MELDKIT_ALL !== undefined

/** True if only the files with slow tests run: `--slow`. */
export const isSlow = process.env.MELDKIT_SLOW !== undefined

/**
 * True if slow tests run too. CI runs every file that uses this a second time, so use `byDepth` for mere repetition.
 */
export const isDeep = isAll || isSlow

/** True if the files are skipped that would only repeat `npm test`: `--searches` or `--slow`. */
export const isSearch = isSlow || process.env.MELDKIT_SEARCHES !== undefined

/** What this run takes: so many runs, seeds or schedules. */
export const byDepth = <T>(quick: T, all: T, long: T): T => (isLong ? long : isAll ? all : quick)

/**
 * Scales how often a simulation must reach a state, if it has fewer than 60,000 schedules. Small counts vary more,
 * hence half.
 */
export const scaledMin = (min: number, schedules: number): number =>
  schedules >= 60_000 ? min : Math.ceil((min * schedules) / 60_000 / 2)
