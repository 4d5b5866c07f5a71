/** The built-in models: registers, a key-value store, a set, a queue and an append-only list. */

import { compare } from './collections'
import { isRead, isWrite, type Operation } from './history'
import { answerOf, illegal, type Model, sameValue, unsupported, valueText } from './model'
import { inputOf, resultOf } from './validation'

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

// The state is the elements, sorted by canonical JSON. A step is O(n log n).
/**
 * Creates the model of a set: `add` and `remove` have an element as input, and `read` returns each element once, in any
 * order.
 *
 * `add` and `remove` may return a boolean: true if the set changed.
 *
 * @example
 * ```ts
 * import { checkLinearizable, type History, setModel } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: '', name: 'add', input: 'milk', outcome: 'ok', call: 0, return: 1 },
 *   { process: 'bob', key: '', name: 'read', output: [], outcome: 'ok', call: 2, return: 3 },
 * ]
 * checkLinearizable(setModel(), history).kind // => 'violation'
 * ```
 */
export function setModel(): Model<readonly unknown[]> {
  return {
    name: 'set',
    initial: [],
    step(elements, operation) {
      const answer = isRead(operation) ? resultOf(operation) : answerOf(operation)
      if (isRead(operation)) return answer === undefined || hasSameElements(elements, answer ?? []) ? elements : illegal
      if (operation.name !== 'add' && operation.name !== 'remove')
        return unsupported('set', 'add, remove and read', operation)
      const text = valueText(inputOf(operation))
      const others = elements.filter(element => valueText(element) !== text)
      const changes = (others.length === elements.length) === (operation.name === 'add')
      if (typeof answer === 'boolean' && answer !== changes) return illegal
      if (!changes) return elements
      return operation.name === 'add' ? ascending([...elements, inputOf(operation)]) : others
    },
    stateKey: valueText,
    isRead: operation => isRead(operation) || answerOf(operation) === false,
    about: elementsOf,
    isOutputOptional: operation => !isRead(operation),
  }
}

// Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects" (TOPLAS 1990), section 2. A step
// is O(n).
/**
 * Creates the model of a FIFO queue: `enqueue` has a value as input, and `dequeue` returns the oldest value, or null if
 * the queue is empty.
 *
 * @example
 * ```ts
 * import { checkLinearizable, type History, queueModel } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'jobs', name: 'enqueue', input: 'a', outcome: 'ok', call: 0, return: 1 },
 *   { process: 'bob', key: 'jobs', name: 'dequeue', output: 'a', outcome: 'ok', call: 2, return: 5 },
 *   { process: 'carol', key: 'jobs', name: 'dequeue', output: 'a', outcome: 'ok', call: 3, return: 4 },
 * ]
 * checkLinearizable(queueModel(), history).kind // => 'violation'
 * ```
 */
export function queueModel(): Model<readonly unknown[]> {
  return {
    name: 'queue',
    initial: [],
    step(values, operation) {
      if (operation.name === 'enqueue') return [...values, inputOf(operation)]
      if (operation.name !== 'dequeue') return unsupported('queue', 'enqueue and dequeue', operation)
      const answer = resultOf(operation)
      if (answer !== undefined && valueText(answer) !== valueText(values[0] ?? null)) return illegal
      return values.length === 0 ? values : values.slice(1)
    },
    stateKey: valueText,
    isRead: operation => operation.name === 'dequeue' && resultOf(operation) === null,
    // Removing the enqueue and dequeue of one value keeps the order of the rest.
    about(operation) {
      const value = operation.name === 'enqueue' ? inputOf(operation) : resultOf(operation)
      return value === undefined || value === null ? [] : [valueText(value)]
    },
  }
}

// Kingsbury and Alvaro, "Elle: inferring isolation anomalies from experimental observations" (VLDB 2020), section 3,
// but with single operations instead of transactions. A step is O(n).
/**
 * Creates the model of an append-only list: `append` has a value as input, and `read` returns the whole list.
 *
 * @example
 * ```ts
 * import { checkLinearizable, type History, listAppendModel } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'x', name: 'append', input: 1, outcome: 'ok', call: 0, return: 9 },
 *   { process: 'bob', key: 'x', name: 'append', input: 2, outcome: 'ok', call: 0, return: 9 },
 *   { process: 'carol', key: 'x', name: 'read', output: [2, 1], outcome: 'ok', call: 3, return: 9 },
 * ]
 * checkLinearizable(listAppendModel(), history).kind // => 'ok'
 * ```
 */
export function listAppendModel(): Model<readonly unknown[]> {
  return {
    name: 'list',
    initial: [],
    step(list, operation) {
      if (operation.name === 'append') return [...list, inputOf(operation)]
      if (!isRead(operation)) return unsupported('list', 'append and read', operation)
      const answer = resultOf(operation)
      return answer === undefined || valueText(answer ?? []) === valueText(list) ? list : illegal
    },
    stateKey: valueText,
    isRead,
    about: elementsOf,
  }
}

function ascending(elements: readonly unknown[]): readonly unknown[] {
  const pairs = elements.map(element => [valueText(element), element] as const)
  return pairs.sort(([a], [b]) => compare(a, b)).map(([, element]) => element)
}

/** A history stays valid if an element's writes are removed together with all reads that contain it. */
function elementsOf(operation: Operation): readonly string[] {
  if (!isRead(operation)) return [valueText(inputOf(operation))]
  const read = answerOf(operation)
  return Array.isArray(read) ? read.map(valueText) : []
}

/** Ignores order, but not duplicates. */
function hasSameElements(elements: readonly unknown[], read: unknown): boolean {
  return Array.isArray(read) && valueText(ascending(read)) === valueText(elements)
}
