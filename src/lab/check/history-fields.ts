/** Validates the fields of one JSON record of a history. */
import { DecodeError } from '../../codec/decode-error'
import { isPlainObject } from '../../codec/value'
import { defined, isCount } from './collections'
import { operationFields } from './completeness'
import type { Operation } from './history'

/** One JSON record. `refuse` throws an error with its line number. */
export interface Line {
  readonly fields: Readonly<Record<string, unknown>>
  /** Counted from 1. */
  readonly number: number
  readonly refuse: (expected: string, got: unknown) => never
}

/**
 * Parses one record.
 *
 * @throws DecodeError `malformed` when it is no JSON object.
 */
export function lineOf(content: string, number: number): Line {
  const refuse = (expected: string, got: unknown): never => {
    throw new DecodeError('malformed', `line ${number}`, expected, got)
  }
  if (content === '') refuse('the end of the array, "]"', 'the end of the text')
  let json: unknown
  try {
    json = JSON.parse(content)
  } catch {
    refuse(expectedSyntax(content), content)
  }
  if (!isPlainObject(json)) refuse('a JSON object', json)
  // Without a prototype, names such as `constructor` are ordinary fields.
  const fields = Object.assign(Object.create(null) as Record<string, unknown>, json)
  return { fields, number, refuse }
}

/** Describes the expected syntax, with a hint for common mistakes. */
function expectedSyntax(content: string): string {
  if (/,\s*[\]}]/.test(content)) return 'a JSON object without a trailing comma'
  if (/[:,[]\s*-?(NaN|Infinity)\b/.test(content)) return 'a JSON object with null instead of NaN and Infinity'
  return 'a JSON object'
}

/** Puts the fields into their usual order, and drops undefined ones. */
export function normalized(
  operation: { readonly [Field in keyof Operation]?: Operation[Field] | undefined },
): Operation {
  const fields = Object.fromEntries(operationFields.map(field => [field, operation[field]]))
  // JSON has no infinity, so an operation that never returned has no return.
  if (fields.return === Infinity) fields.return = undefined
  return defined(fields) as unknown as Operation
}

export function textOf(line: Line, field: string, value: unknown): string {
  return typeof value === 'string' ? value : line.refuse(`a string as ${field}`, value)
}

/** Normalizes the case and whitespace of a string. */
export function wordOf(value: unknown): unknown {
  return typeof value === 'string' ? value.trim().toLowerCase() : value
}

/** Rejects unsafe integers, because rounding may have changed their order. */
export function timeOf(line: Line, field: string, value: unknown): number {
  const isTime =
    typeof value === 'number' && Number.isFinite(value) && (Number.isSafeInteger(value) || !Number.isInteger(value))
  return isTime
    ? value
    : line.refuse(
        `a number within ±(2^53 - 1) as ${field} (count from the start of the test, or use a coarser unit)`,
        value,
      )
}

/** Validates the optional metadata of white-box checks. */
export function whiteBoxOf(line: Line): Partial<Operation> {
  const { seen, dot, version } = line.fields
  if (seen !== undefined && !isVector(seen)) line.refuse('counters by replica as seen', seen)
  if (dot !== undefined && !(isPair(dot) && typeof dot[0] === 'string' && isCount(dot[1]))) {
    line.refuse('[replica, counter] as dot', dot)
  }
  if (version !== undefined && !(isPair(version) && isCount(version[0]) && typeof version[1] === 'string')) {
    line.refuse('[counter, writer] as version', version)
  }
  return { seen, dot, version } as Partial<Operation>
}

function isVector(value: unknown): boolean {
  return isPlainObject(value) && Object.values(value as object).every(isCount)
}

function isPair(value: unknown): value is readonly [unknown, unknown] {
  return Array.isArray(value) && value.length === 2
}
