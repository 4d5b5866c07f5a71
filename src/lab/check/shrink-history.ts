/**
 * Reduces a history: drops irrelevant operations before a search, and shrinks a violation after it.
 *
 * Shrinking only removes groups whose absence keeps a valid history valid: a read, or all operations on one value. So
 * the rest is a violation by itself. A group that is needed once stays needed, so one pass is enough.
 *
 * An *unknown* operation may or may not have taken effect, as after a timeout.
 */

import { entryOf } from './collections'
import { type History, isOk, type Operation } from './history'
import { illegal, type Model } from './model'
import { refuseNoOutput, wellFormed } from './validation'

/**
 * Returns the operations that constrain the search, sorted by call time.
 *
 * Drops failed operations, unanswered reads, and unknown operations on values that no successful one involves, such as
 * an unknown write that was never read. The latter is sound in both directions: an invalid history stays invalid
 * without an unknown operation, and a valid one stays valid without all operations on one value.
 *
 * @throws InvariantError `argument` for a malformed history or an unsupported operation.
 */
export function evidenceOf<State>(model: Model<State>, history: History): readonly Operation[] {
  const relevant = wellFormed(history).filter(operation => isRelevant(model, operation))
  // Makes the model throw for unsupported operations now, because the search may never reach them.
  for (const operation of relevant) model.step(model.initial, operation)
  requireOutputs(model, relevant)
  const valuesOf = valuesIn(model, relevant)
  if (valuesOf === undefined) return relevant
  const known = new Set(relevant.filter(isOk).flatMap(valuesOf))
  return relevant.filter(operation => {
    if (isOk(operation)) return true
    const values = valuesOf(operation)
    return values.length === 0 || values.some(value => known.has(value))
  })
}

/**
 * Throws for a successful operation without an output if the model checks its output. Only the model knows which
 * operations have results, so it is asked with made-up ones, once for each name.
 */
function requireOutputs<State>(model: Model<State>, operations: readonly Operation[]): void {
  // A retried `cas` can end without knowing if it swapped. So only a history in which none has an output is a mistake.
  const probed = new Set<string>(operations.some(one => one.name === 'cas' && one.output !== undefined) ? ['cas'] : [])
  for (const operation of operations) {
    if (operation.outcome !== 'ok' || 'output' in operation || probed.has(operation.name)) continue
    if (model.isOutputOptional?.(operation) === true || model.step(model.initial, operation) === illegal) continue
    probed.add(operation.name)
    if ([true, false, -0.5].some(output => rejects(model, { ...operation, output })))
      refuseNoOutput(operation, '. If the result is optional, set isOutputOptional in the model')
  }
}

function rejects<State>(model: Model<State>, operation: Operation): boolean {
  try {
    return model.step(model.initial, operation) === illegal
  } catch {
    // The same step passed without an output, so the model has used it.
    return true
  }
}

/** False for a failed operation and for an unanswered read. */
export function isRelevant<State>(model: Model<State>, operation: Operation): boolean {
  return isOk(operation) || (operation.outcome === 'unknown' && !model.isRead(operation))
}

/**
 * Returns a function that lists the values (with their key) that an operation involves.
 *
 * Returns undefined if removing a value is unsound, because a successful update names none. For example, a `dequeue`
 * without a result would take another value instead.
 */
function valuesIn<State>(
  { about, isRead }: Model<State>,
  operations: readonly Operation[],
): ((operation: Operation) => readonly string[]) | undefined {
  if (about === undefined) return undefined
  const areNamed = operations.every(one => one.outcome === 'unknown' || isRead(one) || about(one).length > 0)
  return areNamed ? one => about(one).map(value => JSON.stringify([one.key, value])) : undefined
}

/** Returns the groups that are safe to remove: one per value, then one per read. */
export function removableGroups<State>(
  model: Model<State>,
  operations: readonly Operation[],
): readonly (readonly Operation[])[] {
  const reads = operations.filter(model.isRead).map(read => [read])
  const valuesOf = valuesIn(model, operations)
  const byValue = new Map<string, Operation[]>()
  for (const operation of operations)
    for (const value of valuesOf?.(operation) ?? []) entryOf(byValue, value).push(operation)
  return [...byValue.values(), ...reads]
}

/**
 * Removes as many groups as possible, in chunks that halve down to single groups.
 *
 * @param isIllegal Returns true only for a proven violation.
 */
export function withoutGroups(
  operations: readonly Operation[],
  groups: readonly (readonly Operation[])[],
  isIllegal: (operations: readonly Operation[]) => boolean,
): readonly Operation[] {
  let left = operations
  let kept = groups
  let size = groups.length
  while (size >= 1) {
    const still: (readonly Operation[])[] = []
    for (let at = 0; at < kept.length; at += size) {
      const chunk = kept.slice(at, at + size)
      const removed = new Set(chunk.flat())
      const rest = left.filter(operation => !removed.has(operation))
      if (rest.length < left.length && isIllegal(rest)) left = rest
      else still.push(...chunk)
    }
    kept = still
    size = size === 1 ? 0 : Math.ceil(size / 2)
  }
  return left
}

/**
 * Removes one operation at a time while `fails` holds. `without` must keep a valid history valid, if necessary by
 * removing dependent operations too.
 */
export function smallestPart(
  operations: History,
  fails: (part: History) => boolean,
  without = (part: History, operation: Operation): History => part.filter(other => other !== operation),
): History {
  let part = operations
  for (const operation of operations) {
    const rest = part.includes(operation) ? without(part, operation) : part
    if (rest.length < part.length && fails(rest)) part = rest
  }
  return part
}
