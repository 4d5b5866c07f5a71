/**
 * The record of applied operations that a CASPaxos register keeps, so that none is applied twice.
 *
 * A proposer or client that retries may find its own change in the register. So the register stores each writer's last
 * operation and its result beside the value. Reads are not recorded.
 */
import { type OperationId, operationIdParts } from '../../core/base/outcome'

/** The last operation of a writer. */
export interface CasRow {
  readonly writer: string
  /** The writer's number for the operation. Operations with smaller numbers were applied, or never will be. */
  readonly number: number
  /** The result of the operation. */
  readonly result: unknown
  /** The register's version after the operation. */
  readonly version: number
  /** The position among all recorded operations, from 1. */
  readonly place: number
}

/** The state of a CASPaxos register: plain data. */
export interface CasState<Value> {
  /** The value, or `undefined` before the first write and after a delete. */
  readonly value: Value | undefined
  /** The number of times that the value was replaced. */
  readonly version: number
  /** The number of recorded operations, including those that left the value unchanged. */
  readonly places: number
  /** The position of the newest operation whose row was dropped, or 0. */
  readonly dropped: number
  /** One row per writer, ascending by `place`. */
  readonly rows: readonly CasRow[]
}

/** The return value of a `CasChange`. */
export interface Changed<Value, Result> {
  /** The next value. Return the same value to change nothing, or `undefined` to delete. */
  readonly value: Value | undefined
  readonly result: Result
  /** Returns the rows to store, with this operation's last. It may replace results, but must keep every row. */
  readonly rows?: (rows: readonly CasRow[], value: unknown) => readonly CasRow[]
}

/**
 * A pure function from a register's value and version to its next value and a result. It may be called several times.
 *
 * To decline a change, return the same value with a result. A thrown error is not agreed on by the replicas.
 */
export type CasChange<Value, Result> = (value: Value | undefined, version: number) => Changed<Value, Result>

/** The result of `applyOnce`. `lost` means that the register no longer knows whether the operation was applied. */
export type Applied<Value, Result> =
  | {
      readonly kind: 'done'
      readonly state: CasState<Value>
      readonly result: Result
      readonly version: number
      /** True if the operation had already been applied. */
      readonly isAgain: boolean
    }
  | { readonly kind: 'lost'; readonly reason: string }

export interface ApplyOptions {
  readonly id: OperationId
  /** The operation cannot have been applied at or before this position. */
  readonly since: number
  readonly rowsMax: number
}

/** A register that was never written. */
export function emptyCasState<Value>(): CasState<Value> {
  return { value: undefined, version: 0, places: 0, dropped: 0, rows: [] }
}

/** Applies a change unless it has been applied. O(rows). */
export function applyOnce<Value, Result>(
  state: CasState<Value>,
  change: CasChange<Value, Result>,
  { id, since, rowsMax }: ApplyOptions,
): Applied<Value, Result> {
  const { replica: writer, number } = operationIdParts(id)
  const known = state.rows.find(row => row.writer === writer)
  if (known?.number === number) {
    return { kind: 'done', state, result: known.result as Result, version: known.version, isAgain: true }
  }
  if (known !== undefined && known.number > number) {
    return {
      kind: 'lost',
      reason:
        `This operation may have been applied, but ${writer} has made a later one since. ` +
        'Read the value to find out.',
    }
  }
  // The operation may be among the dropped rows. Stores report this reason too, so it names no option. A later `since`
  // is no remedy either: it could apply the operation twice.
  if (known === undefined && state.dropped > since) {
    return {
      kind: 'lost',
      reason: 'This operation may have been applied, but too many writers came after it. Read the value to find out.',
    }
  }
  const { value, result, rows: trim } = change(state.value, state.version)
  const version = value === state.value ? state.version : state.version + 1
  const place = state.places + 1
  const others = state.rows.filter(row => row !== known)
  // This operation's row is kept even if `rowsMax` is 0.
  const spare = others.splice(0, others.length + 1 - rowsMax)
  const dropped = spare.at(-1)?.place ?? state.dropped
  others.push({ writer, number, result, version, place })
  const rows = trim?.(others, value) ?? others
  return { kind: 'done', state: { value, version, places: place, dropped, rows }, result, version, isAgain: false }
}
