/**
 * Shallow comparison of selector results.
 */
import { isPlainObject } from '../codec/value'

/** Returns `before` if it is shallowly equal to `next`, and `next` otherwise. */
export function kept<R>(before: R, next: R): R {
  return Object.is(before, next) || hasSameParts(before, next) ? before : next
}

function hasSameParts(a: unknown, b: unknown): boolean {
  if (Array.isArray(a)) return Array.isArray(b) && a.length === b.length && a.every((part, i) => Object.is(part, b[i]))
  if (!isPlain(a) || !isPlain(b)) return false
  // The order matters too, because a component may render it.
  const [names, others] = [Object.keys(a), Object.keys(b)]
  return names.length === others.length && names.every((name, i) => name === others[i] && Object.is(a[name], b[name]))
}

function isPlain(value: unknown): value is { readonly [name: string]: unknown } {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && isPlainObject(value)
}
