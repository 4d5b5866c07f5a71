/** Formats an interpreted history as text. */

import { cutText } from '../check/report-text'
import type { World } from './interpret'

/** The longest text of one step in a report. */
export const cellMax = 56

/**
 * Formats an interpreted history as a table, with one column per replica and one row per step.
 *
 * @example
 * ```ts
 * import fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { interpret, timeline } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * const world = interpret(counter, { steps: [{ kind: 'edit', at: 0, ops: [5] }, { kind: 'meet' }], delivery: 'any', seed: 0 })
 * timeline(world).includes('receives all of west → 5') // => true
 * ```
 */
export function timeline({ names, happenings, failure }: World): string {
  const rows = happenings.map(({ step, what, version }) => {
    const cell = cutText(`${what} → ${version.view}`, cellMax)
    return [step, names.map((_, column) => (column === version.column ? cell : '·'))] as const
  })
  const widths = names.map((name, column) => Math.max(name.length, ...rows.map(([, cells]) => cells[column]!.length)))
  if (failure) rows.push([failure.step, [`throws ${String(failure.error)}`]])
  const line = ([step, cells]: readonly [number | '', readonly string[]]) =>
    [String(step).padStart(3), ...cells.map((cell, column) => cell.padEnd(widths[column] as number))]
      .join('  ')
      .trimEnd()
  return [line(['', names]), ...rows.map(line)].join('\n')
}
