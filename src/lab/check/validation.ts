/** Rejects malformed and incomplete histories, so that a bug in the recorder neither passes nor blames the system. */

import { show } from '../../core/base/error'
import { isTypo } from '../../core/base/nearest-name'
import { byCall, endOf, type History, isRead, type Operation, operationText, refuse } from './history'

/** True for the built-in operations that return a value. */
export const isReadName = (name: unknown): boolean => name === 'read' || name === 'get' || name === 'dequeue'

/** True for the built-in operations that need an input and no output. */
export const isWriteName = (name: unknown): boolean =>
  ['write', 'put', 'append', 'add', 'remove', 'enqueue'].includes(name as string)

/** Throws for an operation that lacks something. */
export function refuseIncomplete(operation: Operation, lack: string, remedy: string): never {
  refuse(`History: "${operationText(operation)}" ${lack}. ${remedy}.`, operation)
}

/** Throws for a successful operation without its result. */
export function refuseNoOutput(operation: Operation, more = ''): never {
  const remedy = `Record its result as "output" (null if it is empty), or its outcome as unknown${more}`
  return refuseIncomplete(operation, 'succeeded but has no output', remedy)
}

/** Returns the result of a read, or undefined unless it succeeded. An explicit `output: undefined` counts as null. */
export function resultOf(read: Operation): unknown {
  if (read.outcome !== 'ok') return undefined
  return read.output ?? ('output' in read ? null : refuseNoOutput(read))
}

/** Returns the input of an operation that needs one. */
export function inputOf(write: Operation): unknown {
  if (write.input !== undefined || write.outcome === 'failed') return write.input ?? null
  return refuseIncomplete(write, 'has no input', 'Record its argument as "input" (null for an empty value)')
}

/** Throws unless a read has its result, or a write its value. */
export function requireValue(operation: Operation): void {
  if (isRead(operation)) resultOf(operation)
  else inputOf(operation)
}

/** The properties of an operation. */
export const operationFields: readonly (keyof Operation)[] = [
  'process',
  'key',
  'name',
  'input',
  'output',
  'outcome',
  'call',
  'return',
  'seen',
  'dot',
  'version',
]

/** Returns the property names that are not part of `Operation`. */
export function extraFields(fields: object): readonly string[] {
  return Object.keys(fields).filter(name => !operationFields.includes(name as keyof Operation))
}

const inputNames = /^(val(ue)?s?|data|in|inputs?|arg(ument)?s?|params?|payload)$/i
const outputNames = /^(val(ue)?s?|data|out|outputs?|res(ults?|ponse)?|ret(val|urned|urn_?value)?|reply|answer)$/i

/** Finds a property that seems to hold the missing `input` or `output` of an operation. */
export function misnamedField(
  operation: Pick<Operation, 'name' | 'outcome' | 'input' | 'output'>,
  others: readonly string[],
): { readonly got: string; readonly meant: 'input' | 'output' } | undefined {
  const { name, outcome, input, output } = operation
  const lacksOutput = outcome === 'ok' && output === undefined && !isWriteName(name)
  const lacksInput = outcome !== 'failed' && input === undefined && output === undefined && !isReadName(name)
  for (const got of others) {
    if (lacksOutput && (outputNames.test(got) || isTypo(got, 'output'))) return { got, meant: 'output' }
    if (lacksInput && (inputNames.test(got) || isTypo(got, 'input'))) return { got, meant: 'input' }
  }
  return undefined
}

/**
 * Throws unless the operations have `dot` (the id of a write) and `seen` (a version vector). Keys on which no operation
 * has either are not checked, but some key must be. Single writes may lack a dot, because a write that changes nothing
 * takes none.
 */
export function requireDots(history: History): void {
  const tracked = new Set(history.filter(({ dot, seen }) => (dot ?? seen) !== undefined).map(({ key }) => key))
  const hasDots = history.some(({ dot }) => dot !== undefined)
  for (const operation of history) {
    const { key, name, outcome, dot, seen } = operation
    if (outcome !== 'ok' || dot !== undefined) continue
    if (seen === undefined && (tracked.size === 0 || (tracked.has(key) && isReadName(name)))) refuseNoDots(operation)
    if (!hasDots && name === 'write' && tracked.has(key)) refuseNoDots(operation)
  }
}

/** Throws for an operation without the metadata of white-box checks. */
export function refuseNoDots(operation: Operation): never {
  const lack = isReadName(operation.name) ? 'has no "seen"' : 'has no "dot"'
  return refuseIncomplete(operation, lack, 'Record "dot" for each write and "seen" for each read')
}

/**
 * Validates a history and returns it sorted by call time. O(n log n).
 *
 * @throws InvariantError `argument` for an invalid field, a return before its call, or two overlapping operations of
 * one process. Touching intervals overlap, and an unknown operation never ends.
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
    `History: an ${outcome} operation must return at its call or later, got ${what} in ${show(operation)}. ` +
      'Record an operation that never returned as unknown.',
    operation,
  )
}

function refuseCall(last: Operation, next: Operation): never {
  const before = operationText(last)
  const after = operationText(next)
  const message =
    last.outcome === 'unknown'
      ? `History: a process must not call again after an unknown outcome, got "${after}" after "${before}". ` +
        'Continue under a new process name.'
      : `History: a process must call after its last return, got "${after}" after "${before}". ` +
        'Give each concurrent client its own name, and each event of a process a distinct time.'
  return refuse(message, [last, next])
}
