// The depth of this run, which the flags of `npm test` set. docs/internals/testing.md describes each.

/** Undefined in a run of named files, which has all their tests with short searches. */
export const depth = process.env.MELDKIT_DEPTH as 'quick' | 'slow' | 'all' | 'long' | undefined

export const isLong = depth === 'long'

/** True if tests use their larger inputs. A file that reads this needs the module tag `deep` or `slow`. */
export const isDeep = depth !== undefined && depth !== 'quick'

/** Picks the number of runs, seeds or schedules: by default, with `--all`, and with `--long`. */
export const byDepth = <T>(usual: T, all: T, long: T): T => (isLong ? long : depth === 'all' ? all : usual)

/**
 * Scales how often a simulation must reach a state, if it has fewer than 60,000 schedules. Small counts vary more,
 * hence half.
 */
export const scaledMin = (min: number, schedules: number): number =>
  schedules >= 60_000 ? min : Math.ceil((min * schedules) / 60_000 / 2)

/** The options of a test or a `describe` that `npm test` leaves to `npm test -- --slow`. */
export const slow = { tags: ['slow'] }

/** Marks a test that reaches into src/, in a file whose other tests also run against dist/. */
export const internal = { tags: ['internal'] }
