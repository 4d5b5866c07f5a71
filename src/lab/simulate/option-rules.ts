/** Validates objects of options. Unknown names are errors, because a misspelled limit would test nothing. */

import { show } from '../../core/base/error'
import { firstOf, isCount, isRecord } from '../check/collections'

export type Rule = readonly [expected: string, accepts: (value: unknown) => boolean]

export const isAmount = (value: unknown): value is number => Number.isFinite(value) && (value as number) >= 0

export const atLeastZero: Rule = ['a finite number of at least 0', isAmount]
export const aboveZero: Rule = ['a finite number above 0', value => isAmount(value) && value > 0]
export const wholeAboveZero: Rule = ['a whole number of at least 1', value => isCount(value) && value > 0]

/** Describes the first option that is unknown, missing or invalid, if any. */
export function optionsProblem(
  path: string,
  options: unknown,
  rules: Readonly<Record<string, Rule>>,
  required: readonly string[] = [],
): string | undefined {
  if (!isRecord(options)) return `${path} must be an object, got ${show(options)}.`
  const unknown = Object.keys(options).find(name => !Object.hasOwn(rules, name))
  if (unknown !== undefined) return `${path} has no option ${show(unknown)}. Use ${Object.keys(rules).join(', ')}.`
  return firstOf(Object.entries(rules), ([name, [expected, accepts]]) => {
    const value = options[name]
    const isValid = value === undefined ? !required.includes(name) : accepts(value)
    return isValid ? undefined : `${path}.${name} must be ${expected}, got ${show(value)}.`
  })
}
