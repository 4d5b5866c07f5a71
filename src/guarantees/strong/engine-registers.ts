/**
 * Applies a strong operation to the registers of a database engine. The functions are pure, so they can be retried.
 *
 * As in CASPaxos (`quorum/protocols/cas-state.ts`), a register has a row with each writer's last operation. A
 * transaction over several registers is recorded in each of them.
 */

import type { OperationId } from '../../core/base/operation-id'
import { type Applied, applyOnce, type CasRow, type CasState, emptyCasState } from '../../quorum/protocols/cas-state'
import type { EngineEntry } from '../../store/engine-adapter'
import { decodeRegister, encodeRegister } from './codec'
import type { RegisterChange } from './messages'
import { checkData, checkResult, fieldOfEntry, type RegisterValue } from './register-value'
import { trimRows, withinBytes } from './results'

/** A decoded register with its entry in the engine. */
export interface Register {
  readonly entry: EngineEntry
  readonly state: CasState<RegisterValue>
}

export interface Change {
  readonly id: OperationId
  readonly make: RegisterChange
  /** The operation count of each register before the first attempt. */
  readonly since: readonly number[]
  /** Returns the index of a field's register, or -1 for a field that the schema lacks. */
  readonly placeOf: (name: string) => number
}

/** How many writers' last operations a register remembers. */
const rowsMax = 128

/** Throws `DecodeError` if the entry is not a register. */
export function registerOf(entry: EngineEntry): Register {
  return { entry, state: entry.value === undefined ? emptyCasState() : decodeRegister(entry.value) }
}

/**
 * Returns the bytes of a register. Near the engine's limit the results make room for the value, and then the oldest
 * rows.
 */
export function bytesOfRegister(state: CasState<RegisterValue>, bytesMax: number): Uint8Array {
  let bytes = encodeRegister(state)
  if (bytes.length <= bytesMax) return bytes
  let { dropped } = state
  for (let rows = withinBytes(state.rows, 0); ; ) {
    bytes = encodeRegister({ ...state, dropped, rows })
    if (bytes.length <= bytesMax || rows.length <= 1) return bytes
    const spare = Math.ceil(rows.length / 4)
    dropped = (rows[spare - 1] as CasRow).place
    rows = rows.slice(spare)
  }
}

/** The data of all registers, by name. */
export function dataOf(registers: readonly Register[]): RegisterValue {
  if (registers.length === 1) return registers[0]?.state.value ?? {}
  return Object.assign({}, ...registers.map(({ state }) => state.value))
}

/** Applies a change to all registers or to none. Its function runs once, and its errors propagate. */
export function changed(registers: readonly Register[], change: Change): readonly Applied<RegisterValue, unknown>[] {
  const { id, make, since, placeOf } = change
  const before = dataOf(registers)
  let made: ReturnType<RegisterChange> | undefined
  return registers.map(({ state }, at) =>
    applyOnce<RegisterValue, unknown>(
      state,
      (value = {}, version) => {
        made ??= make(before, version)
        const result = checkResult(made.result)
        if (made.data === before) return { value: state.value, result, rows: trimRows }
        const next =
          registers.length === 1 ? made.data : partOf(made.data, value, name => placeOf(fieldOfEntry(name)) === at)
        return { value: next === value ? state.value : checkData(next), result, rows: trimRows }
      },
      { id, since: since[at] as number, rowsMax },
    ),
  )
}

/** Returns the entries of one of several registers, or `before` itself if none has changed. */
function partOf(data: RegisterValue, before: RegisterValue, isOurs: (name: string) => boolean): RegisterValue {
  const names = Object.keys(data).filter(name => Object.hasOwn(before, name) || isOurs(name))
  const isSame = names.every(name => data[name] === before[name])
  return isSame ? before : Object.fromEntries(names.map(name => [name, data[name] as RegisterValue[string]]))
}
