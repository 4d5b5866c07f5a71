/**
 * Runs the row rules of one incoming message, and keeps their answers while its step is repeated.
 *
 * An answer is used again only if its rule would get the same arguments: the user, the row before and after, and each
 * field that it has read through `value`. So no change is applied on an outdated answer.
 */

import { getOrAdd } from '../../core/base/objects'
import { isNativePromise } from '../../core/base/realms'
import type { Steps } from '../../core/base/steps'
import { LongCheck } from '../../protocol/base/change-filter'
import type { RowsToCheck } from '../../runtime/access/rule-check'
import type { Clock } from '../../runtime/platform'
import { checkCost } from '../../runtime/slices'
import { looksSame } from '../../types/looks-same'

interface Answer {
  readonly label: string
  readonly key: string
  readonly user: unknown
  readonly input: unknown
  /** The values that the rules have read through `value`, by label. */
  reads: Map<string, unknown> | undefined
  result: unknown
  /** True if `result` was thrown. */
  isError: boolean
}

/** A check that has run for this long is interrupted, if its message needs `longMs` in all. */
const shortMs = 10
/** Below this time, repeating the step would cost more than it saves. */
const longMs = 50
/** Stands for a field whose getter has thrown. */
const unavailable = Symbol('unavailable')

export interface RowAnswers {
  /** True if this attempt has run a rule again, because its arguments have changed. */
  hasRepeated: boolean
  /** False if a long check must finish within its step. */
  mayInterrupt: boolean
  /**
   * Returns the first answer that is not `true`.
   *
   * @throws LongCheck with the remaining rows, if they take too long.
   */
  check(rows: RowsToCheck): unknown
}

export function rowAnswers(clock: Clock): RowAnswers {
  const answers = { hasRepeated: false, mayInterrupt: true, check }
  /** The answers of earlier attempts, by key. */
  const earlier = new Map<string, Answer[]>()
  let latest: Answer[] = []
  let spentMs = 0

  function check(rows: RowsToCheck): unknown {
    const answerOf = answersFor(rows)
    const keys = [...rows.keys]
    const startMs = clock.monotonicMs()
    const spentBefore = spentMs
    for (const [at, key] of keys.entries()) {
      const countBefore = latest.length
      const { result, isError } = answerOf(key)
      const tookMs = clock.monotonicMs() - startMs
      spentMs = spentBefore + tookMs
      if (isError) throw result
      if (result !== true || rows.isMoot()) return result
      const isLong = tookMs >= shortMs && spentBefore + (tookMs * keys.length) / (at + 1) >= longMs
      // An interruption must gain an answer, or slow comparisons would repeat the step again and again.
      const isWorthIt = latest.length > countBefore && at + 1 < keys.length
      if (isLong && isWorthIt && answers.mayInterrupt) throw new LongCheck(finish(keys.slice(at + 1), rows, answerOf))
    }
    return true
  }

  function* finish(keys: readonly string[], rows: RowsToCheck, answerOf: AnswerOf): Steps<void> {
    for (const key of keys) {
      const { result, isError } = answerOf(key)
      if (isError || result !== true || rows.isMoot()) break
      yield checkCost
    }
    for (const answer of latest) getOrAdd(earlier, answer.key, () => []).push(answer)
    latest = []
    spentMs = 0
  }

  function answersFor(rows: RowsToCheck): AnswerOf {
    const { label, user } = rows
    const isCurrent = readComparer(rows.value)
    let running: Answer | undefined
    const value = watched(rows.value, (name, found) => {
      if (running !== undefined) running.reads = (running.reads ?? new Map()).set(name, found)
    })
    return key => {
      const input = rows.inputOf(key)
      const same = earlier.get(key)?.filter(each => each.label === label)
      const known = same?.find(each => looksSame([each.user, each.input], [user, input]) && isCurrent(each.reads))
      if (known !== undefined) return known
      if (same?.length) answers.hasRepeated = true
      const answer: Answer = { label, key, user, input, reads: undefined, result: undefined, isError: false }
      running = answer
      try {
        answer.result = rows.answerOf(key, input, value)
        // It is refused only when the step is repeated.
        if (isNativePromise(answer.result)) answer.result.catch(() => {})
      } catch (error) {
        answer.result = error
        answer.isError = true
      }
      latest.push(answer)
      return answer
    }
  }

  return answers
}

type AnswerOf = (key: string) => Answer

/** Returns a function that returns a copy of `value` whose getters report their results. */
function watched(value: () => object, onRead: (label: string, found: unknown) => void): () => object {
  let copy: object | undefined
  const propertyOf = ([label, { enumerable = false }]: [string, PropertyDescriptor]) => {
    const get = (): unknown => {
      onRead(label, unavailable)
      const found: unknown = Reflect.get(value(), label)
      onRead(label, found)
      return found
    }
    return [label, { get, enumerable }] as const
  }
  const properties = () => Object.entries(Object.getOwnPropertyDescriptors(value())).map(propertyOf)
  return () => (copy ??= Object.defineProperties({}, Object.fromEntries(properties())))
}

/** Returns a test whether fields still have the values that a rule has read. It reads them as that rule would. */
function readComparer(value: () => object): (reads: Answer['reads']) => boolean {
  const compared = new Map<string, Map<unknown, boolean>>()
  function current(label: string): unknown {
    try {
      return Reflect.get(value(), label)
    } catch {
      return unavailable
    }
  }
  const isSame = ([label, found]: [string, unknown]): boolean => {
    const known = getOrAdd(compared, label, () => new Map<unknown, boolean>())
    if (!known.has(found)) known.set(found, looksSame(found, current(label)))
    return known.get(found) === true
  }
  return reads => reads === undefined || [...reads].every(isSame)
}
