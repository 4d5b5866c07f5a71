/** Compares the states of a register. */

import type { CasState } from '../../quorum/protocols/cas-state'
import { entryIn, fieldsOfEntries, isSameEntry, type RegisterValue } from './register-value'
import { isSameRow } from './state-diff'

/** Returns true if two states are interchangeable, including their recorded operations. */
export function isSameState(a: CasState<RegisterValue>, b: CasState<RegisterValue>): boolean {
  if (a === b) return true
  return (
    a.places === b.places &&
    a.version === b.version &&
    a.rows.length === b.rows.length &&
    a.rows.every((row, at) => isSameRow(row, b.rows[at])) &&
    changedData(a.value, b.value).length === 0
  )
}

/** The fields whose data or layout differs between two values of a register. */
export function changedData(before: RegisterValue = {}, after: RegisterValue = {}): readonly string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)])
  return fieldsOfEntries([...names].filter(name => !isSameEntry(entryIn(before, name), entryIn(after, name))))
}
