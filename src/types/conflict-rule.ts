/**
 * The `onConflict` option of containers. It only affects what mutators write, so it is not part of a type's wire
 * identity.
 */

import { invariant, show } from '../core/base/error'
import type { Scope } from './contract'

/** Options of `orMap`, `list`, `movableList` and `tree`. */
export interface RowOptions {
  /**
   * Keeps or deletes the whole row when one user deletes it while another edits it.
   *
   * Default: lists and trees delete the row, and an `orMap` keeps only the concurrent edit.
   *
   * @see docs/whole-records.md
   */
  readonly onConflict?: 'keep' | 'delete' | undefined
}

/** Undefined for a container without the option. */
export type ConflictRule = RowOptions['onConflict']

/** Returns the checked option. */
export function conflictRule(label: string, child: unknown, options: RowOptions | undefined): ConflictRule {
  if (options === undefined) return undefined
  const isRule = ([name, rule]: [string, unknown]): boolean =>
    name === 'onConflict' && (rule === undefined || rule === 'keep' || rule === 'delete')
  invariant(
    child !== undefined && Object(options) === options && Object.entries(options).every(isRule),
    'argument',
    () => `${label}: expected a row type and { onConflict: 'keep' | 'delete' }, got ${show(options)}.`,
  )
  return options.onConflict
}

/**
 * Returns a scope that adds an edit marker to each delta. The marker reuses a write id of the delta, so typed
 * characters keep consecutive ids.
 */
export function marking<State>(scope: Scope<State>, mark: (delta: State, counter: number) => State): Scope<State> {
  let taken = 0
  return {
    ...scope,
    owner: () => null,
    needsDelta: () => true,
    take(count) {
      taken = scope.take(count)
      return taken
    },
    emit(delta) {
      scope.emit(mark(delta, taken || scope.take()))
      taken = 0
    },
  }
}
