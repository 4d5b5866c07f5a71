/** Formats an interpreted history as text. */

import type { Happening, World } from './interpret'

const cellMax = 56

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
export function timeline(world: World): string {
  const rows = world.happenings.map(happening => {
    const cell = cut(`${happening.what} → ${happening.version.view}`)
    return {
      step: happening.step,
      cells: world.names.map((_, column) => (column === columnOf(happening) ? cell : '·')),
    }
  })
  const widths = world.names.map((name, column) =>
    Math.max(name.length, ...rows.map(({ cells }) => cells[column]!.length)),
  )
  const line = (start: string, cells: readonly string[]) =>
    [start.padStart(3), ...cells.map((cell, column) => cell.padEnd(widths[column] as number))].join('  ').trimEnd()
  const lines = [line('', world.names), ...rows.map(({ step, cells }) => line(String(step), cells))]
  if (world.failure !== undefined)
    lines.push(line(String(world.failure.step), [`throws ${String(world.failure.error)}`]))
  return lines.join('\n')
}

export function cut(text: string, max = cellMax): string {
  return text.length > max ? `${text.slice(0, max - 1)}…` : text
}

function columnOf({ version }: Happening): number {
  return version.column
}
