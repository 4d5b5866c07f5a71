/** Reads histories whose values are `[key, value]` pairs, as Jepsen's and Maelstrom's tests of several objects. */

import { isPair } from './collections'
import { type History, isOk, type Operation } from './history'
import { sameValue, valueText } from './model'
import { isReadName, refuseIncomplete } from './validation'

/**
 * Moves the key of each `[key, value]` input and output into the operation's `key`, for Jepsen's independent keys.
 *
 * @throws InvariantError `argument` if an operation has no such pair, already has a key, or returns another key.
 *
 * @example
 * ```ts
 * import { splitKeys } from 'meldkit/check'
 *
 * const [write] = splitKeys([{ process: 'a', key: '', name: 'write', input: ['x', 3], outcome: 'unknown', call: 0 }])
 * write.key // => 'x'
 * ```
 *
 * @see docs/check.md#jepsen-histories
 */
export function splitKeys(history: History): History {
  const pairs = history.map(pairOf)
  // Strings keep their quotes among other keys, so that 1 and "1" stay apart.
  const keyText = pairs.every(pair => pair === undefined || typeof pair[0] === 'string') ? String : valueText
  return history.map((operation, at) => {
    const pair = pairs[at]
    if (pair === undefined) return operation
    const [key, value] = pair
    const { input: _input, output, ...rest } = operation
    const isRead = isReadName(operation.name)
    const hasKey = isPair(output) && sameValue(output[0], key)
    if (isRead && isOk(operation) && !hasKey) {
      refuseIncomplete(operation, 'does not return its key', `Record its result as [${valueText(key)}, value]`)
    }
    return {
      ...rest,
      key: keyText(key),
      ...(!isRead && { input: value }),
      ...('output' in operation && { output: hasKey ? output[1] : output }),
    }
  })
}

/** Returns undefined for an operation that needs no key, because it neither changed nor observed anything. */
function pairOf(operation: Operation): readonly [unknown, unknown] | undefined {
  const { key, name, input, output, outcome } = operation
  if (key !== '') refuseIncomplete(operation, 'already has a key', 'Check it without independent keys')
  if (name === 'txn') refuseIncomplete(operation, 'has its keys in its steps', 'Check it without independent keys')
  const pair = isReadName(name) ? (input ?? output) : input
  if (isPair(pair)) return pair
  if (outcome === 'failed' || (outcome === 'unknown' && (name === 'read' || name === 'get'))) return undefined
  return refuseIncomplete(operation, 'has no [key, value] pair', 'Record one, or check it without independent keys')
}
