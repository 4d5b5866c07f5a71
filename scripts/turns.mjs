// Long searches, old versions and further browsers take turns in CI. `.ci/run` derives MELDKIT_TURN from the commit.
// Without that variable, everything runs. docs/internals/toolchain.md lists what takes turns.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

export const turns = 6

const given = process.env.MELDKIT_TURN || undefined

/** From 1 to `turns`, or undefined if everything runs. */
export const turn = given === undefined ? undefined : Number(given)
if (turn !== undefined && !(Number.isInteger(turn) && turn >= 1 && turn <= turns))
  throw new Error(`MELDKIT_TURN must be a whole number from 1 to ${turns}, got "${given}".`)

/**
 * Returns true if the item at a position runs now. Each position has exactly one turn.
 *
 * @param {number} position
 */
export const hasTurn = (position, current = turn) => current === undefined || position % turns === current - 1

/**
 * Returns a number for a name, so that short lists do not all start with the first turn.
 *
 * @param {string} name
 */
export const offsetOf = name => [...name].reduce((sum, character) => sum + character.charCodeAt(0), 0)

/**
 * Returns the items that run now, and prints them.
 *
 * @template Item
 * @param {string} what
 * @param {Iterable<Item>} items
 * @returns {Item[]}
 */
export function shareOf(what, items) {
  const share = [...items].filter((_, at) => hasTurn(offsetOf(what) + at))
  if (turn !== undefined) console.log(`Turn ${turn} of ${turns}, ${what}: ${share.join(', ') || 'none'}`)
  return share
}

// As a program, it prints the turn of this run. A folder without git history has the first.
if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { stdout } = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' })
  console.log(`${turn ?? ((Number.parseInt(stdout?.slice(0, 8), 16) || 0) % turns) + 1}`)
}
