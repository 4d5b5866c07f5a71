/** The conventions of Jepsen's events, which are the same in JSON, EDN and logs. */

export const eventTypes: readonly unknown[] = ['invoke', 'ok', 'fail', 'info']

/** Strips the colon of a keyword. */
export function bare(keyword: unknown): unknown {
  return typeof keyword === 'string' ? keyword.replace(/^:/, '') : keyword
}

/** Returns the name of the operation. Elle's transactions need none. */
export function eventName(name: unknown, value: unknown): unknown {
  return name ?? (Array.isArray(value) && value.every(isStep) ? 'txn' : undefined)
}

const isStep = (step: unknown): step is readonly unknown[] => Array.isArray(step) && typeof step[0] === 'string'

/** Strips the colon from the step names of a transaction. */
export function eventValue(name: unknown, value: unknown): unknown {
  if (name !== 'txn' || !Array.isArray(value)) return value
  return value.map((step: unknown) => (isStep(step) ? [bare(step[0]), ...step.slice(1)] : step))
}

/** True if, in the strict reading, a `fail` event has observed another value. Old logs have the error as the value. */
export function isMismatch(name: string, value: unknown, error: unknown): boolean {
  return name === 'cas' && Array.isArray(value) && (error ?? null) === null
}

/** The result of a `cas` that observed another value. */
export const mismatch = { outcome: 'ok', output: false } as const
