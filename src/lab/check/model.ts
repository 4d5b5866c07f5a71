/** Sequential specifications, against which the searching checkers test an order of operations. */

import { isBytes, jsonOfBytes } from '../../codec/byte-values'
import { isDate } from '../../codec/value'
import { isObject } from './collections'
import { type Operation, operationText, refuse } from './history'

/** Returns JSON that is equal only for equal values, whatever the order of their keys. Also accepts `undefined`. */
export function valueText(value: unknown): string {
  return JSON.stringify(sorted(value)) ?? String(value)
}

export function sameValue(a: unknown, b: unknown): boolean {
  return a === b || (typeof a === 'object' && typeof b === 'object' && valueText(a) === valueText(b))
}

function sorted(value: unknown): unknown {
  if (!isObject(value)) return value
  if (Array.isArray(value)) return value.map(sorted)
  if (isBytes(value)) return jsonOfBytes(value)
  // A date becomes a string, as in a serialized history.
  if (isDate(value)) return value
  // A list of pairs: a record would put keys that look like numbers first and could not hold `__proto__`.
  const pairs = Object.keys(value)
    .sort()
    .map(key => [key, sorted(value[key])])
  return { record: pairs }
}

/**
 * The value that a model's `step` returns when an operation's result is impossible in the current state.
 *
 * @example
 * ```ts
 * import { illegal, registerModel } from 'meldkit/check'
 *
 * const read = { process: 'bob', key: 'x', name: 'read', output: 7, outcome: 'ok', call: 0, return: 1 } as const
 * registerModel().step(0, read) === illegal // => true
 * ```
 */
export const illegal: unique symbol = /* @__PURE__ */ Symbol('illegal')

/**
 * The sequential specification of an object: its behavior when operations run one at a time.
 *
 * @see docs/check.md#write-a-model
 */
export interface Model<State> {
  readonly name: string
  readonly initial: State
  /**
   * Returns the state after an operation, or `illegal` if its result is impossible. Must not mutate the state.
   *
   * Apply an `unknown` operation without checking its result. Use only `name`, `input`, `output` and `outcome`, because
   * the search treats operations that agree in these as interchangeable. For example, pass the owner of a lock as
   * input.
   */
  readonly step: (state: State, operation: Operation) => State | typeof illegal
  /** Returns a key that is equal only for equal states. Default: the state itself, or its JSON. */
  readonly stateKey?: (state: State) => string | number
  /**
   * Returns true if the operation, with this result, changes no state: a read, or a compare-and-set that returned
   * false.
   */
  readonly isRead: (operation: Operation) => boolean
  /**
   * Lists the values that an operation involves, so that reported violations can be smaller. Default: none.
   *
   * Removing all operations that involve one value of a key must keep a valid history valid. For a register, these are
   * the writes and reads of that value.
   */
  readonly about?: (operation: Operation) => readonly string[]
  /** Returns true if a successful operation may lack an `output` that `step` would check. Default: never. */
  readonly isOutputOptional?: (operation: Operation) => boolean
}

/** Returns the output, or undefined unless the operation succeeded. */
export function answerOf({ outcome, output }: Operation): unknown {
  return outcome === 'ok' ? output : undefined
}

export function unsupported(model: string, supported: string, operation: Operation): never {
  refuse(
    `The model "${model}" supports ${supported}, got "${operationText(operation)}". ` +
      'Rename the operations, or write your own model.',
    operation,
  )
}
