/** Sequential models of registers and of a key-value store. */

import { inputOf, resultOf } from './completeness'
import { isRead, isWrite, type Operation } from './history'
import { answerOf, illegal, type Model, unsupported } from './model'
import { sameValue, valueText } from './value-text'

// Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects" (TOPLAS 1990), section 2. A step
// is O(size of the value).
/**
 * Creates the model of a register: `write` has a value as input, and `read` returns it.
 *
 * @param initial The value before the first write. Default: null.
 *
 * @example
 * ```ts
 * import { checkLinearizable, type History, registerModel } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 0, return: 9 },
 *   { process: 'bob', key: 'x', name: 'read', output: 0, outcome: 'ok', call: 2, return: 4 },
 * ]
 * checkLinearizable(registerModel(0), history).kind // => 'ok'
 * ```
 */
export function registerModel(initial: unknown = null): Model<unknown> {
  return {
    name: 'register',
    initial,
    step(value, operation) {
      if (isWrite(operation)) return inputOf(operation)
      if (isRead(operation)) return readAs(value, operation)
      return unsupported('register', 'read and write', operation)
    },
    stateKey: valueText,
    isRead,
    about: writtenOrRead,
  }
}

// Herlihy, "Wait-free synchronization" (TOPLAS 1991), section 3. A step is O(size of the value).
/**
 * Creates the model of a register with `read`, `write` and `cas`, which has `[from, to]` as input and returns true if
 * it swapped.
 *
 * Record a `cas` that returns false as `ok`, not as `failed`: it observed a value other than `from`.
 *
 * @param initial The value before the first write. Default: null.
 *
 * @example
 * ```ts
 * import { casRegisterModel, checkLinearizable, type History } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'x', name: 'cas', input: [0, 1], output: true, outcome: 'ok', call: 0, return: 5 },
 *   { process: 'bob', key: 'x', name: 'cas', input: [0, 2], output: true, outcome: 'ok', call: 6, return: 8 },
 * ]
 * checkLinearizable(casRegisterModel(0), history).kind // => 'violation'
 * ```
 */
export function casRegisterModel(initial: unknown = null): Model<unknown> {
  return {
    name: 'compare-and-set register',
    initial,
    step(value, operation) {
      if (isWrite(operation)) return inputOf(operation)
      if (isRead(operation)) return readAs(value, operation)
      if (operation.name !== 'cas' || !Array.isArray(operation.input) || operation.input.length !== 2)
        return unsupported('compare-and-set register', 'read, write and cas with [from, to]', operation)
      const holds = sameValue(value, operation.input[0])
      const answer = answerOf(operation)
      if (answer !== undefined && answer !== holds) return illegal
      return holds ? operation.input[1] : value
    },
    stateKey: valueText,
    isRead: operation => isRead(operation) || (operation.name === 'cas' && answerOf(operation) === false),
  }
}

function readAs(value: unknown, operation: Operation): unknown {
  const answer = resultOf(operation)
  return answer === undefined || sameValue(answer, value ?? null) ? value : illegal
}

/**
 * Without the writes and reads of one value, every other read still follows its write. This does not hold for
 * compare-and-set, which links two values.
 */
function writtenOrRead(operation: Operation): readonly string[] {
  const value = isWrite(operation) ? inputOf(operation) : resultOf(operation)
  return value === undefined ? [] : [valueText(value)]
}

/**
 * Creates the model of one key in a string store: `put` and `append` have a string as input, and `get` returns the
 * value. A missing key reads as `''`.
 *
 * @example
 * ```ts
 * import { checkLinearizable, type History, keyValueModel } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'x', name: 'append', input: 'a', outcome: 'ok', call: 0, return: 1 },
 *   { process: 'alice', key: 'x', name: 'append', input: 'b', outcome: 'ok', call: 2, return: 3 },
 *   { process: 'bob', key: 'x', name: 'get', output: 'ab', outcome: 'ok', call: 4, return: 5 },
 * ]
 * checkLinearizable(keyValueModel(), history).kind // => 'ok'
 * ```
 */
export function keyValueModel(): Model<string> {
  return {
    name: 'key-value store',
    initial: '',
    step(text, operation) {
      if (operation.name === 'put') return String(inputOf(operation) ?? '')
      if (operation.name === 'append') return text + String(inputOf(operation) ?? '')
      if (operation.name !== 'get') return unsupported('key-value store', 'get, put and append', operation)
      const answer = resultOf(operation)
      return answer === undefined || (answer ?? '') === text ? text : illegal
    },
    stateKey: text => text,
    isRead: operation => operation.name === 'get',
  }
}
