/** Validates and sorts a history, so that a bug in the recorder is not reported as a bug in the system. */

import { show } from '../../core/base/error'
import { extraFields, misnamedField } from './completeness'
import { byCall, endOf, type History, type Operation, operationText, refuse } from './history'

/**
 * Validates a history and returns it sorted by call time. O(n log n).
 *
 * @throws InvariantError `argument` when a process, key or name is no text, or an outcome is none of the three.
 * @throws InvariantError `argument` when a call is no finite number, or an `ok` or `failed` operation has no finite
 * return.
 * @throws InvariantError `argument` when an operation returns before its call.
 * @throws InvariantError `argument` when a process calls before it was told the outcome of its last operation; a call
 * at the same time counts as before, as touching intervals are concurrent. After an unknown outcome it must not call at
 * all.
 */
export function wellFormed(history: History): History {
  for (const operation of history) checkOperation(operation)
  const operations = byCall(history)
  const lasts = new Map<string, Operation>()
  for (const operation of operations) {
    const last = lasts.get(operation.process)
    if (last !== undefined && endOf(last) >= operation.call) refuseCall(last, operation)
    lasts.set(operation.process, operation)
  }
  return operations
}

function checkOperation(operation: Operation): void {
  const { process: who, key, name, outcome, call, return: end } = operation
  if (typeof who !== 'string' || typeof key !== 'string' || typeof name !== 'string') {
    refuse(`History: process, key and name of an operation must be strings, got ${show(operation)}.`, operation)
  }
  if (outcome !== 'ok' && outcome !== 'failed' && outcome !== 'unknown') {
    const what = `${show(outcome)} in ${show(operation)}`
    refuse(`History: an outcome must be ok, failed or unknown, got ${what}.`, operation)
  }
  const misnamed = operation.output === undefined ? misnamedField(operation, extraFields(operation)) : undefined
  if (misnamed !== undefined) {
    const { got, meant } = misnamed
    refuse(`History: an operation has ${show(got)} but no "${meant}", in ${show(operation)}. Rename it.`, operation)
  }
  if (!Number.isFinite(call)) {
    refuse(`History: a call must be a finite number, got ${show(call)} in ${show(operation)}.`, operation)
  }
  if (outcome === 'unknown' || (Number.isFinite(end) && (end as number) >= call)) return
  const what = end === undefined ? 'no return' : `the return ${show(end)}`
  refuse(
    `History: an ${outcome} operation must return at its call or later, got ${what} in ${show(operation)}. Record an operation that never returned as unknown.`,
    operation,
  )
}

function refuseCall(last: Operation, next: Operation): never {
  const [before, after] = [operationText(last), operationText(next)]
  const message =
    last.outcome === 'unknown'
      ? `History: a process must not call again after an unknown outcome, got "${after}" after "${before}". Continue under a new process name.`
      : `History: a process must call after its last return, got "${after}" after "${before}". Give each concurrent client its own name, and each event of a process a distinct time.`
  return refuse(message, [last, next])
}
