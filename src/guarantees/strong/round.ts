/** Compares the states of a register. */

import { valuesEqual } from '../../codec/value'
import type { CasRow, CasState } from '../../quorum/protocols/cas-state'
import type { RegisterValue } from './register-value'
import { datumIn, fieldsOfEntries, isSameDatum } from './register-value'
import type { RoundWork } from './state'

/**
 * Returns the state that a round for clients proposes: their changes if it finds their base, and otherwise what it
 * finds.
 */
export function roundOn({ base, next }: RoundWork, found: CasState<RegisterValue>): CasState<RegisterValue> {
  return base !== undefined && next !== undefined && isSameState(found, base) ? next : found
}

/** Returns true if a round can wait while another member leads. */
export function mayGiveWay({ made, readers }: RoundWork): boolean {
  return ![...made, ...readers].some(({ asksAll }) => asksAll)
}

/** Returns true if two states are interchangeable, including their recorded operations. */
export function isSameState(a: CasState<RegisterValue>, b: CasState<RegisterValue>): boolean {
  if (a === b) return true
  const isSameRow = (row: CasRow, at: number) => valuesEqual({ ...row } as never, { ...b.rows[at] } as never)
  return (
    a.places === b.places &&
    a.version === b.version &&
    a.rows.length === b.rows.length &&
    a.rows.every(isSameRow) &&
    changedData(a.value, b.value).length === 0
  )
}

/** The fields whose data or layout differs between two values of a register. */
export function changedData(before: RegisterValue = {}, after: RegisterValue = {}): readonly string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)])
  return fieldsOfEntries([...names].filter(name => !isSameDatum(datumIn(before, name), datumIn(after, name))))
}
