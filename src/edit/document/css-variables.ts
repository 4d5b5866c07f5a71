/**
 * Resolves `var(…)` in CSS values. Sites declare hundreds of variables, so each is computed only when it is used.
 */

import { invariant } from '../../core/base/error'
import { type Style, valueLengthMax } from './css-properties'

/** Returns the value of a variable at one element, or undefined. `depth` counts the variables that refer to it. */
export type Variables = (name: string, depth: number) => string | undefined

const referencesMax = 8
const chainMax = 100
const longChain = (): string => `The page has a chain of more than ${chainMax} CSS variables. Shorten or inline it.`

/** Matches a reference whose fallback has no further one. */
const innermost = /var\( ?(--[^ ,()]+) ?(?:,((?:[^()]|(?<!var)\([^()]*\))*))?\)/

/** Stands for an undefined variable. No valid value contains it. */
const missing = '!'

/** Replaces the variables of a value. Returns undefined if one has neither a value nor a fallback. */
export function resolved(value: string, variables: Variables | undefined, depth = 0): string | undefined {
  let text = value
  for (let count = 0; count < referencesMax && text.includes('var('); count++)
    text = text
      .replace(innermost, (_, name: string, fallback = missing) => variables?.(name, depth + 1) ?? fallback)
      .slice(0, valueLengthMax)
  return text.includes(missing) || text.includes('var(') ? undefined : text.trim()
}

/** Returns the variables of an element. `own` has its declarations, the strongest first. */
export function variablesOf(
  own: readonly Style[],
  outer: Variables | undefined,
  spend: (steps: number) => void,
): Variables {
  const known = new Map<string, string | undefined>()
  return function variables(name, depth) {
    if (known.has(name)) return known.get(name)
    // Its end may hide content, so it cannot count as undefined.
    invariant(depth <= chainMax, 'argument', longChain)
    // These steps keep memory, so they count more.
    spend(20 + own.length)
    // A variable that refers to itself has no value.
    known.set(name, undefined)
    const value = own.find(style => name in style)?.[name] ?? 'inherit'
    if (value === 'inherit') known.set(name, outer?.(name, depth))
    else if (value !== 'initial') known.set(name, resolved(value, variables, depth))
    return known.get(name)
  }
}
