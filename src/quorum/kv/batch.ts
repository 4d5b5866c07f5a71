/**
 * Applies all of a client's waiting calls on one key in one proposal, each at most once.
 *
 * A proposal that seemed to fail may still be the base of later ones. So each proposal has a number, which it stores
 * in the client's row of the register. The next proposal reads that row to learn which calls are already applied.
 */
import { operationId } from '../../core/base/outcome'
import { applyOnce } from '../protocols/cas-state'
import type { Register } from './record'

/** The result of a call in one proposal. */
export type Verdict =
  | { readonly kind: 'applied'; readonly result: unknown }
  | { readonly kind: 'threw'; readonly error: unknown }
  /** The client's row was dropped, so the call may or may not be applied. */
  | { readonly kind: 'forgotten' }

/** A call, as far as proposals are concerned. */
export interface BatchCall {
  readonly isRead: boolean
  /** Computes the next value and the call's result from the current value. */
  readonly change: (json: string | undefined) => { readonly json: string | undefined; readonly result: unknown }
  /** The call's verdict in each proposal since the last agreed one, by proposal number. */
  readonly verdicts: Map<number, Verdict>
  /** The lowest position at which one of these proposals applied the call, or `Infinity` if none did. */
  firstPlace: number
}

/** The calls of one client on one key. */
export interface Batch<Call extends BatchCall> {
  /** The calls that have no outcome yet, oldest first. */
  readonly waiting: Set<Call>
  /** The writes that a proposal has applied since the last agreed one. Some may have ended as `unknown`. */
  readonly inDoubt: Set<Call>
}

/** The number of clients whose last proposal a key of `quorumKv` remembers. */
export const writersMax = 128

/** Returns the register to propose, and notes each call's verdict under the proposal's number. */
export function propose<Call extends BatchCall>(
  { waiting, inDoubt }: Batch<Call>,
  found: Register,
  writer: string,
  number: number,
  rowsMax: number = writersMax,
): Register {
  // 1. Keep the verdicts that the found register already includes.
  const row = found.rows.find(each => each.writer === writer)
  for (const call of inDoubt) {
    const isForgotten = row === undefined && call.firstPlace <= found.dropped
    const verdict: Verdict | undefined = isForgotten ? { kind: 'forgotten' } : row && call.verdicts.get(row.number)
    if (verdict !== undefined) call.verdicts.set(number, verdict)
  }

  // 2. Apply the other calls in order. An update function may start or abort calls, hence the copy and the checks.
  let value = found.value
  for (const call of [...waiting]) {
    if (call.verdicts.has(number) || !waiting.has(call)) continue
    try {
      const { json, result } = call.change(value)
      if (!waiting.has(call)) continue
      value = json
      call.verdicts.set(number, { kind: 'applied', result })
      if (call.isRead) continue
      call.firstPlace = Math.min(call.firstPlace, found.places + 1)
      inDoubt.add(call)
    } catch (error) {
      call.verdicts.set(number, { kind: 'threw', error })
    }
  }

  // 3. Store the proposal's number. It is new, so `applyOnce` never declines it.
  if (inDoubt.size === 0) return found
  const options = { id: operationId(writer, number), since: Infinity, rowsMax }
  const applied = applyOnce(found, () => ({ value, result: null }), options)
  if (applied.kind === 'lost') throw new Error('quorumKv: two clients have the same id. `newId` must never repeat.')
  return applied.state
}

/**
 * Returns the verdicts of a proposal that a write quorum has accepted. No earlier proposal can be chosen any more, so
 * a call without a verdict is certainly not applied.
 */
export function agree<Call extends BatchCall>({ waiting, inDoubt }: Batch<Call>, number: number): Map<Call, Verdict> {
  const verdicts = new Map<Call, Verdict>()
  for (const call of [...inDoubt, ...waiting]) {
    const verdict = call.verdicts.get(number)
    if (verdict !== undefined) verdicts.set(call, verdict)
    call.verdicts.clear()
    call.firstPlace = Infinity
  }
  inDoubt.clear()
  return verdicts
}
